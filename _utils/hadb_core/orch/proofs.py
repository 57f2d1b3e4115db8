"""The proofs: one per step of the build, each a pure function of the document and both nodes' facts.

A proof is read-only and may be asked at any time. It returns findings; none means proven.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any

from hadb_core import resources
from hadb_core.findings import Finding, absent, cleanup, is_error, unfenceable, unreadable
from hadb_core.orch import preflight, takeover
from hadb_core.pacemaker import cib_devices
from hadb_core.pacemaker.cib_fencing import RESERVATIONS
from hadb_core.pillar.document import peer_of
from hadb_core.storage import reservation, sbd, sbd_plan

Document = Mapping[str, Any]
Facts = Mapping[str, Mapping[str, Any]]

# What each proof needs to know about the nodes.
TOPICS = {
    "nodes": ("system",),
    "volume": ("volume", "cluster"),
    "membership": ("corosync",),
    "cluster": ("cluster",),
    "fencing": ("cluster", "bmc"),
    "reservations": ("reservations", "cluster"),
    "sbd": ("sbd",),
    "placement": ("cluster", "volume", "system"),
    "clients": ("clients",),
    "access": ("access",),
    "takeover": ("unfit", "certificates"),
}


def prove(proof: str, document: Document, facts: Facts) -> list[Finding]:
    """Return what does not hold.

    proof
        A key of :data:`TOPICS`.
    document, facts
        As in :func:`hadb_core.orch.preflight.check`; the facts hold the proof's topics.
    """
    found = absent(document["nodes"], facts) or [
        unreadable(node, proof, topic, value)
        for node in document["nodes"]
        for topic in TOPICS[proof]
        if is_error(value := facts[node].get(topic, {"error": "the node did not report it"}))
    ]
    return found or list(_PROOFS[proof](document, facts))


def _volume(document: Document, facts: Facts) -> Iterator[Finding]:
    """Both nodes see the one volume group, and it is open on at most the node where Pacemaker runs it."""
    storage = document["storage"]
    label = f"{storage['vg']}/{storage['lv']}"
    volumes = {node: facts[node]["volume"] for node in document["nodes"]}
    for node, volume in volumes.items():
        if not volume["exists"]:
            yield Finding(
                node,
                "volume",
                f"to see {label}",
                "nothing",
                "check that the node has paths to every LUN (`multipath -ll`) and `vgs --foreign`",
            )
    if len({volume["vg_uuid"] for volume in volumes.values() if volume["exists"]}) > 1:
        yield Finding(
            "cluster",
            "volume",
            f"one {storage['vg']} on both nodes",
            "two volume groups of that name",
            "the nodes do not see the same LUNs; correct zoning before anything else",
        )
    for owner in sorted({volume["system_id"] for volume in volumes.values() if volume["exists"]} - set(volumes)):
        yield Finding(
            "cluster",
            "volume",
            f"{storage['vg']} to belong to {' or '.join(volumes)}",
            f"it belongs to {owner or 'nobody'}",
            "make sure that no host but the cluster's uses it, then take it back on the node that is to have it: "
            f"`vgchange {_allowing(owner)}--systemid NODE {storage['vg']}`, and {cleanup()}",
        )
    active = [node for node, volume in volumes.items() if volume["exists"] and volume["active"]]
    allowed = _owner(facts)
    for node in active:
        if node != allowed:
            yield Finding(
                node,
                "volume",
                f"{label} not active here",
                "it is active",
                f"unmount it and run `vgchange -an {storage['vg']}` on {node}; only Pacemaker may activate it",
            )


def _allowing(owner: str) -> str:
    """Return the words with which LVM lets a group of that owner be changed."""
    return f"--config 'local/extra_system_ids=[\"{owner}\"]' " if owner else ""


def _owner(facts: Facts) -> str:
    """Return the node on which Pacemaker has the volume, or ``""``."""
    for known in facts.values():
        if resources.in_cluster(known["cluster"]):
            return known["cluster"]["resources"][resources.VOLUME]["node"] or ""
    return ""


def _membership(document: Document, facts: Facts) -> Iterator[Finding]:
    """Corosync runs on both nodes, both see each other over every link."""
    for node in document["nodes"]:
        known, peer = facts[node]["corosync"], peer_of(document, node)
        if not known["running"]:
            yield Finding(
                node,
                "membership",
                "Corosync running",
                "it does not run",
                "`journalctl -u corosync` on the node says why",
            )
            continue
        if peer not in known["members"]:
            yield Finding(
                node,
                "membership",
                f"{peer} as a member",
                f"members {', '.join(known['members'])}",
                "check the heartbeat cables, the firewall (UDP) and that both nodes have the same authkey",
            )
        for link in known["links"]:
            if not link["peers"].get(peer, False):
                yield Finding(
                    node,
                    "membership",
                    f"link {link['id']} ({link['addr']}) connected to {peer}",
                    "no connection",
                    "check that cable; the other links carry the cluster meanwhile",
                )
        if len(known["links"]) != len(document["nodes"][node]["links"]):
            yield Finding(
                node,
                "membership",
                f"{len(document['nodes'][node]['links'])} links",
                str(len(known["links"])),
                "the running Corosync's configuration differs from the pillar; see `corosync-cfgtool -s`",
            )
    yield from _same_files([facts[node]["corosync"].get("saved", {}) for node in document["nodes"]])


def _same_files(saved: list[Mapping[str, Any]]) -> Iterator[Finding]:
    """What Corosync will start with is the same on both nodes; who restarts with another file cannot join."""
    for name in sorted(set(saved[0]) & set(saved[1])):
        if saved[0][name] != saved[1][name]:
            yield Finding(
                "cluster",
                "membership",
                f"the same /etc/corosync/{name} on both nodes",
                "different ones: a node that restarts could not join",
                "`salt '*' state.apply hadb`, then `salt-run state.orchestrate hadb.orch`",
            )


def _cluster(document: Document, facts: Facts) -> Iterator[Finding]:
    """Pacemaker has both nodes online with quorum."""
    for node in document["nodes"]:
        cluster = facts[node]["cluster"]
        if not cluster["running"]:
            yield Finding(
                node,
                "cluster",
                "Pacemaker running",
                "it does not run",
                "`journalctl -u pacemaker` on the node says why",
            )
            continue
        if not cluster["cluster"]["with_quorum"]:
            yield Finding(
                node,
                "cluster",
                "quorum",
                "none",
                "wait_for_all waits for the other node after both were down; start it",
            )
        for member in document["nodes"]:
            if not cluster["nodes"].get(member, {}).get("online"):
                yield Finding(
                    node,
                    "cluster",
                    f"{member} online",
                    "it is not",
                    f"check `crm_mon -1` and the journal of {member}",
                )


def _fencing(document: Document, facts: Facts) -> Iterator[Finding]:
    """Each node's fencing devices run, not on their own target, and its BMC and the others answer to the other node."""
    for node in document["nodes"]:
        peer, cluster = peer_of(document, node), facts[node]["cluster"]
        if not cluster["running"]:
            yield Finding(node, "fencing", "Pacemaker running", "it does not run", "start it")
            continue
        # Nothing may run on a node in standby, and that somebody wants: the proof "takeover" warns of it.
        if not cluster["nodes"].get(node, {}).get("standby"):
            for name in cib_devices.names(document, peer):
                yield from _ready(document, node, name, cluster["resources"].get(name))
        yield from unfenceable(node, peer, facts[node]["bmc"])
        if facts[node]["bmc"].get("not_installed"):
            yield Finding(node, "fencing", "its programs", "not all are installed", f"`salt {node} state.apply hadb`")


def _ready(document: Document, node: str, name: str, device: Mapping[str, Any] | None) -> Iterator[Finding]:
    """Yield why a device with which ``node`` fences the other one does not stand ready."""
    peer = peer_of(document, node)
    if device is None or not device["active"] or device["failed"]:
        by_hand = f"salt-call pacemaker.device_faults {peer}"
        if name in cib_devices.of_sbd(document, peer):
            by_hand = "salt-call sbd.status"
        if name == f"fence-{peer}":
            by_hand = f"salt-call ipmitool.power_status {document['nodes'][peer]['bmc']['address']}"
        yield Finding(
            node,
            "fencing",
            f"{name} started",
            "it is not" if device else "no such device",
            f"`crm_mon -1` shows its failure; ask the BMC by hand: `{by_hand}`",
        )
    elif device["node"] == peer:
        yield Finding(
            node,
            "fencing",
            f"{name} not on its own target",
            f"it runs on {peer}",
            "the location constraint is missing; run hadb.orch again",
        )


def _reservations(document: Document, facts: Facts) -> Iterator[Finding]:
    """Every LUN is reserved for the node with the volume, which is registered on each of its paths, and nobody else is.

    The device of the second fencing level runs.
    """
    owner = _owner(facts) if reservation.wanted(document) else ""
    if not owner:
        return
    device = facts[owner]["cluster"].get("resources", {}).get(RESERVATIONS)
    if device is None or not device["active"] or device["failed"]:
        yield Finding(
            "cluster",
            "reservations",
            f"{RESERVATIONS} started",
            "it is not" if device else "no such device",
            f"`crm_mon -1` shows its failure; {cleanup(RESERVATIONS)} once it is repaired",
        )
    own = reservation.keys(document)[owner]
    for wwid, lun in facts[owner]["reservations"].items():
        held = lun["held"] or {"key": "nobody's", "type": "none"}
        if held["key"] != own or not reservation.TYPE.search(held["type"]):
            yield Finding(
                owner,
                "reservations",
                f"LUN {wwid} reserved for {owner} (key {own}, write exclusive, registrants only)",
                f"the key that holds it is {held['key']}, the type {held['type']}",
                f"`crm resource restart {resources.VOLUME}` reserves it again and interrupts the database",
            )
        others = sorted(set(lun["keys"]) - {own})
        if others:
            yield Finding(
                owner,
                "reservations",
                f"only {owner} registered on LUN {wwid}",
                f"also {', '.join(others)}",
                "find out whose key that is; docs/runbook.md says how to take one away",
            )
        if lun["keys"].count(own) < lun["paths"]:
            yield Finding(
                owner,
                "reservations",
                f"{owner} registered on each of its {lun['paths']} paths to LUN {wwid}",
                f"on {lun['keys'].count(own)}",
                f"`multipathd getprstatus map {wwid}` on {owner}; what is written over a path without registration is refused",
            )


def _sbd(document: Document, facts: Facts) -> Iterator[Finding]:
    """sbd watches its slot on both nodes, or on neither where the pillar has no SBD."""
    for node in document["nodes"]:
        yield from sbd_plan.unproven(node, sbd.wanted(document), facts[node]["sbd"])


def _placement(document: Document, facts: Facts) -> Iterator[Finding]:
    """The whole group runs on one node, the volume is mounted there and only there, and so are the VIPs."""
    mount = document["storage"]["filesystem"]["mount_point"]
    cluster = next(
        (facts[node]["cluster"] for node in document["nodes"] if facts[node]["cluster"]["running"]), None
    )
    if cluster is None:
        yield Finding(
            "cluster", "placement", "Pacemaker running", "it runs nowhere", "start it on both nodes"
        )
        return
    wanted = [resources.VOLUME, resources.FILESYSTEM, *(f"vip-{name}" for name in document["vips"]), resources.SERVER]
    where = {name: cluster["resources"].get(name, {"node": None})["node"] for name in wanted}
    stopped = [name for name, node in where.items() if not node]
    if stopped:
        held = "; ".join(cluster["holds"])
        yield Finding(
            "cluster",
            "placement",
            f"{', '.join(stopped)} running",
            f"stopped ({held})" if held else "stopped",
            "`crm_mon -1rf` shows failures; `crm resource start db` if an operator stopped it",
        )
        return
    if len(set(where.values())) > 1:
        yield Finding(
            "cluster",
            "placement",
            "all of the group on one node",
            str(where),
            "`crm_mon -1rf` on either node",
        )
        return
    owner = where[resources.SERVER]
    for node in document["nodes"]:
        mounted = mount in facts[node]["volume"]["mounted_at"]
        if mounted != (node == owner):
            yield Finding(
                node,
                "placement",
                f"{mount} {'mounted' if node == owner else 'not mounted'}",
                "the opposite",
                "do not mount by hand; check `crm_mon -1rf`",
            )
        here = {
            address.split("/")[0]
            for addresses in facts[node]["system"]["interfaces"].values()
            for address in addresses
        }
        for name, vip in document["vips"].items():
            if (vip["address"] in here) != (node == owner):
                yield Finding(
                    node,
                    "placement",
                    f"vip-{name} {'here' if node == owner else 'not here'}",
                    "the opposite",
                    "`ip addr` and `crm_mon -1rf`",
                )


def _clients(document: Document, facts: Facts) -> Iterator[Finding]:
    """Every account reaches the database through every VIP, from both nodes over TCP."""
    for node in document["nodes"]:
        for check in facts[node]["clients"]:
            if not check["ok"]:
                yield Finding(
                    node,
                    "clients",
                    f"{check['account']} to reach the database at {check['address']}:{document['database']['port']}",
                    check["error"],
                    "check the VIP, the firewall and the account's password and hosts",
                )


def of_access(facts: Facts, warning: bool) -> Iterator[Finding]:
    """Yield where who can log in, or what each may do, is not as the pillar says."""
    for node, known in facts.items():
        for one in () if is_error(known.get("access")) else known.get("access", ()):
            if one["warning"] == warning:
                yield Finding(node, "access", "", one["found"], one["remedy"])


_PROOFS: dict[str, Callable[[Document, Facts], Iterator[Finding]]] = {
    "nodes": preflight.lasting,
    "volume": _volume,
    "membership": _membership,
    "cluster": _cluster,
    "fencing": _fencing,
    "reservations": _reservations,
    "sbd": _sbd,
    "placement": _placement,
    "clients": _clients,
    "access": lambda document, facts: of_access(facts, warning=False),
    "takeover": lambda document, facts: iter(takeover.findings(facts)),
}
