"""Reading and setting node attributes in Pacemaker's attribute manager."""

from __future__ import annotations

import re

from hadb_core import notices
from hadb_core.errors import HadbError
from hadb_core.process import ANY_ANSWER, RunAll, run

_HOST = re.compile(r'\bhost="([^"]*)"')
_TIMEOUT = 10  # s


def asked(run_all: RunAll, name: str, node: str = "") -> str:
    """Return an attribute of a node, by default of this one; ``""`` where it is absent."""
    # Without a node, Pacemaker 2.1 answers for all nodes. 3.0 asks for "localhost" by itself.
    return notices.value(_query(run_all, name, ["--node", node or "localhost"]))


def by_node(run_all: RunAll, name: str) -> dict[str, str]:
    """Return an attribute of all nodes that have it."""
    lines = _query(run_all, name, ["--all"]).splitlines()
    return {host[1]: notices.value(line) for line in lines if (host := _HOST.search(line))}


def publish(run_all: RunAll, name: str, value: str, node: str = "") -> bool:
    """Set an attribute of a node, by default of this one, and return whether the cluster has taken it.

    An empty value deletes it. Only those that a rule reads go into the CIB, where each change starts the scheduler.
    """
    argv = [
        "attrd_updater",
        *([] if name in notices.IN_THE_CIB else ["--private"]),
        *("--name", name),
        *(["--update", value] if value else ["--delete"]),
        *(["--node", node] if node else []),
    ]
    try:
        run(run_all, argv, timeout=_TIMEOUT)
    except HadbError:
        return False
    return True


def _query(run_all: RunAll, name: str, scope: list[str]) -> str:
    # Where there is no such attribute, Pacemaker 2.1 and 3.0 exit with different codes.
    argv = ["attrd_updater", "--query", "--name", name, *scope]
    return run(run_all, argv, answers=ANY_ANSWER, timeout=_TIMEOUT).out
