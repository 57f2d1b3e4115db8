"""The node that a check looks at."""

from __future__ import annotations

import socket
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from hadb_core.effects import block
from hadb_core.process import RunAll, directly
from hadb_core.space import Forecast
from hadb_core.timeouts import Token


@dataclass
class Notes:
    """What checks keep for their next run, for the metrics and for the peer.

    most_paths
        How many paths each LUN has had.
    accepted
        What identifies the server and the option file that it has accepted.
    corosync_conf, token
        The file that the running Corosync was found to follow; its token when it was last queried.
    client, certificates
        What identifies the client and the certificates, each with the last answer about it.
    """

    most_paths: dict[str, int] = field(default_factory=dict)
    failed_paths: int = 0
    accepted: object = None
    corosync_conf: str = ""
    token: Token | None = None
    client: tuple[object, str] = (None, "")
    certificates: tuple[object, Any] = (None, None)
    certificate_end: float | None = None
    file_digests: str = ""
    forecast: Forecast | None = None


@dataclass
class Node:
    """The settings of ``pillar/services.py``, and the means to look at the node.

    database, backup
        The server's flavour, account, port and paths, and the name of its ``cluster``; the settings of backups, if any.
    vips
        By name: address, and this node's NIC for it.
    ours
        Addresses of the nodes and their BMCs, which say nothing about clients.
    witnesses
        By VIP: the hosts that the pillar names.
    links, relay
        The interface of each heartbeat link; its two addresses, this node's first, and the relay's port.
    multipath
        Whether hadb manages multipath.
    sbd, timers
        SBD's LUN and watchdog, if any; the ``timeouts.Timers`` that the pillar decides.
    agents
        ``hadb`` or ``stock``.
    redfish
        Where the peer has a Redfish BMC: its ``address``, and whether it ``is_only_level`` of fencing.
    running_server
        Returns ``version``, and after a login ``zone`` and ``offset``, of the cluster's server; nothing if unknown.
    """

    nodes: list[str]
    luns: list[str]
    volume: str
    mount_point: str
    database: dict[str, Any]
    vips: dict[str, list[str]]
    ours: list[str]
    failover_after: int
    backup: dict[str, Any] = field(default_factory=dict)
    witnesses: dict[str, list[str]] = field(default_factory=dict)
    links: list[str] = field(default_factory=list)
    relay: list[list[str | int]] = field(default_factory=list)
    filesystem: str = "ext4"
    multipath: bool = True
    sbd: dict[str, Any] = field(default_factory=dict)
    timers: dict[str, int] = field(default_factory=dict)
    agents: str = "hadb"
    redfish: dict[str, Any] = field(default_factory=dict)
    name: str = field(default_factory=socket.gethostname)
    run_all: RunAll = field(default_factory=lambda: directly)
    running_server: Callable[[], Mapping[str, Any]] = field(default_factory=lambda: dict)
    notes: Notes = field(default_factory=Notes)

    @property
    def other(self) -> str:
        """The peer's name."""
        return next(name for name in self.nodes if name != self.name)

    @property
    def nics(self) -> list[str]:
        """The interfaces of the VIPs."""
        return sorted({nic for _, nic in self.vips.values()})

    def has_volume(self) -> bool:
        """Return whether the logical volume is active here, which makes this the active node."""
        return (block.DEV / self.volume).exists()
