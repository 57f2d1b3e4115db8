"""What a node's probes of LUNs and client network mean over time. Pure."""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field

from hadb_core.monitor.reach import BACK, LOST, OK, Reach
from hadb_core.notices import BAD, DEGRADED, GOOD, TOLD

NETWORK = 20  # s without the client network, within the last STEADY, until a node is bad
PEER_REPORT_DUE = TOLD + 4  # s of a loss after which the peer has reported whether it shares it
STEADY = 60  # s that a link must have been back until its node is good
MOVE_BEGUN = 10  # s that a node stays bad at least, so that a move is not called off as it begins


@dataclass
class Storage:
    """Decides when the active node may stop waiting for its LUNs; with ``after`` 0 never."""

    after: int
    _shared: bool = False

    def gives_up(self, stalled: float, peer: Reach) -> bool:
        """Take one look. A pause that the peer has seen too is the array's, also when its paths return first."""
        self._shared = stalled >= TOLD and (self._shared or peer.storage != OK)
        return bool(self.after) and stalled >= max(PEER_REPORT_DUE, self.after) and not self._shared


@dataclass
class Link:
    """The last minute of a node's client network; ``state`` is ``OK``, ``LOST`` or ``BACK``."""

    state: str = OK
    _losses: deque[tuple[float, float]] = field(default_factory=deque)
    _last_look: float = 0.0
    _bad_since: float | None = None

    def look(self, now: float, silent: float, has_server: bool) -> None:
        """Take one look, when no witness has answered for ``silent`` seconds."""
        is_lost = silent >= TOLD
        if is_lost:
            self._losses.append((now, now - self._last_look if self.state == LOST else silent))
        while self._losses and self._losses[0][0] < now - STEADY:
            self._losses.popleft()
        self._last_look = now
        self.state = LOST if is_lost else BACK if self._losses else OK
        if self._bad_since is None:
            if silent >= PEER_REPORT_DUE and sum(seconds for _, seconds in self._losses) >= NETWORK:
                self._bad_since = now
        # A node that serves its clients again is not bad. One that has lost the database stays so until its link is
        # steady: without that, the move could end halfway, and a site's preference would pull the database back.
        elif self.state == OK or (self.state == BACK and has_server and now - self._bad_since >= MOVE_BEGUN):
            self._bad_since = None

    @property
    def is_bad(self) -> bool:
        """Whether the database is better off on a good peer."""
        return self._bad_since is not None

    def health(self, is_fit: bool) -> str:
        """Return what the rule in the CIB reads; ``is_fit``: nothing but its link could be wrong with this node."""
        if self.is_bad:
            return BAD
        return GOOD if is_fit and self.state == OK else DEGRADED
