"""Ensure that the nodes recognise their Redfish BMCs."""

import socket

from hadb_core.effects import known_bmcs
from hadb_core.fencing import bmc_keys
from hadb_core.ops import bmc_trust
from hadb_core.outcome import StateResult, converge
from hadb_core.plan import Plan
from hadb_minion import host
from hadb_remote import master_of

__virtualname__ = "ipmitool"


def __virtual__() -> str:
    return __virtualname__


def recognised(name: str) -> StateResult:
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
    here = host(globals())

    def plan() -> Plan:
        bmcs = {
            node: settings["bmc"] for node, settings in here.document()["nodes"].items() if "bmc" in settings
        }
        wanted = {
            node: bmc_keys.Known(bmc["address"], known_bmcs.authority(node, bmc))
            for node, bmc in bmcs.items()
        }
        return bmc_keys.plan(socket.gethostname(), wanted, known_bmcs.read())

    def apply(steps: Plan) -> None:
        for do, args in steps.calls():
            if do == "admit":
                bmc_trust.admit(here, **args)
            elif do == "record":
                known_bmcs.record(**args)
            else:
                known_bmcs.forget(args["node"])

    return converge(name, plan=plan, apply=apply, test=__opts__["test"], done="The peer's BMC is recognised")


def keys_shared(name: str, nodes: dict[str, str]) -> StateResult:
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
    master = master_of(globals())

    def plan() -> Plan:
        in_pillar = master.document()["nodes"]
        with_ca = {node for node, settings in in_pillar.items() if "ca" in settings.get("bmc", {})}
        return bmc_keys.plan_sharing(master.on(nodes, bmc_trust.known_keys)(), with_ca)

    def apply(steps: Plan) -> None:
        for step in steps.steps:
            node = step.args["node"]
            master.on({node: nodes[node]}, bmc_trust.accept_key)(step.args["owner"], step.new)

    return converge(name, plan=plan, apply=apply, test=__opts__["test"], done="Both nodes know the same keys")
