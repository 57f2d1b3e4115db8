"""Giving the standby the data of a backup of the source, with the place from which it follows."""

from __future__ import annotations

import os
import time
from collections.abc import Iterable
from pathlib import Path

from hadb_core.backup.remote import fetching, restic
from hadb_core.backup.servers import hot_copy
from hadb_core.backup.store import instance, progress, share
from hadb_core.backup.store.timelines import Backup
from hadb_core.database import db_binlog, db_sites
from hadb_core.effects import db_client, turn
from hadb_core.errors import CommandFailed, HadbError, Refused
from hadb_core.process import start


def candidates(catalog: share.Catalog, source_id: int) -> list[Backup]:
    """Return the source's backups since it has a standby, the newest first. Raises Refused without one."""
    found = [
        one
        for one in catalog.backups.values()
        if one.about.get("server_id") == source_id and db_sites.DATABASE in one.about.get("databases", ())
    ]
    if not found:
        raise Refused(
            f"{catalog.directory} has no backup that the source has made since it has hadb:other_site",
            "`salt-run hadb.backup` at the source. Mount its backup directory here or copy that backup, "
            "and name the place in hadb:other_site:backups; or give both sites one hadb:backup:offsite",
        )
    return sorted(found, key=lambda one: one.copied, reverse=True)


def refuse_without_gtids(backup: Path) -> None:
    """Raise Refused for a backup that does not say from where a standby has to follow."""
    if hot_copy.UNKNOWN_GTIDS in hot_copy.binlog_info(backup).split()[2:]:
        raise Refused(
            f"the source could not tell the GTIDs of backup {backup.name}",
            "at the source, run `FLUSH BINARY LOGS` and then `salt-run hadb.backup`",
        )


def fetch(cluster: str, directory: Path, tell: progress.Tell) -> list[str]:
    """Bring a cluster's newest backup from this site's restic repository, if it has any. Returns warnings."""
    try:
        with restic.opened(cluster) as repository:
            for newest in repository.snapshots()[-1:]:
                turn.take(Path(fetching.LOCK), within=0)
                fetching.Fetch(repository, newest, directory).newest_backup(tell)
    except HadbError as error:
        return [f"no backup of {cluster} was fetched: {error}"]
    return []


def save_unreplicated(volume: instance.Volume, flavour: str, ranges: Iterable[str]) -> Path:
    """Write commits of this site's binlogs as SQL beside its data directory, and return the file."""
    path = volume.datadir.parent / f"unreplicated-{time.strftime('%Y-%m-%dT%H%M%SZ', time.gmtime())}.sql"
    reader = [
        db_client.which(db_binlog.PROGRAMS),
        "--no-defaults",
        "--verbose",
        "--base64-output=decode-rows",
    ]
    with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb") as file:
        for one in ranges:
            argv = [*reader, *_selecting(one, flavour), *map(str, instance.logs_of(volume))]
            program = start(argv, stdout=file)
            _, said = program.communicate()
            if program.returncode:
                raise CommandFailed(argv, program.returncode, err=said.decode(errors="replace"))
        os.fsync(file.fileno())
    return path


def _selecting(commits: str, flavour: str) -> list[str]:
    if flavour == "mysql":
        return [f"--include-gtids={commits}"]
    domain, server, numbers = commits.split("-")
    first = int(numbers.partition("..")[0])
    begin = [f"--start-position={domain}-{server}-{first - 1}"] if first > 1 else []
    return [*begin, f"--do-server-ids={server}", "--skip-gtid-strict-mode"]
