"""Removing what retention lets go: after a backup, and before one that would not fit."""

from __future__ import annotations

import math
import shutil
import time
from collections.abc import Collection

from hadb_core.backup.save import making
from hadb_core.backup.store import (
    binlog,
    commits,
    instance,
    manifest,
    progress,
    retention,
    room,
    share,
    timelines,
)
from hadb_core.backup.store.settings import Settings
from hadb_core.effects import unfinished


def make_room(site: Settings, volume: instance.Volume, tell: progress.Tell) -> list[str]:
    """Remove drafts, and for a backup that would not fit, what would expire after it. Return those backups' names.

    What ``keep_days`` needs stays, also if the backup then fails for lack of room.
    """
    catalog, size = share.catalog(site.directory), making.size_of(volume)
    making.discard_drafts(catalog.directory, volume.filesystem)
    disk = room.Disk(catalog.directory)
    if disk.spare() >= size:
        return []
    tell(f"{site.directory} has no room for the backup: removing first what would expire after it")
    damaged = _damaged(catalog, volume.filesystem)
    removed = expire(site, volume, max(1, site.keep), damaged)
    if disk.spare() < size:
        removed += expire(site, volume, max(1, site.keep - 1), damaged)
    return removed


def expire(site: Settings, volume: instance.Volume, keep: int, damaged: Collection[str] = ()) -> list[str]:
    """Remove what is not needed for the ``keep`` newest good backups or ``keep_days``; return those backups' names."""
    # The restore that finishes an interrupted one may need any of them.
    if unfinished.read(volume.datadir):
        return []
    catalog, filesystem = share.catalog(site.directory), volume.filesystem
    since, doubtful = time.time() - site.keep_days * 86400, {*damaged, *_doubtful(catalog)}
    gone = retention.expired(catalog.history, catalog.backups.values(), filesystem, keep, since, doubtful)
    for name in gone.backups:
        # What has a backup's name is whole.
        shutil.rmtree((catalog.directory / name).rename(making.draft_in(catalog.directory, filesystem)))
    # The archiver would copy these again, and they could not be purged until it has.
    on_volume = _oldest_on_volume(volume, catalog)
    for timeline, first in gone.logs.items():
        _remove_logs(catalog, timeline, min(first, on_volume.get(timeline, math.inf)))
    return gone.backups


def _oldest_on_volume(volume: instance.Volume, catalog: share.Catalog) -> dict[str, int]:
    """Return the number of the volume's oldest binlog by timeline. After an undo it has those of several."""
    here, logs = instance.look(volume, catalog, note=False), instance.logs_of(volume)
    if not here or not logs:
        return {}
    oldest, found = binlog.number(logs[0].name), {}
    for timeline in timelines.ancestry(here.history, here.timeline):
        found[timeline.name] = max(oldest, timeline.first)
        if timeline.first <= oldest:
            break
    return found


def _remove_logs(catalog: share.Catalog, timeline: str, first_kept: float) -> None:
    for path in catalog.logs(timeline):
        if binlog.number(path.name) < first_kept:
            path.unlink()
    folder = catalog.directory / timeline
    if first_kept == math.inf and folder.is_dir() and not any(folder.iterdir()):
        folder.rmdir()
        share.record_of(catalog.directory, timeline).unlink(missing_ok=True)


def _doubtful(catalog: share.Catalog) -> set[str]:
    """Return the backups with half restored databases or damaged tables, and those dated in the future."""
    latest = time.time() + commits.SLACK
    return {
        name
        for name, one in catalog.backups.items()
        if one.about.get("unfinished") or one.damaged() or one.copied > latest
    }


def _damaged(catalog: share.Catalog, filesystem: str) -> list[str]:
    """Verify a volume's backups from the newest on, until a good one leads to the present; return the damaged ones."""
    own = {name for name, one in catalog.backups.items() if one.filesystem == filesystem}
    present, damaged = timelines.seen(catalog.history, filesystem, math.inf)[:1], []
    for name in sorted(own - _doubtful(catalog), reverse=True):
        backup = catalog.backups[name]
        try:
            manifest.verify(catalog.directory / name)
        except manifest.Damaged:
            damaged.append(name)
            continue
        if any(
            backup.timeline == one.name or timelines.legs(catalog.history, backup, one) for one in present
        ):
            break
    return damaged
