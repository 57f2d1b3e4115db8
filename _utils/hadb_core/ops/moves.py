"""What operators do to a Pacemaker cluster by hand: standby, move, stop, ban, fence, and the way back from each.

Every command checks the names that it is given, waits until the cluster has settled, and tells what is lacking.
None reads the pillar: in an emergency they run by ``salt-call --local``, without a master.
"""

from __future__ import annotations

import socket
import time
from collections.abc import Mapping, Sequence
from typing import TypedDict

from hadb_core import AGENT_STATE, files
from hadb_core.backup.store import holder
from hadb_core.checks import fresh, table
from hadb_core.effects import cluster, cluster_control, journal, preference, turn
from hadb_core.effects.cluster_control import Settled
from hadb_core.errors import HadbError, Invalid, Refused
from hadb_core.findings import Objection
from hadb_core.host import Host, remote
from hadb_core.ops import cib, readiness
from hadb_core.pacemaker import cib_change, cib_status
from hadb_core.pacemaker.cib_facts import Facts
from hadb_core.pacemaker.cib_status import ClusterStatus, FencingEvent
from hadb_core.port import planned
from hadb_core.port.instance import CUT_OFF_FILE
from hadb_core.process import asking_once
from hadb_core.resources import FILESYSTEM, GROUP, SERVER, VOLUME

# Seconds until a group has stopped on one node and started on the other, a slow unmount included.
MOVE_TIMEOUT = 300
# Seconds for an off and an on of a slow BMC, with Pacemaker's own repetitions.
_FENCE_TIMEOUT = 600
# ocf:hadb:server leaves this file when it had to kill the server.
_KILLED_FILE = f"{AGENT_STATE}/{SERVER}.killed"
# Where one of these stops, the server does.
_DATABASE = (GROUP, VOLUME, FILESYSTEM, SERVER)


class DryRun(TypedDict):
    """What a command returns with ``test``, and only then."""

    would: str


class Ended(TypedDict, total=False):
    """``ended`` names the backup or restore that ``force`` has taken the database from."""

    ended: str


class Stopped(Settled, Ended):
    """The result of a command that may stop the database on this node."""


class Moved(Stopped, total=False):
    """The result of a move.

    cut_off
        The sessions that were not idle.
    killed
        This node's server did not stop in time.
    """

    cut_off: str | None
    killed: bool


def settled(host: Host, timeout: float = 120, expected: Sequence[str] | None = None) -> Settled:
    """Wait until Pacemaker has nothing left to do. That it is not installed yet is no error, but lacking."""
    return cluster_control.settled(host.run_all, timeout, expected, lambda _: cib.status(host))


@remote("pacemaker.standby")
@turn.scope()
def standby(
    host: Host, node: str, timeout: float = 120, test: bool = False, force: bool = False
) -> Stopped | DryRun:
    """Put a node into standby, until :func:`online`."""
    _require_node(host, node)
    ended = _keep_backups_off(host, f"puts {node} in standby", force) if node == socket.gethostname() else {}
    if test:
        return {"would": f"put {node} in standby"}
    host.run("crm_attribute", "--node", node, "--name", "standby", "--update", "on", "--lifetime", "forever")
    return Stopped({**settled(host, timeout), **ended})


@remote("pacemaker.online")
def online(host: Host, node: str, timeout: float = 120, test: bool = False) -> Settled | DryRun:
    """End a node's standby, the lasting one and the one until its next restart."""
    _require_node(host, node)
    if test:
        return {"would": f"bring {node} online"}
    for lifetime in ("forever", "reboot"):
        host.run("crm_attribute", "--node", node, "--name", "standby", "--delete", "--lifetime", lifetime)
    return settled(host, timeout)


def maintenance(host: Host, enabled: bool, test: bool = False) -> bool | DryRun:
    """Switch the maintenance mode of the whole cluster, and return whether it is on now."""
    if not isinstance(enabled, bool):
        raise Invalid([f"maintenance takes True or False, not {enabled!r}"])
    _require_running(host)
    if test:
        return {"would": f"switch maintenance mode {'on' if enabled else 'off'}"}
    change = ["--update", "true"] if enabled else ["--delete"]
    host.run("crm_attribute", "--name", "maintenance-mode", *change)
    return cib.status(host)["cluster"]["maintenance"]


def cleanup(
    host: Host, resource: str | None = None, timeout: float = 120, test: bool = False
) -> Settled | DryRun:
    """Forget the failures of a resource, or of all. Refuses while Pacemaker stays busy."""
    state = _require_running(host)
    if resource is not None:
        _require_resource(host, resource)
    if test:
        return {"would": f"clear the failures of {resource or 'all resources'}"}
    return cluster_control.cleanup(host.run_all, resource, timeout, bool(state["cluster"]["dc"]))


@remote("pacemaker.move")
@turn.scope()
def move(
    host: Host,
    node: str,
    resource: str = GROUP,
    timeout: int = MOVE_TIMEOUT,
    force: bool = False,
    test: bool = False,
    by: str = "pacemaker.move",
) -> Moved | DryRun:
    """Move a resource to a node and leave no constraint behind. Refuses, before anything stops, what would fail."""
    with asking_once("cibadmin", "crm_mon"):
        _require_node(host, node)
        objects = _require_resource(host, resource)
        cib_change.refuse_placed(objects, resource, node)
        is_elsewhere = bool(_parts_elsewhere(host, objects, resource, node))
        stops_database = is_elsewhere and resource in _DATABASE
        ended = _keep_backups_off(host, f"moves the database to {node}", force) if stops_database else {}
        if is_elsewhere and not force:
            _refuse_unready(host, node, resource)
    if not is_elsewhere:
        return Moved({**settled(host, timeout)})
    if test:
        return {"would": f"move {resource} to {node}"}
    begun, last_kill, last_cut_off = (
        time.monotonic(),
        files.changed(_KILLED_FILE),
        files.changed(CUT_OFF_FILE),
    )
    give = planned.drain_and_give if resource in (GROUP, SERVER) else planned.give

    def order(command: list[str]) -> None:
        give(host.run_all, planned.Order(command, by, f"{resource} moves to {node}", force))

    lacking = preference.move(host.run_all, resource, node, timeout, order)
    if lacking or not _is_at_rest(host, objects, resource, node):
        lacking += settled(host, max(begun + timeout - time.monotonic(), 0))["lacking"]
        lacking += _parts_elsewhere(host, objects, resource, node)
    waited = round(time.monotonic() - begun, 1)
    moved: Moved = {"settled": not lacking, "waited": waited, "lacking": lacking, **ended}
    if files.changed(CUT_OFF_FILE) != last_cut_off:
        moved["cut_off"] = files.read(CUT_OFF_FILE)
    if files.changed(_KILLED_FILE) != last_kill:
        moved["killed"] = True
    return moved


@turn.scope()
def stop(
    host: Host, resource: str = GROUP, timeout: float = MOVE_TIMEOUT, test: bool = False, force: bool = False
) -> Stopped | DryRun:
    """Stop a resource, and what needs it, until :func:`start`."""
    _require_resource(host, resource)
    ended = _keep_backups_off(host, "stops the database", force) if resource in _DATABASE else {}
    if test:
        return {"would": f"stop {resource}"}
    return Stopped({**cluster_control.stop(host.run_all, resource, timeout), **ended})


def start(
    host: Host, resource: str = GROUP, timeout: float = MOVE_TIMEOUT, test: bool = False
) -> Settled | DryRun:
    """End what :func:`stop` or ``crm resource stop`` has begun."""
    _require_resource(host, resource)
    if test:
        return {"would": f"start {resource}"}
    return cluster_control.start(host.run_all, resource, timeout)


@turn.scope()
def ban(
    host: Host, resource: str, node: str, timeout: float = 120, test: bool = False, force: bool = False
) -> Stopped | DryRun:
    """Forbid a resource to run on a node, until :func:`clear`."""
    _require_node(host, node)
    _require_resource(host, resource)
    stops_database = node == socket.gethostname() and resource in _DATABASE
    ended = _keep_backups_off(host, f"bans the database from {node}", force) if stops_database else {}
    if test:
        return {"would": f"ban {resource} from {node}"}
    host.run("crm_resource", "--ban", "--resource", resource, "--node", node)
    return Stopped({**settled(host, timeout), **ended})


@remote("pacemaker.clear")
def clear(
    host: Host, resource: str, node: str | None = None, timeout: float = 120, test: bool = False
) -> Settled | DryRun:
    """Lift the bans and preferences that :func:`ban` or a tool's ``move`` has left, for one node or for all."""
    _require_running(host)
    _require_resource(host, resource)
    if node is not None:
        _require_node(host, node)
    if test:
        return {"would": f"lift the bans and preferences of {resource} for {node or 'all nodes'}"}
    host.run("crm_resource", "--clear", "--resource", resource, *(["--node", node] if node else []))
    return settled(host, timeout)


def fence(
    host: Host, node: str, confirm: str, test: bool = False, by: str = "pacemaker.fence"
) -> list[FencingEvent] | DryRun:
    """Fence a node whose name ``confirm`` repeats, and return the newest entry of the fencing history."""
    _require_node(host, node)
    if confirm != node:
        raise Refused(f"{node} is not fenced without a confirmation", f"call it with confirm={node}")
    if test:
        return {"would": f"fence {node}"}
    journal.note(by, f"{node} is fenced")
    host.run("stonith_admin", "--reboot", node, timeout=_FENCE_TIMEOUT)
    return cib.status(host)["fencing_history"][:1]


def _require_running(host: Host) -> ClusterStatus:
    """Return the state of the cluster, which must run here."""
    state = cib.status(host)
    if not state["running"]:
        raise HadbError(f"cannot do this here: {state['reason']}")
    return state


def _require_node(host: Host, node: str) -> None:
    cib_change.refuse_unknown_node(_require_running(host)["nodes"], node)


def _require_resource(host: Host, resource: str) -> dict[str, Facts]:
    """Return the objects of the configuration, in which the resource must be."""
    objects = cib.configuration(host)["objects"]
    cib_change.refuse_unknown(objects, resource)
    return objects


def _keep_backups_off(host: Host, purpose: str, force: bool) -> Ended:
    """Hold the lock of backups and restores, so that none begins between this look and the server's stop.

    Where one runs on the node with the volume, refuse, or with ``force`` name it. It is neither waited for nor killed:
    one that hangs on its share cannot be.
    """
    try:
        work = holder.take_or_name(host, purpose)
    except OSError:
        # With a full /run no backup gets the lock either, and the database must still be movable.
        return {}
    if not work:
        return {}
    filesystem = cib.status(host)["resources"].get(FILESYSTEM)
    if not filesystem or filesystem["node"] != socket.gethostname():
        return {}
    if not force:
        raise work.refusal()
    return {"ended": work.found}


def _refuse_unready(host: Host, node: str, resource: str) -> None:
    """Refuse where the node could not run the resource, or this one could not give it up."""
    takeover = readiness.takeover(host, node, resource)
    objections: Sequence[Objection] = takeover["obstacles"]
    if not objections and resource == GROUP:
        # The monitor's report may be half a minute old.
        objections = fresh.against_a_move(host.run_all)
    objections = objections or [one for one in takeover["findings"] if one["code"] in table.AGAINST_A_MOVE]
    if objections or not takeover["ready"]:
        reasons = "; ".join(one["found"] for one in objections)
        remedies = ", ".join(one["remedy"] for one in objections)
        raise Refused(
            f"{takeover['node']} could not run {resource}, so nothing was moved: {reasons}",
            f"{remedies}; or force=True",
        )


def _is_at_rest(host: Host, objects: Mapping[str, Facts], resource: str, node: str) -> bool:
    """Return whether a resource is on a node and stays. ``crm_resource --wait`` takes 2 s even on an idle cluster."""
    with asking_once("cibadmin", "crm_mon"):
        if cib_status.unsettled(cib.status(host)) or _parts_elsewhere(host, objects, resource, node):
            return False
        return not cluster.simulated(host.run_all, cluster.cib(host.run_all))


def _parts_elsewhere(host: Host, objects: Mapping[str, Facts], resource: str, node: str) -> list[str]:
    """Return a sentence for each part of a resource that does not run on the node."""
    resources = cib.status(host)["resources"]
    return [
        f"{name} runs on {resources[name]['node'] or 'no node'}, not on {node}"
        for name in cib_change.members(objects, resource)
        if name in resources and resources[name]["node"] != node
    ]
