"""Every try of every shard, a line each in test/results/faults.jsonl, and which shards are still to run."""

from __future__ import annotations

import json
from collections.abc import Iterable, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path

from scenario.results import KEPT, RELEASE, Result

FILE = KEPT / "faults.jsonl"
_USUAL_SECONDS = 1800.0


@dataclass(frozen=True)
class Try:
    """One run of a shard.

    product, commit
        The hash of the product's files, and the last commit that changed them.
    failures
        A line for each test that failed.
    kernels
        Those of the database nodes in its labs.
    """

    shard: str
    product: str
    commit: str
    day: str
    seconds: float
    passed: int = 0
    skipped: int = 0
    failures: list[str] = field(default_factory=list)
    is_interrupted: bool = False
    release: str = RELEASE
    kernels: list[str] = field(default_factory=list)
    scenarios: list[Result] = field(default_factory=list)

    @property
    def is_result(self) -> bool:
        """Whether it has a verdict. An interrupt does not take back a failure."""
        return bool(self.failures) or not self.is_interrupted


def read(file: Path = FILE) -> list[Try]:
    """Return the tries, the oldest first."""
    lines = file.read_text(encoding="utf-8").splitlines() if file.exists() else []
    rows = map(json.loads, lines)
    return [Try(**row | {"scenarios": [Result(**one) for one in row["scenarios"]]}) for row in rows]


def add(new: Try, file: Path = FILE) -> None:
    """Keep a try. Of earlier releases, only a shard's last result stays, until this release has one."""
    known = [*read(file), new]
    last = results(known)
    kept = [one for one in known if one.release == RELEASE or one is last.get(one.shard)]
    partial = file.with_suffix(".new")
    partial.write_text("".join(f"{json.dumps(asdict(one))}\n" for one in kept), encoding="utf-8")
    partial.replace(file)


def results(tries: Iterable[Try]) -> dict[str, Try]:
    """Return the last result of each shard that has one."""
    return {one.shard: one for one in tries if one.is_result}


def due(shards: Iterable[str], tries: Iterable[Try], product: str) -> list[str]:
    """Return the shards without a result in this release, and those that have failed with other code.

    A failure of this very code is not tried again by itself: a second try that passes would hide it.
    """
    last = results(one for one in tries if one.release == RELEASE)
    return [
        name for name in shards if name not in last or (last[name].failures and last[name].product != product)
    ]


def outdated(shards: Iterable[str], tries: Iterable[Try], product: str) -> list[str]:
    """Return the shards whose last result is of other code."""
    last = results(tries)
    return [name for name in shards if name in last and last[name].product != product]


def expected_seconds(shard: str, tries: Sequence[Try]) -> float:
    """Return how long a shard took when it last passed; half an hour if it never has."""
    passed = [one for one in tries if one.shard == shard and not one.failures and not one.is_interrupted]
    return passed[-1].seconds if passed else _USUAL_SECONDS
