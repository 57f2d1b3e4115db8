"""A node tells its peer by the relay that its system disk hangs or has failed, the active one also that its LUNs stall.

Without its system disk, Pacemaker takes no attribute there, and the peer would go on reading the last ``ok``.
"""

from __future__ import annotations

import math

from hadb_core.checks import system_disk
from hadb_core.findings import Finding, finding
from hadb_core.monitor.disks import REMEDY, Disks
from hadb_core.monitor.node import Node
from hadb_core.monitor.relay import STALL, SYSTEM_DISK, Relay
from hadb_core.monitor.system_disk import SystemDisk
from hadb_core.notices import TOLD

_VALID = 3  # s for which the peer's word counts; it is repeated every second


class PeerStall:
    """Both sides. This changes the status, and moves or fences nothing."""

    def __init__(self, node: Node, disks: Disks, relay: Relay, own_disk: SystemDisk) -> None:
        self._node, self._disks, self._relay, self._own_disk = node, disks, relay, own_disk
        self._heard_at = self._heard_of_disk_at = -math.inf
        self._disk_hangs = False

    def look(self) -> None:
        """Tell and listen once. This touches no disk and starts no program."""
        if self._disks.stalled >= TOLD and self._node.has_volume():
            self._relay.tell(STALL, 0, 0)
        if self._relay.heard(STALL):
            self._heard_at = self._node.now
        if self._own_disk.finding():
            self._relay.tell(SYSTEM_DISK, self._own_disk.hangs, 0)
        if told := self._relay.heard(SYSTEM_DISK):
            self._heard_of_disk_at, self._disk_hangs = self._node.now, bool(told[0])

    def of_system_disk(self) -> Finding | None:
        """Return what the peer has just said of its system disk."""
        if self._node.now - self._heard_of_disk_at >= _VALID:
            return None
        return (system_disk.hung if self._disk_hangs else system_disk.failed)(self._node.other)

    def finding(self) -> Finding | None:
        """Return what the active node has just said of its LUNs."""
        node = self._node
        if node.now - self._heard_at >= _VALID or node.has_volume():
            return None
        return finding("storage-stalled", f"{node.other} cannot read its LUNs", REMEDY)
