"""The comparison's table: each side's figure with its spread, and ours beside its target. Pure."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from math import isinf
from statistics import median
from typing import Any, NamedTuple

from pages import spread

from bench.cases import OURS
from bench.formula_verdict import ORCHESTRATION, PING_ALL
from bench.peer import figures
from bench.peer.cases import (
    BOUND,
    COLD,
    FOLLOWED,
    KOLLA,
    OF_ALL,
    POWER,
    SIDES,
    SWITCHOVER,
    TENFOLD,
    Fault,
)
from bench.stats import summary
from bench.verdict import OPEN, PASS, SHORT

FAILED_REQUESTS = "failed API requests"
Found = Mapping[str, Sequence[Any]]
"""All figures, by ``FAULT/SIDE``, ``api/FAULT/SIDE`` or the name of a command."""


class Row(NamedTuple):
    """A line of the table; ``sides`` has a cell for each of :data:`bench.peer.cases.SIDES`."""

    title: str
    sides: Sequence[str]
    ratio: str = ""
    verdict: str = ""


def rows(found: Found) -> list[Row]:
    """Return the table."""
    pings, runs = found.get(PING_ALL, []), found.get(ORCHESTRATION, [])
    return [
        *(_outage(found, fault) for fault in (*OF_ALL, COLD, TENFOLD)),
        *(
            Row(
                f"{FAILED_REQUESTS}: {fault.title}",
                [spread(found.get(f"api/{fault.id}/{side}", [])) for side in SIDES],
            )
            for fault in OF_ALL
        ),
        Row(
            "failed connects in a switchover",
            [spread([run["failed_connects"] for run in _runs(found, SWITCHOVER, side)]) for side in SIDES],
        ),
        *(_back(found, fault) for fault in (POWER, COLD, TENFOLD)),
        _alone("`test.ping` of all, s", spread(pings, 1)),
        _alone("`hadb.orch` with nothing to do, s", spread(runs, 1), *_against(runs, pings, 5, 3)),
    ]


def losses(found: Found) -> list[str]:
    """Return a line for each fault and side with commits that were gone afterwards."""
    return [
        f"{fault.title}, {SIDES[side]}: {lost} commits lost"
        for fault in (*OF_ALL, COLD, TENFOLD)
        for side in SIDES
        if (lost := sum(run["lost"] for run in _runs(found, fault, side)))
    ]


def _runs(found: Found, fault: Fault, side: str) -> Sequence[Any]:
    return found.get(f"{fault.id}/{side}", [])


def _outage(found: Found, fault: Fault) -> Row:
    sides = {side: summary([run["outage"] for run in _runs(found, fault, side)], BOUND) for side in SIDES}
    row = Row(f"outage: {fault.title}", [one.text if one else "" for one in sides.values()])
    ours, peer = sides[OURS], sides[KOLLA]
    if any(run["lost"] for run in _runs(found, fault, OURS)):
        return row._replace(ratio="commits lost", verdict=SHORT)
    if fault.target is None or fault.aim is None:
        return row
    if ours and isinf(ours.median):
        return row._replace(verdict=SHORT)
    # A peer that never comes back is set up wrongly, and no measure.
    usable = [peer.median] if peer and not isinf(peer.median) else []
    ratio, verdict = _against([ours.median] if ours else [], usable, fault.target, fault.aim)
    return row._replace(ratio=ratio, verdict=verdict)


def _back(found: Found, fault: Fault) -> Row:
    sides = (
        summary([figures.back(run["commits"]) for run in _runs(found, fault, side)], FOLLOWED)
        for side in SIDES
    )
    return Row(f"90 % of the throughput: {fault.title}", [one.text if one else "" for one in sides])


def _alone(title: str, cell: str, ratio: str = "", verdict: str = "") -> Row:
    return Row(title, [cell if side == OURS else "" for side in SIDES], ratio, verdict)


def _against(ours: Sequence[float], other: Sequence[float], target: float, aim: float) -> tuple[str, str]:
    wanted = f"(<= {target:g}, aim {aim:g})"
    if not ours or not other:
        return f"- {wanted}", OPEN
    ratio = median(ours) / median(other)
    return f"{ratio:.2f} {wanted}", PASS if ratio <= target else SHORT
