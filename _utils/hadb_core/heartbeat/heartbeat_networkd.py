"""The direct cables for systemd-networkd: by its own files, or by Netplan, which writes those. Pure.

Both keep the addresses without a carrier, as when the peer is off, and while the network is configured anew.
"""

from __future__ import annotations

import fnmatch
import json
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import astuple
from typing import Any

from hadb_core.heartbeat.heartbeat_wanted import Interface

NETPLAN = "/etc/netplan/90-hadb-heartbeat.yaml"
# The first file by name that matches an interface is the one that counts.
NETWORKD = "/etc/systemd/network/05-hadb-heartbeat"
_HEADER = "# Managed by Salt (hadb, state heartbeat.configured). Changes made here are overwritten.\n"
_RECORD = "# hadb: "
# A bond's options by their kernel names: the name and the value for Netplan, and the line for networkd.
_BOND = {
    "mode": ("mode: {}", "Mode={}"),
    "arp_interval": ("arp-interval: {}", "ARPIntervalSec={}ms"),
    "arp_ip_target": ("arp-ip-targets: [{}]", "ARPIPTargets={}"),
    "miimon": ("mii-monitor-interval: {}", "MIIMonitorSec={}ms"),
    "lacp_rate": ("lacp-rate: fast", "LACPTransmitRate=fast"),
}


def for_netplan(interfaces: Sequence[Interface]) -> dict[str, str]:
    """Return Netplan's file by its path."""
    always = ["link-local: []", "optional: true", "ignore-carrier: true", "critical: true"]
    ethernets: dict[str, list[str]] = {}
    bonds = {}
    for one in interfaces:
        own = [f'addresses: ["{one.address}"]', *always]
        if one.ports:
            parameters = [f"  {_BOND[key][0].format(value)}" for key, value in one.options]
            bonds[one.name] = [*own, f"interfaces: {json.dumps(one.ports)}", "parameters:", *parameters]
            ethernets |= {port: ["optional: true"] for port in one.ports}
        else:
            ethernets[one.name] = own
    lines = ["network:", "  version: 2"]
    for kind, some in (("ethernets", ethernets), ("bonds", bonds)):
        lines += [f"  {kind}:"] if some else []
        for name, settings in some.items():
            # The rest of the node may be NetworkManager's.
            lines += [f'    "{name}":', *(f"      {one}" for one in ("renderer: networkd", *settings))]
    return {NETPLAN: _file(interfaces, lines)}


def for_networkd(interfaces: Sequence[Interface]) -> dict[str, str]:
    """Return networkd's files by their paths."""
    found = {}

    def network(name: str, *settings: str) -> None:
        lines = ["[Match]", f"Name={name}", "", "[Link]", "RequiredForOnline=no", "", "[Network]", *settings]
        found[f"{NETWORKD}-{name}.network"] = _file(interfaces, lines)

    for one in interfaces:
        always = (
            "LinkLocalAddressing=no",
            "IPv6AcceptRA=no",
            "ConfigureWithoutCarrier=yes",
            "KeepConfiguration=static",
        )
        network(one.name, f"Address={one.address}", *always)
        for port in one.ports:
            network(port, f"Bond={one.name}")
        if one.ports:
            options = (_BOND[key][1].format(value.replace(",", " ")) for key, value in one.options)
            lines = ["[NetDev]", f"Name={one.name}", "Kind=bond", "", "[Bond]", *options]
            found[f"{NETWORKD}-{one.name}.netdev"] = _file(interfaces, lines)
    return found


def parse(text: str) -> tuple[Interface, ...]:
    """Return the interfaces that one of these files was written for."""
    records = [
        json.loads(line.removeprefix(_RECORD)) for line in text.splitlines() if line.startswith(_RECORD)
    ]
    return tuple(
        Interface(name, address, tuple(ports), tuple((key, value) for key, value in options))
        for name, address, ports, options in records
    )


def declared_by_netplan(document: Any, links: Collection[str]) -> Iterator[str]:
    """Yield the interfaces that somebody else's Netplan file describes; ``links`` are those that a pattern may mean."""
    network = document.get("network") if isinstance(document, Mapping) else None
    for kind in (network or {}).values():
        for name, settings in kind.items() if isinstance(kind, Mapping) else ():
            said = settings if isinstance(settings, Mapping) else {}
            yield str(said.get("set-name", name))
            yield from fnmatch.filter(links, str((said.get("match") or {}).get("name", "")))


def declared_by_networkd(text: str) -> Iterator[str]:
    """Yield the interfaces that somebody else's file names. A pattern does not count: hadb's file comes first."""
    for names in re.findall(r"^\s*Name\s*=(.*)", text, re.MULTILINE):
        yield from names.split()


def _file(interfaces: Sequence[Interface], lines: Sequence[str]) -> str:
    records = "".join(f"{_RECORD}{json.dumps(astuple(one))}\n" for one in interfaces)
    return _HEADER + records + "\n".join(lines) + "\n"
