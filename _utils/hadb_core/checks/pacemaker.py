"""Checks of Pacemaker and what it uses on this node."""

from __future__ import annotations

import os
import time
import xml.etree.ElementTree as ET
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, NamedTuple

from hadb_core import files, resources
from hadb_core.checks import obstacles
from hadb_core.checks.node import Node
from hadb_core.effects import cluster
from hadb_core.errors import HadbError
from hadb_core.findings import Finding, finding
from hadb_core.pacemaker import cib_agents, cib_change, cib_merge, cib_plan
from hadb_core.process import RunAll, run

AGENTS = Path("/usr/lib/ocf/resource.d/hadb")
_OWN = ("lvm", "filesystem", "address", "server")
# Pacemaker saves the CIB within a second of a change.
SAVE_LOOKS, SAVE_PAUSE = 6, 0.3


class Simulated(NamedTuple):
    """What would become of a resource: where it runs, where it would go, what would not start there, and why."""

    active: str
    node: str
    left: list[str]
    obstacles: list[Finding]


def own_agents(node: Node) -> Iterator[Finding]:
    """hadb's resource agents are installed."""
    for name in _OWN:
        if not os.access(AGENTS / name, os.X_OK):
            yield finding(
                "agent-missing", f"the resource agent {AGENTS / name} is missing", "`state.apply hadb` there"
            )


def other_agents(node: Node) -> Iterator[Finding]:
    """Pacemaker finds all other agents that the CIB names."""
    root, why_stopped = cluster.last_cib(node.run_all, Path(resources.CIB_FILE))
    named = set() if why_stopped else cib_agents.named(root) - {("ocf:hadb", name) for name in _OWN}
    have = {family: _agents(node, family) for family in sorted({family for family, _ in named})}
    if missing := sorted(f"{family}:{name}" for family, name in named if name not in have[family]):
        remedy = "`salt NODE state.apply hadb` installs them"
        yield finding("agent-missing", f"agents are missing: {', '.join(missing)}", remedy)


def failover(node: Node) -> Iterator[Finding]:
    """Pacemaker would start the database here if the other node were lost."""
    root, why_stopped = cluster.last_cib(node.run_all, Path(resources.CIB_FILE))
    if resources.GROUP not in cib_change.resources(cib_plan.snapshot(root)):
        return
    state = cluster.state(node.run_all, root, why_stopped)
    if not state["running"]:
        raise HadbError(state["reason"])
    if not (node.name in state["nodes"] and state["nodes"][node.name]["pending"]):
        foreseen = simulate(node.run_all, root, state, node.name, resources.GROUP)
        yield from foreseen.obstacles if foreseen.active not in ("", node.name) else ()


def saved_cib(node: Node) -> Iterator[Finding]:
    """Pacemaker saves its configuration. It stops that for good after one failure, as with a full disk."""
    for look in range(SAVE_LOOKS):
        time.sleep(SAVE_PAUSE if look else 0)
        root, why_stopped = cluster.last_cib(node.run_all, Path(resources.CIB_FILE))
        on_disk = cib_merge.parse(files.read(resources.CIB_FILE) or cib_merge.BLANK, resources.CIB_FILE)
        live, saved = cib_merge.version(root)[:2], cib_merge.version(on_disk)[:2]
        if why_stopped or saved >= live:
            return
    yield finding(
        "cib-unsaved",
        f"the saved cluster configuration is older ({saved[1]}) than the live one ({live[1]}): "
        "Pacemaker does not save it any more",
        "free space in /var, then `kill -PIPE $(pidof pacemaker-based); cibadmin --bump` there",
    )


def simulate(
    run_all: RunAll, root: ET.Element, state: Mapping[str, Any], node: str | None, resource: str
) -> Simulated:
    """Let Pacemaker simulate the loss of a resource's node; ``node`` is by default the other one."""
    objects = cib_plan.snapshot(root)
    cib_change.refuse_unknown(objects, resource)
    names = [name for name in cib_change.members(objects, resource) if name in state["resources"]]
    active = next((where for name in names if (where := state["resources"][name]["node"])), "")
    if node is None:
        node = next((name for name in sorted(state["nodes"]) if name != active), "")
    moving = [name for name in names if state["resources"][name]["node"] != node]
    planned = cluster.simulated(run_all, cib_change.lost(root, active) if active and active != node else root)
    left = obstacles.left_behind(planned, moving, node)
    return Simulated(active, node, left, obstacles.obstacles(root, state, left, resource, node))


def _agents(node: Node, family: str) -> list[str]:
    told = run(node.run_all, ["crm_resource", f"--list-agents={family}", "--output-as=xml"], answers=(0, 1))
    return cib_agents.agents(told.out) if told.code == 0 else []
