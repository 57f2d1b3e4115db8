"""The times in which clients waited on a server that stayed where it was, from what the monitor has noted. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from hadb_core import notices
from hadb_core.past.signs import MONITOR, Said

# Seconds within which a finding that returns is one episode: a pool at its limit has a free connection now and then.
_SAME = 60
# That is an outage, and told as one.
_STALLED = "commits-stalled"


class Waited(NamedTuple):
    """Clients waited from ``at`` to ``until``, and longer unless it ``is_over``: they still do, or the node ended."""

    at: float
    until: float
    is_over: bool
    node: str
    cause: str
    said: list[Said]

    @property
    def length(self) -> str:
        """For how long, in words."""
        return f"{self.until - self.at:.0f} s{'' if self.is_over else ' or more'}"


def episodes(said: Iterable[Said]) -> Iterator[Waited]:
    """Yield them, each with its first cause; the lines are in order."""
    last: dict[tuple[str, str], Waited] = {}
    for line in said:
        noted = re.search(notices.WAITED, line.text) if line.speaker == MONITOR else None
        if not noted or noted[1] == _STALLED:
            continue
        code, ago, seconds, state, cause = noted.groups()
        one = last.get((line.node, code))
        if seconds:
            began = line.at - int(ago)
            if one and began - one.until >= _SAME:
                yield one
                one = None
            one = one or Waited(began, began, False, line.node, cause, [])
            one = one._replace(until=began + int(seconds), is_over=state == "in all")
        if one:
            one.said.append(line)
            last[line.node, code] = one
    yield from last.values()
