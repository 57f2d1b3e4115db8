"""What the monitor's probes share: the node's settings, its part in the cluster, and a clock."""

from __future__ import annotations

import json
import socket
import time
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from hadb_core import files, notices
from hadb_core.effects import places
from hadb_core.monitor.reach import Reach

_LONGEST_TICK = 3.0  # s


@dataclass
class Node:
    """The settings of ``hadb.pacemaker.monitor``, and what the main loop keeps up to date.

    database, backups
        The server's flavour, account, port and paths, and the backup directory.
    vips
        By name: address, and this node's NIC for it.
    ours
        Addresses of the nodes and their BMCs, which say nothing about clients.
    witnesses
        By VIP: the hosts that the pillar names.
    sbd
        Whether the pillar has SBD.
    agents
        ``hadb`` or ``stock``.
    """

    nodes: list[str]
    luns: list[str]
    volume: str
    mount_point: str
    database: dict[str, Any]
    backups: str
    vips: dict[str, list[str]]
    ours: list[str]
    failover_after: int
    witnesses: dict[str, list[str]] = field(default_factory=dict)
    sbd: bool = False
    agents: str = "hadb"
    name: str = field(default_factory=socket.gethostname)

    def __post_init__(self) -> None:
        self.other = next(name for name in self.nodes if name != self.name)
        self.in_cluster = False
        self.is_fit = False
        self.peer = Reach()
        self.peer_health = ""
        self.now = 0.0
        self._ticked = time.monotonic()

    def tick(self) -> None:
        """Advance ``now``. Time in which this process did not run is no time in which a probe has failed."""
        before, self._ticked = self._ticked, time.monotonic()
        self.now += min(self._ticked - before, _LONGEST_TICK)

    def has_volume(self) -> bool:
        """Return whether the logical volume is active here."""
        return Path("/dev", self.volume).exists()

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
    return Node(**json.loads(files.text(notices.OF_SERVICE)))
