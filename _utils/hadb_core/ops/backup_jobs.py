"""Whether a backup or restore is under way, which a move of the database would end."""

from __future__ import annotations

from typing import TypedDict

from hadb_core.backup.store import holder
from hadb_core.effects import turn
from hadb_core.host import Host, remote


class RunningWork(TypedDict, total=False):
    """The fields of ``holder.Work``; none where nothing runs."""

    found: str
    remedy: str


@remote("dbbackup.running")
@turn.scope()
def running(host: Host, wait: int = 0) -> RunningWork:
    """Return the backup or restore that still runs on this node after ``wait`` seconds."""
    work = holder.take_or_name(host, "looks for a backup", wait)
    return {"found": work.found, "remedy": work.remedy} if work else {}
