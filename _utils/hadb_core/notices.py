"""What is wrong with a running pair, with a code. Nodes tell theirs in private attributes: ``[code] found; remedy``.

Programs go by the code, never by the words. docs/runbook.md lists the codes.
"""

from __future__ import annotations

import re
from typing import NamedTuple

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


def value(said: str) -> str:
    """Return the value in ``attrd_updater --query``'s answer for one node, ``""`` when there is none."""
    found = re.search(r'\bvalue="([^"]*)"', said)
    return found[1] if found and found[1] != "(null)" else ""
