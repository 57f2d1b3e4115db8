"""The signs by which a node notices a drill's fault. Each is cheap: it is looked for while clients wait."""

from __future__ import annotations

from collections.abc import Callable, Collection

from hadb_core import notices
from hadb_core.checks import heartbeat
from hadb_core.checks.node import Node
from hadb_core.effects import attributes, block, cluster
from hadb_core.pacemaker.cib_status import ClusterStatus
from hadb_core.process import RunAll, run
from hadb_core.resources import SERVER

Sign = Callable[[], bool]
SEEN_BY_TARGET = frozenset({"one-path", "array-changed"})
"""The others are looked for on the node that is not hit."""


def of(name: str, node: Node, target: str, failed_before: Collection[list[str]]) -> Sign:
    """Return what tells whether a sign has appeared. That the target has left the cluster is always one.

    failed_before
        What :func:`failures` returned before the fault.
    """

    def has_server_failed() -> bool:
        return any(
            one[0] == SERVER and one not in failed_before for one in failures(cluster.status(node.run_all))
        )

    signs: dict[str, Sign] = {
        "node-lost": lambda: False,
        "link-down": lambda: any(heartbeat.links(node)),
        "one-path": lambda: all(count <= 1 for count in _living_paths(node)),
        "server-failed": has_server_failed,
        "storage-stalled": lambda: _reports(node, target, {"storage-stalled"}),
        "network-lost": lambda: _reports(node, target, {"network-lost", notices.NO_GATEWAY}),
    }
    sign = _array_changed(node) if name == "array-changed" else signs[name]
    return lambda: (target != node.name and members(node.run_all).count("= joined") < 2) or sign()


def failures(state: ClusterStatus) -> list[list[str]]:
    """Return ``[resource, node, when]`` of each failed action."""
    return [
        [resource, one["node"], one["when"]]
        for one in state["failures"]
        for resource in state["resources"]
        if one["operation"].startswith(f"{resource}_")
    ]


def members(run_all: RunAll) -> str:
    """Return Corosync's lines about its members."""
    return run(run_all, ["corosync-cmapctl", "runtime.members."], timeout=30).out


def _reports(node: Node, target: str, codes: Collection[str]) -> bool:
    """Return whether the target's monitor reports one of these findings."""
    return any(
        one.code in codes for one in notices.read(attributes.asked(node.run_all, notices.SERVICE, target))
    )


def _living_paths(node: Node) -> list[int]:
    luns = block.with_dead_paths(node.run_all, block.paths(node.run_all, node.luns))
    return [list(lun["paths"].values()).count("running") for lun in luns.values()]


def _array_changed(node: Node) -> Sign:
    """A failover may fail paths, only change which of them the array prefers, or only pause."""

    def paths() -> object:
        disks = [disk for lun in block.paths(node.run_all, node.luns).values() for disk in lun["paths"]]
        return _living_paths(node), [block.access_state(disk) for disk in disks]

    before = paths()
    return lambda: paths() != before or _reports(node, node.name, {"storage-stalled"})
