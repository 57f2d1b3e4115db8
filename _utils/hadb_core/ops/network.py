"""This node's interfaces, and who answers for an address in its networks."""

from __future__ import annotations

import contextlib
import json
import socket
from collections.abc import Sequence
from typing import TypedDict

from hadb_core import waiting
from hadb_core.host import Host, remote
from hadb_core.monitor import packets

_DISCARD_PORT = 9  # RFC 863
# The kernel asks three times, one second apart (mcast_solicit, retrans_time_ms), before it gives up.
_RESOLVE_SECONDS = 4


class Address(TypedDict):
    """An address of an interface."""

    local: str
    prefixlen: int
    scope: str


class Link(TypedDict, total=False):
    """What hadb reads of an entry of ``ip -json address show``; ``address`` is the MAC address."""

    ifname: str
    flags: list[str]
    address: str
    addr_info: list[Address]


def links(host: Host) -> list[Link]:
    """Return this node's interfaces."""
    return json.loads(host.run("ip", "-json", "address", "show").out)


def global_addresses(of_links: Sequence[Link]) -> dict[str, list[str]]:
    """Return each interface's addresses of global scope: ``{"eth0": ["10.20.0.11/24"]}``."""
    return {
        link["ifname"]: [
            f"{one['local']}/{one['prefixlen']}"
            for one in link.get("addr_info", ())
            if one.get("scope") == "global"
        ]
        for link in of_links
    }


def source_address(destination: str) -> str:
    """Return the address from which this node reaches another one; nothing is sent."""
    with _udp_socket(destination) as probe:
        probe.connect((destination, _DISCARD_PORT))
        return str(probe.getsockname()[0])


@remote("hadb.answering")
def mac_addresses(host: Host, addresses: list[str]) -> dict[str, str | None]:
    """Return the MAC address that answers for each address, None where nobody does."""
    for address in addresses:
        # The datagram only makes the kernel resolve the address. Without a route nobody can answer.
        with _udp_socket(address) as probe, contextlib.suppress(OSError):
            probe.sendto(b"", (address, _DISCARD_PORT))
    for _ in waiting.polls(within=_RESOLVE_SECONDS, pause=0.2):
        table = json.loads(host.run("ip", "-json", "neighbour", "show").out or "[]")
        entries = [one for one in table if one["dst"] in addresses]
        if not any("INCOMPLETE" in one.get("state", ()) for one in entries):
            break
    resolved = {
        one["dst"]: one["lladdr"]
        for one in entries
        if "lladdr" in one and "FAILED" not in one.get("state", ())
    }
    return {address: resolved.get(address) for address in addresses}


def other_holders(host: Host, vips: list[str], own_links: Sequence[Link]) -> dict[str, str | None]:
    """Return the MAC address of another machine that answers for each VIP.

    A neighbour's entry names only who spoke last, whereas the node that holds a VIP hears only its rivals.
    """
    holders = mac_addresses(host, vips)
    for link in own_links:
        held = [one["local"] for one in link.get("addr_info", ()) if one.get("local") in vips]
        # The kernel never asks again for an address of its own, so that entry may name a rival that is long gone.
        holders |= dict.fromkeys(held)
        holders |= packets.neighbours(link["ifname"], [one for one in held if ":" not in one])
    return holders


def _udp_socket(address: str) -> socket.socket:
    return socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM)
