"""Backups of the running database and its binlog archive: made, verified, listed, and expired.

A backup is a directory that a server can start from. It gets its name when it is verified, and is never
written to afterwards.
"""

from __future__ import annotations

import datetime
from pathlib import Path
from typing import Any

from hadb_core import files, notices
from hadb_core.backup import job
from hadb_core.backup.restore import replaced, staging
from hadb_core.backup.routes import recovery
from hadb_core.backup.save import archive, making
from hadb_core.backup.servers import trial
from hadb_core.backup.store import (
    attempts,
    binlog,
    continuity,
    health,
    instance,
    manifest,
    room,
    settings,
    share,
    timelines,
)
from hadb_core.backup.store.progress import teller
from hadb_core.backup.store.settings import CONFIG, DATADIR, SOCKET
from hadb_core.backup.tables import kept
from hadb_core.effects import attributes, turn
from hadb_core.errors import NotReady
from hadb_core.host import Host, remote
from hadb_core.ops import server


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
) -> dict[str, Any]:
    """Back up the database that runs on this node, verify the copy, and apply retention.

    directory
        Where backups are kept: a share of the site that both nodes have, or a disk of each node's own.
    keep
        How many of this database stay at least. It does not shorten ``hadb:backup:keep_days``.
    config, socket
        The server's option file and its local socket.
    test
        Dry run: only say what would be done.
    progress
        Tell the master how far it is.

    Returns ``{"name": "2026-12-20T023000Z", "bytes": ..., "seconds": ..., "removed": [...], "damaged": [...]}``,
    or ``{"skipped": why}`` where the database does not run on this node. Clients work on meanwhile.
    ``damaged`` has a line ``db.table: why`` for each table that the backup does not have whole.
    """
    if not server.ping(host, socket):
        return {"skipped": "the database does not run on this node"}
    run_all = host.run_all
    if test:
        size = making.size_of(instance.running(run_all, socket))
        return {"would": f"back up about {size >> 20} MiB to {directory}"}
    site = settings.read()._replace(directory=directory, keep=keep, config=config, socket=socket)
    return job.back_up(run_all, site, teller(__salt__, progress))


def available(host: Host, directory: str) -> dict[str, Any]:
    """Return the readable backups in a directory: ``{name: {"cluster", "node", "bytes", "server", ...}}``.

    directory
        As for :func:`make`.
    """
    return {name: dict(one.about) for name, one in share.catalog(directory).backups.items()}


@remote("dbbackup.catalog")
def catalog(host: Host, directory: str, datadir: str = DATADIR) -> dict[str, Any]:
    """Return what this node could restore.

    directory, datadir
        Where backups are kept, and the server's data directory.

    ``backups``: a line for each, and ``rows`` the same in cells; ``skipped``: why others cannot be read; ``windows``: by volume, the times that
    a point-in-time recovery can reach, as ``[start, end, why not later]`` in seconds since 1970; ``origin``:
    the volume that a restore on this node means, ``""`` where a backup has to be named; ``kept``: a line for
    each piece of old data that a restore has left on this node's volume.
    """
    able = recovery.of(host.run_all, directory, datadir, note=False)
    return {
        **able.summary(),
        "kept": [*replaced.listed(Path(datadir)), *kept.listed(able.site.socket, Path(datadir))],
    }


def last(host: Host) -> dict[str, Any]:
    """Return how this node's last backup ended: ``{"at": ISO time, "error": text}``, nothing if it made none."""
    return attempts.last()


@turn.scope()
def prove(host: Host, path: str, config: str = CONFIG) -> bool:
    """Verify a backup's checksums and start a server from a copy of it. Raises with what is wrong.

    path
        The backup's directory. The copy lies beside it for that time.
    config
        The option file.
    """
    run_all, backup = host.run_all, Path(path)
    turn.take(Path(settings.LOCK), within=0)
    trial.discard()
    try:
        draft = making.draft_in(backup.parent, manifest.read(backup).filesystem)
    except (OSError, ValueError) as error:
        raise manifest.Damaged(f"{path} is no backup: {error}") from None
    with files.scratch(draft) as copy:
        room.Disk(copy).require(room.length(backup))
        with staging.opened(run_all, backup, room.Disk(copy), config, teller(__salt__, False)):
            return True


def logged(host: Host, directory: str, log: dict[str, Any], datadir: str = DATADIR) -> str:
    """Return up to when this node has the binlogs that go on from a backup, as ISO time; else nothing.

    directory, datadir
        As for :func:`catalog`.
    log
        What ``dbbackup.available`` says of the backup's ``log``.
    """
    able = recovery.of(host.run_all, directory, datadir, note=False)
    leg = timelines.Leg(log["place"], binlog.Position(binlog.number(log["file"]), 0), None)
    end = continuity.Logs(able.catalog, able.instance, quick=True).follow(leg).through
    return datetime.datetime.fromtimestamp(end, datetime.timezone.utc).isoformat() if end else ""


def unsaved(host: Host, socket: str = SOCKET) -> list[str]:
    """Return why the binlog of this node's database is not archived, and what to do; nothing where it is.

    socket
        The server's local socket.
    """
    if not server.ping(host, socket):
        return []
    if not instance.running(host.run_all, socket).basename:
        return [health.UNLOGGED.found, health.UNLOGGED.remedy]
    said = attributes.asked(host.run_all, notices.BACKUP)
    found = notices.read(said) if said else [notices.NO_ARCHIVER]
    return [part for one in found if one.code.startswith("archive-") for part in (one.found, one.remedy)]


def follow(host: Host, directory: str, socket: str = SOCKET) -> dict[str, str]:
    """Tell the ``hadb-log.service`` of release 0.1.0 what to fetch, until ``state.apply hadb`` replaces it.

    directory, socket
        As for :func:`make`.
    """
    run_all, known = host.run_all, share.catalog(directory)
    volume = instance.running(run_all, socket)
    here = instance.look(volume, known)
    if not here or not volume.basename:
        raise NotReady(health.UNLOGGED.found, health.UNLOGGED.remedy)
    archive.Archiver(run_all, known.directory, socket).catch_up(here)
    newest = known.directory / here.timeline.name / here.logs[-1].name
    # That unit fetches it from its beginning; until it has, this is the copy.
    newest.replace(f"{newest}~")
    fetched = {"place": str(newest.parent), "first": newest.name}
    files.replace("/run/hadb-log.conf", "".join(f"{name}={value}\n" for name, value in fetched.items()))
    return fetched
