"""Whether the database could be restored: one verdict for status, beacon and metrics. Pure."""

from __future__ import annotations

from dataclasses import dataclass

from hadb_core.backup.timelines import told

ATTRIBUTE = "hadb-backup"
WELL = "ok"
LAG = 30  # s
OVERDUE = 36 * 3600  # s: a day, and half of one for a backup that takes its time
SILENT = (
    "archive-stopped",
    "hadb-log.service does not report, so backups are not watched and binlogs not archived",
    "`systemctl status hadb-log` on the active node; `state.apply hadb` starts it",
)
UNLOGGED = (
    "binlog-off",
    "the server writes no binary log yet",
    "`salt-run hadb.pending apply=True`, or `hadb:backup:log: false`",
)
_BACKUP = "`salt-run hadb.backup`"


@dataclass
class Health:
    """What the active node has measured.

    through, error
        When the archive last had everything, and why it has not since. Without an error the share hangs.
    made, failure
        When the newest backup was made (0: there is none; ``None``: not known yet), and why the last one failed.
    hole
        Why binlogs do not lead from a backup to the present.
    unlogged
        Binlogs are to be archived, and the server writes none.
    """

    through: float
    error: str = ""
    made: float | None = None
    failure: str = ""
    hole: str = ""
    unlogged: bool = False


def verdict(health: Health, directory: str, now: float) -> tuple[str, str, str] | None:
    """Return the gravest fault as code, what was found, and remedy."""
    if now - health.through > LAG:
        why = health.error or "it hangs, or is too slow"
        found = f"nothing is archived to {directory} since {told(health.through)}: {why}"
        return "archive-lag", found, f"`df {directory}` and `journalctl -u hadb-log` on the active node"
    if health.failure:
        return "backup-failed", f"the last backup failed: {health.failure}", f"fix that, then {_BACKUP}"
    if health.unlogged:
        return UNLOGGED
    if health.made == 0:
        return "backup-missing", f"there is no backup yet in {directory}", _BACKUP
    if health.made and now - health.made > OVERDUE:
        found = f"the newest backup is {(now - health.made) // 3600:.0f} hours old"
        return "backup-late", found, "`systemctl status hadb-backup.timer` on the active node"
    if health.hole:
        return "archive-hole", f"point-in-time recovery does not reach the present: {health.hole}", _BACKUP
    return None


def metrics(health: Health, now: float) -> str:
    """Return the same for node-exporter."""
    gauges = {
        "backup_ok": (
            verdict(health, "", now) is None,
            "Whether hadb-status finds nothing wrong with backups.",
        ),
        "backup_failed": (bool(health.failure), "Whether the last backup failed."),
        "backup_timestamp_seconds": (health.made or None, "When the newest verified backup was made."),
        "archive_timestamp_seconds": (health.through, "When the binlog archive last had every commit."),
    }
    return "".join(
        f"# HELP hadb_{name} {text}\n# TYPE hadb_{name} gauge\nhadb_{name} {value:.0f}\n"
        for name, (value, text) in gauges.items()
        if value is not None
    )
