"""The passive node connects to each VIP as a client would, which the active node cannot do for itself."""

from __future__ import annotations

import time

from hadb_core.effects.ports import connect
from hadb_core.findings import Finding, finding
from hadb_core.monitor import reach
from hadb_core.monitor.node import Node
from hadb_core.notices import TOLD

_INTERVAL = 2  # s


class VipProbe:
    """Has the VIPs that take no connection although the peer's server runs."""

    def __init__(self, node: Node) -> None:
        self.is_failing = False
        self._node = node
        self._failures: dict[str, tuple[float, str]] = {}

    def finding(self) -> Finding | None:
        """Return the first VIP that has failed for long."""
        node = self._node
        port = node.database["port"]
        for vip, (since, why) in self._failures.items():
            if node.now - since >= TOLD:
                found = f"{node.name} cannot connect to port {port} of the VIP {vip} ({why}), so clients may not either"
                return finding("vip-unreachable", found, f"check the firewall and the routes of {node.other}")
        return None

    def run(self) -> None:
        """Work for ever."""
        while True:
            self.look()
            time.sleep(_INTERVAL)

    def look(self) -> None:
        """Try each VIP once."""
        node, began = self._node, self._node.now
        vips = (
            [] if node.has_volume() or not node.in_cluster else [address for address, _ in node.vips.values()]
        )
        failed = {vip: why for vip in vips if (why := connect(vip, node.database["port"]))}
        self.is_failing = bool(failed)
        # While the database is stopped or on its way, the status says so.
        if node.peer.release == reach.NO_SERVER:
            failed = {}
        self._failures = {vip: (self._failures.get(vip, (began,))[0], why) for vip, why in failed.items()}
