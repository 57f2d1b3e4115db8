"""Asking Pacemaker and both nodes whether the passive one could take over, and what is wrong with the service.

Status, verify, switchover, beacon and the monitor all ask here.
"""

from __future__ import annotations

import xml.etree.ElementTree as ET
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from hadb_core import notices
from hadb_core.effects import cluster
from hadb_core.errors import HadbError
from hadb_core.findings import DOWN, WARNING, Finding
from hadb_core.pacemaker import cib_change, cib_health, cib_plan
from hadb_core.process import RunAll
from hadb_core.resources import GROUP, SERVER
from hadb_core.status import obstacles, reports


def takeover(
    run_all: RunAll, state: Mapping[str, Any], node: str | None = None, resource: str = GROUP
) -> dict[str, Any]:
    """Return the result of ``pacemaker.takeover``, given that of ``pacemaker.status``."""
    root = _live(run_all, state)
    found = _simulated(run_all, root, state, node, resource)
    active, passive = (found[part] if resource == GROUP else "" for part in ("active", "node"))
    has_passive = passive and passive != active
    of_passive = (
        [*reports.of_heartbeat(run_all), *reports.of_passive(run_all, passive)] if has_passive else []
    )
    of_active = reports.of_active(run_all, active) if active else []
    found["obstacles"] += [one.returned() for one in of_passive if notices.is_obstacle(one, of_active)]
    findings = [_at(active, one) for one in of_active]
    if active and has_passive and not found["obstacles"]:
        findings += [_at(passive, one) for one in of_passive]
        if not findings:
            findings += _of_health_rule(run_all, root, active, passive)
    return {**found, "ready": not found["obstacles"], "findings": findings}


def of_pacemaker(
    run_all: RunAll, state: Mapping[str, Any], node: str | None, resource: str
) -> dict[str, Any]:
    """Return the part of that which Pacemaker itself foresees."""
    return _simulated(run_all, _live(run_all, state), state, node, resource)


def _live(run_all: RunAll, state: Mapping[str, Any]) -> ET.Element:
    if not state["running"]:
        raise HadbError(f"cannot tell whether a failover is possible: {state['reason']}")
    return cluster.cib(run_all)


def _simulated(
    run_all: RunAll, root: ET.Element, state: Mapping[str, Any], node: str | None, resource: str
) -> dict[str, Any]:
    objects = cib_plan.snapshot(root)
    cib_change.refuse_unknown(objects, resource)
    names = [name for name in cib_change.members(objects, resource) if name in state["resources"]]
    active = next((where for name in names if (where := state["resources"][name]["node"])), "")
    if node is None:
        node = next((name for name in sorted(state["nodes"]) if name != active), "")
    moving = [name for name in names if state["resources"][name]["node"] != node]
    planned = cluster.simulated(run_all, cib_change.lost(root, active) if active and active != node else root)
    left = obstacles.left_behind(planned, moving, node)
    found = obstacles.obstacles(root, state, left, resource, node)
    return {"active": active, "node": node, "left": left, "obstacles": [one.returned() for one in found]}


def _of_health_rule(run_all: RunAll, root: ET.Element, active: str, passive: str) -> Iterator[dict[str, str]]:
    """Yield why the database would stay on the active node if that one lost the client network."""
    if not Path(notices.OF_SERVICE).exists():
        return
    if not cib_health.is_configured(root):
        yield _at(active, obstacles.NO_HEALTH_RULE)
    elif silent := [node for node in (active, passive) if not cib_health.published(root, node)]:
        yield from (_at(node, notices.no_monitor(node)) for node in silent)
    else:
        planned = cluster.simulated(run_all, cib_health.with_bad_node(root, active, passive))
        if obstacles.left_behind(planned, [SERVER], passive):
            yield _at(active, obstacles.pinned(root, active))


def _at(node: str, one: Finding) -> dict[str, str]:
    severity = DOWN if one.severity == DOWN else WARNING
    return {"code": one.code, "found": one.found, "remedy": one.remedy, "severity": severity, "node": node}
