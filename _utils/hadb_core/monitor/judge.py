"""What a node's probes mean: for the status, and for a failover. Pure.

A node gives the database up only where the other one has had all along what it lacks itself.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from hadb_core.database import db_facts
from hadb_core.notices import TOLD, Notice

NETWORK = 20  # s without the client network, within the last STEADY, before the database moves
OTHER_PATH = 10  # s more for LUNs with a living path: I/O takes up to 16 s to leave a dead one
HEARD = TOLD + 4  # s of a loss after which the peer has told whether it shares it
STEADY = 60  # s that a link must have been back before the database moves to it
CROWDED = 50  # running queries for each processor, from which a login takes seconds
OK, LOST, BACK, UNKNOWN = "ok", "lost", "back", "unknown"


class Reach(NamedTuple):
    """What a node tells its peer.

    release
        Of the server that runs there.
    witnesses
        Hosts in the client network, as ``VIP-NAME=ADDRESS``.
    """

    storage: str = ""
    network: str = ""
    release: str = "-"
    witnesses: tuple[str, ...] = ()

    def __str__(self) -> str:
        return " ".join((self.storage, self.network, self.release, *self.witnesses))


def reach(said: str) -> Reach:
    """Return what a peer has told; of one that tells nothing, nothing is known."""
    words = said.split()
    return Reach(words[0], words[1], words[2], tuple(words[3:])) if len(words) > 2 else Reach()


@dataclass
class Storage:
    """Decides when the active node stops waiting for its LUNs; with ``after`` 0 never."""

    after: int
    _shared: bool = False

    def gives_up(self, stalled: float, peer: Reach) -> bool:
        """Take one look. A pause that the peer has seen too is the array's, also when its paths return first."""
        self._shared = stalled >= TOLD and (self._shared or peer.storage != OK)
        return self.may_give_up(stalled)

    def may_give_up(self, stalled: float) -> bool:
        """Return whether a stall of this length would be given up, by the looks so far."""
        return bool(self.after) and stalled >= max(HEARD, self.after) and not self._shared


@dataclass
class Link:
    """The last minute of a node's client network."""

    _looks: deque[tuple[float, float]] = field(default_factory=deque)
    _last: float = 0.0
    _silent: float = 0.0

    def state(self, now: float, silent: float, has_witness: bool) -> str:
        """Take one look, when nobody has answered for ``silent`` seconds, and return what the peer is told."""
        is_lost = silent >= TOLD
        if is_lost:
            goes_on = self._looks and self._looks[-1][0] == self._last
            self._looks.append((now, now - self._last if goes_on else silent))
        while self._looks and self._looks[0][0] < now - STEADY:
            self._looks.popleft()
        self._last, self._silent = now, silent
        return LOST if is_lost else BACK if self._looks else OK if has_witness else UNKNOWN

    def gives_up(self, has_carrier: bool, peer: Reach) -> bool:
        """Return whether the database is better off on the peer. A mere carrier there only beats none here."""
        is_better = peer.network == OK or (peer.network == UNKNOWN and not has_carrier)
        return self._silent >= HEARD and sum(lost for _, lost in list(self._looks)) >= NETWORK and is_better


def of_server(row: Mapping[str, Any], blocked: float, tables_of: str, processors: int = 1) -> Notice | None:
    """Return what is wrong with a server that answers.

    blocked
        For how many seconds somebody has always been waiting for a global lock.
    tables_of
        The version of its system tables, where it notes one.
    """
    look = "`SHOW PROCESSLIST` on the active node shows who holds them"
    if blocked >= TOLD or row["committing"]:
        return Notice("commits-stalled", "commits stand still, as under a global read lock", look)
    if row["connections"] >= row["max_connections"]:
        return Notice("connections-full", f"all {row['max_connections']} connections are in use", look)
    if row["running"] >= CROWDED * processors:
        found = f"the server is overloaded: {CROWDED} or more queries run for each processor"
        return Notice("overloaded", found, "`SHOW PROCESSLIST` on the active node shows whose they are")
    if str(row["read_only"]).upper() not in ("0", "OFF"):
        return Notice(
            "read-only", "the server is read-only", "`SET GLOBAL read_only = OFF` on the active node"
        )
    if db_facts.upgrade_due(tables_of, row["version"]):
        found = "the system tables are of an older series than the server"
        return Notice("upgrade-due", found, "`salt-call dbinstance.upgrade` on the active node")
    return None
