"""When a change of the CIB is refused: the cluster is not ready, or the database would suffer."""

from __future__ import annotations

import xml.etree.ElementTree as ET
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from typing import Any

from hadb_core.errors import NotReady, Refused
from hadb_core.pacemaker.cib_merge import owned
from hadb_core.pacemaker.cib_objections import parameters
from hadb_core.pacemaker.cib_simulation import Action
from hadb_core.pacemaker.cib_wanted import Wanted


def refuse_unready(state: Mapping[str, Any], nodes: Sequence[str], first: bool) -> None:
    """Raise :class:`~hadb_core.errors.NotReady` unless the cluster can take a change, ``Refused`` when it never will.

    state
        ``pacemaker.status()``.
    nodes
        The names of the nodes in the pillar.
    first
        Whether hadb configures this cluster for the first time. Then every node must be online:
        with fencing switched on, Pacemaker fences a node that it has never seen.
    """
    if not state["running"]:
        raise NotReady(
            f"the cluster cannot be configured here: {state['reason']}", "run `systemctl start pacemaker`"
        )
    if not state["cluster"]["dc"] or not state["cluster"]["with_quorum"]:
        lacking = "quorum" if state["cluster"]["dc"] else "designated controller"
        raise NotReady(
            f"the cluster has no {lacking}",
            "run `systemctl start pacemaker` on the other node, then check `crm_mon -1`",
        )
    unknown = [node for node in nodes if node not in state["nodes"]]
    if unknown:
        raise Refused(
            f"the cluster does not know {', '.join(unknown)}; it has {', '.join(state['nodes'])}",
            "the names under hadb:nodes must be the nodes' host names (`crm_node -n`), or fencing finds no target",
        )
    absent = [node for node in nodes if not state["nodes"][node]["online"]]
    if first and absent:
        raise NotReady(
            f"{', '.join(absent)} is not online, and would be fenced as soon as fencing is configured",
            "run `systemctl start pacemaker` there",
        )


def refuse_unstopped(removed: Iterable[ET.Element]) -> None:
    """Raise :class:`~hadb_core.errors.Refused` for resources that would go on running when they are removed.

    Their stop would come later, without their parameters: it can fail, and then the node is fenced.
    """
    if names := ", ".join(item.get("id", "") for item in removed):
        raise Refused(
            f"{names} left the pillar and runs, but Pacemaker would not stop it, as in maintenance mode",
            "end the maintenance (`salt-run hadb.status` names it), then run again",
        )


def refuse_missing_agents(
    wanted: Iterable[tuple[str, str]], installed: Callable[[str], Collection[str]]
) -> None:
    """Raise :class:`~hadb_core.errors.Refused` when a change names an agent that this node does not have.

    wanted
        The agents that the change brings in, see ``cib_agents.named``. Without its agent Pacemaker would
        take a resource for failed on this node.
    installed
        Returns the agents of a family on this node.
    """
    wanted = sorted(wanted)
    have = {family: installed(family) for family in sorted({family for family, _ in wanted})}
    missing = [f"{family}:{name}" for family, name in wanted if name not in have[family]]
    if missing:
        raise Refused(
            f"this node does not have {', '.join(missing)}",
            "apply hadb on both nodes, which installs all agents, or choose others in hadb:pacemaker:agents and hadb:fencing:agent",
        )


def refuse_disruptions(found: Sequence[Action], changes: Mapping[str, Any] | None = None) -> None:
    """Raise :class:`~hadb_core.errors.Refused` when there is anything in ``found``.

    changes
        Those of the plan: what makes Pacemaker restart a resource is told with its old and new value.
    """
    if not found:
        return
    told = "; ".join(f"{action}{_cause(action, changes or {})}" for action in found)
    if any(action.what == "fence" for action in found):
        raise Refused(
            f"with this configuration Pacemaker would: {told}", "bring the node online, then run again"
        )
    interrupted = "the database"
    if all(action.target.startswith("vip-") for action in found):
        interrupted = "the clients of a VIP"
    raise Refused(
        f"this change would interrupt {interrupted}: {told}",
        "correct the pillar; or, if you want this, choose a maintenance window and set hadb:pacemaker:allow_restart for one run",
    )


def _cause(action: Action, changes: Mapping[str, Any]) -> str:
    start = f"primitive {action.target} param "
    causes = [
        f"{path.removeprefix(start)} {change['old']} -> {change['new']}"
        for path, change in changes.items()
        if path.startswith(start)
    ]
    return f" [{', '.join(causes)}]" if causes else ""


def interruptible(cib: ET.Element, wanted: Wanted) -> set[str]:
    """Return the resources that no change may take away by itself: what clients need, and what else is hadb's in the cluster.

    An address that left the pillar is not among them: to lose it is what was asked for. It stays where its number is wanted under
    another name.
    """
    kept = {parameters(item).get("ip") for item in wanted.resources if item.get("id", "").startswith("vip-")}
    known = {
        item.get("id"): parameters(item).get("ip")
        for item in cib.iterfind("configuration/resources/primitive")
    }
    ours = {name for name in owned(cib) if not name.startswith("fence-")}
    given_up = {name for name in ours if name.startswith("vip-") and known.get(name) not in kept}
    return {*wanted.service(), *(ours - given_up)}


def verify_errors(code: int, said: str) -> list[str]:
    """Return what ``crm_verify --verbose`` said if there is an error in it, else nothing.

    code
        Its exit code. Warnings alone give 78 on Pacemaker 2.1.5 and 3.0.3 but 0 on 3.0.0, so the
        code does not tell errors from warnings; the words in the lines do.
    said
        What it printed on both outputs.
    """
    lines = list(dict.fromkeys(line.strip() for line in said.splitlines() if line.strip()))
    if any("error:" in line for line in lines):
        return lines
    if code and not any("warning" in line.lower() for line in lines):
        return lines or [f"crm_verify exited with code {code} and no message"]
    return []
