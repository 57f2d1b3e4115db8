"""Reading a Pacemaker cluster, and foreseeing what a change would do to it. Nothing here changes anything."""

from __future__ import annotations

import xml.etree.ElementTree as ET
from pathlib import Path
from typing import TypedDict

from hadb_core.effects import cluster
from hadb_core.errors import HadbError, Invalid
from hadb_core.findings import Objection
from hadb_core.host import Host
from hadb_core.pacemaker import cib_change, cib_merge, cib_plan, cib_simulation, cib_wanted
from hadb_core.pacemaker.cib_facts import Facts, shown_all
from hadb_core.pacemaker.cib_objections import IN_FORCE
from hadb_core.pacemaker.cib_simulation import Simulation
from hadb_core.pacemaker.cib_status import ClusterStatus
from hadb_core.resources import CIB_FILE, GROUP, SERVER
from hadb_core.settings import Document


class Configuration(TypedDict):
    """The result of ``pacemaker.configuration``. ``owned`` has the ids of hadb's objects; secrets are hidden."""

    running: bool
    version: str
    schema: str
    owned: list[str]
    objects: dict[str, Facts]


def read(host: Host) -> tuple[ET.Element, str]:
    """Return ``(CIB, "")`` of the running cluster, or ``(last known CIB, why it does not run)``."""
    if not host.find("cibadmin"):
        return cib_merge.parse(cib_merge.BLANK), "Pacemaker is not installed here"
    return cluster.last_cib(host.run_all, Path(CIB_FILE))


def status(host: Host) -> ClusterStatus:
    """Return the state of the cluster as this node sees it, also where Pacemaker is stopped or not installed."""
    return cluster.state(host.run_all, *read(host))


def where(host: Host, resource: str = SERVER) -> str:
    """Return the node on which a primitive runs, ``""`` for none. Raises HadbError where that is not known."""
    state = status(host)
    if not state["running"]:
        raise HadbError(f"it is not known where {resource} runs: {state['reason']}")
    if resource not in state["resources"]:
        raise HadbError(f"the cluster has no resource {resource}")
    return state["resources"][resource]["node"]


def configuration(host: Host) -> Configuration:
    """Return the live configuration, or the last one where Pacemaker is stopped."""
    root, why_stopped = read(host)
    return {
        "running": not why_stopped,
        "version": ".".join(str(number) for number in cib_merge.version(root)),
        "schema": root.get("validate-with", ""),
        "owned": cib_merge.owned(root),
        "objects": {name: shown_all(facts) for name, facts in cib_plan.snapshot(root).items()},
    }


def objections(host: Host, document: Document) -> list[Objection]:
    """Return why this cluster could not take a configuration; while it is stopped, its last one counts.

    A resource that is not hadb's has the volume, the mount point or an address of the pillar, or the pillar newly
    asks for a setting that can cost the database.
    """
    found = cib_plan.objections(read(host)[0], cib_wanted.wanted(document))
    return [{"found": one.found, "remedy": one.remedy} for one in found if one.code != IN_FORCE]


def simulate(
    host: Host,
    document: Document | None = None,
    standby: str | None = None,
    online: str | None = None,
    lost: str | None = None,
    move: str | None = None,
    ban: str | None = None,
    resource: str = GROUP,
    maintenance: bool | None = None,
) -> Simulation:
    """Return what Pacemaker would do after exactly one change; ``resource`` goes with ``move`` and ``ban``."""
    nodes = {"standby": standby, "online": online, "lost": lost, "move": move, "ban": ban}
    changes = {"document": document, "maintenance": maintenance, **nodes}
    asked = [name for name, value in changes.items() if value is not None]
    if len(asked) != 1:
        raise Invalid([f"exactly one change can be simulated, not {', '.join(asked) or 'none'}"])
    root, why_stopped = read(host)
    if why_stopped:
        raise HadbError(f"cannot simulate anything: {why_stopped}")
    if document is not None:
        changed = cib_merge.merge(root, cib_wanted.wanted(document))
    elif (node := nodes.get(asked[0])) is not None:
        changed = _with_change_of_node(root, asked[0], node, resource)
    else:
        changed = cib_change.maintenance(root, bool(maintenance))
    planned, anyway = cluster.simulated(host.run_all, changed), cluster.simulated(host.run_all, root)
    return cib_simulation.answer(planned, anyway, root)


def _with_change_of_node(root: ET.Element, change: str, node: str, resource: str) -> ET.Element:
    names = [one.get("uname", "") for one in root.iterfind("configuration/nodes/node")]
    cib_change.refuse_unknown_node(names, node)
    if change in ("standby", "online"):
        return cib_change.standby(root, node, on=change == "standby")
    if change == "lost":
        return cib_change.lost(root, node)
    cib_change.refuse_unknown(cib_plan.snapshot(root), resource)
    return (cib_change.move if change == "move" else cib_change.ban)(root, resource, node)
