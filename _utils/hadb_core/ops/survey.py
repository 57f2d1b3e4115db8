"""What the pillar of a new cluster can be written from: a blank node, seen without a pillar."""

from __future__ import annotations

import contextlib
import ipaddress
import pwd
import socket
from pathlib import Path
from typing import TypedDict

from hadb_core.database import db_memory
from hadb_core.host import Host, remote
from hadb_core.ops import bmc, cables, network, volume
from hadb_core.pillar import discovery

_ISCSI_CONNECTIONS = Path("/sys/class/iscsi_connection")


class SeenLun(TypedDict):
    """A LUN, and what it ``holds``: signatures, devices and mounts."""

    wwid: str
    size: int
    holds: list[str]


class Surroundings(TypedDict):
    """A blank node. ``heard`` is of :func:`hadb_core.ops.cables.other_ends`; ``uids`` names each user id."""

    hostname: str
    address: str
    interfaces: dict[str, list[str]]
    heard: dict[str, list[list[str]]]
    luns: list[SeenLun]
    portals: list[str]
    bmc: str
    memory: int
    uids: dict[str, str]


@remote("hadb.surroundings")
def surroundings(host: Host, seconds: int = 10) -> Surroundings:
    """Return what this node has that the pillar will have to say; the cables are probed for ``seconds``."""
    addresses = network.global_addresses(network.links(host))
    towards_master = network.source_address(host.master_address)
    return {
        "hostname": socket.gethostname(),
        "address": discovery.own_address(towards_master, _addresses_of_hostname(), addresses),
        "interfaces": addresses,
        "heard": cables.other_ends(host, seconds),
        "luns": [
            {
                "wwid": lun["wwid"],
                "size": lun["size"],
                "holds": sorted(
                    {one["type"] for one in lun["signatures"]} | {*lun["holders"], *lun["mounts"]}
                ),
            }
            for lun in volume.luns(host)
        ],
        "portals": _iscsi_portals(),
        "bmc": _own_bmc(host),
        "memory": db_memory.total(Path("/proc/meminfo").read_text(encoding="ascii")),
        "uids": {str(one.pw_uid): one.pw_name for one in pwd.getpwall()},
    }


def _iscsi_portals() -> list[str]:
    """Return the addresses of the arrays to which this node has iSCSI sessions."""
    found = set()
    for file in _ISCSI_CONNECTIONS.glob("*/address"):
        # A session that ends, or a card that does not tell.
        with contextlib.suppress(OSError, ValueError):
            found.add(str(ipaddress.ip_address(file.read_text(encoding="ascii").strip())))
    return sorted(found)


def _addresses_of_hostname() -> list[str]:
    with contextlib.suppress(OSError):
        return [str(found[4][0]) for found in socket.getaddrinfo(socket.gethostname(), None)]
    return []


def _own_bmc(host: Host) -> str:
    """Return the address of this node's own BMC, ``""`` where the system does not know it."""
    address = bmc.local_address(host)
    return "" if address in (None, "0.0.0.0") else str(address)
