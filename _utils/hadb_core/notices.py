"""What is wrong with a running pair, with a code. Nodes tell theirs in private attributes: ``[code] found; remedy``.

Programs go by the code, never by the words. docs/runbook.md lists the codes.
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import NamedTuple

from hadb_core import files
from hadb_core.process import RunAll, run

# The attributes of hadb-fitness.service, hadb-monitor.service and hadb-log.service, and the latter two's settings.
FITNESS, SERVICE, BACKUP = "hadb-fitness", "hadb-service", "hadb-backup"
OF_SERVICE, OF_BACKUP = "/etc/hadb/monitor.json", "/etc/hadb/backup.conf"
OF_COROSYNC = "/etc/corosync/corosync.conf"
WELL = "ok"
DOWN = ("storage-stalled", "network-lost", "server-silent", "commits-stalled")
"""The codes which on the active node mean that clients are not served."""
NO_VOTE = "quorum-device"
TOLD = 7
"""Seconds that such a fault has lasted when it is reported."""
_NOTICE = re.compile(r"(?:\[([a-z-]+)\] )?(.*?)(?:; (.*))?", re.DOTALL)
_LONGEST = 400
_LONG_TOKEN = 4000  # ms; below it a silent node is given up about as soon as this could tell


class Notice(NamedTuple):
    """One fault: what was found, without the node's name, and what to do."""

    code: str
    found: str
    remedy: str

    @property
    def severity(self) -> str:
        """``down`` or ``warning``."""
        return "down" if self.code in DOWN else "warning"


def _silent(code: str, unit: str, loss: str) -> Notice:
    """Return that a service of hadb's tells nothing."""
    return Notice(
        code,
        f"{unit}.service does not report, so {loss}",
        f"`systemctl status {unit}` on the active node; `state.apply hadb` starts it",
    )


NO_MONITOR = _silent("monitor-stopped", "hadb-monitor", "nobody knows whether clients are served")
NO_ARCHIVER = _silent("archive-stopped", "hadb-log", "backups are not watched and binlogs not archived")


def written(notice: Notice | None) -> str:
    """Return an attribute's value: one line, without the quotes that ``attrd_updater`` puts around it."""
    if not notice:
        return WELL
    line = " ".join(notice.found.replace(";", ",").split())[:_LONGEST]
    return f"[{notice.code}] {line}; {notice.remedy}".replace('"', "'")


def read(said: str) -> list[Notice]:
    """Return the notice in an attribute's value, if any. A node of release 0.1.0 sends no code."""
    parts = _NOTICE.fullmatch(said)
    if not parts or said in ("", WELL, "fit"):
        return []
    return [Notice(parts[1] or "not-ready", parts[2], parts[3] or "")]


def of_active(run_all: RunAll, node: str) -> list[Notice]:
    """Return what the active node finds wrong with the service and its backups."""
    services = ((OF_SERVICE, SERVICE, NO_MONITOR), (OF_BACKUP, BACKUP, NO_ARCHIVER))
    told = (
        asked(run_all, name, node) or written(mute) for path, name, mute in services if Path(path).exists()
    )
    return [one for said in told for one in read(said)]


def of_passive(run_all: RunAll, node: str) -> list[Notice]:
    """Return why the passive node finds that it could not serve clients."""
    names = (FITNESS, SERVICE) if Path(OF_SERVICE).exists() else (FITNESS,)
    return next(filter(None, (read(asked(run_all, name, node)) for name in names)), [])


def of_heartbeat(run_all: RunAll, configuration: str = OF_COROSYNC) -> list[Notice]:
    """Return that Corosync is still waiting for a silent node, as it does for long with a long token. No attribute can tell: they travel by it."""
    token = int(
        next(iter(re.findall(r"^\s*token:\s*(\d+)", files.read(configuration) or "", re.MULTILINE)), 0)
    )
    if token < _LONG_TOKEN:
        return []
    ask = ["corosync-cmapctl", "-m", "stats", "-g", "stats.srp.time_since_token_last_received"]
    silent = int(next(iter(re.findall(r"= (\d+)", run(run_all, ask, answers=(0, 1), timeout=20).out)), 0))
    # An idle cluster holds its token for a fifth of that time.
    if silent < max(TOLD * 1000, token // 2):
        return []
    found = f"there has been no heartbeat for {silent // 1000} s, and Corosync has not given the other node up yet"
    return [Notice("heartbeat-silent", found, "wait; hadb:corosync:token and consensus say for how long")]


def asked(run_all: RunAll, name: str, node: str = "") -> str:
    """Return an attribute of a node, by default of this one; ``""`` where it tells nothing."""
    ask = ["attrd_updater", "--query", "--name", name, *(["--node", node] if node else [])]
    # Where there is no such attribute, Pacemaker 2.1 and 3.0 end with different codes.
    return value(run(run_all, ask, answers=range(256), timeout=20).out)


def value(said: str) -> str:
    """Return the value in ``attrd_updater --query``'s answer for one node, ``""`` when there is none."""
    found = re.search(r'\bvalue="([^"]*)"', said)
    return found[1] if found and found[1] != "(null)" else ""
