"""The active node tells its peer by the relay that it cannot read its LUNs.

Where its system disk hangs too, Pacemaker takes no attribute there, and the peer would go on reading the last ``ok``.
"""

from __future__ import annotations

import math

from hadb_core.findings import Finding, finding
from hadb_core.monitor.disks import REMEDY, Disks
from hadb_core.monitor.node import Node
from hadb_core.monitor.relay import STALL, Relay
from hadb_core.notices import TOLD

_VALID = 3  # s for which the peer's word counts; it is repeated every second


class PeerStall:
    """Both sides. This changes the status, and moves or fences nothing."""

    def __init__(self, node: Node, disks: Disks, relay: Relay) -> None:
        self._node, self._disks, self._relay = node, disks, relay
        self._heard_at = -math.inf

    def look(self) -> None:
        """Tell and listen once. This touches no disk and starts no program."""
        if self._disks.stalled >= TOLD and self._node.has_volume():
            self._relay.tell(STALL, 0, 0)
        if self._relay.heard(STALL):
            self._heard_at = self._node.now

    def finding(self) -> Finding | None:
        """Return what the active node has just said of its LUNs."""
        node = self._node
        if node.now - self._heard_at >= _VALID or node.has_volume():
            return None
        return finding("storage-stalled", f"{node.other} cannot read its LUNs", REMEDY)
