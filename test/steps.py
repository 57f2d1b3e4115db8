"""Make targets in sequence, whatever becomes of each; then print each step's time, what failed, and the sum.

It runs before any venv exists, so it uses the standard library alone. CI reads its last line.
"""

from __future__ import annotations

import argparse
import subprocess
import sys
import time
import xml.etree.ElementTree as ElementTree
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

_BUILD = Path("build")
_MOST_NAMED = 40
_REASON_LETTERS = 160


@dataclass(frozen=True)
class Report:
    """What a JUnit report says: how many tests passed, a line for each failure, and the skips by reason."""

    passed: int = 0
    failures: tuple[str, ...] = ()
    skips: Counter[str] = field(default_factory=Counter)


@dataclass(frozen=True)
class Step:
    """How a make target ended. ``report`` is None for one that runs no tests, such as the linter."""

    target: str
    exit_code: int
    seconds: float
    report: Report | None

    @property
    def failures(self) -> tuple[str, ...]:
        """A line for each failed test; without any, one for a failing exit code, as from low coverage."""
        if self.report and self.report.failures:
            return self.report.failures
        return (f"`make {self.target}` exited with {self.exit_code}",) if self.exit_code else ()


def run(target: str) -> Step:
    """Make one target, with its output on the terminal, and read the report that it wrote."""
    print(f"\n== make {target}", flush=True)
    path = _report_path(target)
    path.unlink(missing_ok=True)
    began = time.monotonic()
    exit_code = subprocess.run(["make", "--no-print-directory", target], check=False).returncode
    return Step(target, exit_code, time.monotonic() - began, read(path) if path.exists() else None)


def read(path: Path) -> Report:
    """Parse a JUnit report. One that is truncated, or whose tests were all skipped, counts as a failure."""
    try:
        cases = list(ElementTree.parse(path).iter("testcase"))
    except ElementTree.ParseError:
        return Report(failures=(f"{path}: the report is truncated",))
    passed, failures, skips = 0, [], Counter[str]()
    for case in cases:
        if problems := [*case.iter("failure"), *case.iter("error")]:
            failures.append(f"{_test_id(case)}: {_reason(problems[0])}")
        elif skipped := list(case.iter("skipped")):
            skips[_reason(skipped[0])] += 1
        # pytest writes an interrupted test without a name.
        elif case.get("name"):
            passed += 1
    # `skip` writes a case without a class; pytest, which would exit with 0 here, always gives one.
    if not passed and not failures and any(case.get("classname") for case in cases):
        failures.append(f"{path}: every test was skipped")
    return Report(passed, tuple(failures), skips)


def skip(target: str, reason: str) -> None:
    """Write the report of a target that cannot run on this machine: one skip, with its reason."""
    suite = ElementTree.Element("testsuite")
    ElementTree.SubElement(ElementTree.SubElement(suite, "testcase", name=target), "skipped", message=reason)
    _BUILD.mkdir(exist_ok=True)
    ElementTree.ElementTree(suite).write(_report_path(target))
    print(f"skipped: {reason}")


def summary(steps: Sequence[Step]) -> Iterator[str]:
    """Yield a line for each step with its time and skips, then what failed, then the sum."""
    for step in steps:
        passed = f"  {step.report.passed} passed" if step.report else ""
        yield f"{step.seconds:6.0f} s  {step.target:22}{'FAILED' if step.failures else 'ok'}{passed}"
        for reason, times in step.report.skips.most_common() if step.report else ():
            yield f"{'':12}{times} skipped: {reason}"
    yield f"{sum(step.seconds for step in steps):6.0f} s  in all"
    failures = [line for step in steps for line in step.failures]
    if failures:
        yield "Failed:"
        yield from (f"  {line}" for line in failures[:_MOST_NAMED])
    if len(failures) > _MOST_NAMED:
        yield f"  and {len(failures) - _MOST_NAMED} more, in {_BUILD}/*.xml"
    reports = [step.report for step in steps if step.report]
    skipped = sum(sum(report.skips.values()) for report in reports)
    yield f"{sum(report.passed for report in reports)} passed, {len(failures)} failed, {skipped} skipped"


def _report_path(target: str) -> Path:
    return _BUILD / f"{target}.xml"


def _test_id(case: ElementTree.Element) -> str:
    file = case.get("classname", "").replace(".", "/")
    return f"{file}.py::{case.get('name')}" if file else str(case.get("name"))


def _reason(element: ElementTree.Element) -> str:
    return " ".join((element.get("message") or "no reason given").split())[:_REASON_LETTERS]


def main() -> int:
    """Return 1 when any step failed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--skip", metavar="REASON", help="count the targets as skipped instead")
    parser.add_argument("targets", nargs="+")
    arguments = parser.parse_args()
    if arguments.skip:
        for target in arguments.targets:
            skip(target, arguments.skip)
        return 0
    steps = []
    for target in arguments.targets:
        steps.append(run(target))
        # Every later step would fail for the same reason, and bury it.
        if target in ("venv", "setup") and steps[-1].failures:
            break
    print("", *summary(steps), sep="\n")
    return 1 if any(step.failures for step in steps) else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
