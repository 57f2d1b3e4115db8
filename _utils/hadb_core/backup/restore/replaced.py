"""The data directories that whole restores and undos have put aside on the volume."""

from __future__ import annotations

import math
from pathlib import Path

from hadb_core.backup.save import archive
from hadb_core.backup.store import binlog, instance, room, share, timelines
from hadb_core.backup.store.instance import Instance, Volume
from hadb_core.errors import Refused


def place(datadir: Path, successor: Instance | None) -> Path:
    """Return where the data is that an instance has replaced; a pattern where that is not recorded."""
    timeline = successor.timeline if successor else None
    stamp = timelines.NAME.sub(r"\2", timeline.name) if timeline and timeline.parent else "*"
    return Path(f"{datadir}.before-{stamp}")


def listed(datadir: Path) -> list[str]:
    """Return a line for each, the oldest first."""
    return [
        f"{path}: {room.occupied(path) >> 20} MiB on the volume, until you remove that directory"
        for path in sorted(datadir.parent.glob(place(datadir, None).name))
    ]


def way_back(volume: Volume, here: Instance | None) -> Instance:
    """Return the instance that an undo brings back. Raises Refused where it is gone."""
    found = _replaced_by(volume, here)
    if not found:
        raise Refused(
            f"{place(volume.datadir, here)} holds no database", f"restore a backup; {timelines.LIST}"
        )
    # A restore that was interrupted and repeated has put its own first result aside, which has never served.
    while found.timeline.backup and not found.logs and (earlier := _replaced_by(volume, found)):
        found = earlier
    return found


def archive_last_binlogs(archiver: archive.Archiver, catalog: share.Catalog, here: Instance) -> bool:
    """Archive the end of the timeline that an instance has replaced; return whether a killed restore had left that."""
    old = _replaced_by(here.volume, here) if here.timeline.parent else None
    if not old or catalog.archived.get(old.timeline.name, share.Archived()).through >= here.timeline.began:
        return False
    # Without a backup, retention has removed that timeline, and would again.
    if not timelines.bases(old.history, catalog.backups.values(), old.timeline, math.inf):
        return False
    archiver.catch_up(old._replace(at=here.timeline.began))
    return True


def _replaced_by(volume: Volume, successor: Instance | None) -> Instance | None:
    pattern = place(volume.datadir, successor)
    newest = max(pattern.parent.glob(pattern.name), default=None)
    if not newest or not (
        old := instance.look(volume._replace(datadir=newest), share.Catalog(Path()), note=False)
    ):
        return None
    # Outside the data directory, the binlogs of both lie side by side.
    end = successor.timeline.first if successor else math.inf
    return old._replace(
        logs=[one for one in old.logs if one.is_relative_to(newest) or binlog.number(one.name) < end]
    )
