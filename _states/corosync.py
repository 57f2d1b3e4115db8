"""Ensure what Corosync needs. No state here starts, stops or restarts Corosync."""

from typing import Any

from hadb_core.corosync import corosync_authkey, corosync_plan, corosync_wanted, quorum
from hadb_core.errors import HadbError, Refused
from hadb_core.ops import corosync, corosync_files
from hadb_core.orch import remote
from hadb_core.outcome import carry_out, converge
from hadb_core.plan import Plan
from hadb_minion import host

__virtualname__ = "corosync"


def __virtual__() -> str:
    return __virtualname__


def configured(
    name: str, cluster_name: str, nodes: dict[str, list[str]], settings: dict[str, Any]
) -> dict[str, Any]:
    """Ensure that this node's corosync.conf is the one that follows from the pillar.

    name
        The file.
    cluster_name, nodes, settings
        See :func:`hadb_core.corosync.corosync_wanted.wanted`.

    A running Corosync is left alone; the comment says what it takes for the change to count.

    .. code-block:: yaml

        /etc/corosync/corosync.conf:
          corosync.configured:
            - cluster_name: nova-db
            - nodes: {db1: [172.16.1.1, 172.16.2.1], db2: [172.16.1.2, 172.16.2.2]}
            - settings: {port: 5405, token: 3000, crypto_cipher: aes256, crypto_hash: sha256}
    """

    def plan() -> Plan:
        wanted = corosync_wanted.wanted(cluster_name, nodes, settings)
        text, running = corosync_files.configuration(host(globals()), name), corosync.running(host(globals()))
        return corosync_plan.plan(text, wanted, name, running=running)

    return converge(
        name,
        plan=plan,
        apply=lambda steps: carry_out(__salt__, "corosync", steps),
        test=__opts__["test"],
        done=f"{name} is as wanted",
    )


def authkey_present(name: str, pillar_key: str = "hadb:corosync:authkey") -> dict[str, Any]:
    """Ensure that this node's key is the pillar's, if the pillar has one, and is readable by root only.

    name
        A sentence for the operator; the key's place is Corosync's own.
    pillar_key
        Where the pillar may have the key, base64. Only its fingerprint is ever shown.

    Without a key in the pillar an existing key is kept, and none is made: see :func:`authkey_agreed`.

    .. code-block:: yaml

        hadb corosync key is in place:
          corosync.authkey_present:
            - pillar_key: hadb:corosync:authkey
    """

    def plan() -> Plan:
        want = corosync_files.authkey_pillar_fingerprint(host(globals()), pillar_key)
        have, running = corosync_files.authkey(host(globals())), corosync.running(host(globals()))
        return corosync_authkey.plan_node(have, want, pillar_key, running=running)

    return converge(
        name,
        plan=plan,
        apply=lambda steps: carry_out(__salt__, "corosync", steps),
        test=__opts__["test"],
        done="The Corosync key is as wanted",
    )


def authkey_agreed(name: str, nodes: dict[str, str], bootstrap: str) -> dict[str, Any]:
    """Ensure that all nodes have the same Corosync key. Runs **on the master**, in an orchestration.

    name
        A sentence for the operator.
    nodes
        Node -> minion id.
    bootstrap
        The node on which the key is made when no node has one.

    A key that only one node has is given to the other; different keys are refused. The key
    travels sealed for the minion that receives it, so neither the master's job cache nor a log
    can show it.

    .. code-block:: yaml

        hadb nodes have the same corosync key:
          corosync.authkey_agreed:
            - nodes: {db1: db1.example.org, db2: db2.example.org}
            - bootstrap: db1
    """
    if bootstrap not in nodes:
        return {
            "name": name,
            "result": False,
            "changes": {},
            "comment": f"bootstrap {bootstrap!r} is not one of the nodes",
        }

    def plan() -> Plan:
        found = remote.answers(__salt__, nodes, "corosync.authkey_fingerprint")
        return corosync_authkey.plan_agreement(found, bootstrap)

    def apply(steps: Plan) -> None:
        for step in steps.steps:
            if step.do == "generate":
                node = step.args["node"]
                remote.answers(__salt__, {node: nodes[node]}, "corosync.authkey_generate")
            else:
                _copy_key(nodes, step.args["source"], step.args["target"])

    return converge(
        name,
        plan=plan,
        apply=apply,
        test=__opts__["test"],
        done=f"{' and '.join(sorted(nodes))} have the same Corosync key",
    )


def loaded(name: str, nodes: dict[str, str]) -> dict[str, Any]:
    """Ensure that the running Corosync does what its file says. Runs **on the master**, in an orchestration.

    name
        A sentence for the operator.
    nodes
        Node -> minion id.

    One reload covers all nodes, so it is done only when all have the same file. What only a
    restart could change is refused with a remedy, never done. Nodes where Corosync does not
    run are left alone. A quorum device's daemon is started or ended with it.

    .. code-block:: yaml

        hadb corosync has loaded its configuration:
          corosync.loaded:
            - nodes: {db1: db1.example.org, db2: db2.example.org}
    """

    def plan() -> Plan:
        return corosync_plan.plan_reload(remote.answers(__salt__, nodes, "corosync.pending"))

    def apply(steps: Plan) -> None:
        for step in steps.steps:
            node = step.args["node"]
            remote.answers(
                __salt__, {node: nodes[node]}, "corosync.reload" if step.do == "reload" else "qdevice.follow"
            )

    return converge(
        name, plan=plan, apply=apply, test=__opts__["test"], done="Corosync does what its file says"
    )


def device_ready(
    name: str, nodes: dict[str, str], cluster_name: str, device: dict[str, Any]
) -> dict[str, Any]:
    """Ensure that the quorum device runs and that both nodes have a certificate of its CA. Runs **on the master**, in an orchestration.

    nodes
        Node -> minion id.
    cluster_name, device
        ``hadb:cluster_name`` and ``hadb:corosync:quorum_device``.

    A device that is down is a remark where the nodes have their certificates.

    .. code-block:: yaml

        hadb quorum device knows the nodes:
          corosync.device_ready:
            - nodes: {db1: db1, db2: db2}
            - cluster_name: nova-db
            - device: {address: 10.20.0.30, minion: witness}
    """
    minion = device.get("minion", "")
    third = {remote.DEVICE: minion}

    def plan() -> Plan:
        found = remote.answers(
            __salt__,
            nodes,
            "qdevice.status",
            [cluster_name, device["address"], device.get("port", quorum.PORT)],
        )
        if all(one["connected"] for one in found.values()):
            return Plan()
        lacking = __salt__["hadb_master.prepare"](third)["findings"] if minion else []
        if lacking and not all(one["ca"] for one in found.values()):
            raise HadbError("\n".join(lacking))
        ca = (
            remote.answers(__salt__, third, "qdevice.authority")[remote.DEVICE]
            if minion and not lacking
            else None
        )
        return quorum.plan(device, found, ca)

    def apply(steps: Plan) -> None:
        for step in steps.steps:
            if step.do == "serve":
                saltenv = __salt__["hadb.this_run"]().get("saltenv", "base")
                remote.answers(
                    __salt__, third, "state.sls", ["hadb.qnetd"], saltenv=saltenv, queue=False, test=False
                )
                continue
            node = {step.args["node"]: nodes[step.args["node"]]}
            ca = remote.answers(__salt__, third, "qdevice.authority")[remote.DEVICE]
            if not ca:
                raise Refused(f"corosync-qnetd on {minion} has no CA", "there: `corosync-qnetd-certutil -i`")
            (asked,) = remote.answers(__salt__, node, "qdevice.request", [cluster_name, ca]).values()
            (signed,) = remote.answers(__salt__, third, "qdevice.sign", [cluster_name, asked]).values()
            remote.answers(__salt__, node, "qdevice.accept", [signed])
        silent = [step.path for step in plan().steps if step.do == "serve"]
        if silent:
            raise Refused(
                f"{silent[0]} runs, but the nodes cannot reach it at {device['address']}",
                f"correct {quorum.WHERE}:address, or open TCP port {device.get('port', quorum.PORT)} there",
            )

    return converge(
        name, plan=plan, apply=apply, test=__opts__["test"], done="The quorum device knows both nodes"
    )


def _copy_key(nodes: dict[str, str], source: str, target: str) -> None:
    recipient = remote.answers(__salt__, {target: nodes[target]}, "corosync.minion_public_key")[target]
    sealed = remote.answers(__salt__, {source: nodes[source]}, "corosync.authkey_export", [recipient])[source]
    remote.answers(__salt__, {target: nodes[target]}, "corosync.authkey_import", [sealed])
