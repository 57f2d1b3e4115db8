"""What operators do to a Pacemaker cluster by hand, as ``pacemaker.standby``, ``pacemaker.move``, ...

Every command
checks the names that it is given, waits until the cluster has settled, and tells what is lacking.
"""

from __future__ import annotations

import socket
import time

from hadb_core import AGENT_STATE, files
from hadb_core.backup.store import holder
from hadb_core.checks import fresh, table
from hadb_core.effects import cluster, journal, preference, turn
from hadb_core.errors import HadbError, Invalid, Refused
from hadb_core.host import Host, remote
from hadb_core.ops import cib, readiness
from hadb_core.pacemaker import cib_change, cib_status
from hadb_core.pacemaker.cib_group import GROUP
from hadb_core.port import planned
from hadb_core.port.instance import CUT_OFF_FILE
from hadb_core.process import asking_once
from hadb_core.resources import FILESYSTEM, SERVER, VOLUME

# Seconds between two looks at a cluster that is not settled yet.
_PAUSE = 1
# Seconds until a group has stopped on one node and started on the other, a slow unmount included.
_MOVE = 300
# Seconds for an off and an on of a slow BMC, with Pacemaker's own repetitions.
_FENCE = 600
# ocf:hadb:server leaves it.
_KILLED = f"{AGENT_STATE}/{SERVER}.killed"
# Where one of these stops, the server does.
_DATABASE = (GROUP, VOLUME, FILESYSTEM, SERVER)


def _status(host: Host):
    return cib.status(host)


def _running(host: Host):
    """Return the state of the cluster, which must run here."""
    state = _status(host)
    if not state["running"]:
        raise HadbError(f"cannot do this here: {state['reason']}")
    return state


@remote("pacemaker.settled")
def settled(host: Host, timeout=120, expected=None):
    """Wait until Pacemaker has nothing left to do and every resource is active.

    timeout
        Seconds to wait at most; 0 only looks.
    expected
        Ids of the resources that must be active; default: all that nobody holds.

    Returns ``{"settled": bool, "waited": seconds, "lacking": [sentences]}``.
    """
    begun = time.monotonic()
    while True:
        left = timeout - (time.monotonic() - begun)
        state = _status(host)
        lacking = cib_status.unsettled(state, expected)
        if state["running"] and state["cluster"]["dc"] and left >= 1:
            busy = preference.busy(host.run_all, left)
            lacking = cib_status.unsettled(_status(host), expected)
            lacking += ["a transition is in progress"] if busy else []
        waited = time.monotonic() - begun
        if not lacking or waited >= timeout:
            return {"settled": not lacking, "waited": round(waited, 1), "lacking": lacking}
        time.sleep(_PAUSE)


@remote("pacemaker.standby")
@turn.scope()
def standby(host: Host, node, timeout=120, test=False, force=False):
    """Put a node into standby, until ``online`` is called: its resources move away.

    node
        Its name in the cluster.
    timeout
        Seconds to wait until everything has moved.
    test
        Dry run: only say what would be done.
    force
        Also while a backup or restore runs on this node; ``ended`` then names it.

    Returns what ``settled`` returns. ``pacemaker.simulate standby=db2`` tells before what will move.
    """
    _known(host, node)
    ended = _keep_backups_off(host, f"puts {node} in standby", force) if node == socket.gethostname() else {}
    if test:
        return {"would": f"put {node} in standby"}
    _attribute(host, "--node", node, "--name", "standby", "--update", "on", "--lifetime", "forever")
    return {**settled(host, timeout), **ended}


@remote("pacemaker.online")
def online(host: Host, node, timeout=120, test=False):
    """End a node's standby, the lasting one and the one until its next restart.

    node
        Its name in the cluster.
    timeout
        Seconds to wait until everything that belongs there has started.
    test
        Dry run: only say what would be done.

    Returns what ``settled`` returns.
    """
    _known(host, node)
    if test:
        return {"would": f"bring {node} online"}
    for lifetime in ("forever", "reboot"):
        _attribute(host, "--node", node, "--name", "standby", "--delete", "--lifetime", lifetime)
    return settled(host, timeout)


def maintenance(host: Host, enabled, test=False):
    """Switch the maintenance mode of the whole cluster; in it Pacemaker starts, stops and monitors nothing.

    enabled
        ``True`` or ``False``.
    test
        Dry run: only say what would be done.

    Returns whether the cluster is in maintenance mode now. Resources go on running and are not watched;
    a node that is lost is still fenced.
    """
    if not isinstance(enabled, bool):
        raise Invalid([f"maintenance takes True or False, not {enabled!r}"])
    _running(host)
    if test:
        return {"would": f"switch maintenance mode {'on' if enabled else 'off'}"}
    _attribute(host, "--name", "maintenance-mode", *(["--update", "true"] if enabled else ["--delete"]))
    return _status(host)["cluster"]["maintenance"]


def cleanup(host: Host, resource=None, timeout=120, test=False):
    """Forget failures, so that Pacemaker tries again.

    resource
        The id of a resource or group; default: all.
    timeout
        Seconds to wait until Pacemaker has nothing left to do, and again until what was tried anew runs. 0 waits
        for neither.
    test
        Dry run: only say what would be done.

    Returns what ``settled`` returns. Refuses when Pacemaker is still busy after that time: a cleanup takes the
    resource from the node's executor for a moment, and a start that meets this ends the controller's connection to it.
    Everything on the node counts as failed then, and the node is fenced (Pacemaker 3.0.0, docs/runbook.md).
    """
    state = _running(host)
    if resource is not None:
        _objects(host, resource)
    if test:
        return {"would": f"clear the failures of {resource or 'all resources'}"}
    if state["cluster"]["dc"] and timeout >= 1 and preference.busy(host.run_all, timeout):
        raise Refused(
            f"Pacemaker is still busy after {timeout} s, and a cleanup now could collide with an action that is starting",
            "`crm_mon -1rf` and `salt-run hadb.status` show what it is doing; if it waits for this cleanup, call it with timeout=0",
        )
    host.run("crm_resource", "--cleanup", *(["--resource", resource] if resource else []))
    return settled(host, timeout)


@remote("pacemaker.move")
@turn.scope()
def move(host: Host, node, resource=GROUP, timeout=_MOVE, force=False, test=False, by="pacemaker.move"):
    """Move a resource to another node and leave no constraint behind.

    node
        Where to.
    resource
        The id of a group or primitive; default: the database group.
    timeout
        Seconds that the move may take.
    force
        Move also where ``takeover`` says that the node could not run it, a transaction does not end, or a backup or
        restore runs on this node; ``ended`` then names that.
    test
        Dry run: only say what would be done.
    by
        The command that ``hadb.history`` is to name.

    Returns what ``settled`` returns; where the resource is not on the node afterwards (it went back, or the
    time was too short), that is lacking. Refuses when an operator's own preference or ban would be lifted
    by it, and, before anything stops, when a step of the move is known to fail. A resource that is there already is
    not moved. On the active node it waits for a moment without a transaction, and refuses when none comes.
    ``killed`` is added where this node's server did not stop in time, and ``cut_off`` names the sessions that were not idle.
    """
    with asking_once("cibadmin", "crm_mon"):
        _known(host, node)
        objects = _objects(host, resource)
        cib_change.refuse_placed(objects, resource, node)
        is_elsewhere = bool(_elsewhere(host, objects, resource, node))
        loses = is_elsewhere and resource in _DATABASE
        ended = _keep_backups_off(host, f"moves the database to {node}", force) if loses else {}
        if is_elsewhere and not force:
            _refuse_unable(host, readiness.takeover(host, node, resource), resource)
    if not is_elsewhere:
        return settled(host, timeout)
    if test:
        return {"would": f"move {resource} to {node}"}
    begun, killed = time.monotonic(), files.changed(_KILLED)
    run_all, cut_off = host.run_all, files.changed(CUT_OFF_FILE)
    give = planned.drain_and_give if resource in (GROUP, SERVER) else planned.give

    def order(command):
        give(run_all, planned.Order(command, by, f"{resource} moves to {node}", force))

    lacking = preference.move(run_all, resource, node, timeout, order)
    if lacking or not _rests(host, objects, resource, node):
        lacking += settled(host, max(begun + timeout - time.monotonic(), 0))["lacking"]
        lacking += _elsewhere(host, objects, resource, node)
    answer = {"waited": round(time.monotonic() - begun, 1), **ended}
    if files.changed(CUT_OFF_FILE) != cut_off:
        answer["cut_off"] = files.read(CUT_OFF_FILE)
    if files.changed(_KILLED) != killed:
        answer["killed"] = True
    return {**answer, "settled": not lacking, "lacking": lacking}


@turn.scope()
def stop(host: Host, resource=GROUP, timeout=_MOVE, test=False, force=False):
    """Stop a resource, and what needs it, until ``start`` is called.

    resource
        The id of a resource or group; default: the database group.
    timeout
        Seconds that the stop may take.
    test
        Dry run: only say what would be done.
    force
        Also while a backup or restore runs on this node; ``ended`` then names it.

    Returns what ``settled`` returns. ``status`` lists it among the holds, and no run of hadb lifts it.
    """
    objects = _objects(host, resource)
    ended = _keep_backups_off(host, "stops the database", force) if resource in _DATABASE else {}
    if test:
        return {"would": f"stop {resource}"}
    _target_role(host, resource, "--set-parameter=target-role", "--parameter-value=Stopped")
    answer = settled(host, timeout, [])
    found = _status(host)["resources"]
    active = [name for name in cib_change.members(objects, resource) if found.get(name, {}).get("active")]
    lacking = answer["lacking"] + [f"{name} still runs on {found[name]['node']}" for name in active]
    return {**answer, **ended, "settled": not lacking, "lacking": lacking}


def start(host: Host, resource=GROUP, timeout=_MOVE, test=False):
    """End what ``stop`` or ``crm resource stop`` has begun.

    resource
        The id of a resource or group; default: the database group.
    timeout
        Seconds that the start may take.
    test
        Dry run: only say what would be done.

    Returns what ``settled`` returns.
    """
    _objects(host, resource)
    if test:
        return {"would": f"start {resource}"}
    _target_role(host, resource, "--delete-parameter=target-role")
    return settled(host, timeout)


@turn.scope()
def ban(host: Host, resource, node, timeout=120, test=False, force=False):
    """Forbid a resource to run on a node, until ``clear`` is called.

    resource
        The id of a resource or group.
    node
        The node's name in the cluster.
    timeout
        Seconds to wait until it has left the node.
    test
        Dry run: only say what would be done.
    force
        Also while a backup or restore runs on this node; ``ended`` then names it.

    Returns what ``settled`` returns. ``status`` lists the ban among the holds, and no run of hadb lifts it.
    """
    _known(host, node)
    _objects(host, resource)
    loses = node == socket.gethostname() and resource in _DATABASE
    ended = _keep_backups_off(host, f"bans the database from {node}", force) if loses else {}
    if test:
        return {"would": f"ban {resource} from {node}"}
    host.run("crm_resource", "--ban", "--resource", resource, "--node", node)
    return {**settled(host, timeout), **ended}


@remote("pacemaker.clear")
def clear(host: Host, resource, node=None, timeout=120, test=False):
    """Lift the bans and preferences of a resource that ``ban`` or a tool's ``move`` has left.

    resource
        The id of a resource or group.
    node
        Only those for this node; default: all.
    timeout
        Seconds to wait until everything has settled.
    test
        Dry run: only say what would be done.

    Returns what ``settled`` returns. Constraints of the configuration are not touched.
    """
    _running(host)
    _objects(host, resource)
    only = [] if node is None else ["--node", _known(host, node)]
    if test:
        return {"would": f"lift the bans and preferences of {resource} for {node or 'all nodes'}"}
    host.run("crm_resource", "--clear", "--resource", resource, *only)
    return settled(host, timeout)


@remote("pacemaker.fence")
def fence(host: Host, node, confirm, test=False, by="pacemaker.fence"):
    """Fence a node: its power is cut, now.

    node
        Its name in the cluster.
    confirm
        The node's name again. Anything else refuses.
    test
        Dry run: only say what would be done.
    by
        The command that ``hadb.history`` is to name.

    Returns the newest entry of the fencing history, as a list. Waits until fencing has ended, 600 s at most;
    raises an error when it failed.
    """
    if confirm != _known(host, node):
        raise Refused(f"{node} is not fenced without a confirmation", f"call it with confirm={node}")
    if test:
        return {"would": f"fence {node}"}
    journal.note(by, f"{node} is fenced")
    host.run("stonith_admin", "--reboot", node, timeout=_FENCE)
    return _status(host)["fencing_history"][:1]


def _target_role(host: Host, resource, *words):
    host.run("crm_resource", "--meta", "--resource", resource, *words)


def _attribute(host: Host, *words):
    host.run("crm_attribute", *words)


def _known(host: Host, node):
    state = _running(host)
    if node not in state["nodes"]:
        raise HadbError(f"the cluster has no node {node}; it has {', '.join(state['nodes'])}")
    return node


def _objects(host: Host, resource):
    """Return the objects of the configuration, in which the resource must be."""
    objects = cib.configuration(host)["objects"]
    cib_change.refuse_unknown(objects, resource)
    return objects


def _keep_backups_off(host: Host, purpose, force):
    """Hold the turn of backups and restores, so that none begins between this look and the server's stop.

    Where one runs on the node with the volume, refuse, or with ``force`` return ``{"ended": which}``. It is neither
    waited for nor killed: one that hangs on its share cannot be.
    """
    try:
        work = holder.take_or_name(host, purpose)
    except OSError:
        # With a full /run no backup gets the turn either, and the database must still be movable.
        return {}
    if not work or _status(host)["resources"].get(FILESYSTEM, {}).get("node") != socket.gethostname():
        return {}
    if not force:
        raise work.refusal()
    return {"ended": work.found}


def _refuse_unable(host: Host, answer, resource):
    reported = [one for one in answer.get("findings", ()) if one["code"] in table.AGAINST_A_MOVE]
    # The monitor's report may be half a minute old.
    against = answer["obstacles"] or (resource == GROUP and fresh.against_a_move(host.run_all)) or reported
    if against or not answer["ready"]:
        reasons = "; ".join(one["found"] for one in against)
        remedies = ", ".join(one["remedy"] for one in against)
        raise Refused(
            f"{answer['node']} could not run {resource}, so nothing was moved: {reasons}",
            f"{remedies}; or force=True",
        )


def _rests(host: Host, objects, resource, node):
    """Return whether a resource is on a node and stays. ``crm_resource --wait`` takes 2 s even on an idle cluster."""
    run_all = host.run_all
    with asking_once("cibadmin", "crm_mon"):
        if cib_status.unsettled(_status(host), None) or _elsewhere(host, objects, resource, node):
            return False
        return not cluster.simulated(run_all, cluster.cib(run_all))


def _elsewhere(host: Host, objects, resource, node):
    """Return a sentence for each part of a resource that does not run on the node."""
    found = _status(host)["resources"]
    parts = ((name, found[name]["node"]) for name in cib_change.members(objects, resource) if name in found)
    return [f"{name} runs on {where or 'no node'}, not on {node}" for name, where in parts if where != node]
