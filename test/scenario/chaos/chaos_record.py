"""What a chaos run showed: verdicts, the rate of failures that they leave possible, and how it is told. Pure but for the files."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import asdict, dataclass, field
from math import comb
from pathlib import Path

from scenario.chaos.chaos_plan import Step
from scenario.faults.fault_cases import coverage
from scenario.results import RELEASE, Result, clock
from scenario.verdict.verdicts import FAIL, PASS, UNKNOWN, verdict

_CHECKOUT = Path(__file__).resolve().parents[3]
BUILD = _CHECKOUT / "build/chaos"
# What `make reliability` kept of the runs before.
KEPT = _CHECKOUT / "test/results/chaos.json"
_CONFIDENCE = 0.95
# Without a failure, and with some.
_RULE_OF_THREE = "rule of three, 3/n: Hanley and Lippman-Hand, JAMA 249 (1983) 1743"
_EXACT = "exact: Clopper and Pearson, Biometrika 26 (1934) 404"


@dataclass(frozen=True)
class Outcome:
    """What one step showed; fields as those of :class:`scenario.results.Result`."""

    number: int
    kind: str
    text: str
    verdict: str
    outage: float | None = None
    fenced: list[str] = field(default_factory=list)
    findings: list[str] = field(default_factory=list)
    cases: list[str] = field(default_factory=list)
    took: float = 0.0
    writes: int = 0
    commit: str = ""
    kernel: str = ""

    @property
    def line(self) -> str:
        """The step in one line."""
        outage = "-" if self.outage is None else f"{self.outage:.1f} s"
        fenced = ",".join(self.fenced) or "-"
        return f"{self.number:4}  {self.text:90}  outage {outage:>7}  fenced {fenced:8} {self.took:4.0f} s  {self.verdict}"


@dataclass(frozen=True)
class Record:
    """What all steps of a plan showed so far.

    plan
        The plan's fingerprint: steps of another plan are not added up with these.
    replayed
        Steps that failed and were played again, after a fix or not.
    """

    seed: int
    count: int
    plan: str
    outcomes: list[Outcome] = field(default_factory=list)
    replayed: list[Outcome] = field(default_factory=list)
    release: str = RELEASE

    @property
    def which(self) -> tuple[int, int, str]:
        """What tells a plan from others."""
        return self.seed, self.count, self.plan

    @property
    def failures(self) -> int:
        """How many steps failed, also those that passed when they were played again."""
        return self.number_of(FAIL) + len(self.replayed)

    @property
    def commits(self) -> set[str]:
        """The versions of the code that steps were played on."""
        return {one.commit for one in (*self.outcomes, *self.replayed)}

    @property
    def bound(self) -> float | None:
        """The upper bound of the failure rate; None unless there are verdicts, all of one version of the code."""
        return upper_bound(self.failures, self.number_of(PASS) + self.failures) if len(self.commits) == 1 else None

    def number_of(self, verdict: str) -> int:
        """Return how many steps ended so."""
        return sum(outcome.verdict == verdict for outcome in self.outcomes)


def outcome(step: Step, result: Result, commit: str) -> Outcome:
    """Return what is kept of a step's result."""
    # A traceback names this machine's paths, and the step's evidence has it.
    findings = [finding.partition("\n")[0] for finding in result.findings]
    return Outcome(step.number, step.kind, step.text, verdict(result.findings), result.outage, result.fenced,
                   findings, list(result.cases), result.took, result.writes, commit, result.kernel)  # fmt: skip


def upper_bound(failures: int, steps: int) -> float | None:
    """Return the rate of failures that is exceeded with a probability of 5 % at most; None without any step.

    3/n without a failure, else the one-sided bound of Clopper and Pearson: the rate at which so few failures have a
    probability of 5 %. That a run ends at its first failure makes it no smaller than it should be.
    """
    if steps < 1:
        return None
    if failures == 0:
        return min(3 / steps, 1.0)
    if failures >= steps:
        return 1.0
    low, high = failures / steps, 1.0
    for _ in range(60):
        middle = (low + high) / 2
        low, high = (middle, high) if _at_most(failures, steps, middle) > 1 - _CONFIDENCE else (low, middle)
    return high


def progress(found: Outcome, count: int, left: float) -> str:
    """Return the line that is printed after a step: number, faults, outage, verdict, time left in seconds as people read it."""
    outage = "-" if found.outage is None else f"{found.outage:.1f} s"
    return f"{found.number}/{count} {found.text}: outage {outage}, {found.verdict}, {clock(left)} left"


def failure_rate(records: Sequence[Record]) -> str:
    """Return the upper bound of the failure rate in words, or why there is none."""
    versions = len({commit for record in records for commit in record.commits})
    passed, failures = sum(record.number_of(PASS) for record in records), sum(record.failures for record in records)
    return _rate(failures, passed + failures) if versions < 2 else f"no bound over {versions} versions of the code"


def summary(records: Sequence[Record]) -> list[str]:
    """Return what is told of runs; the last line is what counts."""
    outcomes = [found for record in records for found in record.outcomes]
    passed, unknown = (sum(record.number_of(verdict) for record in records) for verdict in (PASS, UNKNOWN))
    cases, _, missing = coverage(case for found in outcomes if found.verdict == PASS for case in found.cases).partition("; ")
    replayed = [found for record in records for found in record.replayed]
    faulty = [f"{one.number}: {finding}" for one in outcomes if one.verdict != PASS for finding in one.findings]
    faulty += [f"{one.number}, at {one.commit}, played again: {finding}" for one in replayed for finding in one.findings]
    failures, rate = sum(record.failures for record in records), failure_rate(records)
    seeds = f"seed{'s' * (len(records) > 1)} {', '.join(str(record.seed) for record in records)}"
    return [
        *faulty, *([missing] if missing else []),
        f"{len(outcomes)} of {sum(record.count for record in records)} steps, {seeds}, {cases}, {rate}; "
        f"{passed} passed, {failures} failed, {unknown} unknown",
    ]  # fmt: skip


def write(records: Sequence[Record], directory: Path = BUILD) -> None:
    """Write ``results.json``, and of the last run ``table.txt``; called after each step, so that an interrupt loses none."""
    directory.mkdir(parents=True, exist_ok=True)
    table = [*(found.line for found in records[-1].outcomes), *summary(records[-1:])]
    documents = {"results.json": json.dumps([asdict(record) for record in records], indent=1), "table.txt": "\n".join(table)}
    for name, text in documents.items():
        fresh = directory / f"{name}.new"
        fresh.write_text(f"{text}\n", encoding="utf-8")
        fresh.replace(directory / name)


def read(path: Path = BUILD / "results.json") -> list[Record]:
    """Return the runs that were written, nothing when there is no file.

    Raises ValueError for a file that is not of runs.
    """
    try:
        document = json.loads(path.read_text(encoding="utf-8"))
        return [
            Record(**one | {key: [Outcome(**found) for found in one[key]] for key in one.keys() & {"outcomes", "replayed"}})
            for one in document
        ]
    except FileNotFoundError:
        return []
    except (TypeError, AttributeError, KeyError, json.JSONDecodeError) as error:
        raise ValueError(f"{path}: not results of chaos: {error}") from error


def known(paths: Sequence[Path]) -> list[Record]:
    """Return the runs of all files that came to a step; of one plan the last file's."""
    found = {record.which: record for path in paths for record in read(path)}
    return [record for record in found.values() if record.outcomes]


def apart(found: Sequence[Record], fresh: Record) -> tuple[list[Record], list[Outcome]]:
    """Return the runs of other plans, and what was played of this one."""
    same = [one for record in found if record.which == fresh.which for one in record.outcomes]
    return [record for record in found if record.which != fresh.which], same


def violations(found: Sequence[Record], fresh: Record, start: int) -> list[Outcome]:
    """Return the failures of this plan that a run from ``start`` on would forget."""
    same = [record for record in found if record.which == fresh.which]
    failed = [one for record in same for one in record.outcomes if one.verdict == FAIL and one.number >= start]
    return [*(one for record in same for one in record.replayed), *failed]


def _at_most(failures: int, steps: int, rate: float) -> float:
    """Return the probability of so many failures or fewer."""
    return sum(comb(steps, k) * rate**k * (1 - rate) ** (steps - k) for k in range(failures + 1))


def _rate(failures: int, steps: int) -> str:
    bound = upper_bound(failures, steps)
    if bound is None:
        return "no rate of failures without a verdict"
    source = _EXACT if failures else _RULE_OF_THREE
    return f"failures in {100 * bound:.3g} % at most ({100 * _CONFIDENCE:.0f} % bound of {steps} verdicts; {source})"
