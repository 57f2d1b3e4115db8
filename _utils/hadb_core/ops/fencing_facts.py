"""The topics of ``hadb.facts`` that say whether this node can fence the other one, and when it last did."""

from __future__ import annotations

import socket
from pathlib import Path
from typing import TypedDict

from hadb_core import files
from hadb_core.effects import redfish
from hadb_core.fencing import ipmi_access
from hadb_core.findings import ReturnedFinding
from hadb_core.host import Host
from hadb_core.ops import bmc, readiness
from hadb_core.pillar import document as documents
from hadb_core.settings import Document

# The fence agent leaves this file, with the BMC's address behind it.
_FENCED = "/var/lib/hadb/fenced"


class FenceAccess(TypedDict, total=False):
    """The topic ``bmc``: either ``not_installed``, or the other keys."""

    not_installed: bool
    power: str
    faults: list[ReturnedFinding]


class CipherZero(TypedDict, total=False):
    """The topic ``cipher_zero``: one of the two keys."""

    not_installed: bool
    refused: bool


class LastFencing(TypedDict, total=False):
    """The topic ``fenced``: ``at`` is None if ``node`` was never fenced, else the BMC took ``seconds``."""

    node: str
    at: float | None
    seconds: int


def access(host: Host, settings: Document) -> FenceAccess:
    """Ask the other node's BMC and its other fence devices, which is what fencing will have to do."""
    peer = documents.peer_of(settings, socket.gethostname())
    node = settings["nodes"][peer]
    agents = [device["agent"] for device in node.get("fencing", {}).values()]
    if ("bmc" in node and not _has_bmc_client(host, settings)) or not all(map(host.find, agents)):
        return {"not_installed": True}
    of_bmc = bmc.access(host, node["bmc"]["address"]) if "bmc" in node else {"power": "on", "faults": []}
    of_devices = readiness.device_faults(host, peer) if agents else []
    return {"power": of_bmc["power"], "faults": [*of_bmc["faults"], *of_devices]}


def cipher_zero(host: Host, settings: Document) -> CipherZero:
    """Ask whether the other node's BMC refuses a login without a password."""
    node = settings["nodes"][documents.peer_of(settings, socket.gethostname())]
    if "bmc" not in node:
        return {"refused": True}
    if not _has_bmc_client(host, settings):
        return {"not_installed": True}
    return {"refused": bmc.cipher_zero_refused(host, node["bmc"]["address"])}


def last_fencing(settings: Document) -> LastFencing:
    """Return when this node last switched the other one off."""
    peer = documents.peer_of(settings, socket.gethostname())
    record = Path(f"{_FENCED}-{settings['nodes'][peer]['bmc']['address']}")
    if not record.exists():
        return {"node": peer, "at": None}
    return {"node": peer, "at": record.stat().st_mtime, "seconds": int(files.text(record).strip() or 0)}


def _has_bmc_client(host: Host, settings: Document) -> bool:
    if ipmi_access.speaks_redfish(settings["fencing"]):
        return redfish.is_installed()
    return host.find("ipmitool") is not None
