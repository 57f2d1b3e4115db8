"""A cluster that was built by hand is given hadb's configuration while its database runs."""

from __future__ import annotations

import xml.etree.ElementTree as ET
from collections.abc import Sequence
from pathlib import Path
from typing import TypedDict

from hadb_core import files, waiting
from hadb_core.effects import cluster
from hadb_core.errors import HadbError, Refused
from hadb_core.host import Host, remote
from hadb_core.ops import cib, cib_write, moves
from hadb_core.pacemaker import cib_merge, cib_wanted
from hadb_core.pacemaker.cib_adopt import Predecessor, predecessor
from hadb_core.pacemaker.cib_facts import label
from hadb_core.settings import Document

SAVED = Path("/var/lib/hadb/cib-before-hadb.xml")
# The old configuration has this name until the adoption has ended, so a later run knows that it has to go on.
_UNDER_WAY = SAVED.with_name("cib-while-hadb-takes-over.xml")
# Seconds until every node has reported what runs on it.
_PROBE_TIMEOUT = 120
_PAUSE = 1


class Adoption(TypedDict):
    """What an adoption would do to the cluster's configuration.

    goes
        The objects whose work hadb's resources take over, such as ``group g_mysql``.
    under_way
        It has begun on this node and not come to its end.
    refused
        Why it cannot be done, or ``""``.
    """

    goes: list[str]
    under_way: bool
    refused: str
    remarks: list[str]


@remote("pacemaker.adoption")
def adoption(host: Host, document: Document) -> Adoption:
    """Return what :func:`adopt` would do."""
    old = _predecessor(host, document)
    strangers = "; ".join(
        f"{name} is in {top} and does nothing that hadb knows" for name, top in old.strangers.items()
    )
    remedy = "take it out first, while the database runs: " + ", ".join(
        f"`crm configure modgroup {top} remove {name}`" for name, top in old.strangers.items()
    )
    return {
        "goes": old.labels,
        "under_way": _UNDER_WAY.exists(),
        "refused": str(Refused(strangers, remedy)) if strangers else "",
        "remarks": [f"{label(constraint)} stays, for hadb's resources" for constraint in old.bound],
    }


def possible_adoption(host: Host, document: Document) -> Adoption:
    """Return the same, or raise Refused where the cluster cannot be adopted."""
    foreseen = adoption(host, document)
    if foreseen["refused"]:
        raise Refused(foreseen["refused"])
    return foreseen


def rehearse(host: Host, document: Document) -> None:
    """Raise Refused where :func:`adopt` would fail after it has removed the old resources. Changes nothing."""
    root, wanted = cluster.cib(host.run_all), cib_wanted.wanted(document)
    old = predecessor(root, wanted)
    new = cib_write.checked_first(host, document, old.taken_from(root))
    primitives = (one.get("id", "") for top in old.objects for one in top.iter("primitive"))
    service = [name for name in primitives if old.successors.get(name) in wanted.service()]
    if scattered := _scattered(host, service):
        raise Refused(
            f"the database's resources do not all run on one node: {scattered}",
            "bring them together first; `crm_mon -1rf` shows what holds them",
        )
    home = cib.status(host)["resources"][service[0]]["node"]
    actions = cluster.simulated(host.run_all, old.succeeded(new, home, wanted.service()))
    # The made-up history has no digests, so restarts in place mean nothing.
    if any(one.target in wanted.service() and (one.to or one.node) != home for one in actions):
        raise Refused(
            f"with hadb's configuration Pacemaker would move the database away from {home}",
            "remove the constraint that prefers the other node (`crm configure show type:location`), "
            "or raise hadb:pacemaker:stickiness",
        )


def begin_adoption(host: Host, document: Document) -> None:
    """Save the old configuration and begin maintenance mode. Until :func:`adopt` ends it, nobody would take over."""
    if not possible_adoption(host, document)["under_way"]:
        files.replace(_UNDER_WAY, host.run("cibadmin", "--query").out, mode=0o600)
    moves.maintenance(host, True)


def adopt(host: Host, document: Document) -> None:
    """Exchange the old resources for hadb's in maintenance mode. Does nothing once the cluster is hadb's.

    Maintenance ends when Pacemaker would leave the database alone then. Otherwise this is an error, the database runs
    on, and this can be called again.
    """
    foreseen = adoption(host, document)
    if not foreseen["goes"] and not foreseen["under_way"]:
        return
    begin_adoption(host, document)
    for item in _predecessor(host, document).objects:
        host.run("cibadmin", "--delete", "--xpath", f"//{item.tag}[@id='{item.get('id')}']")
    # What ran under the old names would be stopped as nobody's when maintenance ends.
    _probe_again(host)
    cib_write.apply(host, document)
    wanted = cib_wanted.wanted(document)
    # The constraints come from the saved configuration: an interrupted run has deleted them from the live one.
    for constraint in predecessor(cib_merge.parse(files.text(_UNDER_WAY)), wanted).rebound:
        text = ET.tostring(constraint, encoding="unicode")
        host.run("cibadmin", "--modify", "--allow-create", "--scope=constraints", "--xml-pipe", stdin=text)
    _probe_again(host)
    _wait_until_found(host, wanted.service())
    simulation = cib.simulate(host, maintenance=False)
    if harmed := [*simulation["interrupted"], *simulation["fenced"]]:
        raise HadbError(
            f"Pacemaker would interrupt {', '.join(harmed)} when maintenance ends, so maintenance stays on. "
            "The database runs, but no failover is possible. What to do: `crm_mon -1r` shows what is found where; "
            f"fix it and run this again, or go back: `cibadmin --replace --xml-file {_UNDER_WAY}`"
        )
    moves.maintenance(host, False)
    _UNDER_WAY.replace(SAVED)


def _wait_until_found(host: Host, service: Sequence[str]) -> None:
    """Wait until all that clients need is known to run on one node. Raises HadbError with what is not."""
    for _ in waiting.polls(_PROBE_TIMEOUT, _PAUSE):
        if not (places := _scattered(host, service)):
            return
    raise HadbError(
        f"hadb's resources are not found where the database runs: {places}. "
        "The database keeps running in maintenance mode. "
        "What to do: correct what differs in the pillar, then run this again"
    )


def _scattered(host: Host, names: Sequence[str]) -> str:
    """Return where each of these resources runs, or ``""`` if all run on one node."""
    resources = cib.status(host)["resources"]
    nodes = {name: resources[name]["node"] if name in resources else "" for name in names}
    if all(nodes.values()) and len(set(nodes.values())) == 1:
        return ""
    return ", ".join(f"{name} on {node or 'no node'}" for name, node in nodes.items())


def _predecessor(host: Host, document: Document) -> Predecessor:
    return predecessor(cluster.cib(host.run_all), cib_wanted.wanted(document))


def _probe_again(host: Host) -> None:
    host.run("crm_resource", "--refresh", "--force")
