"""Checks of the node's NICs. Whether clients are reached is for the monitor's probes."""

from __future__ import annotations

import contextlib
import ipaddress
import socket
from collections.abc import Iterator
from pathlib import Path

from hadb_core import files
from hadb_core.checks.node import Node
from hadb_core.findings import Finding, finding

NICS, IPV6 = Path("/sys/class/net"), Path("/proc/sys/net/ipv6/conf")
GUEST_KINDS = ("veth", "tun", "dummy")
"""Of the ports of a bridge that lead nowhere but to this node."""
_EXPIRED_OR_DEFAULTED = 0xC0  # bits of an LACP port's state: its partner's packets do not arrive


def interfaces(node: Node) -> Iterator[Finding]:
    """The NICs of the VIPs exist, and can have their addresses."""
    for nic in node.nics:
        if not (NICS / nic).exists():
            remedy = "`ip link` there shows its name, which belongs in hadb:vips:*:interface"
            yield finding("network-lost", f"there is no interface {nic} for the VIPs", remedy)
    for nic in sorted(
        {nic for address, nic in node.vips.values() if ":" in address and (NICS / nic).exists()}
    ):
        if files.stripped(IPV6 / nic / "disable_ipv6") != "0":
            remedy = (
                f"`sysctl net/ipv6/conf/{nic}/disable_ipv6=0` there, and see /etc/sysctl.d and /proc/cmdline"
            )
            yield finding("network-lost", f"IPv6 is disabled on {nic}, which has to take a VIP", remedy)


def sources(node: Node) -> Iterator[Finding]:
    """The kernel chooses no VIP as the source of this node's own connections."""
    for vip, nic in sorted((str(ipaddress.ip_address(address)), nic) for address, nic in node.vips.values()):
        own = ipaddress.ip_address(vip)
        # Several hosts near the VIP, because some of them may be addresses of this node.
        if any(_source_for(str(type(own)(int(own) ^ 1 << bit))) == vip for bit in range(8)):
            found = f"this node's own connections start from the VIP {vip}, and would hang when it moves"
            yield finding("vip-is-source", found, f"give {nic} an address of its own in that subnet")


def bonds(node: Node) -> Iterator[Finding]:
    """Each bond or team under the heartbeat or a VIP has all its cables."""
    for bond in sorted({bond for nic in (*node.links, *node.nics) for bond in bonds_under(nic)}):
        ports = attribute(bond, "bonding/slaves").split()
        # A port of the site's own bond that has had no link since the boot may never have had a cable.
        cabled = [port for port in ports if bond in node.links or has_had_link(port)]
        lost = [port for port in cabled if not _has_link(bond, port) or lacks_partner(port)]
        for port in lost:
            left = f"{len(cabled) - len(lost)} of {len(cabled)} cables left"
            remedy = f"check the cable of {port} at both ends, then `cat /proc/net/bonding/{bond}`"
            fault = "hears no LACP partner" if _has_link(bond, port) else "has no link"
            yield finding("bond-cable-lost", f"{port} of the bond {bond} {fault}; {left}", remedy)
    for team in sorted({team for nic in (*node.links, *node.nics) for team in _teams_under(nic)}):
        for port in lower_of(team):
            if has_had_link(port) and attribute(port, "carrier") != "1":
                remedy = f"check the cable of {port} at both ends"
                yield finding("bond-cable-lost", f"{port} of {team} has no link", remedy)


def lacp_state(port: str, end: str) -> int | None:
    """Return the state bits of a port's ``actor`` or ``partner``; ``None`` in a bond without LACP."""
    state = attribute(port, f"bonding_slave/ad_{end}_oper_port_state")
    return int(state) if state.isdecimal() else None


def lacks_partner(port: str) -> bool:
    """Return whether a port speaks LACP and hears nothing, as on a silent cable."""
    return bool((lacp_state(port, "actor") or 0) & _EXPIRED_OR_DEFAULTED)


def attribute(nic: str, name: str) -> str:
    """Return a NIC's file in sysfs; that of the carrier cannot be read while the NIC is down."""
    with contextlib.suppress(OSError):
        return (NICS / nic / name).read_text(encoding="ascii").strip()
    return ""


def _source_for(host: str) -> str:
    """Return the address from which this node would reach a host. Connecting a UDP socket sends nothing."""
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    with contextlib.suppress(OSError), socket.socket(family, socket.SOCK_DGRAM) as probe:
        probe.connect((host, 9))
        return str(probe.getsockname()[0])
    return ""


def bonds_under(nic: str) -> Iterator[str]:
    """Yield the NIC if it is a bond, else the bonds that carry it, as they do a VLAN or a bridge."""
    if (NICS / nic / "bonding").is_dir():
        yield nic
    else:
        for lower in lower_of(nic):
            yield from bonds_under(lower)


def lower_of(nic: str) -> list[str]:
    """Return the interfaces right below one, as far as the kernel shows them."""
    return sorted(path.name.removeprefix("lower_") for path in (NICS / nic).glob("lower_*"))


def has_had_link(nic: str) -> bool:
    """Return whether a NIC has had a link since the boot."""
    return attribute(nic, "carrier_up_count") != "0"


def _teams_under(nic: str) -> Iterator[str]:
    """Yield what joins several interfaces and is neither a bond nor a bridge, as the team driver does."""
    lower = lower_of(nic)
    if len(lower) > 1 and not any((NICS / nic / kind).is_dir() for kind in ("bonding", "bridge")):
        yield nic
    for one in lower:
        yield from _teams_under(one)


def _has_link(bond: str, port: str) -> bool:
    # With ARP monitoring an idle port is down whenever nothing arrives on it, which on a direct cable is always.
    is_active_backup = attribute(bond, "bonding/mode").startswith("active-backup")
    only_carrier_tells = is_active_backup and attribute(bond, "bonding/arp_interval") != "0"
    is_up = only_carrier_tells or attribute(port, "bonding_slave/mii_status") == "up"
    return is_up and attribute(port, "carrier") == "1"
