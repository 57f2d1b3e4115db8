"""Which connections a server's node has to reset, and when. While the network is lost, a reset reaches nobody."""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Set

from hadb_core.monitor.packets import Connection

# Seconds after the server's start or the network's return. Linux answers two tickles a second; an ARP cache may be
# stale for a minute.
_ROUNDS = (0, 0.6, 1.2, 2, 4, 8, 15, 30, 45, 60)
_STILL_LISTED = 15  # s after the first round, because this node may be lost too
_LOOKS_UNTIL_NOTICED = 5  # a connection may end before its network is known to be lost


class Resets:
    """The plan for one server, which begins with the connections that the server before has left."""

    def __init__(self, now: float, left: frozenset[Connection]) -> None:
        self._cut_off: dict[str, frozenset[Connection]] = {}
        self._live: frozenset[Connection] = frozenset()
        self._just_ended: deque[frozenset[Connection]] = deque(maxlen=_LOOKS_UNTIL_NOTICED)
        self._begin(now, left)

    def _begin(self, now: float, left: frozenset[Connection]) -> None:
        self._left, self._began_at = left, now
        self._rounds = [now + seconds for seconds in _ROUNDS]

    @property
    def next_round_at(self) -> float:
        """When :meth:`due` has connections again."""
        return self._rounds[0] if self._rounds else math.inf

    def follow(self, now: float, live: frozenset[Connection], lost_vips: Set[str]) -> None:
        """Keep the connections of VIPs whose network is lost. When it returns, begin anew with those that ended."""
        self._just_ended.append(self._live - live)
        self._live = live
        for vip in lost_vips - self._cut_off.keys():
            known = live.union(self._left, *self._just_ended)
            self._cut_off[vip] = frozenset(one for one in known if one.vip == vip)
        for vip in self._cut_off.keys() - lost_vips:
            if ended := self._cut_off.pop(vip) - live:
                self._begin(now, self._left | ended)

    def due(self, now: float, live: frozenset[Connection]) -> frozenset[Connection]:
        """Return the connections to be reset in this look."""
        if now < self.next_round_at:
            return frozenset()
        due = self._left - live
        del self._rounds[0]
        if not self._rounds:
            self._left = frozenset()
        return due

    def owed(self, now: float) -> frozenset[Connection]:
        """Return the connections that the next server has to reset besides the live ones."""
        recent = self._left if now < self._began_at + _STILL_LISTED else frozenset()
        return recent.union(*self._cut_off.values())
