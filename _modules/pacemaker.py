"""Read a Pacemaker cluster, foresee what a change would do, and operate it by hand, through its own tools.

A command that changes something (``standby``, ``move``, ``fence``, ...) checks the names that it is given, waits
until the cluster has settled, and tells what is lacking. ``takeover`` and ``headline`` say whether the other node
would run the database if the active one were lost now. The configuration is written by the state
``pacemaker.configured``.
"""

from hadb_core import arguments
from hadb_core.effects.cluster_control import Settled
from hadb_core.findings import ReturnedFinding
from hadb_core.ops import cib, cib_adoption, cib_metadata, moves, readiness
from hadb_core.ops.moves import MOVE_TIMEOUT, DryRun, Moved, Stopped
from hadb_core.pacemaker.cib_agents import AgentMetadata, Property
from hadb_core.pacemaker.cib_simulation import Simulation
from hadb_core.pacemaker.cib_status import ClusterStatus, FencingEvent
from hadb_core.resources import GROUP, SERVER
from hadb_core.settings import Document
from hadb_core.status.forecast import Takeover
from hadb_minion import host

__virtualname__ = "pacemaker"


def __virtual__() -> str:
    return __virtualname__


def status() -> ClusterStatus:
    """
    Return the state of the cluster as this node sees it.

    ``running`` (with the ``reason`` if not), ``cluster`` (``name``, ``dc``, ``version``,
    ``with_quorum``, ``maintenance``), ``nodes``, ``resources`` (each with ``node``, ``active``,
    ``failed``, ...), ``failures``, ``fencing_history``, ``holds`` (sentences about what operators keep
    from running) and ``held`` (the same in parts: ``text``, ``command``, ``node``, ``resource``).

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.status
    """
    return cib.status(host(globals()))


def where(resource: str = SERVER) -> str:
    """
    Return the node on which a resource runs, ``""`` if it runs nowhere.

    resource
        The id of a primitive.

    Raises an error when that is not known: no cluster here, or no such resource.

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.where db-server
    """
    return cib.where(host(globals()), resource)


def configuration() -> cib.Configuration:
    """
    Return the live configuration: its version, the facts of every object, and which are hadb's.

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.configuration
    """
    return cib.configuration(host(globals()))


def simulate(
    document: Document | None = None,
    standby: str | None = None,
    online: str | None = None,
    lost: str | None = None,
    move: str | None = None,
    ban: str | None = None,
    resource: str = GROUP,
    maintenance: bool | None = None,
) -> Simulation:
    """
    Return what Pacemaker would do after one change, before the change is made.

    document
        The settings that would be applied, as ``hadb.document`` returns them.
    standby, online
        The node that would be put into standby, or taken out of it.
    lost
        The node that would fail: lost to the others without a word.
    move, ban
        The node to which ``resource`` would be moved, or on which it would be forbidden.
    resource
        The id of a resource or group, for ``move`` and ``ban``; default: the database group.
    maintenance
        Whether the whole cluster would be in maintenance mode; ``False`` tells what its end would bring.

    Exactly one change. Returns ``actions`` (each with ``what``: ``start``, ``stop``, ``restart``, ``move``,
    ``recover`` or ``fence``, ``target``, ``node``, ``to``, ``reason``), ``fenced`` (nodes), ``interrupted``
    (running resources other than fencing devices that the change would take away, be it for a moment) and
    ``anyway`` (sentences: what Pacemaker is about to do without the change). Raises an error when
    Pacemaker does not run here, or has no such node or resource. Nothing is changed.

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.simulate standby=db1
        salt db1 pacemaker.simulate lost=db2
        salt db1 pacemaker.simulate document="$(cat document.json)"
    """
    return cib.simulate(host(globals()), document, standby, online, lost, move, ban, resource, maintenance)


def agents(standard: str = "ocf:heartbeat") -> list[str]:
    """
    Return the names of the agents that are installed on this node, sorted.

    standard
        ``ocf:heartbeat``, ``ocf:pacemaker``, ``stonith`` (fence agents), ``systemd``, ``service`` or ``lsb``.

    Raises an error when Pacemaker knows no such standard, or none of its agents is installed.

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.agents stonith
    """
    return cib_metadata.agents(host(globals()), standard)


def metadata(agent: str) -> AgentMetadata:
    """
    Return what an agent says about itself: its parameters, its operations and what timeouts it advises.

    agent
        Its full name, as ``ocf:heartbeat:Filesystem`` or ``stonith:fence_ipmilan``.

    Returns ``name``, ``version``, ``short``, ``long``, ``parameters`` (by name: ``required``, ``unique``,
    ``type``, ``default``, ``values``, ``short``, ``long``) and ``actions`` (each with ``name``, ``timeout``,
    ``interval``, as the agent advises them). Raises an error when there is no such agent on this node.

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.metadata ocf:heartbeat:mysql
    """
    return cib_metadata.metadata(host(globals()), agent)


def properties() -> dict[str, Property]:
    """
    Return the cluster properties that the Pacemaker of this node knows, by name.

    Each has ``type``, ``default``, ``values`` (the allowed words, if there are only some), ``short`` and
    ``long``. Pacemaker itself stores and ignores any other name without a word.

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.properties
    """
    return cib_metadata.properties(host(globals()))


def adoption(document: Document) -> cib_adoption.Adoption:
    """
    Internal. Return what the state ``pacemaker.adopted`` would take out of the cluster's configuration.

    document
        The settings, as ``hadb.document`` returns them.

    ``goes`` lists the objects whose work hadb's resources take over, ``under_way`` is whether the adoption has begun
    here and not come to its end, and ``refused`` why it cannot be done. Nothing is changed.

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.adoption "$(cat document.json)"
    """
    return cib_adoption.adoption(host(globals()), document)


@arguments.checked
def settled(timeout: float = 120, expected: list[str] | None = None) -> Settled:
    """
    Wait until Pacemaker has nothing left to do and every resource is active.

    timeout
        Seconds to wait at most; 0 only looks.
    expected
        Ids of the resources that must be active; default: all that nobody holds.

    Returns ``{"settled": bool, "waited": seconds, "lacking": [sentences]}``.

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.settled timeout=60
    """
    return moves.settled(host(globals()), timeout, expected)


@arguments.checked
def standby(node: str, timeout: float = 120, test: bool = False, force: bool = False) -> Stopped | DryRun:
    """
    Put a node into standby, until ``online`` is called: its resources move away.

    node
        Its name in the cluster.
    timeout
        Seconds to wait until everything has moved.
    test
        Dry run: only say what would be done.
    force
        Also while a backup or restore runs on this node; ``ended`` then names it.

    Returns what ``settled`` returns. ``pacemaker.simulate standby=db2`` tells before what will move.

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.standby db2
    """
    return moves.standby(host(globals()), node, timeout, test, force)


@arguments.checked
def online(node: str, timeout: float = 120, test: bool = False) -> Settled | DryRun:
    """
    End a node's standby, the lasting one and the one until its next restart.

    node
        Its name in the cluster.
    timeout
        Seconds to wait until everything that belongs there has started.
    test
        Dry run: only say what would be done.

    Returns what ``settled`` returns.

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.online db2
    """
    return moves.online(host(globals()), node, timeout, test)


@arguments.checked
def maintenance(enabled: bool, test: bool = False) -> bool | DryRun:
    """
    Switch the maintenance mode of the whole cluster; in it Pacemaker starts, stops and monitors nothing.

    enabled
        ``True`` or ``False``.
    test
        Dry run: only say what would be done.

    Returns whether the cluster is in maintenance mode now. Resources go on running and are not watched;
    a node that is lost is still fenced.

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.maintenance True
    """
    return moves.maintenance(host(globals()), enabled, test)


@arguments.checked
def cleanup(resource: str | None = None, timeout: float = 120, test: bool = False) -> Settled | DryRun:
    """
    Forget failures, so that Pacemaker tries again.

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

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.cleanup db-server
    """
    return moves.cleanup(host(globals()), resource, timeout, test)


@arguments.checked
def move(
    node: str,
    resource: str = GROUP,
    timeout: int = MOVE_TIMEOUT,
    force: bool = False,
    test: bool = False,
    by: str = "pacemaker.move",
) -> Moved | DryRun:
    """
    Move a resource to another node and leave no constraint behind.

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
    ``killed`` is added where this node's server did not stop in time, and ``cut_off`` names the sessions that were
    not idle.

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.move db2
    """
    return moves.move(host(globals()), node, resource, timeout, force, test, by)


@arguments.checked
def stop(
    resource: str = GROUP, timeout: float = MOVE_TIMEOUT, test: bool = False, force: bool = False
) -> Stopped | DryRun:
    """
    Stop a resource, and what needs it, until ``start`` is called.

    resource
        The id of a resource or group; default: the database group.
    timeout
        Seconds that the stop may take.
    test
        Dry run: only say what would be done.
    force
        Also while a backup or restore runs on this node; ``ended`` then names it.

    Returns what ``settled`` returns. ``status`` lists it among the holds, and no run of hadb lifts it.

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.stop
    """
    return moves.stop(host(globals()), resource, timeout, test, force)


@arguments.checked
def start(resource: str = GROUP, timeout: float = MOVE_TIMEOUT, test: bool = False) -> Settled | DryRun:
    """
    End what ``stop`` or ``crm resource stop`` has begun.

    resource
        The id of a resource or group; default: the database group.
    timeout
        Seconds that the start may take.
    test
        Dry run: only say what would be done.

    Returns what ``settled`` returns.

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.start
    """
    return moves.start(host(globals()), resource, timeout, test)


@arguments.checked
def ban(
    resource: str, node: str, timeout: float = 120, test: bool = False, force: bool = False
) -> Stopped | DryRun:
    """
    Forbid a resource to run on a node, until ``clear`` is called.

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

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.ban db db2
    """
    return moves.ban(host(globals()), resource, node, timeout, test, force)


@arguments.checked
def clear(
    resource: str, node: str | None = None, timeout: float = 120, test: bool = False
) -> Settled | DryRun:
    """
    Lift the bans and preferences of a resource that ``ban`` or a tool's ``move`` has left.

    resource
        The id of a resource or group.
    node
        Only those for this node; default: all.
    timeout
        Seconds to wait until everything has settled.
    test
        Dry run: only say what would be done.

    Returns what ``settled`` returns. Constraints of the configuration are not touched.

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.clear db
    """
    return moves.clear(host(globals()), resource, node, timeout, test)


@arguments.checked
def fence(
    node: str, confirm: str, test: bool = False, by: str = "pacemaker.fence"
) -> list[FencingEvent] | DryRun:
    """
    Fence a node: its power is cut, now.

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

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.fence db2 confirm=db2
    """
    return moves.fence(host(globals()), node, confirm, test, by)


def takeover(node: str | None = None, resource: str = GROUP) -> Takeover:
    """
    Return whether everything would start on the other node if the active one were lost now.

    node
        The node that would have to take over; default: the one that does not run the database.
    resource
        The id of a resource or group; default: the database group, with its addresses.

    Pacemaker simulates the loss; nothing is changed. What the node itself says of its LUNs and its server counts too
    (the attribute ``hadb-fitness``). Returns ``ready``, ``active`` (where it runs now, ``""`` for nowhere), ``node``,
    ``left`` (resources that would not start) and ``obstacles``: the reasons, each with ``code``, ``found`` and
    ``remedy``, the command that fixes it. ``findings`` has the same with ``node`` and ``severity``: what is wrong with
    the service or its backups. Raises an error when that cannot be told: no cluster here, or no such resource.

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.takeover
    """
    return readiness.takeover(host(globals()), node, resource)


def headline() -> str:
    """
    Return in one line whether the database runs and whether the other node can take over, or what is due.

    The first line of ``salt-run hadb.status``, as far as this node knows it; it needs no Salt master.
    ``hadb-status`` prints it.

    CLI Example:

    .. code-block:: bash

        salt-call --local pacemaker.headline
    """
    return readiness.headline(host(globals()))


def device_faults(node: str) -> list[ReturnedFinding]:
    """
    Return why this node could not fence another one by the devices that the pillar has for it beside its BMC.

    node
        The node that would be fenced.

    The agent of each device is asked for the power state, and its parameters are compared with the pillar. Nothing is
    switched. Each reason has ``code``, ``found``, ``remedy`` and ``warning``. An empty list means that all devices
    report a machine that is on, or that there are none.

    CLI Example:

    .. code-block:: bash

        salt db1 pacemaker.device_faults db2
    """
    return readiness.device_faults(host(globals()), node)
