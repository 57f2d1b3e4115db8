"""Making a backup: copy, check, manifest, and only then its name. What has expired goes afterwards."""

from __future__ import annotations

import datetime
import itertools
import math
import shutil
import socket as network
import time
from pathlib import Path
from typing import Any

from hadb_core import untrusted
from hadb_core.backup import (
    binlog,
    hot_copy,
    instance,
    manifest,
    progress,
    retention,
    room,
    share,
    timelines,
    trial,
)
from hadb_core.backup.settings import Settings
from hadb_core.database import db_facts
from hadb_core.effects import unfinished
from hadb_core.errors import HadbError
from hadb_core.process import RunAll, run


def size_of(volume: instance.Volume) -> int:
    """Return how many bytes a backup of an instance needs at most."""
    logs = [path for path in instance.logs_of(volume) if path.is_relative_to(volume.datadir)]
    return room.length(volume.datadir) - sum(path.stat().st_size for path in logs if path.exists())


def make(
    run_all: RunAll, site: Settings, volume: instance.Volume, config: str, server: str, tell: progress.Tell
) -> dict[str, Any]:
    """Back up the running instance, whose version is ``server``; return the backup's name and manifest."""
    catalog, began, flavour = share.catalog(site.directory), time.time(), db_facts.flavour(server)
    catalog.directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    draft, size = draft_in(catalog.directory, volume.filesystem), size_of(volume)
    shutil.rmtree(draft, ignore_errors=True)
    target = room.Disk(draft, "free space there, or keep fewer: hadb:backup:keep")
    target._replace(path=catalog.directory).require(size)
    tell(f"Backing up to {site.directory}")
    before = instance.look(volume, catalog)
    tables = [path for name in db_facts.UPGRADE_FILES if (path := volume.datadir / name).exists()]
    tables_of = (untrusted.text(tables[0]).strip("\0\n") if tables else "") or server
    try:
        if flavour == "mysql":
            hot_copy.clone(run_all, site.socket, target)
        else:
            hot_copy.stream(config, site.socket, target, size, tell)
        here = instance.look(volume, catalog)
        if not here or not before or here.timeline != before.timeline:
            raise HadbError("the database has moved, or its binlog was reset, while it was copied")
        tell("Starting a server from the copy and checking its tables")
        if flavour != "mysql":
            hot_copy.prepare(target)
        tried = time.time()
        with trial.serving(run_all, draft, config):
            databases = trial.check(run_all)
            end = hot_copy.position(run_all, flavour, draft)
        about = {
            "cluster": site.cluster,
            "node": network.gethostname(),
            "filesystem": volume.filesystem,
            "server": server,
            "system_tables": tables_of,
            "databases": databases,
            "unfinished": unfinished.read(volume.datadir),
            "bytes": room.length(draft),
            "seconds": round(time.time() - began),
            "trial_seconds": round(time.time() - tried, 1),
            "copied": datetime.datetime.fromtimestamp(here.at, datetime.timezone.utc).isoformat(),
            "timeline": here.timeline.name,
            "log": {"place": here.timeline.name, **end} if end else {},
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


def expire(site: Settings, filesystem: str, keep: int) -> list[str]:
    """Remove what retention lets go, and return the names of those backups."""
    catalog = share.catalog(site.directory)
    since = time.time() - site.keep_days * 86400
    gone = retention.expired(catalog.history, catalog.backups.values(), filesystem, keep, since)
    for name in gone.backups:
        # What has a backup's name is whole.
        shutil.rmtree((catalog.directory / name).rename(draft_in(catalog.directory, filesystem)))
    for timeline, first in gone.logs.items():
        for path in catalog.logs(timeline):
            if binlog.number(path.name) < first:
                path.unlink()
        folder = catalog.directory / timeline
        if first == math.inf and folder.is_dir() and not any(folder.iterdir()):
            folder.rmdir()
            share.record_of(catalog.directory, timeline).unlink(missing_ok=True)
    return gone.backups


def draft_in(directory: Path, filesystem: str) -> Path:
    """Return where this node works in a backup directory; other clusters may have nodes of its name."""
    return directory / f"{share.PARTIAL}{filesystem[:8]}-{network.gethostname()}"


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
