"""Stopping, starting and cleaning up a resource, and waiting until Pacemaker has done it.

These are ``pacemaker.status``, ``settled``, ``stop``, ``start`` and ``cleanup`` for callers inside hadb, with the
same results. What those do for operators first is left to :mod:`hadb_core.ops.moves`: they check the resource's name,
have a dry run, and ``pacemaker.stop`` takes the backups' lock, or refuses without ``force`` where another has it.
**So whoever stops the database from here must hold that lock**, as a restore does from its beginning to its end.

Where Pacemaker is not installed, all of them raise :class:`~hadb_core.errors.NotStarted`.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from typing import TypedDict

from hadb_core import waiting
from hadb_core.effects import cluster, preference
from hadb_core.errors import Refused
from hadb_core.pacemaker import cib_change, cib_plan, cib_status
from hadb_core.pacemaker.cib_status import ClusterStatus
from hadb_core.process import RunAll, run

# Seconds between two looks at a cluster that is not settled yet.
_PAUSE = 1


class Settled(TypedDict):
    """Whether Pacemaker has come to rest after ``waited`` seconds; ``lacking`` says in sentences why not."""

    settled: bool
    waited: float
    lacking: list[str]


def status(run_all: RunAll) -> ClusterStatus:
    """Return the cluster's state with the operators' holds. A stopped Pacemaker is no error: ``running`` is false."""
    return cluster.state(run_all, *cluster.last_cib(run_all))


def settled(
    run_all: RunAll,
    timeout: float,
    expected: Sequence[str] | None = None,
    read_status: Callable[[RunAll], ClusterStatus] = status,
) -> Settled:
    """Wait until Pacemaker has nothing left to do and the resources are active; a ``timeout`` of 0 only looks.

    expected
        The resources that must be active; by default all that nobody holds.
    """
    begun = time.monotonic()
    for waited in waiting.polls(timeout, _PAUSE):
        state = read_status(run_all)
        lacking = cib_status.unsettled(state, expected)
        if state["running"] and state["cluster"]["dc"] and timeout - waited >= 1:
            is_busy = preference.busy(run_all, timeout - waited)
            lacking = cib_status.unsettled(read_status(run_all), expected)
            lacking += ["a transition is in progress"] if is_busy else []
        if not lacking:
            break
    return {"settled": not lacking, "waited": round(time.monotonic() - begun, 1), "lacking": lacking}


def stop(run_all: RunAll, resource: str, timeout: float) -> Settled:
    """Keep a resource stopped until :func:`start`; a ``timeout`` of 0 does not wait. It takes no lock."""
    _set_meta_attribute(run_all, resource, "--set-parameter=target-role", "--parameter-value=Stopped")
    result = settled(run_all, timeout, [])
    root, why_stopped = cluster.last_cib(run_all)
    resources = cluster.state(run_all, root, why_stopped)["resources"]
    lacking = result["lacking"] + [
        f"{name} still runs on {resources[name]['node']}"
        for name in cib_change.members(cib_plan.snapshot(root), resource)
        if name in resources and resources[name]["active"]
    ]
    return {"settled": not lacking, "waited": result["waited"], "lacking": lacking}


def start(run_all: RunAll, resource: str, timeout: float) -> Settled:
    """Let a stopped resource run again; a ``timeout`` of 0 does not wait."""
    _set_meta_attribute(run_all, resource, "--delete-parameter=target-role")
    return settled(run_all, timeout)


def cleanup(run_all: RunAll, resource: str | None, timeout: float, has_controller: bool = True) -> Settled:
    """Forget the failures of a resource, or of all, once Pacemaker has nothing left to do.

    A cleanup that meets a start gets the node fenced (Pacemaker 3.0.0), so this refuses where Pacemaker is still busy
    after ``timeout`` seconds. With 0 it neither waits nor refuses: call :func:`settled` first. Nor does it in a
    cluster without a designated controller, where nothing starts.
    """
    if has_controller and timeout >= 1 and preference.busy(run_all, timeout):
        raise Refused(
            f"Pacemaker is still busy after {timeout} s, "
            "and a cleanup now could collide with an action that is starting",
            "`crm_mon -1rf` and `salt-run hadb.status` show what it is doing; "
            "if it waits for this cleanup, call it with timeout=0",
        )
    run(run_all, ["crm_resource", "--cleanup", *(["--resource", resource] if resource else [])])
    return settled(run_all, timeout)


def _set_meta_attribute(run_all: RunAll, resource: str, *options: str) -> None:
    run(run_all, ["crm_resource", "--meta", "--resource", resource, *options])
