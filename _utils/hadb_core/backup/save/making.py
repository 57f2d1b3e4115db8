"""Making a backup: copy, check, manifest, and only then its name."""

from __future__ import annotations

import datetime
import itertools
import shutil
import socket as network
import time
from pathlib import Path
from typing import Any

from hadb_core import files, untrusted
from hadb_core.backup.save import comparison, copying
from hadb_core.backup.store import health, instance, manifest, progress, room, share, timelines
from hadb_core.backup.store.settings import Settings
from hadb_core.database import db_config, db_facts
from hadb_core.effects import reserve_file, unfinished
from hadb_core.errors import HadbError
from hadb_core.process import RunAll, run

# A backup has only the redo log that was written meanwhile, and no temporary tables.
_NOT_COPIED = (
    "ib_logfile*",
    "#innodb_redo/*",
    "ibtmp*",
    "#innodb_temp/*",
    "mysql/.hadb-tmp/*",
    reserve_file.NAME,
)
# What the server that checks it writes: 8 MiB of redo log, and 12 MiB of temporary tables.
_OF_TRIAL = 20 << 20


def size_of(volume: instance.Volume) -> int:
    """Return about how many bytes a backup of an instance needs."""
    logs = [path for path in instance.logs_of(volume) if path.is_relative_to(volume.datadir)]
    others = [path for pattern in _NOT_COPIED for path in volume.datadir.glob(pattern)]
    return room.length(volume.datadir, without={*logs, *others}) + _OF_TRIAL


def make(
    run_all: RunAll, site: Settings, volume: instance.Volume, config: str, server: str, tell: progress.Tell
) -> dict[str, Any]:
    """Back up the running instance, whose version is ``server``; return the backup's name and manifest."""
    catalog, began, flavour = share.catalog(site.directory), time.time(), db_facts.flavour(server)
    catalog.directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    draft, size = draft_in(catalog.directory, volume.filesystem), size_of(volume)
    target = room.Disk(draft, health.MORE_ROOM)
    target._replace(path=catalog.directory).require(size)
    tell(f"Backing up to {site.directory}")
    tables = [path for name in db_facts.UPGRADE_FILES if (path := volume.datadir / name).exists()]
    tables_of = (untrusted.text(tables[0]).strip("\0\n") if tables else "") or server
    try:
        copy = copying.Copying(run_all, site, volume, target, config, tell).make(flavour, size)
        here, tried = copy.instance, time.time()
        tell("Starting a server from the copy and checking its tables")
        databases, damaged = comparison.examine(run_all, draft, config, copy)
        about = {
            "cluster": site.cluster,
            "node": network.gethostname(),
            "filesystem": volume.filesystem,
            "server": server,
            "server_id": int(db_config.of_server(files.text(config)).get("server_id", 1)),
            "system_tables": tables_of,
            "databases": databases,
            "damaged": damaged,
            "unfinished": unfinished.read(volume.datadir),
            "bytes": room.length(draft),
            "seconds": round(time.time() - began),
            "trial_seconds": round(time.time() - tried, 1),
            "copied": datetime.datetime.fromtimestamp(here.at, datetime.timezone.utc).isoformat(),
            "timeline": here.timeline.name,
            "log": {"place": here.timeline.name, **copy.end} if copy.end else {},
            "history": timelines.dumped(here.history),
        }
        tell("Writing the manifest")
        manifest.write(draft, about)
        run(run_all, ["sync", "--file-system", str(draft)], timeout=None)
        name = _named(draft, began)
        run(run_all, ["sync", "--file-system", str(catalog.directory)], timeout=None)
    except manifest.Damaged as damage:
        raise HadbError(f"the copy is not a valid backup: {damage}") from None
    finally:
        share.in_time(lambda: shutil.rmtree(draft), 10)
    return {"name": name, **about, "seconds": round(time.time() - began, 1)}


def draft_in(directory: Path, filesystem: str) -> Path:
    """Return where this node works in a backup directory; other clusters may have nodes of its name."""
    return directory / f"{share.PARTIAL}{filesystem[:8]}-{network.gethostname()}"


def discard_drafts(directory: Path, filesystem: str) -> None:
    """Remove what either node has left of a volume's backups and restores. Only the node with the volume may."""
    for draft in directory.glob(f"{share.PARTIAL}{filesystem[:8]}-*"):
        shutil.rmtree(draft, ignore_errors=True)


def _named(draft: Path, began: float) -> str:
    """Give a backup the first name from its beginning on that no other cluster's has."""
    names = (draft.with_name(timelines.stamp(moment)) for moment in itertools.count(began))
    while True:
        target = next(names)
        try:
            return draft.rename(target).name
        except OSError:
            if not target.exists():
                raise
