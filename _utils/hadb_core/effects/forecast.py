"""Asking Pacemaker and both nodes whether the passive one could take over, and what is wrong on the active one.

Status, verify, switchover, beacon and the monitor's own failovers all ask here.
"""

from __future__ import annotations

import xml.etree.ElementTree as ET
from collections.abc import Mapping
from typing import Any

from hadb_core.effects import attributes
from hadb_core.errors import HadbError
from hadb_core.pacemaker import (
    cib_change,
    cib_merge,
    cib_plan,
    cib_simulation,
    cib_status,
    takeover_obstacles,
)
from hadb_core.pacemaker.cib_facts import secrets
from hadb_core.process import RunAll, run
from hadb_core.resources import GROUP


def takeover(
    run_all: RunAll, state: Mapping[str, Any], node: str | None = None, resource: str = GROUP
) -> dict[str, Any]:
    """Return what ``pacemaker.takeover`` does; ``state`` is what ``pacemaker.status`` does."""
    found = of_pacemaker(run_all, state, node, resource)
    active, passive = (found[part] if resource == GROUP else "" for part in ("active", "node"))
    if passive and passive != active:
        found["obstacles"] += [
            one._asdict()
            for one in (*attributes.of_heartbeat(run_all), *attributes.of_passive(run_all, passive))
        ]
    findings = attributes.of_active(run_all, active) if active else []
    told = [{**one._asdict(), "severity": one.severity, "node": active} for one in findings]
    return {**found, "ready": not found["obstacles"], "findings": told}


def of_pacemaker(
    run_all: RunAll, state: Mapping[str, Any], node: str | None, resource: str
) -> dict[str, Any]:
    """Return the part of that which Pacemaker itself foresees."""
    if not state["running"]:
        raise HadbError(f"cannot tell whether a failover is possible: {state['reason']}")
    root = cib(run_all)
    objects = cib_plan.snapshot(root)
    cib_change.refuse_unknown(objects, resource)
    names = [name for name in cib_change.members(objects, resource) if name in state["resources"]]
    active = next((where for name in names if (where := state["resources"][name]["node"])), "")
    if node is None:
        node = next((name for name in sorted(state["nodes"]) if name != active), "")
    moving = [name for name in names if state["resources"][name]["node"] != node]
    planned = simulated(run_all, cib_change.lost(root, active) if active and active != node else root)
    left = takeover_obstacles.left_behind(planned, moving, node)
    found = takeover_obstacles.obstacles(root, state, left, resource, node)
    return {"active": active, "node": node, "left": left, "obstacles": [one._asdict() for one in found]}


def status(run_all: RunAll) -> dict[str, Any]:
    """Return what ``crm_mon`` says of a cluster that runs."""
    return cib_status.status(run(run_all, ["crm_mon", "--one-shot", "--output-as=xml"]).out)


def cib(run_all: RunAll) -> ET.Element:
    """Return the live CIB."""
    return cib_merge.parse(run(run_all, ["cibadmin", "--query"]).out)


def simulated(run_all: RunAll, root: ET.Element) -> tuple[cib_simulation.Action, ...]:
    """Return what Pacemaker would do with a CIB."""
    ask = ["crm_simulate", "--simulate", "--xml-pipe", "--output-as=xml"]
    return cib_simulation.actions(
        run(run_all, ask, stdin=ET.tostring(root, encoding="unicode"), hide=secrets(root)).out
    )
