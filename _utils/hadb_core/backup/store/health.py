"""Whether the database could be restored: one verdict for status, beacon and metrics. Pure."""

from __future__ import annotations

import math
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from hadb_core import space
from hadb_core.backup.store.rehearsals import Rehearsal
from hadb_core.backup.store.timelines import format_time
from hadb_core.findings import Finding, finding, first_few

LAG = 30  # s
OVERDUE = 36 * 3600  # s: a day, and half of one for a backup that takes its time
OFFSITE_OVERDUE = 6 * 3600  # s beyond the interval, for a night's backup over a slow line
UNLOGGED = finding(
    "binlog-off",
    "the server writes no binary log yet",
    "`salt-run hadb.pending apply=True`, or `hadb:backup:log: false`",
)
MORE_ROOM = (
    "free space there, or keep fewer: lower hadb:backup:keep or keep_days, then `salt-run hadb.deploy`"
)
_BACKUP = "`salt-run hadb.backup`"


class Chore(NamedTuple):
    """When a check or prune was last tried, why that failed, how many have passed, and whether one has begun since."""

    tried: float = 0.0
    failure: str = ""
    passed: int = 0
    under_way: bool = False


class Offsite(NamedTuple):
    """When the newest off-site copy began (0: there is none), and why the last attempt failed.

    lost
        Why the earlier copies are not in the repository, as of the last attempt that it has answered.
    """

    copied: float = 0.0
    failure: str = ""
    check: Chore = Chore()
    prune: Chore = Chore()
    lost: str = ""


@dataclass
class Health:
    """What the active node has measured.

    through, error
        When the archive last had everything, and why it has not since. Without an error the share hangs.
    made, failure
        When the newest backup was made (0: there is none; ``None``: not known yet), and why the last one failed.
    damaged
        A line for each table that the newest backup does not have whole.
    hole
        Why binlogs do not lead from a backup to the present.
    unlogged
        Binlogs are to be archived, and the server writes none.
    omissions
        The settings by which it leaves commits out of them.
    spare, needed
        The bytes that the backup directory has room for, and those of one backup.
    forecast, outgrown
        Of the share's space, and the warning if it will be full within days.
    offsite, offsite_every
        ``None`` without a restic repository, and the seconds between two copies.
    rehearsal, rehearsal_file
        Whether the archived binlogs replay, and where that is recorded.
    """

    through: float
    error: str = ""
    made: float | None = None
    failure: str = ""
    hole: str = ""
    unlogged: bool = False
    omissions: tuple[str, ...] = ()
    offsite: Offsite | None = None
    offsite_every: int = 0
    spare: int = 0
    needed: int = 0
    damaged: tuple[str, ...] = ()
    rehearsal: Rehearsal = Rehearsal()
    rehearsal_file: Path = Path()
    forecast: space.Forecast | None = None
    outgrown: str = ""


def faults(health: Health, directory: str, now: float) -> list[Finding]:
    """Return what the status reports. A failed rehearsal or a forecast lasts for days, so it hides no other fault."""
    found = (
        verdict(health, directory, now),
        of_rehearsal(health.rehearsal, health.rehearsal_file),
        finding("share-growing", health.outgrown, MORE_ROOM) if health.outgrown else None,
    )
    return [one for one in found if one]


def verdict(health: Health, directory: str, now: float) -> Finding | None:
    """Return the gravest fault of backups, archive and off-site copy."""
    if now - health.through > LAG:
        why = health.error or "it hangs, or is too slow"
        found = f"nothing is archived to {directory} since {format_time(health.through)}: {why}"
        return finding(
            "archive-lag", found, f"`df {directory}` and `journalctl -u hadb-log` on the active node"
        )
    if health.failure:
        return finding(
            "backup-failed", f"the last backup failed: {health.failure}", f"fix that, then {_BACKUP}"
        )
    if health.unlogged:
        return UNLOGGED
    if health.made == 0:
        fetch = "; `salt-run hadb.offsite fetch=True` first, if they were lost" if health.offsite else ""
        return finding(
            "backup-missing", f"there is no backup of this database in {directory}", _BACKUP + fetch
        )
    if health.made and now - health.made > OVERDUE:
        found = f"the newest backup is {(now - health.made) // 3600:.0f} hours old"
        return finding("backup-late", found, "`systemctl status hadb-backup.timer` on the active node")
    if health.hole:
        found = f"point-in-time recovery does not reach the present: {health.hole}"
        return finding("archive-hole", found, _BACKUP)
    if health.omissions:
        found = f"the binlog lacks commits, which no restore can replay: {', '.join(health.omissions)}"
        remedy = f"change hadb:database:settings, `salt-run hadb.pending apply=True`, then {_BACKUP}"
        return finding("binlog-filtered", found, remedy)
    of_offsite = _of_offsite(health.offsite, health.offsite_every, now) if health.offsite else None
    return _of_tables(health) or of_offsite or _of_share(health, directory)


def of_rehearsal(rehearsal: Rehearsal, file: Path) -> Finding | None:
    """Return that the last rehearsal has failed; ``file`` has its record."""
    found = f"the rehearsal of a recovery from backup {rehearsal.start} failed: {rehearsal.failure}"
    remedy = f"mend that, then {_BACKUP}. To go on without the moments between that backup and the newest: `rm {file}`"
    return finding("replay-failed", found, remedy) if rehearsal.failure else None


def _of_tables(health: Health) -> Finding | None:
    found = f"the newest backup has damaged tables, so no backup expires: {first_few(health.damaged, 3)}"
    remedy = f"repair, restore or drop them, then {_BACKUP}"
    return finding("backup-damaged", found, remedy) if health.damaged else None


def _of_share(health: Health, directory: str) -> Finding | None:
    if health.spare < 2 * health.needed:
        fitting = "only one more backup" if health.spare >= health.needed else "no further backup"
    elif health.spare < health.rehearsal.needed:
        lacking = math.ceil((health.rehearsal.needed - health.spare) / (1 << 20))
        fitting = f"backups, but lacks at least {lacking} MiB for the rehearsal of a recovery"
    else:
        return None
    return finding("share-filling", f"{directory} has room for {fitting}", MORE_ROOM)


def _of_offsite(offsite: Offsite, every: int, now: float) -> Finding | None:
    if offsite.lost:
        return of_loss(offsite.lost)
    newest = (
        f"the newest off-site copy is from {format_time(offsite.copied)}"
        if offsite.copied
        else "there is no off-site copy yet"
    )
    if offsite.failure:
        return finding(
            "offsite-failed", f"{newest}: {offsite.failure}", "fix that, then `salt-run hadb.offsite`"
        )
    if now - offsite.copied > every + OFFSITE_OVERDUE:
        return finding("offsite-late", newest, "`salt-run hadb.offsite`")
    return of_chores(offsite)


def of_loss(why: str) -> Finding:
    """Return that the repository has vanished, or is another."""
    return finding(
        "offsite-lost",
        why,
        "bring those copies back or correct hadb:backup:offsite:repository, then `salt-run hadb.offsite`. "
        "To go on without them: `salt-run hadb.offsite new_repository=True`",
    )


def of_chores(offsite: Offsite) -> Finding | None:
    """Return that the last check, or the last prune, has failed."""
    if offsite.check.failure:
        found = f"the off-site copy may not be restorable: {offsite.check.failure}"
        return finding("offsite-check", found, "repair the repository, then `salt-run hadb.offsite`")
    if offsite.prune.failure:
        found = f"old off-site snapshots are not removed: {offsite.prune.failure}"
        remedy = "fix that, or set hadb:backup:offsite:append_only, then `salt-run hadb.offsite`"
        return finding("offsite-prune", found, remedy)
    return None


def gauges(health: Health, now: float) -> dict[str, tuple[float | None, str]]:
    """Return the same for node-exporter."""
    return {
        "backup_ok": (
            not faults(health, "", now),
            "Whether hadb-status finds nothing wrong with backups.",
        ),
        "backup_failed": (bool(health.failure), "Whether the last backup failed."),
        "backup_timestamp_seconds": (health.made or None, "When the newest verified backup was made."),
        "archive_timestamp_seconds": (health.through, "When the binlog archive last had every commit."),
        "replay_timestamp_seconds": (
            health.rehearsal.proven or None,
            "When archived binlogs last replayed on a backup, in a rehearsal.",
        ),
        "offsite_timestamp_seconds": (
            health.offsite.copied if health.offsite else None,
            "When the newest off-site copy began; 0: there is none.",
        ),
        **space.gauges("share", health.forecast),
    }
