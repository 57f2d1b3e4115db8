"""Whether this node would let clients in: each node sends SYNs to the database's port at the other's own address.

A site may open the port for its clients or its VIPs alone, and then both nodes keep these SYNs out. So they count
against the passive node only while the active one lets them in.
"""

from __future__ import annotations

import contextlib
import math
import time

from hadb_core.effects import attributes, firewall, ports
from hadb_core.errors import HadbError
from hadb_core.findings import Finding, finding
from hadb_core.monitor.node import Node
from hadb_core.port import arrivals, sockets

ATTRIBUTE, OPEN = "hadb-port-open", "yes"
_INTERVAL = 5  # s
_FORGOTTEN = 20  # s after the last SYN that was kept out
_PEER_ASKED = 30  # s between two questions to a peer that keeps the SYNs out too


class OwnPort:
    """``is_open`` says whether the peer's last SYN has passed this node's firewall."""

    def __init__(self, node: Node) -> None:
        self.is_open = False
        self._node = node
        self._closed: Finding | None = None
        self._kept_out_at = self._next_question = -math.inf

    def finding(self) -> Finding | None:
        """Return that this node keeps out what its peer lets in."""
        return self._closed if self._node.now - self._kept_out_at < _FORGOTTEN else None

    def run(self) -> None:
        """Work for ever."""
        node = self._node
        while True:
            # The node may not have its address yet. Early in an upgrade the settings name none.
            with contextlib.suppress(OSError):
                if addresses := node.database.get("node_addresses"):
                    self._follow(
                        arrivals.Route(
                            addresses[node.name], addresses[node.other], "tcp", node.database["port"]
                        )
                    )
            time.sleep(_INTERVAL)

    def _follow(self, route: arrivals.Route) -> None:
        with contextlib.closing(arrivals.Watch(route)) as watch:
            while True:
                ports.knock(route.own, route.peer, route.port)
                time.sleep(_INTERVAL)
                # Packets to an address that the node has lost do not pass either, and no firewall is to blame.
                if not sockets.is_local(route.own):
                    return
                self.judge(watch.seen())

    def judge(self, seen: arrivals.Seen) -> None:
        """Take in what has come from the peer. Nothing, as from one that is down, changes nothing."""
        node = self._node
        if seen.has_passed:
            self.is_open, self._closed, self._next_question = True, None, -math.inf
        elif seen.nic:
            self.is_open, self._kept_out_at = False, node.now
            if node.has_volume():
                self._closed = None
            elif node.in_cluster and node.now >= self._next_question:
                self._next_question = node.now + _PEER_ASKED
                with contextlib.suppress(HadbError):
                    is_peer_open = attributes.asked(node.run_all, ATTRIBUTE, node.other) == OPEN
                    self._closed = (self._closed or self._described(seen.nic)) if is_peer_open else None

    def _described(self, nic: str) -> Finding:
        node, port = self._node, self._node.database["port"]
        found = (
            f"{node.name} does not let {node.other} in at TCP port {port}, while {node.other} lets it in, "
            "so clients may be locked out after a failover"
        )
        needed = [firewall.Port("tcp", port, one) for one in dict.fromkeys([*node.nics, nic])]
        return finding("port-closed", found, f"on {node.name}, {firewall.opening(node.run_all, needed)}")
