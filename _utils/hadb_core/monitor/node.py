"""What the monitor's probes share: the node, its part in the cluster, and a clock."""

from __future__ import annotations

import time
from dataclasses import dataclass

from hadb_core.checks import node
from hadb_core.effects import places, service_settings
from hadb_core.monitor.reach import NO_SERVER, Reach

_LONGEST_TICK = 3.0  # s


@dataclass
class Node(node.Node):
    """A node, with what the main loop keeps up to date."""

    def __post_init__(self) -> None:
        self.in_cluster = False
        self.is_fit = False
        self.peer = Reach()
        self.peer_health = ""
        self.now = 0.0
        self._ticked = time.monotonic()
        self.running_server = lambda: {} if self.peer.release == NO_SERVER else {"version": self.peer.release}

    def tick(self) -> None:
        """Advance ``now``. Time in which this process did not run is no time in which a probe has failed."""
        before, self._ticked = self._ticked, time.monotonic()
        self.now += min(self._ticked - before, _LONGEST_TICK)

    def is_mounted(self) -> bool:
        """Return whether it is mounted too."""
        return self.has_volume() and bool(places.mounted(self.mount_point))

    def server(self) -> int:
        """Return what tells the cluster's server on this node from an earlier one; 0 where there is none.

        A server that somebody has started on the passive node has the same socket, but not the volume.
        """
        return places.socket_made(self.database["socket"]) if self.has_volume() else 0


def read() -> Node:
    """Return this node."""
    return Node(**service_settings.read())
