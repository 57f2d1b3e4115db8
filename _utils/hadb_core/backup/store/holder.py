"""Who has this node's turn for backups and restores. Nothing here touches the share, which may hang."""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple

from hadb_core import files
from hadb_core.backup.store import settings
from hadb_core.effects import turn
from hadb_core.errors import Refused
from hadb_core.host import Host

_SERVICE = "hadb-backup.service"
_CALLED = {
    "dbbackup.make": "a backup",
    "dbbackup.prove": "the check of a backup",
    "dbbackup.copy": "the making of a copy",
    **dict.fromkeys(("dbbackup.restore", "dbbackup.restore_database", "dbbackup.undo"), "a restore"),
}
# Long enough for a new holder to write its name, and for one that only looks to let go.
_MOMENT = 0.3  # s


class Work(NamedTuple):
    """What runs, and how to wait for it or end it."""

    found: str
    remedy: str

    def refusal(self) -> Refused:
        """Return why the database stays where it is."""
        return Refused(
            f"this would end {self.found}, so the database was left alone",
            f"{self.remedy}; or add force=True",
        )


def take_or_name(host: Host, purpose: str, within: float = 0) -> Work | None:
    """Take the turn, so that no backup or restore can begin, or return the work that has it.

    purpose
        What a backup that comes too late is told that this process does.
    """
    try:
        turn.take(Path(settings.LOCK), max(within, _MOMENT), poll=0.1, purpose=purpose)
    except turn.Taken as taken:
        what, end = _named(host, taken.pid)
        wait = f"`salt {host.minion_id} dbbackup.running wait=3600` waits for it"
        return Work(f"{what} on {host.minion_id} ({taken.holder})", f"{wait}, {end} ends it" if end else wait)
    return None


def _named(host: Host, pid: int) -> tuple[str, str]:
    """Return what a process does, and the command that ends it."""
    if f"/{_SERVICE}" in (files.read(f"/proc/{pid}/cgroup") or ""):
        return "the scheduled backup", f"`systemctl stop {_SERVICE}` there"
    for job in host.jobs():
        if job.get("pid") == pid and job["fun"] in _CALLED:
            return _CALLED[job["fun"]], f"`salt {host.minion_id} saltutil.kill_job {job['jid']}`"
    return "a run of hadb", ""
