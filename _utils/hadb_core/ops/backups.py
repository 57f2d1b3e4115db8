"""Backups of the running database: made, listed and tried, and whether its binlog is archived."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from hadb_core import files, notices
from hadb_core.backup import job
from hadb_core.backup.restore import replaced, staging
from hadb_core.backup.routes import recovery
from hadb_core.backup.save import making
from hadb_core.backup.servers import trial
from hadb_core.backup.store import attempts, health, instance, manifest, room, settings, share
from hadb_core.backup.store.progress import silent, teller
from hadb_core.backup.store.settings import CONFIG, DATADIR, SOCKET
from hadb_core.backup.tables import kept
from hadb_core.effects import attributes, db_client, turn
from hadb_core.host import Host, remote


class MakeResult(job.Made, total=False):
    """The backup that was made, or only why it is ``skipped``, or only what a dry run ``would`` do."""

    skipped: str
    would: str


class Catalog(recovery.Summary):
    """What a node could restore; ``kept`` has a line for each piece of old data that a restore has left."""

    kept: list[str]


@remote("dbbackup.make")
@share.errors_as_messages()
@turn.scope()
def make(
    host: Host,
    directory: str,
    keep: int = 7,
    config: str = CONFIG,
    socket: str = SOCKET,
    test: bool = False,
    progress: bool = False,
) -> MakeResult:
    """Do what the timer's job does, with some of the node's settings replaced."""
    if not db_client.ping(host.run_all, socket):
        return {"skipped": "the database does not run on this node"}
    if test:
        size = making.size_of(instance.running(host.run_all, socket))
        return {"would": f"back up about {size >> 20} MiB to {directory}"}
    site = settings.read()._replace(directory=directory, keep=keep, config=config, socket=socket)
    return {**job.back_up(host.run_all, site, teller(host, progress))}


def available(directory: str) -> dict[str, dict[str, Any]]:
    """Return the manifests of the readable backups by name. Their keys depend on the release that wrote them."""
    return {name: dict(one.about) for name, one in share.catalog(directory).backups.items()}


@remote("dbbackup.catalog")
def catalog(host: Host, directory: str, datadir: str = DATADIR) -> Catalog:
    """Return what this node could restore or undo."""
    restorable = recovery.of(host.run_all, directory, datadir, note=False)
    return {
        **restorable.summary(),
        "kept": [*replaced.listed(Path(datadir)), *kept.listed(restorable.site.socket, Path(datadir))],
    }


def last() -> dict[str, str]:
    """Return ``at`` and ``error`` of this node's last backup, nothing if it has made none."""
    return attempts.last()


@turn.scope()
def prove(host: Host, path: str, config: str = CONFIG) -> bool:
    """Start a server from a copy of a backup. Raises ``manifest.Damaged`` with what is wrong."""
    backup = Path(path)
    turn.take(Path(settings.LOCK), within=0)
    trial.discard()
    try:
        draft = making.draft_in(backup.parent, manifest.read(backup).filesystem)
    except (OSError, ValueError) as error:
        raise manifest.Damaged(f"{path} is no backup: {error}") from None
    with files.scratch(draft) as copy:
        room.Disk(copy).require(room.length(backup))
        with staging.opened(host.run_all, backup, room.Disk(copy), config, silent):
            return True


def unsaved(host: Host, socket: str = SOCKET) -> list[str]:
    """Return why the binlog of this node's database is not archived, and what to do; nothing where it is."""
    if not db_client.ping(host.run_all, socket):
        return []
    if not instance.running(host.run_all, socket).basename:
        return [health.UNLOGGED.found, health.UNLOGGED.remedy]
    attribute = attributes.asked(host.run_all, notices.BACKUP)
    found = notices.read(attribute) if attribute else [notices.NO_ARCHIVER]
    return [part for one in found if one.code.startswith("archive-") for part in (one.found, one.remedy)]
