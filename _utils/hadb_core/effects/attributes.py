"""Asking the nodes for their :mod:`hadb_core.notices`."""

from __future__ import annotations

import re
from pathlib import Path

from hadb_core import files, notices
from hadb_core.notices import Notice
from hadb_core.process import RunAll, run

_LONG_TOKEN = 4000  # ms; below it a silent node is given up about as soon as this could tell


def of_active(run_all: RunAll, node: str) -> list[Notice]:
    """Return what the active node finds wrong with the service and its backups."""
    services = (
        (notices.OF_SERVICE, notices.SERVICE, notices.NO_MONITOR),
        (notices.OF_BACKUP, notices.BACKUP, notices.NO_ARCHIVER),
    )
    told = (
        asked(run_all, name, node) or notices.written(mute)
        for path, name, mute in services
        if Path(path).exists()
    )
    return [one for said in told for one in notices.read(said)]


def of_passive(run_all: RunAll, node: str) -> list[Notice]:
    """Return why the passive node finds that it could not serve clients."""
    names = (notices.FITNESS, notices.SERVICE) if Path(notices.OF_SERVICE).exists() else (notices.FITNESS,)
    return next(filter(None, (notices.read(asked(run_all, name, node)) for name in names)), [])


def of_heartbeat(run_all: RunAll, configuration: str = notices.OF_COROSYNC) -> list[Notice]:
    """Return that Corosync is still waiting for a silent node, as it does for long with a long token.

    No attribute can tell: they travel by it.
    """
    token = int(
        next(iter(re.findall(r"^\s*token:\s*(\d+)", files.read(configuration) or "", re.MULTILINE)), 0)
    )
    if token < _LONG_TOKEN:
        return []
    ask = ["corosync-cmapctl", "-m", "stats", "-g", "stats.srp.time_since_token_last_received"]
    silent = int(next(iter(re.findall(r"= (\d+)", run(run_all, ask, answers=(0, 1), timeout=20).out)), 0))
    # An idle cluster holds its token for a fifth of that time.
    if silent < max(notices.TOLD * 1000, token // 2):
        return []
    found = f"there has been no heartbeat for {silent // 1000} s, and Corosync has not given the other node up yet"
    return [Notice("heartbeat-silent", found, "wait; hadb:corosync:token and consensus say for how long")]


def asked(run_all: RunAll, name: str, node: str = "") -> str:
    """Return an attribute of a node, by default of this one; ``""`` where it tells nothing."""
    ask = ["attrd_updater", "--query", "--name", name, *(["--node", node] if node else [])]
    # Where there is no such attribute, Pacemaker 2.1 and 3.0 end with different codes.
    return notices.value(run(run_all, ask, answers=range(256), timeout=20).out)
