"""Ensure that SBD is as the pillar says. No state here stops or restarts Corosync, Pacemaker or the database."""

from hadb_core.ops import sbd as sbd_ops
from hadb_core.outcome import StateResult, converge
from hadb_core.plan import Plan
from hadb_core.storage import sbd, sbd_plan
from hadb_minion import host
from hadb_remote import master_of

__virtualname__ = "sbd"


def __virtual__() -> str:
    return __virtualname__


def watching(name: str) -> StateResult:
    """Ensure that sbd runs on this node, where the CIB fences by it. Bringing SBD in is left to :func:`agreed`.

    name
        A sentence for the operator.

    .. code-block:: yaml

        hadb sbd watches this node:
          sbd.watching: []
    """
    here = host(globals())

    def plan() -> Plan:
        document = here.document()
        wanted = sbd.wanted(document)
        if wanted is None or not sbd_ops.relied_on(here):
            return Plan(remarks=("The CIB does not fence by SBD",))
        return sbd_plan.of_node(wanted, sbd_ops.status(here, document))

    return converge(
        name,
        plan=plan,
        apply=lambda _: sbd_ops.arm(here, here.document()),
        test=__opts__["test"],
        done="sbd is as the cluster needs it",
    )


def agreed(name: str, nodes: dict[str, str]) -> StateResult:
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
    master = master_of(globals())

    def plan() -> Plan:
        document = master.document()
        return sbd_plan.of_pair(sbd.wanted(document), master.on(nodes, sbd_ops.status)(document))

    def apply(planned: Plan) -> None:
        for step in planned.steps:
            node = {step.args["node"]: nodes[step.args["node"]]}
            if step.do == "create":
                master.on(node, sbd_ops.create)(master.document(), timeout=step.args["timeout"])
            elif step.do == "arm":
                master.on(node, sbd_ops.arm)(master.document())
            else:
                master.on(node, sbd_ops.disarm)()
                # Its LUN has kept its multipath map until now.
                master.answers(
                    node,
                    "state.sls",
                    ["hadb.storage.multipath"],
                    queue=False,
                    test=False,
                    **master.run_options(),
                )

    return converge(name, plan=plan, apply=apply, test=__opts__["test"], done="SBD is as the pillar says")
