"""What of the backup directory goes into an off-site snapshot, and whether that could be restored."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from pathlib import Path
from typing import NamedTuple

from hadb_core.backup.routes import recovery
from hadb_core.backup.store import binlog, manifest, records, share, timelines
from hadb_core.backup.store.timelines import Backup
from hadb_core.errors import Refused
from hadb_core.findings import first_few

# restic reads in the order of names, and a timeline's record must not promise more than the binlogs that it has read.
# So the records go into the snapshot as copies that were made before, in a directory whose name begins so.
RECORDS = "offsite-"


class Unrestorable(Refused):
    """A snapshot would not lead to the present, and a fetch would take it for the best one."""


class Contents(NamedTuple):
    """The entries of the backup directory that one snapshot takes.

    backups, logs, records
        The names of backups, of the timelines that have binlogs, and of those that have a record.
    needed
        The files that ``until=now`` reads: those of the newest backup, and the binlogs after it.
    watched
        The few of them that retention would remove first.
    """

    backups: frozenset[str]
    logs: frozenset[str]
    records: frozenset[str]
    needed: list[Path]
    watched: list[Path]


def backups(able: recovery.Recovery) -> list[str]:
    """Return the volume's backups in the order of upload: the newest first, those of abandoned timelines last.

    Raises :class:`Unrestorable` where none belongs to the present timeline.
    """
    filesystem = able.volume.filesystem
    current = [one.name for one in able.current(filesystem)]
    if not current:
        raise Unrestorable(
            f"there is no backup of this database in {able.catalog.directory}",
            "`salt-run hadb.backup`; `salt-run hadb.offsite fetch=True` brings back those that were copied",
        )
    # Other clusters may share the directory.
    ours = able.timelines_of(filesystem)
    every = {name for name, one in able.catalog.backups.items() if one.timeline in ours}
    return [*current, *sorted(every.difference(current), reverse=True)]


def of(able: recovery.Recovery, names: Collection[str], copied: Collection[str]) -> Contents:
    """Return a snapshot of those of the named backups that are there, and of all binlogs.

    copied
        The entries of an earlier snapshot. They tell lost binlogs from those that were never archived.

    Raises :class:`Unrestorable`.
    """
    catalog, filesystem = able.catalog, able.volume.filesystem
    taken = frozenset(backups(able)).intersection(names)
    base = next((one for one in able.current(filesystem) if one.name in taken), None)
    if not base:
        raise Unrestorable("no backup in the repository leads to the present", "`salt-run hadb.offsite`")
    folder = catalog.directory / base.name
    logs = list(_logs_after(able, base, copied)) if able.site.log else []
    needed = [folder / name for name in records.read(folder / manifest.NAME).get("files", ())]
    if lost := [str(path) for path in needed if not path.exists()]:
        raise _lost(first_few(lost))
    ours = able.timelines_of(filesystem)
    return Contents(
        taken,
        frozenset(name for name in ours if catalog.logs(name)),
        frozenset(ours & catalog.archived.keys()),
        [*needed, *logs],
        [folder / manifest.NAME, *logs[:1]],
    )


def _logs_after(able: recovery.Recovery, base: Backup, copied: Collection[str]) -> Iterator[Path]:
    """Yield the binlogs from a backup to the end of the archive. Raises :class:`Unrestorable` at a missing one."""
    latest = timelines.seen(able.history, able.volume.filesystem, recovery.LATEST)[0]
    for leg in timelines.legs(able.history, base, latest):
        if leg.start == leg.stop:
            continue
        paths = {binlog.number(path.name): path for path in able.catalog.logs(leg.timeline)}
        if not paths and leg.timeline in copied:
            raise _lost(f"the binlogs of {leg.timeline}")
        archived = able.catalog.archived.get(leg.timeline, share.Archived()).position.number
        for number in range(leg.start.number, (leg.stop.number if leg.stop else max([archived, *paths])) + 1):
            if number not in paths:
                raise _lost(f"binlog {number} of {leg.timeline}")
            yield paths[number]


def _lost(what: str) -> Unrestorable:
    return Unrestorable(
        f"a snapshot could not be restored until there is a new backup: the backup directory lacks {what}",
        "`salt-run hadb.backup`",
    )
