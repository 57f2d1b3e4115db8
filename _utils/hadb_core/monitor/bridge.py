"""A bridge under the VIPs. Its guests answer, and keep its carrier up, while the node is cut off."""

from __future__ import annotations

from hadb_core.checks import network
from hadb_core.effects.netlink import kinds
from hadb_core.monitor import netlink

_FORWARDING = "3"


def has_carrier(nic: str) -> bool:
    """Return whether a NIC has a carrier and, if it is a bridge or on one, an uplink that forwards."""
    uplinks, _ = _ports(nic)
    forwards = (network.attribute(port, "brport/state") == _FORWARDING for port in uplinks)
    return network.attribute(nic, "carrier") == "1" and (not uplinks or any(forwards))


def guests(nic: str) -> set[str]:
    """Return the MAC addresses behind the local ports of a NIC's bridge."""
    _, local = _ports(nic)
    indexes = {network.attribute(port, "ifindex") for port in local}
    return {mac for mac, index in netlink.bridged() if str(index) in indexes} if local else set()


def _ports(nic: str) -> tuple[set[str], set[str]]:
    """Return the uplinks and the local ports of the bridge that a NIC is, or is on as a VLAN is."""
    lower = set(network.lower_of(nic))
    if not (network.NICS / nic / "bridge").is_dir():
        return _ports(lower.pop()) if len(lower) == 1 else (set(), set())
    local = lower & {name for name, kind in kinds() if kind in network.GUEST_KINDS}
    # Where all ports look local, as in a container, one of them is the uplink and nothing tells which.
    return (set(), set()) if local == lower else (lower - local, local)
