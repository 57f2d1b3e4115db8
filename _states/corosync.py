"""Ensure what Corosync needs. No state here starts, stops or restarts Corosync."""

from functools import partial
from typing import Any

from hadb_core.corosync import corosync_authkey, corosync_plan, corosync_wanted, quorum
from hadb_core.errors import HadbError, Refused
from hadb_core.ops import corosync, corosync_config, corosync_key, corosync_program, qdevice
from hadb_core.orch import remote
from hadb_core.outcome import StateResult, carry_out, converge
from hadb_core.plan import Plan
from hadb_core.settings import QuorumDevice
from hadb_minion import host
from hadb_remote import Master, master_of

__virtualname__ = "corosync"


def __virtual__() -> str:
    return __virtualname__


def configured(
    name: str, cluster_name: str, nodes: dict[str, list[str]], settings: dict[str, Any]
) -> StateResult:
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
    here = host(globals())

    def plan() -> Plan:
        wanted = corosync_wanted.wanted(cluster_name, nodes, settings)
        text, running = corosync_config.configuration(name), corosync_program.running(here)
        return corosync_plan.plan(text, wanted, name, running=running)

    return converge(
        name,
        plan=plan,
        apply=partial(carry_out, here, corosync_config),
        test=__opts__["test"],
        done=f"{name} is as wanted",
    )


def authkey_present(name: str, pillar_key: str = "hadb:corosync:authkey") -> StateResult:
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
    here = host(globals())

    def plan() -> Plan:
        want = corosync_key.authkey_pillar_fingerprint(here, pillar_key)
        have, running = corosync_key.authkey(), corosync_program.running(here)
        return corosync_authkey.plan_node(have, want, pillar_key, running=running)

    return converge(
        name,
        plan=plan,
        apply=partial(carry_out, here, corosync_key),
        test=__opts__["test"],
        done="The Corosync key is as wanted",
    )


def authkey_agreed(name: str, nodes: dict[str, str], bootstrap: str) -> StateResult:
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
    master = master_of(globals())

    def plan() -> Plan:
        found = master.on(nodes, corosync_key.authkey_fingerprint)()
        return corosync_authkey.plan_agreement(found, bootstrap)

    def apply(steps: Plan) -> None:
        for step in steps.steps:
            if step.do == "generate":
                node = step.args["node"]
                master.on({node: nodes[node]}, corosync_key.authkey_generate)()
            else:
                _copy_key(master, nodes, step.args["source"], step.args["target"])

    return converge(
        name,
        plan=plan,
        apply=apply,
        test=__opts__["test"],
        done=f"{' and '.join(sorted(nodes))} have the same Corosync key",
    )


def loaded(name: str, nodes: dict[str, str]) -> StateResult:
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
    master = master_of(globals())

    def plan() -> Plan:
        return corosync_plan.plan_reload(master.on(nodes, corosync.pending)())

    def apply(steps: Plan) -> None:
        for step in steps.steps:
            node = step.args["node"]
            master.on({node: nodes[node]}, corosync.reload if step.do == "reload" else qdevice.follow)()

    return converge(
        name, plan=plan, apply=apply, test=__opts__["test"], done="Corosync does what its file says"
    )


def device_ready(name: str, nodes: dict[str, str], cluster_name: str, device: QuorumDevice) -> StateResult:
    """Ensure that the quorum device runs and that both nodes have a certificate of its CA.

    Runs **on the master**, in an orchestration.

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
    master, minion, port = master_of(globals()), device.get("minion", ""), device.get("port", quorum.PORT)
    third = {remote.DEVICE: minion}

    def authority() -> str:
        return master.on(third, qdevice.authority)()[remote.DEVICE]

    def plan() -> Plan:
        statuses = master.on(nodes, qdevice.status)(cluster_name, device["address"], port)
        if all(status["connected"] for status in statuses.values()):
            return Plan()
        obstacles = master.prepare(third).findings if minion else []
        if obstacles and not all(status["ca"] for status in statuses.values()):
            raise HadbError("\n".join(obstacles))
        return quorum.plan(device, statuses, authority() if minion and not obstacles else None)

    def certify(node: str) -> None:
        ca, target = authority(), {node: nodes[node]}
        if not ca:
            raise Refused(f"corosync-qnetd on {minion} has no CA", "there: `corosync-qnetd-certutil -i`")
        request = master.on(target, qdevice.request)(cluster_name, ca)[node]
        certificate = master.on(third, qdevice.sign)(cluster_name, request)[remote.DEVICE]
        master.on(target, qdevice.accept)(certificate)

    def apply(steps: Plan) -> None:
        for step in steps.steps:
            if step.do == "serve":
                saltenv = master.run_options().get("saltenv", "base")
                master.answers(third, "state.sls", ["hadb.qnetd"], saltenv=saltenv, queue=False, test=False)
            else:
                certify(step.args["node"])
        unreachable = [step.path for step in plan().steps if step.do == "serve"]
        if unreachable:
            raise Refused(
                f"{unreachable[0]} runs, but the nodes cannot reach it at {device['address']}",
                f"correct {quorum.WHERE}:address, or open TCP port {port} there",
            )

    return converge(
        name, plan=plan, apply=apply, test=__opts__["test"], done="The quorum device knows both nodes"
    )


def _copy_key(master: Master, nodes: dict[str, str], source: str, target: str) -> None:
    giver, taker = {source: nodes[source]}, {target: nodes[target]}
    recipient = master.on(taker, corosync_key.minion_public_key)()[target]
    sealed = master.on(giver, corosync_key.authkey_export)(recipient)[source]
    master.on(taker, corosync_key.authkey_import)(sealed)
