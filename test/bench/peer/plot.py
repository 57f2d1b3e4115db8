"""The plot: commits a second through a power cut, a line for each side. Pure."""

from __future__ import annotations

from collections.abc import Sequence
from math import ceil

from bench.peer.cases import POWER, SIDES
from bench.peer.figures import BEFORE
from bench.peer.verdict import Found
from bench.stats import typical
from hadb_core.past.drawing import box, label, page

_COLOURS = dict(zip(SIDES, ("#2e86ab", "#d1495b", "#e08e45"), strict=True))
_LEFT, _TOP, _WIDTH, _HEIGHT, _MARGIN = 50, 50, 760, 260, 45
_SECONDS_A_TICK, _COMMITS_A_TICK = 5, 50


def svg(found: Found) -> str:
    """Return the plot of each side's run with the outage in the middle."""
    lines = {
        side: runs[typical([run["outage"] for run in runs])]["commits"]
        for side in SIDES
        if (runs := found.get(f"{POWER.id}/{side}"))
    }
    seconds = max(map(len, lines.values()), default=2 * BEFORE)
    most = _COMMITS_A_TICK * ceil(max(map(max, lines.values()), default=1) / _COMMITS_A_TICK)
    across, up = _WIDTH / seconds, _HEIGHT / most
    parts = _axes(seconds, across, most, up)
    for number, (side, commits) in enumerate(lines.items()):
        left = 300 + 120 * number
        parts += [box(left, 14, 12, 12, _COLOURS[side]), label(left + 17, 25, SIDES[side])]
        parts.append(_line(commits, across, up, _COLOURS[side]))
    return page(_LEFT + _WIDTH + _MARGIN, _TOP + _HEIGHT + _MARGIN, parts)


def _axes(seconds: int, across: float, most: int, up: float) -> list[str]:
    bottom = _TOP + _HEIGHT
    parts = [
        label(_LEFT, 25, "commits a second"),
        label(_LEFT + _WIDTH, bottom + 35, "seconds after the power cut", "end"),
    ]
    for commits in range(0, most + 1, _COMMITS_A_TICK):
        top = bottom - commits * up
        parts += [box(_LEFT, top, _WIDTH, 1, "#eeeeee"), label(_LEFT - 6, top + 4, str(commits), "end")]
    for second in range(0, seconds + 1, _SECONDS_A_TICK):
        parts.append(label(_LEFT + second * across, bottom + 17, str(second - BEFORE), "middle"))
    return [*parts, box(_LEFT + BEFORE * across, _TOP, 1, _HEIGHT, "#9aa5b1")]


def _line(commits: Sequence[int], across: float, up: float, colour: str) -> str:
    points = (
        f"{_LEFT + (at + 0.5) * across:.1f},{_TOP + _HEIGHT - count * up:.1f}"
        for at, count in enumerate(commits)
    )
    return f'<polyline points="{" ".join(points)}" fill="none" stroke="{colour}" stroke-width="2"/>'
