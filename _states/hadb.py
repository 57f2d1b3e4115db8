"""Conditions of the whole cluster.

``pillar_valid``, ``changes_kept``, ``node_reported`` and those about packages run on a node; the others run on the master
inside an orchestration (``salt-run state.orchestrate hadb.orch``) and ask both nodes.
"""

from pathlib import Path
from typing import Any, cast

import hadb_adoption
import hadb_turn
from hadb_core import VERSION, waiting
from hadb_core.adoption import items
from hadb_core.errors import HadbError
from hadb_core.findings import report
from hadb_core.ops import apt, cib_adoption, corosync, corosync_key, facts, service_policy, system
from hadb_core.ops import node as node_ops
from hadb_core.orch import due, open_ports, preflight, progress, proofs, remote, step
from hadb_core.outcome import StateResult, carry_out, converge
from hadb_core.plan import Plan, Step
from hadb_minion import host
from hadb_remote import master_of

__virtualname__ = "hadb"

# Seconds between two looks while a proof is awaited.
_PAUSE = 2
# Seconds that a run waits for another one; a build from blank takes 5 minutes in the lab, more with large LUNs.
_TURN = 1800
_OWNS_TURN = "hadb_owns_turn"
# After what has to be put right first.
_UNTOUCHED = "Nothing was touched."
_MEANWHILE = "\nAccounts and passwords need only the active node: `salt-run hadb.accounts apply=True`"
_APT_IS_IDLE = "No apt or dpkg is at work"


def __virtual__() -> str:
    return __virtualname__


def _ret(name: str, result: bool | None, comment: str, changes: dict[str, Any] | None = None) -> StateResult:
    return {"name": name, "result": result, "comment": comment, "changes": changes or {}}


def pillar_valid(name: str) -> StateResult:
    """
    The pillar under ``hadb`` has no fault; otherwise all faults are named at once.

    .. code-block:: yaml

        hadb pillar is valid:
          hadb.pillar_valid:
            - failhard: True
    """
    try:
        faults = host(globals()).faults()
    except HadbError as error:
        return _ret(name, False, str(error))
    if faults:
        return _ret(name, False, "\n".join([*faults, _UNTOUCHED]))
    return _ret(name, True, "The pillar is valid")


def turn_taken(name: str, beacon: bool = False) -> StateResult:
    """
    No other run of hadb changes this cluster: one that does is waited for, up to half an hour.

    beacon
        Makes Salt call ``hadb.mod_beacon`` after the last state, also after a failure. That ends the turn, which a reactor's
        process would otherwise keep. The state must have no requisite then.

    A run of another master is noticed, and waited for, by the next state that asks the nodes. If this run is killed,
    its turn ends at once for this master, and within 90 seconds for others.

    .. code-block:: yaml

        hadb no other run is under way:
          hadb.turn_taken:
            - beacon: True
    """
    try:
        master = master_of(globals())
        # A runner that has the turn keeps it from one orchestration to the next.
        __context__[_OWNS_TURN] = not hadb_turn.of(master.nodes().values())
        waited_for = master.take_turn(__opts__, _TURN)
    except HadbError as error:
        return _ret(name, False, str(error))
    return _ret(name, True, f"Waited for {waited_for}" if waited_for else "No other run is under way")


def mod_beacon(name: str, sfun: str = "turn_taken", beacon: bool = True) -> StateResult:
    """
    End the turn of ``hadb.turn_taken``; this is the only call that Salt makes at the end of a run, however that went.

    sfun, beacon
        Salt passes these.

    .. code-block:: yaml

        hadb the next run may begin:
          hadb.mod_beacon: []
    """
    try:
        if __context__.get(_OWNS_TURN, True):
            hadb_turn.give_back(__opts__, master_of(globals()).nodes().values())
    except HadbError as error:
        return _ret(name, False, str(error))
    return _ret(name, True, "The next run may begin")


def apt_idle(name: str) -> StateResult:
    """
    No apt or dpkg is at work on this node: one that is, is waited for, up to ten minutes. A dry run only names it.

    .. code-block:: yaml

        hadb apt is free:
          hadb.apt_idle: []
    """
    try:
        holder = apt.lock_holder()
        if holder and __opts__["test"]:
            return _ret(name, True, f"A real run would first wait for {holder}")
        waited_for = apt.wait_for_lock(host(globals()).progress)
    except HadbError as error:
        return _ret(name, False, str(error))
    return _ret(name, True, f"Waited for {waited_for}" if waited_for else _APT_IS_IDLE)


def packages_whole(name: str) -> StateResult:
    """
    No installation was left half-done; one that a power cut interrupted is finished, and one that runs is waited for.

    .. code-block:: yaml

        hadb packages are whole:
          hadb.packages_whole: []
    """
    idle = apt_idle(name)
    was_busy = idle["comment"] != _APT_IS_IDLE
    # What a running dpkg will leave cannot be foreseen.
    if not idle["result"] or (was_busy and __opts__["test"]):
        return idle

    def plan() -> Plan:
        is_broken = apt.half_installed(host(globals()))
        steps = (Step("finish_installation", "packages", "half installed", "installed"),) if is_broken else ()
        return Plan(steps, (idle["comment"],) if was_busy else ())

    return converge(
        name,
        plan=plan,
        apply=lambda steps: carry_out(host(globals()), apt, steps),
        test=__opts__["test"],
        done="No installation was left half-done",
    )


def policy_in_force(name: str, guard: bool = True) -> StateResult:
    """
    Packages ask the site's own ``policy-rc.d``, if there is one, before they start or stop a service.

    guard
        hadb's guard answers first, and forbids that for the cluster and the database. False takes it away.

    .. code-block:: yaml

        hadb keeps packages from starting cluster and database:
          hadb.policy_in_force: []
    """
    return converge(
        name,
        plan=lambda: service_policy.plan(host(globals()), guard, Path(__opts__["cachedir"], "file_backup")),
        apply=lambda steps: carry_out(host(globals()), service_policy, steps),
        test=__opts__["test"],
        done=f"Packages ask {'the guard of hadb, then' if guard else 'only'} the site's policy, if there is one",
    )


def modules_synced(name: str, nodes: dict[str, str]) -> StateResult:
    """
    Both minions have hadb's modules, of the master's version, and their present pillar; brings both, also in test mode.

    nodes
        ``{node: minion id}``.

    That changes nothing of the system: it fills the minion's cache and memory. Without it a test run could not predict
    anything on a blank node.

    .. code-block:: yaml

        hadb modules are on both nodes:
          hadb.modules_synced:
            - nodes: {db1: db1.example.org, db2: db2.example.org}
    """
    try:
        done = master_of(globals()).prepare(nodes)
    except HadbError as error:
        return _ret(name, False, str(error))
    if done.findings:
        return _ret(name, False, "\n".join(done.findings), done.changes)
    return _ret(name, True, f"Both nodes have hadb {VERSION}", done.changes)


def work_found(name: str, nodes: dict[str, str]) -> StateResult:
    """
    Look with one question whether there is anything to do, and return that as a change: for the steps' ``onchanges``.

    nodes
        ``{node: minion id}``.

    Both minions need hadb's modules as the master has them, every check has to pass, and no state may have anything to change.

    .. code-block:: yaml

        hadb there is something to do:
          hadb.work_found:
            - nodes: {db1: db1.example.org, db2: db2.example.org}
    """
    master = master_of(globals())
    try:
        document = master.document()
        if __opts__.get("pillar_cache"):
            # The nodes' dry run would go by the cache, and the pillar's fingerprint leaves passwords out.
            master.refresh_pillar(nodes)
        answered = master.look(nodes)
    except HadbError as error:
        return _ret(name, False, str(error))
    found = answered.found
    silent = {node: why for node, why in answered.failed.items() if why["silent"] or remote.is_busy(why)}
    if silent:
        # The next step would wait for it as long again.
        return _ret(name, False, remote.describe_failures(silent) + (_MEANWHILE if found else ""))
    why = remote.describe_failures(answered.failed) or due.why(document, found)
    if not why:
        # The few steps that remain ask for the same.
        master.remember(facts.facts, {node: cast(facts.Facts, look["facts"]) for node, look in found.items()})
        master.remember(corosync_key.authkey_fingerprint, {node: look["key_fingerprint"] for node, look in found.items()})
        master.remember(corosync.pending, {node: look["corosync_pending"] for node, look in found.items()})
        ret = _ret(name, True, "Nothing to do, and all checks pass")
        warned = step.warnings(one["states"] for one in found.values())
        return {**ret, "warnings": warned["warnings"]} if warned else ret
    return _ret(name, True, f"Not yet done: {why}", {progress.DUE: why})


def preflight_passed(name: str, topics: list[str], links_within: float = 0) -> StateResult:
    """
    Both nodes are ready for the next step: asks them for facts and checks these together.

    topics
        What to look at, see ``hadb.facts``; ``bmc`` is left out where ipmitool is not there yet, and ``ports``
        on a cluster that is built.
    links_within
        With ``ports``: seconds after which each heartbeat link has to carry packets. Without it none has to yet.

    .. code-block:: yaml

        hadb preflight has passed:
          hadb.preflight_passed:
            - topics: [system, luns]
    """
    master = master_of(globals())
    try:
        document, others = master.document(), [topic for topic in topics if topic != "ports"]
        for _ in waiting.polls(links_within, _PAUSE):
            known = master.with_ports_tried(others) if "ports" in topics else master.facts(topics)
            found = preflight.check(document, known)
            needs_links = links_within and not __opts__["test"] and not found
            silent = list(open_ports.silent_links(document, known)) if needs_links else []
            if not silent:
                break
        found += silent
    except HadbError as error:
        return _ret(name, False, str(error))
    if found:
        return _ret(name, False, f"{report(found)}\n{_UNTOUCHED}")
    return _ret(name, True, f"Preflight passed ({', '.join(topics)})")


def adoptable(name: str, nodes: dict[str, str]) -> StateResult:
    """
    Nothing of a pair that was built by hand would be lost by its adoption; see ``hadb.adoption``.

    nodes
        ``{node: minion id}``.

    .. code-block:: yaml

        hadb nothing would be lost:
          hadb.adoptable:
            - nodes: {db1: db1, db2: db2}
    """
    master = master_of(globals())
    try:
        answered = master.ask(cib_adoption.adoption, nodes)(master.document())
        found = answered.found.values()
        if any(one["under_way"] for one in found) or not any(one["goes"] for one in found):
            return _ret(name, not answered.failed, remote.describe_failures(answered.failed) or "The adoption has begun")
        refusals = hadb_adoption.fates(master)[items.REFUSED]
    except HadbError as error:
        return _ret(name, False, str(error))
    return _ret(name, not refusals, "\n".join([*refusals, _UNTOUCHED]) if refusals else "Nothing would be lost")


def proven(name: str, proof: str, within: float = 0) -> StateResult:
    """
    The check of one step passes on both nodes.

    proof
        ``nodes``, ``volume``, ``membership``, ``cluster``, ``fencing``, ``reservations``, ``sbd``, ``placement``, ``clients``, ``access`` or ``takeover``.
    within
        Seconds to wait for it; what just has been started needs some.

    In test mode a check that does not pass yet is not a failure: it is what the run would bring about.

    .. code-block:: yaml

        hadb both nodes are online:
          hadb.proven:
            - proof: cluster
            - within: 180
    """
    master = master_of(globals())
    try:
        document = master.document()
        for _ in waiting.polls(0 if __opts__["test"] else within, _PAUSE):
            found = proofs.prove(proof, document, master.facts(proofs.TOPICS[proof]))
            if not found:
                break
    except HadbError as error:
        return _ret(name, False, str(error))
    if not found:
        return _ret(name, True, f"Check passed: {proof}")
    if __opts__["test"]:
        return _ret(name, None, f"Not yet:\n{report(found)}")
    return _ret(name, False, report(found))


def changes_kept(name: str) -> StateResult:
    """
    What this run has changed on the node outlives a power cut: Salt leaves new files to the kernel, for up to half a minute.

    .. code-block:: yaml

        hadb changes outlive a power cut:
          hadb.changes_kept: []
    """
    if __opts__["test"] or not any(done.get("changes") for done in __running__.values()):
        return _ret(name, True, "There is nothing to keep")
    try:
        system.flush(host(globals()))
    except HadbError as error:
        return _ret(name, False, f"What this run has changed may be lost by a power cut: {error}")
    return _ret(name, True, "What this run has changed is on the disk")


def node_reported(name: str) -> StateResult:
    """
    Tell what this node still lacks until it is part of the cluster; never fails, never changes anything.

    .. code-block:: yaml

        hadb node is told what it lacks:
          hadb.node_reported: []
    """
    try:
        lacking = node_ops.missing_parts(host(globals()))
    except HadbError as error:
        return _ret(name, True, f"Cannot tell what is missing: {error}")
    if lacking:
        return _ret(name, True, "Prepared; still missing: " + "; ".join(lacking))
    return _ret(name, True, "This node is part of the cluster")
