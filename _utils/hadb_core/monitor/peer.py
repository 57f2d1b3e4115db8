"""Reading the other node's attributes: often where that can matter, rarely beside a server that is well."""

from __future__ import annotations

from hadb_core.effects import attributes
from hadb_core.monitor import reach
from hadb_core.monitor.node import Node
from hadb_core.notices import BAD, GOOD, HEALTH
from hadb_core.process import directly

_URGENT = 2  # s
_CALM = 15  # s
# The passive node compares its server with the release in the peer's report; a calm active one needs only witnesses.
_REACH_CALM, _REACH_CALM_ACTIVE = 30, 120  # s


class PeerReader:
    """Keeps ``peer`` and ``peer_health`` of a node up to date; ``is_measured`` once both were read."""

    def __init__(self, node: Node) -> None:
        self.is_measured = False
        self._node = node
        self._situation: object = None
        self._next_health = self._next_reach = 0.0

    def read(self, own_health: str, needs_reach: bool) -> bool:
        """Read them if that is due, and return whether Pacemaker has lost this node's own attributes."""
        node = self._node
        situation = (own_health, node.server())
        has_changed = situation != self._situation
        if not node.in_cluster or (not has_changed and node.now < self._next_health):
            return False
        self._situation = situation
        self._next_health = node.now + _URGENT
        health = attributes.by_node(directly, HEALTH)
        peer_health = health.get(node.other, "")
        has_changed |= peer_health != node.peer_health
        is_troubled = own_health != GOOD or (peer_health and (peer_health != GOOD or needs_reach))
        if has_changed or is_troubled or node.now >= self._next_reach:
            node.peer = reach.parse(attributes.asked(directly, reach.ATTRIBUTE, node.other))
            self._next_reach = node.now + (_REACH_CALM_ACTIVE if node.has_volume() else _REACH_CALM)
        node.peer_health = peer_health
        self.is_measured = True
        if node.has_volume() and own_health == GOOD and peer_health != BAD:
            self._next_health = node.now + _CALM
        return not health.get(node.name)
