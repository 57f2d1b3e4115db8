"""What the nodes' own services report in their attributes. A service that reports nothing is a finding too."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path

from hadb_core import files, notices
from hadb_core.effects import service_settings
from hadb_core.effects.attributes import asked
from hadb_core.findings import Finding, finding
from hadb_core.process import RunAll, run

_LONG_TOKEN = 4000  # ms; below it a silent node is given up about as soon as this could tell


def of_peer(run_all: RunAll) -> list[Finding]:
    """Return what the other node has told this one past its own Pacemaker, which may stand still."""
    # Only this node's own attribute: the other node's may be as old as the report that it is to correct.
    return notices.read(asked(run_all, notices.PEER_STALL)) if Path(notices.OF_SERVICE).exists() else []


def with_told(reported: Sequence[Finding], told: Sequence[Finding]) -> list[Finding]:
    """Return a node's report, after what it lacks of :func:`of_peer`: that is newer."""
    codes = {one.code for one in reported}
    return [*(one for one in told if one.code not in codes), *reported]


def of_active(run_all: RunAll, node: str) -> list[Finding]:
    """Return what the active node finds wrong with the service and its backups."""
    found = _of_monitor(run_all, node)
    if service_settings.lack_backups():
        # Nothing tells whether the site has backups, so a silent archiver is no finding.
        found += notices.read(asked(run_all, notices.BACKUP, node))
    elif service_settings.of_backups():
        said = asked(run_all, notices.BACKUP, node)
        found += notices.read(said) if said else [notices.NO_ARCHIVER]
    return found


def of_passive(run_all: RunAll, node: str) -> list[Finding]:
    """Return what the passive node finds wrong with itself and with the VIPs."""
    found = [*notices.read(asked(run_all, notices.FITNESS, node)), *_of_monitor(run_all, node)]
    return list(dict.fromkeys(found))


def _of_monitor(run_all: RunAll, node: str) -> list[Finding]:
    if not Path(notices.OF_SERVICE).exists():
        return []
    said = asked(run_all, notices.SERVICE, node)
    return notices.read(said) if said else [notices.no_monitor(node)]


def of_heartbeat(run_all: RunAll, configuration: str = notices.OF_COROSYNC) -> list[Finding]:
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
    found = f"there has been no heartbeat for {silent // 1000} s, and Corosync has not yet declared the other node lost"
    return [finding("heartbeat-silent", found, "wait; hadb:corosync:token and consensus say for how long")]
