"""Read a Pacemaker cluster, foresee what a change would do, and change its configuration, through its own tools.

The configuration is one document: it is read once, merged in memory, judged by ``crm_verify``
and ``crm_simulate``, and written as one patch that fails when somebody else was faster.

What operators do by hand (``standby``, ``move``, ``fence``, ...) has the same name for Salt and
is in ``pacemaker_operate.py``.
"""

from __future__ import annotations

import tempfile
import xml.etree.ElementTree as ET
from pathlib import Path

from hadb_core.effects import cluster
from hadb_core.errors import CommandFailed, HadbError, Invalid, NotReady, Refused
from hadb_core.host import Host
from hadb_core.ops import moves
from hadb_core.pacemaker import (
    cib_agents,
    cib_change,
    cib_guard,
    cib_merge,
    cib_plan,
    cib_simulation,
    cib_wanted,
)
from hadb_core.pacemaker.cib_facts import secrets, shown_all
from hadb_core.pacemaker.cib_objections import IN_FORCE
from hadb_core.process import run
from hadb_core.resources import CIB_FILE, GROUP

# Where Pacemaker keeps the CIB while it is stopped.
_SAVED = Path(CIB_FILE)
# crm_exit_t of Pacemaker's include/crm/common/results.h
_OLD = 103
_CONFIG = 78
_USAGE = 64
_ERROR = 1
# How often a patch is made anew when the CIB changed meanwhile; each try takes about 0.3 s.
_TRIES = 10
# Where Debian and where Red Hat keep the daemons, which know the properties before Pacemaker 3.
_FOLDERS = ("/usr/lib/pacemaker", "/usr/libexec/pacemaker")
_DAEMONS = ("pacemaker-schedulerd", "pacemaker-controld", "pacemaker-based")


def _run(host: Host, argv, **how):
    if not host.find(argv[0]):
        raise CommandFailed(argv, 127, err=f"{argv[0]} is not installed")
    return run(host.run_all, argv, **how)


def _read(host: Host, reader, text):
    return cluster.parsed(host.run_all, reader, text)


def _live(host: Host):
    """Return ``(CIB, "")`` of the running cluster, or ``(last known CIB, why it does not run)``."""
    if not host.find("cibadmin"):
        return cib_merge.parse(cib_merge.BLANK), "Pacemaker is not installed here"
    return cluster.last_cib(host.run_all, _SAVED)


def status(host: Host):
    """Return the state of the cluster as this node sees it.

    ``running`` (with the ``reason`` if not), ``cluster`` (``name``, ``dc``, ``version``,
    ``with_quorum``, ``maintenance``), ``nodes``, ``resources`` (each with ``node``, ``active``,
    ``failed``, ...), ``failures``, ``fencing_history``, ``holds`` (sentences about what operators keep
    from running) and ``held`` (the same in parts: ``text``, ``command``, ``node``, ``resource``).
    """
    return cluster.state(host.run_all, *_live(host))


def where(host: Host, resource="db-server"):
    """Return the node on which a resource runs, ``""`` if it runs nowhere.

    resource
        The id of a primitive.

    Raises an error when that is not known: no cluster here, or no such resource.
    """
    state = status(host)
    if not state["running"]:
        raise HadbError(f"it is not known where {resource} runs: {state['reason']}")
    if resource not in state["resources"]:
        raise HadbError(f"the cluster has no resource {resource}")
    return state["resources"][resource]["node"]


def configuration(host: Host):
    """Return the live configuration: its version, the facts of every object, and which are hadb's."""
    cib, absent = _live(host)
    return {
        "running": not absent,
        "version": ".".join(str(number) for number in cib_merge.version(cib)),
        "schema": cib.get("validate-with", ""),
        "owned": cib_merge.owned(cib),
        "objects": {name: shown_all(facts) for name, facts in cib_plan.snapshot(cib).items()},
    }


def plan(host: Host, document, allow_restart=False):
    """Return what ``apply`` would change, what Pacemaker would do then, and whether it is refused.

    document
        What ``hadb/cluster/cib.sls`` passes on, see ``hadb_core.pacemaker.cib_wanted.wanted``.
    allow_restart
        Accept a change that restarts, stops or moves the database.

    Returns ``changes``, ``remarks``, ``actions``, ``refused`` and ``not_ready`` (``""`` or why: the cluster would never
    take the change, or not before it has quorum and its nodes). While the cluster does not run here, the changes are
    those against its last configuration, on a blank node against none.
    """
    wanted = cib_wanted.wanted(document)
    cib, absent = _live(host)
    new = cib_merge.merge(cib, wanted)
    found = cib_plan.compared(cib, new, wanted)
    answer = {
        "changes": found.changes(),
        "remarks": list(found.remarks),
        "actions": [],
        "refused": "",
        "not_ready": "",
    }
    if absent or not found:
        return answer
    try:
        answer["actions"] = [
            str(action) for action in _judged(host, cib, new, wanted, allow_restart, answer["changes"])
        ]
    except NotReady as error:
        answer["not_ready"] = str(error)
    except Refused as error:
        answer["refused"] = str(error)
    return answer


def objections(host: Host, document):
    """Return why this cluster could not take a configuration, before anything is changed.

    document
        As in ``plan``.

    Each has ``found`` (what is wrong) and ``remedy``: a resource that is not hadb's has the volume, the mount point or an address
    of the pillar, or the pillar newly asks for a setting that can cost the database. Nothing: the cluster can have it. While
    the cluster does not run here, its last configuration counts.
    """
    found = cib_plan.objections(_live(host)[0], cib_wanted.wanted(document))
    return [{"found": one.found, "remedy": one.remedy} for one in found if one.code != IN_FORCE]


def simulate(
    host: Host,
    document=None,
    standby=None,
    online=None,
    lost=None,
    move=None,
    ban=None,
    resource=GROUP,
    maintenance=None,
):
    """Return what Pacemaker would do after one change, before the change is made.

    document
        The configuration that would be applied, as in ``plan``.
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
    """
    nodes = {"standby": standby, "online": online, "lost": lost, "move": move, "ban": ban}
    others = {"document": document, "maintenance": maintenance}
    asked = [name for name, value in {**others, **nodes}.items() if value is not None]
    if len(asked) != 1:
        raise Invalid([f"exactly one change can be simulated, not {', '.join(asked) or 'none'}"])
    cib, absent = _live(host)
    if absent:
        raise HadbError(f"cannot simulate anything: {absent}")
    known = [node.get("uname") for node in cib.iterfind("configuration/nodes/node")]
    change, node = asked[0], nodes.get(asked[0])
    if node is not None and node not in known:
        raise HadbError(f"the cluster has no node {node}; it has {', '.join(known)}")
    if change in ("move", "ban"):
        cib_change.refuse_unknown(cib_plan.snapshot(cib), resource)
    changed = {
        "document": lambda: cib_merge.merge(cib, cib_wanted.wanted(document)),
        "standby": lambda: cib_change.standby(cib, node, True),
        "online": lambda: cib_change.standby(cib, node, False),
        "lost": lambda: cib_change.lost(cib, node),
        "move": lambda: cib_change.move(cib, resource, node),
        "ban": lambda: cib_change.ban(cib, resource, node),
        "maintenance": lambda: cib_change.maintenance(cib, maintenance),
    }[change]()
    return cib_simulation.answer(_simulated(host, changed), _simulated(host, cib), cib)


def apply(host: Host, document, allow_restart=False):
    """Bring what is wanted into the CIB as one patch; a resource that runs and is to go is removed by a second, once it has stopped.

    document, allow_restart
        As in ``plan``.

    Returns what Pacemaker does then; nothing if nothing had to change. Refuses when the cluster is not
    ready, when a node would be fenced, and, unless allowed, when the database would be interrupted.
    """
    wanted, done = cib_wanted.wanted(document), []
    for _ in range(_TRIES):
        cib, absent = _live(host)
        if absent:
            raise Refused(
                f"the cluster cannot be configured: {absent}", "apply hadb.cluster.start on both nodes"
            )
        new = cib_merge.merge(cib, wanted)
        found = cib_plan.compared(cib, new, wanted)
        if not found:
            return done
        planned = _judged(host, cib, new, wanted, allow_restart, found.changes())
        leaving = cib_merge.leaving(cib, new, _stops(planned))
        # A run that was interrupted may have told them to stop.
        told = leaving and all(map(cib_merge.is_stopped, leaving))
        if told or _patched(host, cib, cib_merge.with_stopped(new, leaving)):
            done = done or [str(action) for action in planned]
            if not leaving:
                return done
            _wait_stopped(host, [item.get("id") for item in leaving])
    raise HadbError(
        f"the cluster's configuration was changed by somebody else {_TRIES} times meanwhile. What to do: find out who writes it, then run again"
    )


def _stops(actions):
    return {action.target for action in actions if action.what == "stop"}


def _wait_stopped(host: Host, names):
    """Wait before they are removed: of a resource that it only found running, Pacemaker keeps no parameters for the stop."""
    moves.settled(host, expected=[])
    resources = status(host)["resources"]
    active = [name for name in names if resources.get(name, {}).get("active")]
    if active:
        raise HadbError(
            f"{', '.join(active)} left the pillar and has not stopped. What to do: see `salt-run hadb.status`, then run again"
        )


def _judged(host: Host, cib, new, wanted, allow_restart, changes):
    """Return what Pacemaker would do with the new CIB; refuse what must not happen."""
    state = status(host)
    cib_guard.refuse_unready(state, wanted.nodes, first=not cib_merge.owned(cib))
    cib_guard.refuse_missing_agents(cib_agents.named(new) - cib_agents.named(cib), _installed)
    verify = ["crm_verify", "--verbose", "--xml-pipe"]
    verified = _run(host, verify, stdin=_text(new), answers=(0, _CONFIG), hide=secrets(cib))
    errors = cib_guard.verify_errors(verified.code, f"{verified.out}\n{verified.err}")
    if errors:
        raise Refused(
            f"Pacemaker would not accept this configuration: {'; '.join(errors)}", "correct the pillar"
        )
    planned, anyway = _simulated(host, new), _simulated(host, cib)
    running = {name for name, resource in state["resources"].items() if resource["active"]}
    cib_guard.refuse_unstopped(cib_merge.leaving(cib, new, running - _stops(planned)))
    found = cib_simulation.disruptions(planned, anyway, cib_guard.interruptible(cib, wanted))
    if not allow_restart or any(action.what == "fence" for action in found):
        cib_guard.refuse_disruptions(found, changes)
    return planned


def _installed(host: Host, family):
    """Return the agents of a family that this node has; none, which Pacemaker has no exit code for, is an answer."""
    answer = _run(host, ["crm_resource", f"--list-agents={family}", "--output-as=xml"], answers=(0, _ERROR))
    if answer.code == _ERROR and "No agents found" in answer.out + answer.err:
        return []
    return _read(host, cib_agents.agents, answer.out)


def _simulated(host: Host, cib):
    return cluster.simulated(host.run_all, cib)


def _text(cib):
    return ET.tostring(cib, encoding="unicode")


def _patched(host: Host, old, new):
    """Write the difference as one patch; return whether it was made against the configuration still in force."""
    patch, seen = _difference(host, old, new), cib_merge.version(old)
    for _ in range(_TRIES):
        guarded = cib_merge.guarded(patch, seen[2])
        push = ["cibadmin", "--patch", "--xml-pipe"]
        if _run(host, push, stdin=guarded, answers=(0, _OLD), hide=secrets(old)).code == 0:
            return True
        # A busy cluster updates the status section all the time; that does not touch the configuration.
        now, absent = _live(host)
        seen = cib_merge.version(now)
        if absent or seen[:2] != cib_merge.version(old)[:2]:
            return False
    return False


def _difference(host: Host, old, new):
    with tempfile.TemporaryDirectory(prefix="hadb-cib-") as directory:
        files = []
        for name, cib in (("old", old), ("new", new)):
            path = Path(directory, f"{name}.xml")
            path.touch(mode=0o600)
            path.write_bytes(ET.tostring(cib))
            files.append(str(path))
        return _run(host, ["crm_diff", "--original", files[0], "--new", files[1]], answers=(1,)).out


def agents(host: Host, standard="ocf:heartbeat"):
    """Return the names of the agents that are installed on this node, sorted.

    standard
        ``ocf:heartbeat``, ``ocf:pacemaker``, ``stonith`` (fence agents), ``systemd``, ``service`` or ``lsb``.

    Raises an error when Pacemaker knows no such standard, or none of its agents is installed.
    """
    answer = _run(host, ["crm_resource", f"--list-agents={standard}", "--output-as=xml"])
    return _read(host, cib_agents.agents, answer.out)


def metadata(host: Host, agent):
    """Return what an agent says about itself: its parameters, its operations and what timeouts it advises.

    agent
        Its full name, as ``ocf:heartbeat:Filesystem`` or ``stonith:fence_ipmilan``.

    Returns ``name``, ``version``, ``short``, ``long``, ``parameters`` (by name: ``required``, ``unique``,
    ``type``, ``default``, ``values``, ``short``, ``long``) and ``actions`` (each with ``name``, ``timeout``,
    ``interval``, as the agent advises them). Raises an error when there is no such agent on this node.
    """
    return _read(host, cib_agents.metadata, _run(host, ["crm_resource", f"--show-metadata={agent}"]).out)


def properties(host: Host):
    """Return the cluster properties that the Pacemaker of this node knows, by name.

    Each has ``type``, ``default``, ``values`` (the allowed words, if there are only some), ``short`` and
    ``long``. Pacemaker itself stores and ignores any other name without a word.
    """
    answer = _run(
        host, ["crm_attribute", "--list-options=cluster", "--all", "--output-as=xml"], answers=(0, _USAGE)
    )
    if answer.code == 0:
        return _read(host, cib_agents.properties, answer.out)
    # Before Pacemaker 3 each daemon knows its own, and crm_attribute does not know the option.
    programs = [f"{folder}/{name}" for folder in _FOLDERS for name in _DAEMONS]
    answers = [_run(host, [name, "metadata"]).out for name in filter(host.find, programs)]
    return {name: told for text in answers for name, told in _read(host, cib_agents.properties, text).items()}
