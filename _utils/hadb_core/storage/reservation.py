"""SCSI-3 persistent reservations: which key is whose, and what a LUN has to say once a node has the volume."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterable, Mapping
from typing import Any

from hadb_core.errors import Unreadable

# "hadb" in ASCII: whoever reads the keys of a LUN sees whose they are.
_PREFIX = 0x68616462
_PERSISTS = re.compile(r"\(PTPL_C\): (?:0x)?([01])")
TYPE = re.compile(r"Write Exclusive, registrants only", re.IGNORECASE)


def wanted(document: Mapping[str, Any]) -> bool:
    """Return whether ``hadb:fencing:reservations`` is on."""
    return bool(document["fencing"].get("reservations"))


def key(cluster_name: str, node: str) -> str:
    """Return a node's reservation key, as ``sg_persist`` and ``mpathpersist`` print it.

    It follows from the names alone, so that it is the same whoever computes it, and another cluster that sees the LUN has others.
    """
    digest = hashlib.sha256(f"{cluster_name}\0{node}".encode()).digest()
    return f"0x{_PREFIX << 32 | int.from_bytes(digest[:4], 'big'):x}"


def keys(document: Mapping[str, Any]) -> dict[str, str]:
    """Return every node's key."""
    return {node: key(document["cluster_name"], node) for node in sorted(document["nodes"])}


def persists(said: str) -> bool:
    """Return whether an array keeps registrations over its own power loss, from ``sg_persist --report-capabilities``."""
    found = _PERSISTS.search(said)
    if not found:
        raise Unreadable("sg_persist", "there is no PTPL_C in it", said[:200])
    return found[1] == "1"


def pairs(document: Mapping[str, Any]) -> str:
    """Return the keys as the agents' parameter ``reservation_keys`` has them."""
    return " ".join(f"{node}={value}" for node, value in keys(document).items())


def foreign(found: Iterable[str], document: Mapping[str, Any]) -> list[str]:
    """Return the keys that are registered and no node's of this cluster."""
    return sorted(set(found) - set(keys(document).values()))
