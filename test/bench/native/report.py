"""The tables of the bench in containers. Pure."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from statistics import median
from typing import Any, NamedTuple

from pages import spread, table

from bench.against.report import TODAY
from bench.against.steps import STEPS
from bench.peer.cases import FROZEN, KILLED, POWER, SWITCHOVER

EVENTS = (SWITCHOVER, KILLED, POWER, FROZEN)
THROUGHPUT, MEMORY, MYSQL, CLOUD, CUTS = "throughput", "memory", "mysql", "cloud", "cuts"
BACK = "back"
"""The seconds until 90 % of the throughput is back after a switchover."""
LARGE = "large"
"""With a blank, it begins the name of each case at production size."""
RELEASE, GALERA, FLOOR, UNWATCHED = "release", "galera", "floor", "unwatched"
_SIDES = {
    TODAY: "today",
    RELEASE: "the release",
    GALERA: "Galera, fast checks",
    FLOOR: "bare commands",
    UNWATCHED: "monitors off",
    MYSQL: "MySQL 8.4",
}

Found = Mapping[str, Sequence[Any]]
"""By ``CASE/SIDE``, a number for each round, or an event's ``{outage, failed, steps}``."""


class _Ratio(NamedTuple):
    """A case beside another side, or beside ``other_case``. Only the throughput's target is a least one."""

    title: str
    case: str
    other: str
    target: float | None = None
    side: str = TODAY
    other_case: str = ""


_RATIOS = (
    _Ratio("planned switchover, s", SWITCHOVER.id, FLOOR, 1.2),
    _Ratio("planned switchover, s", SWITCHOVER.id, RELEASE),
    _Ratio("the same with MySQL 8.4, s", SWITCHOVER.id, TODAY, 1.7, MYSQL),
    _Ratio("server crash, s", KILLED.id, RELEASE, 1),
    _Ratio("power cut, s", POWER.id, RELEASE, 1),
    _Ratio("sysbench, transactions a second", THROUGHPUT, UNWATCHED, 0.97),
    _Ratio("memory of hadb's services, MiB", MEMORY, RELEASE, 1),
    _Ratio(
        "production size: switchover, s", f"{LARGE} {SWITCHOVER.id}", TODAY, 1.5, other_case=SWITCHOVER.id
    ),
    _Ratio("production size: switchover, s", f"{LARGE} {SWITCHOVER.id}", RELEASE),
    _Ratio("production size: 90 % of the throughput after it, s", f"{LARGE} {BACK}", RELEASE, 0.5),
    _Ratio("production size: server crash, s", f"{LARGE} {KILLED.id}", GALERA, 0.25),
    _Ratio("production size: power cut, s", f"{LARGE} {POWER.id}", GALERA, 0.5),
    _Ratio("production size: frozen node, s", f"{LARGE} {FROZEN.id}", GALERA, 1),
)


def markdown(found: Found) -> str:
    """Return the ratios of the medians with their targets, and the steps of each event."""
    ratios = table(("", "today", "beside", "", "ratio", "target"), _ratios(found))
    return f"{ratios}\n\n{table(('median seconds', '', *STEPS, 'failed transactions'), _steps(found))}"


def problems(found: Found) -> list[str]:
    """Return what no gain in speed makes up for."""
    keys = (f"{SWITCHOVER.id}/{TODAY}", f"{SWITCHOVER.id}/{MYSQL}", f"{LARGE} {SWITCHOVER.id}/{TODAY}")
    failed = {key: _failed(found.get(key, ())) for key in keys}
    return [f"{key}: {count} transactions failed" for key, count in failed.items() if count]


def values(found: Found, case: str, side: str) -> list[float]:
    """Return the figure of each round."""
    return [one["outage"] if isinstance(one, Mapping) else one for one in found.get(f"{case}/{side}", ())]


def _ratios(found: Found) -> Iterator[Sequence[str]]:
    for row in _RATIOS:
        ours, theirs = values(found, row.case, row.side), values(found, row.other_case or row.case, row.other)
        if not (ours and theirs):
            continue
        ratio = median(ours) / median(theirs)
        beside = "the small one" if row.other_case else "MariaDB" if row.side == MYSQL else _SIDES[row.other]
        cells = [row.title, spread(ours, 2), beside, spread(theirs, 2), f"{ratio:.2f}"]
        if row.target:
            is_met = ratio >= row.target if row.case == THROUGHPUT else ratio <= row.target
            cells.append(f"{row.target:g}, {'met' if is_met else 'short'}")
        yield cells


def _steps(found: Found) -> Iterator[Sequence[object]]:
    for prefix, size in (("", ""), (f"{LARGE} ", "production size: ")):
        for event in EVENTS:
            for side, title in _SIDES.items():
                if (rounds := found.get(f"{prefix}{event.id}/{side}")) and all(
                    one["steps"] for one in rounds
                ):
                    seconds = (median(one["steps"][step] for one in rounds) for step in STEPS)
                    yield (
                        size + event.title,
                        title,
                        *(f"{one:.2f}" for one in seconds),
                        f"{_failed(rounds)} in {len(rounds)} rounds",
                    )


def _failed(rounds: Sequence[Any]) -> int:
    return sum(one["failed"] for one in rounds)
