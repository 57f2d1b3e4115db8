"""Asking Pacemaker and both nodes whether the passive one could take over, and what is wrong with the service.

Status, verify, switchover, beacon and the monitor all ask here.
"""

from __future__ import annotations

import socket
import xml.etree.ElementTree as ET
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any, TypedDict

from hadb_core import notices
from hadb_core.checks import obstacles, pacemaker, table
from hadb_core.effects import cluster
from hadb_core.errors import HadbError
from hadb_core.findings import DOWN, WARNING, Finding, Objection, ReturnedFinding, finding
from hadb_core.pacemaker import cib_health
from hadb_core.process import RunAll
from hadb_core.resources import GROUP, SERVER
from hadb_core.status import reports


class Obstacle(ReturnedFinding, total=False):
    """Why a node could not take over. ``node`` is there where the active node has found it."""

    node: str


class NodeFinding(Objection):
    """What is wrong with the service or its backups. ``severity`` is ``down`` or ``warning``."""

    code: str
    severity: str
    node: str


class Takeover(TypedDict):
    """The result of ``pacemaker.takeover``: whether ``node`` would start what runs on ``active``."""

    active: str
    node: str
    left: list[str]
    obstacles: list[Obstacle]
    ready: bool
    findings: list[NodeFinding]


def takeover(
    run_all: RunAll, state: Mapping[str, Any], node: str | None = None, resource: str = GROUP
) -> Takeover:
    """Return the result of ``pacemaker.takeover``, given that of ``pacemaker.status``."""
    if not state["running"]:
        raise HadbError(f"cannot tell whether a failover is possible: {state['reason']}")
    root = cluster.cib(run_all)
    foreseen = pacemaker.simulate(run_all, root, state, node, resource)
    active, passive = (foreseen.active, foreseen.node) if resource == GROUP else ("", "")
    has_passive = passive and passive != active
    of_passive = (
        [*reports.of_heartbeat(run_all), *reports.of_passive(run_all, passive)] if has_passive else []
    )
    of_active = reports.of_active(run_all, active) if active else []
    told = reports.of_peer(run_all) if active else []
    if socket.gethostname() != active:
        of_active = reports.with_told(of_active, told)
    elif has_passive:
        of_passive = reports.with_told(of_passive, told)
    reasons = [*foreseen.obstacles, *(one for one in of_passive if _is_obstacle(one, of_active))]
    of_data = [one for one in of_active if one.code in table.OF_THE_DATA]
    findings = [_at(active, one) for one in of_active if one not in of_data]
    # A node that is away has no monitor either.
    implied = {"monitor-stopped"} if foreseen.obstacles else set()
    findings += [_at(passive, one) for one in of_passive if one not in reasons and one.code not in implied]
    if active and has_passive and not reasons and not any(map(_makes_health_moot, findings)):
        findings += _of_health_rule(run_all, root, active, passive)
    if active:
        findings += _of_stock_redfish(state)
    all_reasons: list[Obstacle] = [{**table.returned(one), "node": active} for one in of_data]
    all_reasons += [{**table.returned(one)} for one in reasons]
    return {
        "active": foreseen.active,
        "node": foreseen.node,
        "left": foreseen.left,
        "obstacles": all_reasons,
        "ready": not all_reasons,
        "findings": findings,
    }


def _is_obstacle(of_passive: Finding, of_active: Iterable[Finding]) -> bool:
    if of_passive.code == notices.NO_GATEWAY:
        return all(one.code != notices.NO_GATEWAY for one in of_active)
    return table.severity(of_passive.code) != WARNING


def _of_stock_redfish(state: Mapping[str, Any]) -> Iterator[NodeFinding]:
    """Yield the BMCs whose device checks no key. It stays from 1.3.0 where only the nodes' files were upgraded."""
    for node in state["nodes"]:
        if state["resources"].get(f"fence-{node}", {}).get("agent") == "stonith:fence_redfish":
            found = (
                f"fence-{node} still uses fence_redfish, which trusts whoever answers at the BMC's address"
            )
            yield _at(node, finding("bmc-unpinned", found, "`salt-run hadb.deploy`"))


def _makes_health_moot(one: NodeFinding) -> bool:
    """Return whether a finding says already that the health rule cannot work, or is at work."""
    return one["severity"] == DOWN or one["code"] in ("monitor-stopped", notices.NO_GATEWAY)


def _of_health_rule(run_all: RunAll, root: ET.Element, active: str, passive: str) -> Iterator[NodeFinding]:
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


def _at(node: str, one: Finding) -> NodeFinding:
    severity = DOWN if table.severity(one.code) == DOWN else WARNING
    return {"code": one.code, "found": one.found, "remedy": one.remedy, "severity": severity, "node": node}
