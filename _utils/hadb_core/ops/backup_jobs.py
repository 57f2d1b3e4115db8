"""Whether a backup or restore is under way, which a move of the database would end."""

from __future__ import annotations

from hadb_core.backup.store import holder
from hadb_core.effects import turn
from hadb_core.host import Host, remote


@remote("dbbackup.running")
@turn.scope()
def running(host: Host, wait: int = 0) -> dict[str, str]:
    """Return the backup or restore that runs on this node as ``{"found": ..., "remedy": ...}``, nothing if none does.

    wait
        Seconds to wait at most for its end.
    """
    work = holder.take_or_name(__salt__, host.minion_id, "looks for a backup", wait)
    return work._asdict() if work else {}
