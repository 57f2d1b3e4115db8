"""The record of the share's sizes. It is on the volume: several clusters may use one share."""

from __future__ import annotations

import shutil
from pathlib import Path

from hadb_core import files, space
from hadb_core.backup.store import instance, retention, room, share
from hadb_core.backup.store.settings import Settings
from hadb_core.effects import reserve_file, sizes

_NAME = ".hadb-share-sizes"


def up_to(now: float, site: Settings, volume: instance.Volume) -> list[space.Sample]:
    """Add a sample to the record if one is due, and return the record with the present. This hangs with the share."""
    share.refuse_unmounted(site.directory)
    path, directory = reserve_file.path_of(volume.datadir).with_name(_NAME), Path(site.directory)
    used, free = shutil.disk_usage(files.nearest(directory)).used, room.Disk(directory).spare()
    if not space.is_due(record := sizes.recorded(path), now):
        return space.with_present(record, now, used, free)
    catalog = share.catalog(directory)
    own = [one for one in catalog.backups.values() if one.filesystem == volume.filesystem]
    made = sorted((one.copied, int(one.about.get("bytes", 0))) for one in own)
    lines = (name for name, one in catalog.history.items() if one.filesystem == volume.filesystem)
    archive = sum(room.length(directory / name) for name in lines)
    parts = {"backups": sum(size for _, size in made), "the binlog archive": archive}
    parts["files of others"] = max(0, used - sum(parts.values()))
    due = retention.still_to_pile_up(site.keep, site.keep_days, made, archive, now)
    record = space.extended(record, space.Sample(now, used, free, due, parts, {}))
    # The volume may have left while the share was slow.
    if site.server():
        sizes.record(path, record)
    return record
