"""Whether the other node would run the database if the active one were lost, and what keeps it from that. Pure.

Pacemaker itself says whether: its own simulation of the loss. The reasons are looked for only where it says no.
"""

from __future__ import annotations

import xml.etree.ElementTree as ET
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any

from hadb_core.findings import Finding, cleanup, finding
from hadb_core.pacemaker import cib_holds
from hadb_core.pacemaker.cib_facts import facts
from hadb_core.pacemaker.cib_simulation import Action
from hadb_core.pacemaker.cib_values import INFINITY, milliseconds, score
from hadb_core.pacemaker.cib_xml import transient_attributes
from hadb_core.resources import GROUP

_ENDS = ("stop", "fence")
_STAYS = "a lost client network would not move the database"
NO_HEALTH_RULE = finding("rule-missing", f"the CIB lacks hadb's rule, so {_STAYS}", "`salt-run hadb.deploy`")


def left_behind(planned: Sequence[Action], resources: Collection[str], node: str) -> list[str]:
    """Return the resources that would not be started on a node.

    planned
        What Pacemaker would do if the node that runs them were lost.
    """
    arriving = {
        action.target for action in planned if action.what not in _ENDS and (action.to or action.node) == node
    }
    return [name for name in resources if name not in arriving]


def obstacles(
    root: ET.Element, state: Mapping[str, Any], left: Collection[str], group: str, node: str
) -> list[Finding]:
    """Return why resources would not be started on a node; what concerns the whole cluster comes first.

    root, state
        The CIB, and what ``pacemaker.status`` says.
    left
        What would be left behind; nothing: there are no reasons.
    group
        The group that they belong to.
    """
    if not left:
        return []
    known = state["nodes"].get(node, {})
    # Corosync has it as a member; Pacemaker calls such a node online, whether it joins or has no Pacemaker.
    if known.get("pending"):
        why = "the node is joining the cluster, or its Pacemaker does not run"
        return [finding("node-joining", why, "wait a minute, then `systemctl start pacemaker` there")]
    if not known.get("online"):
        return [
            finding(
                "node-offline",
                "the node is not in the cluster",
                f"start {node}, then `systemctl start pacemaker` there",
            )
        ]
    concerned = {*left, group, ""}
    found = [
        finding(hold.code, _told(hold.text, node), f"`{hold.command}`")
        for hold in (*cib_holds.held(root), *cib_holds.bans(root))
        if hold.node in ("", node) and hold.resource in concerned and hold.code != cib_holds.PREFERENCE
    ]
    found += [*_failures(root, state, left, node), *_refused_probes(state, left, node)]
    return found or [
        finding(
            "not-placed",
            f"Pacemaker would not start {', '.join(left)} there",
            "`crm_mon -1rf` and `crm_simulate -sL` show its reasons",
        )
    ]


def pinned(root: ET.Element, node: str) -> Finding:
    """Return what outweighs the rule that would move the database off a node without the client network."""
    for hold in cib_holds.held(root):
        if hold.code == cib_holds.PREFERENCE and hold.resource == GROUP:
            return finding("pinned", f"{hold.text}, so {_STAYS}", f"`{hold.command}`")
    found = f"a constraint or the stickiness keeps the database on {node}, so {_STAYS}"
    return finding("pinned", found, "`crm_simulate -sL` shows the scores")


def _told(text: str, node: str) -> str:
    return (
        text.replace(f"Node {node} is", "the node is")
        .replace("The cluster", "the cluster")
        .replace("All res", "all res")
    )


def _failures(
    root: ET.Element, state: Mapping[str, Any], left: Collection[str], node: str
) -> Iterator[Finding]:
    """Yield the resources that have failed on the node so often that Pacemaker does not start them there again."""
    defaults = {
        item.get("name"): item.get("value", "")
        for item in root.iterfind("configuration/rsc_defaults/meta_attributes/nvpair")
    }
    counts = _fail_counts(root, node)
    for item in root.iterfind("configuration/resources//primitive"):
        name = item.get("id", "")
        limit = facts(item).get("meta migration-threshold", defaults.get("migration-threshold", ""))
        # 0 and nothing mean that no number of failures is too many; a failed start counts as INFINITY.
        if name not in left or counts.get(name, 0) < (score(limit) or INFINITY):
            continue
        last = [
            one
            for one in state["failures"]
            if one["node"] == node and one["operation"].startswith(f"{name}_")
        ]
        why = f" ({last[-1]['reason'] or last[-1]['status']})" if last else ""
        yield finding(
            "resource-failed",
            f"{name} has failed there{why}",
            f"fix that, then {cleanup(name)}",
        )


def _refused_probes(state: Mapping[str, Any], left: Collection[str], node: str) -> Iterator[Finding]:
    """Yield the resources that could not be looked for when the node joined, as with a missing agent: Pacemaker never forgets that."""
    for one in state["failures"]:
        name = one["operation"].removesuffix("_probe")
        if name in left and one["node"] == node:
            yield finding(
                "probe-failed",
                f"{name} could not be probed there when the node joined ({one['reason'] or one['status']})",
                f"fix that, then {cleanup(name)}",
            )


def failure_timeout(root: ET.Element) -> int:
    """Return after how many seconds a resource may start again where it has failed, 0 when that is left to operators."""
    for item in root.iterfind("configuration/rsc_defaults/meta_attributes/nvpair[@name='failure-timeout']"):
        return (milliseconds(item.get("value", "")) or 0) // 1000
    return 0


def _fail_counts(root: ET.Element, node: str) -> dict[str, int]:
    """Return how often each resource has failed on a node, all its operations together."""
    found: dict[str, int] = {}
    for attribute, value in transient_attributes(root, node):
        kind, _, rest = attribute.partition("fail-count-")
        if rest and not kind:
            name = rest.partition("#")[0]
            found[name] = min(INFINITY, found.get(name, 0) + (score(value) or 0))
    return found
