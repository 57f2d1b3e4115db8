"""What each node calls the interfaces of the pillar: two servers of different years name their cards differently."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

Document = Mapping[str, Any]


def named(document: Document) -> dict[str, str]:
    """Return the interfaces that the pillar names, each with the path of the key that does."""
    cables = dict.fromkeys(document["heartbeat"]["interfaces"], "hadb:heartbeat:interfaces")
    return cables | {
        vip["interface"]: f"hadb:vips:{name}:interface" for name, vip in document["vips"].items()
    }


def own(document: Document, node: str) -> dict[str, str]:
    """Return what a node calls each of them; a node that the pillar does not have calls them what the pillar does."""
    others = document["nodes"].get(node, {}).get("interfaces", {})
    return {name: others.get(name, name) for name in named(document)}


def heartbeat(document: Document, node: str) -> dict[str, Any]:
    """Return ``hadb:heartbeat`` in a node's own words."""
    words = own(document, node)
    settings = document["heartbeat"]
    return {**settings, "interfaces": [words[name] for name in settings["interfaces"]]}


def links(settings: Mapping[str, Any]) -> list[str]:
    """Return the interface of each Corosync link, from ``hadb:heartbeat``."""
    return [settings["bond"]["name"]] if settings["mode"] == "bond" else settings["interfaces"]


def faults(document: Document) -> Iterator[str]:
    """Yield what is wrong with the nodes' own names."""
    known = named(document)
    addresses = {vip["interface"] for vip in document["vips"].values()}
    for node, its in document["nodes"].items():
        path, given = f"hadb:nodes:{node}:interfaces", its.get("interfaces", {})
        for name in given:
            if name not in known:
                yield f"{path}:{name}: nothing else in the pillar names {name}; write one of {', '.join(known)} in its place"
        words = own(document, node)
        for card in sorted({card for card in words.values() if list(words.values()).count(card) > 1}):
            both = " and ".join(name for name, its_own in words.items() if its_own == card)
            yield f"{path}: {both} are both {card} there; give each interface its own"
        for name in sorted(addresses) if document["pacemaker"]["agents"] == "stock" else ():
            if words[name] != name:
                yield (
                    f"{path}:{name}: has VIPs, and IPaddr2 knows it by one name on both nodes; "
                    "write `agents: hadb` under hadb:pacemaker, or give the NIC that name"
                )
