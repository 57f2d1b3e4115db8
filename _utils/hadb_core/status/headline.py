"""The status in one line, and its exit code. Pure."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any

from hadb_core.checks import listing, table
from hadb_core.findings import DOWN, ERROR, Finding, cleanup, runbook
from hadb_core.resources import SERVER

_CODES = {"OK": 0, "WARNING": 1, "DOWN": 2, "UNKNOWN": 3}
_RANK = (0, 1, 3, 2)


def line(
    cluster: Mapping[str, Any] | None,
    where: str,
    takeover: Mapping[str, Any] | None,
    why: Sequence[str],
    bmc: str = "",
) -> str:
    """Return in one line whether the database runs and whether the other node can take over, or what is due.

    cluster
        A result of ``pacemaker.status``; nothing: nobody could tell.
    where
        The node that the database runs on, or why there is none.
    takeover
        A result of ``pacemaker.takeover``, nothing when nobody could tell.
    why
        What the cluster waits for and what operators hold, root causes first.
    bmc
        Why the active node cannot be fenced, with the remedy, where that is known.
    """
    if cluster is None:
        return f"UNKNOWN: cannot tell where the database is; {next(iter(why), 'see nodes')}"
    if where not in cluster["nodes"]:
        word = "DOWN" if where == "stopped" else "UNKNOWN"
        entry = runbook("the-database-does-not-start" if where == "stopped" else "unclean-offline")
        return f"{word}: the database is {where}; {next(iter(why), 'see nodes')}{entry}"
    runs = f"database on {where}"
    for one in (takeover or {}).get("findings", ()):
        if one["severity"] == "down":
            return f"DOWN: {runs}, but clients are not served: {_described(one, ';')}"
    # Pacemaker names the node from the first moment of a start to the last of a stop.
    if (role := cluster["resources"].get(SERVER, {}).get("role")) in ("Starting", "Stopping"):
        return (
            f"DOWN: {runs}, but clients are not served: the server is {role.lower()}; wait, then check again"
        )
    if takeover is None:
        return f"WARNING: {runs}; cannot tell whether the other node can take over: `salt-run hadb.verify`"
    node = takeover["node"]
    if not takeover["ready"]:
        reason = next((_described(one, ";") for one in takeover["obstacles"]), "`salt-run hadb.verify`")
        return f"WARNING: {runs}, {node} cannot take over: {reason}"
    if idle := _idle_device(cluster, where, bmc):
        return f"WARNING: {runs}, {node} {idle.found}, then {idle.remedy}{runbook(idle.code)}"
    for one in takeover["findings"]:
        return f"WARNING: {runs}, {node} can take over; {_described(one, ':')}"
    return f"OK: {runs}, {node} can take over"


def findings(
    cluster: Mapping[str, Any] | None,
    where: str,
    takeover: Mapping[str, Any] | None,
    why: Sequence[str],
    bmc: str = "",
) -> list[listing.Entry]:
    """Return as data all that :func:`line` would choose from, given the same."""
    foreseen = takeover or {}
    reported = [_finding(one["node"], one) for one in foreseen.get("findings", ())]
    obstacles = [_finding(one.get("node", foreseen["node"]), one) for one in foreseen.get("obstacles", ())]
    if cluster and where in cluster["nodes"] and (idle := _idle_device(cluster, where, bmc)):
        obstacles.append(idle)
    found = [*listing.entries(reported, DOWN), *listing.entries(obstacles, ERROR)]
    # What the line says of Pacemaker's own state has no row, and gets the code of the proof that would fail.
    word, _, said = line(cluster, where, takeover, why, bmc).partition(": ")
    if word == "DOWN" and all(one["severity"] != DOWN for one in found):
        return listing.entries([Finding("cluster", "placement", "", said, "`crm_mon -1rf`")], DOWN) + found
    if word == "UNKNOWN" or (word != "OK" and not found):
        return (
            listing.entries([Finding("cluster", "cluster", "", said, "`salt-run hadb.verify`")], ERROR)
            + found
        )
    return found


def _finding(node: str, one: Mapping[str, Any]) -> Finding:
    return Finding(node, one["code"], "", one["found"], one["remedy"])


def _idle_device(cluster: Mapping[str, Any], where: str, bmc: str) -> Finding | None:
    """Return that the other node lacks a device that fences the active one."""
    if not (device := idle_fence(cluster, where)):
        return None
    why_not = bmc or f"{device} is stopped; fix {'its BMC' if device == f'fence-{where}' else 'it'}"
    ready = [name for name, one in fences(cluster, where).items() if one["active"] and not one["failed"]]
    could = f"could fence it only by {', '.join(ready)}" if ready else "cannot fence it"
    passive = next((name for name in cluster["nodes"] if name != where), "")
    return Finding(passive, "fence-device", "", f"{could}: {why_not}", cleanup(device))


def idle_fence(cluster: Mapping[str, Any] | None, node: str) -> str:
    """Return the first device that fences a node and does not stand ready, else ``""``."""
    devices = fences(cluster, node) if cluster else {}
    return next((name for name, one in devices.items() if one["failed"] or not one["active"]), "")


def fences(cluster: Mapping[str, Any], node: str) -> dict[str, Any]:
    """Return the devices that fence a node, its BMC's first: ``fence-db1``, ``fence-db1-strip``."""
    others = [f"fence-{name}" for name in cluster["nodes"] if name != node and name.startswith(node)]
    return {
        name: one
        for name, one in sorted(cluster["resources"].items())
        if (name == f"fence-{node}" or name.startswith(f"fence-{node}-"))
        and not name.startswith(tuple(others))
    }


def with_other_code(status: str, nodes: Sequence[str]) -> str:
    """Return the line for a master that these nodes' minions do not fit. Its commands refuse, so that is never OK."""
    if not nodes:
        return status
    state, _, rest = status.partition(":")
    return f"{'WARNING' if state == 'OK' else state}:{rest}; hadb on {' and '.join(nodes)} is not the master's release"


def code(status: str) -> int:
    """Return a headline's exit code, as Nagios reads it: 0 OK, 1 warning, 2 critical, 3 unknown."""
    return _CODES.get(status.partition(":")[0], _CODES["UNKNOWN"])


def badness(status: str) -> int:
    """Return how bad a headline is beside others: a stopped database comes first, then what nobody knows."""
    return _RANK.index(code(status))


def _described(finding: Mapping[str, Any], separator: str) -> str:
    code, node, said = finding["code"], finding.get("node", ""), finding["found"]
    # A check that runs on either node does not say on which.
    if (
        (row := table.row(code))
        and (row.function or code == "check-failed")
        and node
        and not re.search(rf"\b{re.escape(node)}\b", said)
    ):
        said += f" (on {node})"
    return said + (f"{separator} {finding['remedy']}" if finding["remedy"] else "") + runbook(code)
