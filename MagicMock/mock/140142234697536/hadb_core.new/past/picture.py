"""An incident as a picture: time runs down, each node has a column, and red is while the database was away. Pure."""

from __future__ import annotations

import time

from hadb_core.past import drawing, incidents
from hadb_core.past.incidents import Incident

_LEFT, _COLUMN, _ROW, _TOP = 90, 620, 18, 70
_LETTERS = 95  # that fit into a column
_AWAY, _RULE = "#f7c6c9", "#dddddd"


def svg(one: Incident) -> str:
    """Return what the journals of all nodes said, line by line, with the outages behind it."""
    said = one.said[: incidents.MOST_LINES]
    nodes = sorted({line.node for line in said})
    width, bottom = _LEFT + _COLUMN * len(nodes), _TOP + _ROW * len(said)
    parts = [drawing.label(10, 20, incidents.line(one))]
    for away in one.outages:
        seconds = away.seconds or 0
        rows = [row for row, line in enumerate(said) if away.at <= line.at <= away.at + seconds]
        if rows:
            height = _ROW * (rows[-1] - rows[0] + 1)
            parts.append(
                drawing.box(_LEFT, _TOP + _ROW * rows[0], width - _LEFT, height, _AWAY, f"{seconds:g} s")
            )
    for column, node in enumerate(nodes):
        left = _LEFT + _COLUMN * column
        parts += [
            drawing.box(left - 6, _TOP - 24, 1, bottom - _TOP + 24, _RULE),
            drawing.label(left, _TOP - 10, node),
        ]
    for row, line in enumerate(said):
        top = _TOP + _ROW * row + 13
        clock = f"{time.strftime('%H:%M:%S', time.localtime(line.at))}.{int(line.at % 1 * 10)}"
        text = f"{line.speaker}: {line.text.strip()}"
        shown = text if len(text) <= _LETTERS else f"{text[: _LETTERS - 3]}..."
        parts += [
            drawing.label(10, top, clock),
            drawing.label(_LEFT + _COLUMN * nodes.index(line.node), top, shown),
        ]
    return drawing.page(width, bottom + 20, parts)
