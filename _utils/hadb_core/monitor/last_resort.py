"""A failover for lost LUNs where the active node's system disk hangs too, as it does when that is on the SAN.

Pacemaker stands still there at its next line of log, so the node can neither hear its peer through it nor get itself
fenced. It asks its peer by the relay, which judges the same conditions as ``release``, and then resets itself.

So does a node whose LUNs work, if its system disk hangs and its server has stopped serving clients.
"""

from __future__ import annotations

import contextlib
import time
from collections.abc import Callable
from pathlib import Path

from hadb_core import notices
from hadb_core.effects import attributes
from hadb_core.errors import HadbError
from hadb_core.monitor import fencing, judge, release
from hadb_core.monitor.disks import Disks
from hadb_core.monitor.node import Node
from hadb_core.monitor.relay import CONSENT, REQUEST, Relay
from hadb_core.notices import TOLD
from hadb_core.process import directly

KERNEL_LOG, SYSRQ = Path("/dev/kmsg"), Path("/proc/sysrq-trigger")
PACEMAKERS_TURN = 15  # s in which a node that has given up its LUNs is fenced, if its Pacemaker works


class LastResort:
    """Both sides: the clock's thread calls :meth:`look`, and :meth:`run` answers the peer.

    is_held_up, peer_is_held_up
        Whether the system disk hangs, and clients are not served although the volume works; here, and on the peer.
    """

    def __init__(
        self,
        node: Node,
        disks: Disks,
        relay: Relay,
        is_held_up: Callable[[], bool] = bool,
        peer_is_held_up: Callable[[], bool] = bool,
    ) -> None:
        self._node, self._disks, self._relay = node, disks, relay
        self._is_held_up, self._peer_is_held_up = is_held_up, peer_is_held_up
        self._served_at = node.now
        self._lacked_luns_at = node.now
        self._hopeless_since: float | None = None
        self._asking_since: float | None = None

    def look(self) -> None:
        """Reset this node if that is due and its peer agrees. This touches no disk and starts no program."""
        node, consent = self._node, self._relay.heard(CONSENT)
        if self._disks.stalled >= TOLD or not node.in_cluster:
            self._lacked_luns_at = node.now
        if not self._is_held_up():
            self._served_at = node.now
        held_up = node.now - self._served_at
        if not (self._is_hopeless() or 0 < node.failover_after <= held_up):
            self._hopeless_since = self._asking_since = None
        elif self._hopeless_since is None:
            self._hopeless_since = node.now
        elif node.now - self._hopeless_since >= PACEMAKERS_TURN:
            self._asking_since = self._asking_since or time.monotonic()
            # A consent names the request that it answers, so that one from an earlier stall counts for nothing.
            if consent is not None and self._asking_since <= consent[0] <= time.monotonic():
                lost = "its system disk, which holds up its server" if held_up else "its LUNs"
                _reset(
                    f"only this node has lost {lost}, and it was not fenced: leaving the database to {node.other}"
                )
            self._relay.tell(REQUEST, time.monotonic(), held_up or self._disks.stalled)

    def run(self) -> None:
        """Answer the peer's requests, for ever."""
        while True:
            self.answer(*self._relay.told[REQUEST].get())

    def answer(self, asked_at: float, stalled: float) -> None:
        """Consent if this node could take over from a peer that has lacked its LUNs for so many seconds."""
        node = self._node
        if node.has_volume() or not node.failover_after or not self._has_had_luns(stalled - TOLD):
            return
        with contextlib.suppress(HadbError, OSError):
            if release.obstacle_in_cluster(node.other, node.name) or not fencing.can_fence(node):
                return
            # The peer's own journal will not have this, and hadb.history needs it.
            is_held_up = self._peer_is_held_up()
            attributes.publish(
                directly, notices.OUTAGE, "server-silent" if is_held_up else "storage-stalled", node.other
            )
            if self._has_had_luns(stalled - TOLD):
                self._relay.tell(CONSENT, asked_at, 0)
                why = (
                    f"the system disk of {node.other} hangs, and its server has not served clients"
                    if is_held_up
                    else f"{node.other} has lacked its LUNs"
                )
                print(f"{why} for {stalled:.0f} s: it may reset itself", flush=True)

    def _has_had_luns(self, seconds: float) -> bool:
        return self._node.now - self._lacked_luns_at >= seconds >= TOLD

    def _is_hopeless(self) -> bool:
        after = self._node.failover_after
        if not after or self._disks.stalled < max(after, judge.PEER_REPORT_DUE):
            return False
        try:
            return self._node.has_volume() and self._disks.is_hopeless()
        # A path may go away while it is looked at.
        except OSError:
            return self._hopeless_since is not None


def _reset(why: str) -> None:
    """Reset this node at once. A shutdown or a sync would wait for the disks."""
    with contextlib.suppress(OSError):
        KERNEL_LOG.write_bytes(f"<2>hadb: {why}\n".encode())
    with contextlib.suppress(OSError):
        SYSRQ.write_bytes(b"b")
