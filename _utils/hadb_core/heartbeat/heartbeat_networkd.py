"""The direct cables for systemd-networkd: by its own files, or by Netplan, which writes those. Pure.

Both keep the addresses without a carrier, as when the peer is off, and while the network is configured anew.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import astuple
from pathlib import PurePath
from typing import Any

from hadb_core.heartbeat.heartbeat_wanted import Interface

NETPLAN = "/etc/netplan/90-hadb-heartbeat.yaml"
NETWORKD = "/etc/systemd/network/05-hadb-heartbeat"
_HEADER = "# Managed by Salt (hadb, state heartbeat.configured). Changes made here are overwritten.\n"
_RECORD = "# hadb: "
_KINDS = ("ethernets", "bonds", "bridges", "vlans", "vrfs")
# Keys that Netplan merges with hadb's entry, and that do a heartbeat no harm.
_OF_A_CARD = re.compile(r"match|set-name|macaddress|mtu|optional|renderer|wakeonlan|emit-lldp|.*-offload")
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
        found[networkd_unit(name)] = _file(interfaces, lines)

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


def netplan_unit(interface: str) -> str:
    """Return the file that Netplan writes for networkd from hadb's entry."""
    return f"/run/systemd/network/10-netplan-{interface}.network"


def networkd_unit(interface: str) -> str:
    """Return hadb's own file for an interface."""
    return f"{NETWORKD}-{interface}.network"


def declared_by_netplan(merged: Mapping[str, Any] | None) -> dict[str, str]:
    """Return where the site gives each interface more than a name and settings of the card.

    merged
        What ``netplan get`` makes of the site's files.
    """
    network, found = (merged or {}).get("network") or {}, {}
    for kind in _KINDS:
        for entry, settings in network.get(kind, {}).items():
            keys = [
                f"{kind}.{entry}.{key}"
                for key, value in settings.items()
                if value and not _OF_A_CARD.fullmatch(key)
            ]
            if keys:
                found[str(settings.get("set-name", entry))] = f"Netplan ({', '.join(keys)})"
            found |= dict.fromkeys(settings.get("interfaces", ()), f"Netplan ({kind}.{entry}.interfaces)")
    return found


def wins(applied: str, ours: str) -> bool:
    """Return whether the file that networkd applies to an interface stays in force beside hadb's.

    Of those that match, it takes the first by name. A namesake in a directory of higher rank hides hadb's.
    """
    theirs, own = PurePath(applied), PurePath(ours)
    return theirs.name < own.name or (
        theirs.name == own.name and theirs != own and theirs.is_relative_to("/etc")
    )


def _file(interfaces: Sequence[Interface], lines: Sequence[str]) -> str:
    records = "".join(f"{_RECORD}{json.dumps(astuple(one))}\n" for one in interfaces)
    return _HEADER + records + "\n".join(lines) + "\n"
