"""The tables of the bench in containers. Pure."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from statistics import median
from typing import Any

from pages import spread, table

from bench.against.report import TODAY
from bench.against.steps import STEPS
from bench.peer.cases import KILLED, POWER, SWITCHOVER

EVENTS = (SWITCHOVER, KILLED, POWER)
THROUGHPUT, MEMORY, MYSQL, CLOUD = "throughput", "memory", "mysql", "cloud"
RELEASE, GALERA, FLOOR, UNWATCHED = "release", "galera", "floor", "unwatched"
_SIDES = {
    TODAY: "today",
    RELEASE: "the release",
    GALERA: "Galera, fast checks",
    FLOOR: "floor",
    UNWATCHED: "monitors off",
}
# Case, title, and the side and ratio of the target. Only the throughput's is a least one.
_ROWS = (
    (SWITCHOVER.id, "planned switchover, s", RELEASE, 0.6),
    (KILLED.id, "server crash, s", RELEASE, 0.7),
    (POWER.id, "power cut, s", GALERA, 1.0),
    (THROUGHPUT, "sysbench, transactions a second", UNWATCHED, 0.97),
    (MEMORY, "memory of hadb's services, MiB", RELEASE, 1.0),
)

Found = Mapping[str, Sequence[Any]]
"""By ``CASE/SIDE``, a number for each round, or an event's ``{outage, failed, steps}``."""


def markdown(found: Found) -> str:
    """Return the medians with their targets, and the steps of each event."""
    medians = table(("", *_SIDES.values(), "ratio", "target"), _medians(found))
    return f"{medians}\n\n{table(('median seconds', '', *STEPS, 'failed transactions'), _steps(found))}"


def problems(found: Found) -> list[str]:
    """Return what no gain in speed makes up for."""
    failed = {side: _failed(found.get(f"{SWITCHOVER.id}/{side}", ())) for side in (TODAY, MYSQL)}
    return [f"{side}: {count} transactions failed in switchovers" for side, count in failed.items() if count]


def values(found: Found, case: str, side: str) -> list[float]:
    """Return the figure of each round."""
    return [one["outage"] if isinstance(one, Mapping) else one for one in found.get(f"{case}/{side}", ())]


def _medians(found: Found) -> Iterator[Sequence[str]]:
    for case, title, other, target in _ROWS:
        ours, theirs = values(found, case, TODAY), values(found, case, other)
        cells = [spread(values(found, case, side), 2) for side in _SIDES]
        if ours and theirs:
            ratio = median(ours) / median(theirs)
            is_met = ratio >= target if case == THROUGHPUT else ratio <= target
            cells += [f"{ratio:.2f} of {_SIDES[other]}", f"{target:g}, {'met' if is_met else 'short'}"]
        if ours:
            yield title, *cells
    if of_mysql := values(found, SWITCHOVER.id, MYSQL):
        yield "planned switchover with MySQL 8.4, s", spread(of_mysql, 2)


def _steps(found: Found) -> Iterator[Sequence[object]]:
    for event in EVENTS:
        for side, title in {**_SIDES, MYSQL: "MySQL 8.4"}.items():
            if (rounds := found.get(f"{event.id}/{side}")) and all(one["steps"] for one in rounds):
                seconds = (median(one["steps"][step] for one in rounds) for step in STEPS)
                yield (
                    event.title,
                    title,
                    *(f"{one:.2f}" for one in seconds),
                    f"{_failed(rounds)} in {len(rounds)} rounds",
                )


def _failed(rounds: Sequence[Any]) -> int:
    return sum(one["failed"] for one in rounds)
