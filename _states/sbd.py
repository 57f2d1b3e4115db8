"""Ensure that SBD is as the pillar says. No state here stops or restarts Corosync, Pacemaker or the database."""

from typing import Any

from hadb_core.ops import sbd as sbd_ops
from hadb_core.orch import remote
from hadb_core.outcome import converge
from hadb_core.plan import Plan
from hadb_core.storage import sbd, sbd_plan
from hadb_minion import host

__virtualname__ = "sbd"


def __virtual__() -> str:
    return __virtualname__


def watching(name: str) -> dict[str, Any]:
    """Ensure that sbd runs on this node, where the CIB fences by it. Bringing SBD in is left to :func:`agreed`.

    name
        A sentence for the operator.

    .. code-block:: yaml

        hadb sbd watches this node:
          sbd.watching: []
    """

    def plan() -> Plan:
        document = host(globals()).document()
        wanted = sbd.wanted(document)
        if wanted is None or not sbd_ops.relied_on(host(globals())):
            return Plan(remarks=("The CIB does not fence by SBD",))
        return sbd_plan.of_node(wanted, sbd_ops.status(host(globals()), document))

    return converge(
        name,
        plan=plan,
        apply=lambda _: sbd_ops.arm(host(globals()), host(globals()).document()),
        test=__opts__["test"],
        done="sbd is as the cluster needs it",
    )


def agreed(name: str, nodes: dict[str, str]) -> dict[str, Any]:
    """Ensure that both nodes run sbd, or neither where the pillar has none. Runs **on the master**.

    name
        A sentence for the operator.
    nodes
        Node -> minion id.

    The nodes change one after the other, the active one last. A blank LUN gets its header first. The CIB may name
    SBD only while both nodes run it, so this comes before the CIB when SBD is added, and after it when it goes.

    .. code-block:: yaml

        hadb SBD is on both nodes:
          sbd.agreed:
            - nodes: {db1: db1, db2: db2}
    """

    def plan() -> Plan:
        document = host(globals()).document()
        return sbd_plan.of_pair(
            sbd.wanted(document), remote.answers(__salt__, nodes, "sbd.status", [document])
        )

    def apply(steps: Plan) -> None:
        for step in steps.steps:
            node = {step.args["node"]: nodes[step.args["node"]]}
            if step.do == "disarm":
                remote.answers(__salt__, node, "sbd.disarm")
                remote.answers(
                    __salt__,
                    node,
                    "state.sls",
                    ["hadb.storage.multipath"],
                    queue=False,
                    test=False,
                    **__salt__["hadb.this_run"](),
                )
            else:
                named = {key: value for key, value in step.args.items() if key != "node"}
                remote.answers(__salt__, node, f"sbd.{step.do}", [host(globals()).document()], **named)

    return converge(name, plan=plan, apply=apply, test=__opts__["test"], done="SBD is as the pillar says")
