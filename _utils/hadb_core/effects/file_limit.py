"""How many open files the kernel grants a server that Pacemaker starts."""

from __future__ import annotations

import re

from hadb_core import files
from hadb_core.effects import processes
from hadb_core.errors import Unreadable
from hadb_core.process import RunAll, run

_EXECUTOR = "pacemaker-execd"
_HARD = re.compile(r"^Max open files +\d+ +(\d+)", re.MULTILINE)
# systemd's hard limit for a service, and the most that ocf:hadb:server hands on to the server.
_USUAL = 524288


def granted(run_all: RunAll, wanted: int) -> int:
    """Return ``wanted`` if the server would get as many, or else what it would get."""
    inherited = min(_hard_limit(), _USUAL)
    if wanted <= inherited:
        return wanted
    # The server raises its own limit while it is still root. Root may not in a container, or above fs.nr_open.
    argv = ["prlimit", "--nofile=64", "prlimit", f"--nofile={wanted}", "true"]
    return inherited if run(run_all, argv, answers=(0, 1)).code else wanted


def _hard_limit() -> int:
    """Return Pacemaker's, which is not the minion's. One that does not run yet will have no more than systemd."""
    running = [pid for pid in processes.naming(_EXECUTOR) if processes.name(pid) == _EXECUTOR]
    for pid in (*running, 1):
        if found := _HARD.search(files.read(f"/proc/{pid}/limits") or ""):
            return int(found[1])
    raise Unreadable("/proc/1/limits", "it has no line 'Max open files'")
