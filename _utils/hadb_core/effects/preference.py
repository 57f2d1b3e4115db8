"""Moving a resource by a preference for a node that ends with the move."""

from __future__ import annotations

from collections.abc import Callable

from hadb_core.effects import cluster
from hadb_core.process import RunAll, run
from hadb_core.waiting import polls

# crm_exit_t of Pacemaker's include/crm/common/results.h
_TIMED_OUT = 124
# Seconds between two looks at the node: fewer than any node needs to be fenced and to join again.
_LOOK = 5
# Seconds that such a look may take longer: a node that is busy with the move starts a command late.
_LATE = 60


def move(
    run_all: RunAll, resource: str, node: str, timeout: int, order: Callable[[list[str]], None]
) -> list[str]:
    """Prefer a node until Pacemaker has nothing left to do, for so many seconds at most.

    order
        Runs the command that sets the preference.

    Returns why the move did not end so, if it did not. When the node is lost the preference ends at once: it
    would take the resource there as soon as the node returns, a second downtime that nobody asked for.
    """
    where = ["--resource", resource, "--node", node]
    try:
        # With a lifetime, for this node may not live to lift it.
        order(["crm_resource", "--move", *where, f"--lifetime=PT{timeout}S"])
        # No pause: each look waits by itself.
        for _ in polls(timeout, pause=0):
            if not busy(run_all, _LOOK, _LATE):
                return []
            if not _is_online(run_all, node):
                return [f"{node} left the cluster during the move"]
        return [f"Pacemaker was still busy after {timeout} s"]
    finally:
        # resource-stickiness keeps the resource where it is. Without --node every ban of it would be
        # lifted, also an operator's.
        run(run_all, ["crm_resource", "--clear", *where])


def busy(run_all: RunAll, timeout: float, late: float = 10) -> bool:
    """Wait until Pacemaker has nothing left to do, and return whether it has still something after so many seconds."""
    # It simulates the live CIB until no action is left, so it also sees what is not begun yet.
    wait = ["crm_resource", "--wait", f"--timeout={int(timeout)}"]
    return run(run_all, wait, answers=(0, _TIMED_OUT), timeout=timeout + late).code == _TIMED_OUT


def _is_online(run_all: RunAll, node: str) -> bool:
    found = cluster.status(run_all)["nodes"][node]
    return bool(found["online"] and not found["unclean"] and not found["pending"])
