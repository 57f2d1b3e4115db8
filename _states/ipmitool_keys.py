"""Ensure that the nodes recognise their Redfish BMCs."""

import functools
import socket
from typing import Any

from hadb_core.effects import known_bmcs, redfish
from hadb_core.fencing import bmc_keys
from hadb_core.ops import bmc as bmc_ops
from hadb_core.orch import remote
from hadb_core.outcome import converge
from hadb_core.plan import Plan
from hadb_minion import host

__virtualname__ = "ipmitool"


def __virtual__() -> str:
    return __virtualname__


def recognised(name: str) -> dict[str, Any]:
    """Ensure that this node recognises its peer's Redfish BMC, by the pillar's ``bmc:ca`` or else by its key.

    name
        A sentence for the operator.

    A first key, or another CA, is put on record only if the BMC passes the checks of login and identity with it.
    Otherwise the state fails, and the node fences as before. A known key is never replaced: that takes
    ``salt-run hadb.rotate bmc=NODE``.

    .. code-block:: yaml

        hadb Redfish BMCs are recognised:
          ipmitool.recognised: []
    """

    def plan() -> Plan:
        bmcs = {
            node: one["bmc"] for node, one in host(globals()).document()["nodes"].items() if "bmc" in one
        }
        wanted = {
            node: bmc_keys.Known(bmc["address"], known_bmcs.authority(node, bmc))
            for node, bmc in bmcs.items()
        }
        return bmc_keys.plan(socket.gethostname(), wanted, known_bmcs.read())

    def apply(steps: Plan) -> None:
        for do, args in steps.calls():
            if do == "admit":
                _admit(**args)
            elif do == "record":
                known_bmcs.record(**args)
            else:
                known_bmcs.forget(args["node"])

    return converge(name, plan=plan, apply=apply, test=__opts__["test"], done="The peer's BMC is recognised")


def _admit(node: str, address: str, trust: str) -> None:
    # Where the pillar gives up a CA, that CA vouches for the key which takes its place.
    former = known_bmcs.read().get(node)
    trust = trust or redfish.key(node, address, former.trust if former else "")
    known_bmcs.admit(functools.partial(bmc_ops.access, host(globals())), node, address, trust)


def keys_shared(name: str, nodes: dict[str, str]) -> dict[str, Any]:
    """Ensure that both nodes know the keys that one of them knows. Runs **on the master**, in an orchestration.

    name
        A sentence for the operator.
    nodes
        Node -> minion id.

    So a reinstalled node does not trust whoever answers at the address of its peer's BMC.

    .. code-block:: yaml

        hadb both nodes know the keys of the BMCs:
          ipmitool.keys_shared:
            - nodes: {db1: db1.example.org, db2: db2.example.org}
    """

    def plan() -> Plan:
        with_ca = {
            node for node, one in host(globals()).document()["nodes"].items() if "ca" in one.get("bmc", {})
        }
        return bmc_keys.plan_sharing(remote.answers(__salt__, nodes, "ipmitool.known_keys"), with_ca)

    def apply(steps: Plan) -> None:
        for step in steps.steps:
            node = step.args["node"]
            remote.answers(
                __salt__, {node: nodes[node]}, "ipmitool.accept_key", [step.args["owner"], step.new]
            )

    return converge(name, plan=plan, apply=apply, test=__opts__["test"], done="Both nodes know the same keys")
