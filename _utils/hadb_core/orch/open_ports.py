"""What the packets that the nodes of a new cluster have sent each other say of their ports. Pure."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Literal, TypedDict

from hadb_core.findings import Finding, is_error
from hadb_core.pillar.document import peer_of

Outcome = Literal["open", "blocked", "lost", "no address", "other network"]
"""``blocked``: the packets have reached the node, and not passed its firewall. ``lost``: none has reached it."""
Facts = Mapping[str, Mapping[str, Any]]

_UNTRIED = {
    "no address": "the node does not have that address yet. `salt-run hadb.deploy` tries the heartbeat links "
    "when it has set them up, before it touches a LUN",
    "other network": "that address is not on the interface of a VIP. Only a switchover will show it",
    "lost": "no packet of the other node has arrived",
}


class TriedPort(TypedDict):
    """Who needs a port, such as ``UDP 5405``, at an address of the node, and what came of the peer's packets."""

    user: str
    port: str
    address: str
    outcome: Outcome


class Trial(TypedDict):
    """The topic ``ports``."""

    tried: list[TriedPort]
    opening: str  # where one is blocked: how to open all that are not known to be open
    quorum_device: str  # why the node cannot connect to it, if so


def blocked(document: Mapping[str, Any], facts: Facts) -> Iterator[Finding]:
    """Yield what a firewall surely keeps out."""
    for node, trial in _trials(facts):
        if ports := _with_outcome(trial, "blocked"):
            found = f"packets from {peer_of(document, node)} arrive, and {node} does not let them in: {ports}"
            yield Finding(node, "firewall", "", found, f"on {node}, {trial['opening']}")
        if why := trial["quorum_device"]:
            found = f"it cannot connect to the quorum device {document['corosync']['quorum_device']['address']} ({why})"
            remedy = "correct hadb:corosync:quorum_device, or open its TCP port there"
            yield Finding(node, "firewall", "", found, remedy)


def silent_links(document: Mapping[str, Any], facts: Facts) -> Iterator[Finding]:
    """Yield the heartbeat links that carry nothing for Corosync, for when they have been set up."""
    for node, trial in _trials(facts):
        peer = peer_of(document, node)
        for one in (one for one in trial["tried"] if one["user"] == "Corosync"):
            if one["outcome"] == "no address":
                found = f"it does not have the address {one['address']} of a heartbeat link"
                yield Finding(node, "network", "", found, "`ip address` there, and check that cable")
            elif one["outcome"] == "lost":
                remedy = f"`ping {one['address']}` on {peer}; check that cable, any switch, and what {peer} lets out"
                yield Finding(node, "network", "", f"no packet from {peer} arrives at {_named(one)}", remedy)


def untried(facts: Facts) -> list[str]:
    """Return the ports of which the packets say nothing, and why."""
    return [
        f"whether {node} lets in {ports}: {why}"
        for node, trial in _trials(facts)
        for outcome, why in _UNTRIED.items()
        if (ports := _with_outcome(trial, outcome))
    ]


def _trials(facts: Facts) -> Iterator[tuple[str, Trial]]:
    for node, known in facts.items():
        if "ports" in known and not is_error(known["ports"]):
            yield node, known["ports"]


def _with_outcome(trial: Trial, outcome: str) -> str:
    return ", ".join(_named(one) for one in trial["tried"] if one["outcome"] == outcome)


def _named(one: TriedPort) -> str:
    return f"{one['port']} at {one['address']} for {one['user']}"
