"""Add up what `make test` did, from build/: each step, what took longest, what failed. The last line is what CI reads."""

from __future__ import annotations

import sys
import xml.etree.ElementTree as ElementTree
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path

SUITES = ("unit", "unit-3006", "harness", "orchestration", "orchestration-3006", "tool", "timed", "scenario")
# By which `make` target a suite is run, where that has another name.
TARGETS = {
    "unit": "unit-new",
    "unit-3006": "unit-old",
    "orchestration": "orchestration-new",
    "orchestration-3006": "orchestration-old",
}
SLOWEST = 10
MOST_NAMED = 40
_REASON_LETTERS = 160


@dataclass(frozen=True)
class Test:
    """A test, how long it took, and why it failed if it did."""

    name: str
    seconds: float
    failure: str = ""


@dataclass(frozen=True)
class Report:
    """What one suite's report says."""

    passed: int = 0
    failed: int = 0
    skipped: int = 0
    seconds: float = 0.0
    reasons: Counter[str] = field(default_factory=Counter)
    tests: tuple[Test, ...] = ()


@dataclass(frozen=True)
class Step:
    """How a `make` target ended, and how many seconds it took."""

    name: str
    code: int
    seconds: int


def read(path: Path) -> Report:
    """Return what a JUnit report says. A report that is not whole counts as one failure."""
    try:
        node = ElementTree.parse(path).getroot().find("testsuite")
        assert node is not None
    except (ElementTree.ParseError, AssertionError):
        return Report(failed=1, tests=(Test(str(path), 0, "the report is not whole: the suite was ended"),))
    count = {key: int(node.get(key, 0)) for key in ("tests", "failures", "errors", "skipped")}
    failed = count["failures"] + count["errors"]
    reasons = Counter(one.get("message") or "no reason given" for one in node.iter("skipped"))
    passed = count["tests"] - failed - count["skipped"]
    tests = tuple(_test(case) for case in node.iter("testcase"))
    return Report(passed, failed, count["skipped"], float(node.get("time", 0)), reasons, tests)


def _test(case: ElementTree.Element) -> Test:
    place = case.get("classname", "").replace(".", "/")
    name = f"{place}.py::{case.get('name')}" if place else str(case.get("name"))
    found = [one for one in case if one.tag in ("failure", "error")]
    said = " ".join((found[0].get("message") or "no reason given").split())[:_REASON_LETTERS] if found else ""
    return Test(name, float(case.get("time", 0)), said)


def steps(folder: Path) -> dict[str, Step]:
    """Return what `test/step` wrote down; nothing of a step that was ended before its end."""
    found = {}
    for path in sorted(folder.glob("*")):
        code, seconds = path.read_text().split()
        found[path.name] = Step(path.name, int(code), int(seconds))
    return found


def failures(reports: dict[str, Report], done: dict[str, Step]) -> list[str]:
    """Return a line for each test that failed, and for each step that failed without one."""
    told = [f"{test.name}: {test.failure}" for one in reports.values() for test in one.tests if test.failure]
    red = {TARGETS.get(suite, suite) for suite, one in reports.items() if one.failed}
    for suite in SUITES:
        if suite not in reports:
            told.append(f"{suite}: no report; run `make {TARGETS.get(suite, suite)}`")
        elif not reports[suite].passed and not reports[suite].failed:
            told.append(f"{suite}: no test was run")
    missing = {TARGETS.get(suite, suite) for suite in SUITES if suite not in reports}
    for step in done.values():
        if step.code and step.name not in red | missing:
            told.append(f"`make {step.name}` ended with exit code {step.code}")
    return told


def longest(reports: dict[str, Report], done: dict[str, Step]) -> list[str]:
    """Return the steps, and the slowest tests of all, the longest first."""
    tests = sorted((test for one in reports.values() for test in one.tests), key=lambda test: -test.seconds)
    return [
        *(
            f"{one.seconds:6} s  make {one.name}"
            for one in sorted(done.values(), key=lambda one: -one.seconds)
        ),
        *(f"{test.seconds:6.0f} s  {test.name}" for test in tests[:SLOWEST]),
    ]


def main(folder: Path = Path("build")) -> int:
    """Print one line per suite, the reasons of its skips, what took longest, what failed, and the sum.

    :returns: 1 when anything failed, is missing or ran nothing.
    """
    reports = {suite: read(folder / f"{suite}.xml") for suite in SUITES if (folder / f"{suite}.xml").exists()}
    done = steps(folder / "steps")
    for suite, one in reports.items():
        print(
            f"{suite}: {one.passed} passed, {one.failed} failed, {one.skipped} skipped in {one.seconds:.0f} s"
        )
        for reason, times in one.reasons.most_common():
            print(f"  skipped {times} x: {reason}")
    print("What took longest:", *longest(reports, done), sep="\n")
    told = failures(reports, done)
    if told:
        print("Failed:", *(f"  {line}" for line in told[:MOST_NAMED]), sep="\n")
    if len(told) > MOST_NAMED:
        print(f"  and {len(told) - MOST_NAMED} more, in {folder}/*.xml")
    passed, skipped = (sum(getattr(one, what) for one in reports.values()) for what in ("passed", "skipped"))
    print(f"{passed} passed, {len(told)} failed, {skipped} skipped")
    return 1 if told else 0


if __name__ == "__main__":
    sys.exit(main())
