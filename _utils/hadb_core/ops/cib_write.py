"""Bringing hadb's configuration into the CIB.

The configuration is one document: it is read once, merged in memory, judged by ``crm_verify`` and ``crm_simulate``,
and written as one patch that fails when somebody else was faster.
"""

from __future__ import annotations

import tempfile
import xml.etree.ElementTree as ET
from collections.abc import Iterable, Sequence
from functools import partial
from pathlib import Path
from typing import NamedTuple

from hadb_core import arguments
from hadb_core.effects import cluster, cluster_control
from hadb_core.errors import HadbError, NotReady, Refused
from hadb_core.host import Host
from hadb_core.ops import cib, cib_metadata
from hadb_core.pacemaker import cib_agents, cib_guard, cib_merge, cib_plan, cib_simulation, cib_wanted
from hadb_core.pacemaker.cib_facts import secrets
from hadb_core.pacemaker.cib_simulation import Action
from hadb_core.pacemaker.cib_wanted import Wanted
from hadb_core.plan import Plan
from hadb_core.settings import Document

# crm_exit_t of Pacemaker's include/crm/common/results.h
_OLD = 103
_CONFIG = 78
# How often a patch is made anew when the CIB changed meanwhile; each try takes about 0.3 s.
_TRIES = 10
# Seconds for the stop of a resource that has left the pillar.
_STOP_TIMEOUT = 120


class Preview(NamedTuple):
    """What :func:`apply` would change, and the ``actions`` that Pacemaker would take then.

    not_ready
        Why the cluster would take the change only later, once it has quorum and its nodes.
    """

    plan: Plan
    actions: Sequence[Action] = ()
    not_ready: str = ""


# Only a real yes allows a restart, and an SLS that is applied alone has not validated the pillar.
@arguments.checked
def preview(host: Host, document: Document, allow_restart: bool = False) -> Preview:
    """Return what :func:`apply` would do. Raises Refused where the cluster would never take the change.

    While the cluster does not run here, the changes are those against its last configuration, on a blank node against
    none.
    """
    wanted = cib_wanted.wanted(document)
    old, why_stopped = cib.read(host)
    new = cib_merge.merge(old, wanted)
    plan = cib_plan.compared(old, new, wanted)
    if why_stopped or not plan:
        return Preview(plan)
    try:
        return Preview(plan, _checked_actions(host, old, new, wanted, plan, allow_restart))
    except NotReady as error:
        return Preview(plan, not_ready=str(error))


@arguments.checked
def apply(host: Host, document: Document, allow_restart: bool = False) -> Sequence[Action]:
    """Write what is wanted as one patch, and return what Pacemaker does then.

    A resource that runs and is to go is removed by a second patch, once it has stopped. Refuses when the cluster is
    not ready, when a node would be fenced, and, without ``allow_restart``, when the database would be interrupted.
    """
    wanted = cib_wanted.wanted(document)
    first_actions: Sequence[Action] = ()
    for _ in range(_TRIES):
        old, why_stopped = cib.read(host)
        if why_stopped:
            raise Refused(
                f"the cluster cannot be configured: {why_stopped}", "apply hadb.cluster.start on both nodes"
            )
        new = cib_merge.merge(old, wanted)
        plan = cib_plan.compared(old, new, wanted)
        if not plan:
            return first_actions
        actions = _checked_actions(host, old, new, wanted, plan, allow_restart)
        leaving = cib_merge.leaving(old, new, _stopped_by(actions))
        # A run that was interrupted may have told them to stop.
        are_stopping = leaving and all(map(cib_merge.is_stopped, leaving))
        if are_stopping or _write_patch(host, old, cib_merge.with_stopped(new, leaving)):
            first_actions = first_actions or actions
            if not leaving:
                return first_actions
            _wait_until_stopped(host, [item.get("id", "") for item in leaving])
    raise HadbError(
        f"the cluster's configuration was changed by somebody else {_TRIES} times meanwhile. "
        "What to do: find out who writes it, then run again"
    )


def checked_first(host: Host, document: Document, old: ET.Element) -> ET.Element:
    """Return a CIB that has none of hadb's configuration with it, or raise Refused as :func:`apply` would.

    The agents need not be installed yet, and what Pacemaker would then do is not judged.
    """
    wanted = cib_wanted.wanted(document)
    cib_guard.refuse_unready(cib.status(host), wanted.nodes, first=True)
    new = cib_merge.merge(old, wanted)
    _verify(host, new, hide=secrets(old))
    return new


def _stopped_by(actions: Iterable[Action]) -> set[str]:
    return {action.target for action in actions if action.what == "stop"}


def _wait_until_stopped(host: Host, names: Iterable[str]) -> None:
    """Wait before resources are removed.

    Of one that it only found running, Pacemaker keeps no parameters for the stop.
    """
    cluster_control.settled(host.run_all, _STOP_TIMEOUT, expected=[])
    resources = cib.status(host)["resources"]
    active = [name for name in names if name in resources and resources[name]["active"]]
    if active:
        raise HadbError(
            f"{', '.join(active)} left the pillar and has not stopped. "
            "What to do: see `salt-run hadb.status`, then run again"
        )


def _checked_actions(
    host: Host, old: ET.Element, new: ET.Element, wanted: Wanted, plan: Plan, allow_restart: bool
) -> Sequence[Action]:
    """Return what Pacemaker would do with the new CIB; refuse what must not happen."""
    state = cib.status(host)
    cib_guard.refuse_unready(state, wanted.nodes, first=not cib_merge.owned(old))
    new_agents = cib_agents.named(new) - cib_agents.named(old)
    cib_guard.refuse_missing_agents(new_agents, partial(cib_metadata.agents_if_any, host))
    _verify(host, new, hide=secrets(old))
    planned, anyway = cluster.simulated(host.run_all, new), cluster.simulated(host.run_all, old)
    running = {name for name, resource in state["resources"].items() if resource["active"]}
    cib_guard.refuse_unstopped(cib_merge.leaving(old, new, running - _stopped_by(planned)))
    disruptions = cib_simulation.disruptions(planned, anyway, cib_guard.interruptible(old, wanted))
    if not allow_restart or any(action.what == "fence" for action in disruptions):
        cib_guard.refuse_disruptions(disruptions, plan.changes())
    return planned


def _verify(host: Host, root: ET.Element, hide: set[str]) -> None:
    text = ET.tostring(root, encoding="unicode")
    result = host.run("crm_verify", "--verbose", "--xml-pipe", stdin=text, answers=(0, _CONFIG), hide=hide)
    errors = cib_guard.verify_errors(result.code, f"{result.out}\n{result.err}")
    if errors:
        raise Refused(
            f"Pacemaker would not accept this configuration: {'; '.join(errors)}", "correct the pillar"
        )


def _write_patch(host: Host, old: ET.Element, new: ET.Element) -> bool:
    """Write the difference as one patch; return whether it was made against the configuration still in force."""
    patch, version = _difference(host, old, new), cib_merge.version(old)
    for _ in range(_TRIES):
        guarded = cib_merge.guarded(patch, version[2])
        result = host.run(
            "cibadmin", "--patch", "--xml-pipe", stdin=guarded, answers=(0, _OLD), hide=secrets(old)
        )
        if result.code == 0:
            return True
        # A busy cluster updates the status section all the time; that does not touch the configuration.
        current, why_stopped = cib.read(host)
        version = cib_merge.version(current)
        if why_stopped or version[:2] != cib_merge.version(old)[:2]:
            return False
    return False


def _difference(host: Host, old: ET.Element, new: ET.Element) -> str:
    with tempfile.TemporaryDirectory(prefix="hadb-cib-") as directory:
        old_file, new_file = Path(directory, "old.xml"), Path(directory, "new.xml")
        for path, root in ((old_file, old), (new_file, new)):
            path.touch(mode=0o600)
            path.write_bytes(ET.tostring(root))
        return host.run("crm_diff", "--original", str(old_file), "--new", str(new_file), answers=(1,)).out
