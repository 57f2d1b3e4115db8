"""Restores: of the whole database, to any moment, or of some of its databases. What was there before is kept."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from hadb_core import files
from hadb_core.backup.restore import admission, catching_up, exchange, replaced, replacement, staging, whole
from hadb_core.backup.routes import recovery
from hadb_core.backup.routes.route import Route
from hadb_core.backup.save import archive, making
from hadb_core.backup.servers import events, trial
from hadb_core.backup.servers.connection import Connection
from hadb_core.backup.servers.replay import Replay
from hadb_core.backup.store import instance, manifest, room, settings, share, timelines
from hadb_core.backup.store.progress import Tell, teller
from hadb_core.backup.store.settings import CONFIG, DATADIR, SOCKET
from hadb_core.backup.tables import kept, safety, single, swap, transfer
from hadb_core.database import db_datadir
from hadb_core.effects import db_client, db_contents, turn, unfinished
from hadb_core.errors import HadbError, Refused
from hadb_core.host import Host, remote
from hadb_core.ops import server as server_ops
from hadb_core.pillar import access


@remote("dbbackup.restore")
@share.errors_as_messages()
@turn.scope()
def restore(
    host: Host,
    directory: str,
    name: str = "",
    replace: bool = False,
    datadir: str = DATADIR,
    mount_point: str = "/dbmnt",
    user: str = "mysql",
    config: str = CONFIG,
    socket: str = SOCKET,
    until: str = "",
    test: bool = False,
    progress: bool = False,
    allow_damaged: bool = False,
) -> dict[str, Any]:
    """Restore all that a backup holds, accounts included. Call it on the node that has the volume.

    directory, name
        Where backups are kept, and which one; default: the newest of this database's history.
    replace
        Also where the database holds tables already, or does not run, so that nobody knows.
    datadir, mount_point, user, config, socket
        Of the server.
    until
        Replay binlogs up to this moment, ``2026-12-20T14:05:00+00:00``, through the commit of this GTID,
        or with ``now`` all of them.
    test
        Dry run: verify backup and binlogs, and change nothing.
    progress
        Tell the master how far it is.
    allow_damaged
        Also from a backup with damaged tables, or through a statement that gives other values in a replay.

    The copy is made and tried, and gets the pillar's access, while the database runs. The downtime is one stop and one
    start. Returns
    ``name`` and ``origin`` of the backup, ``through`` (the moment that the data is of, in seconds since 1970),
    ``latest`` (no commit is left out), ``incomplete`` (a setting has kept commits out of the binlog), ``warnings``,
    ``downtime``, ``old``, where the old data is, and ``half_restored``: the databases that another restore was loading
    at that moment. ``contents`` has for each database its ``tables`` and ``rows``, ``before`` and ``after``, and the
    tables that are ``gone`` or ``emptied``.
    """
    run_all, tell, moment = host.run_all, teller(__salt__, progress), timelines.goal(until)
    server = _server(host, datadir, mount_point, socket)
    tables = _tables(host, socket)
    warnings: list[str] = []
    able = _recovery(host, directory, datadir, test)
    job, admitting = (
        whole.Restore(run_all, able, server, config, tell),
        _admission(host, socket, allow_damaged),
    )
    with contextlib.ExitStack() as staged:

        def accept(route: Route) -> None:
            staging.refuse_unfit(route.backup, server_ops.versions(host)["server"])
            warnings[:] = _consent(tables, replace, test)
            job.refuse_full(route)
            if test:
                manifest.verify(able.catalog.directory / route.backup.name)
            else:
                staged.enter_context(job.staged(route))

        route = able.choose(str(name), moment, accept, allow_damaged=allow_damaged)
        done = {} if test else job.finish(route, None if isinstance(moment, str) else moment, user, admitting)
    return {**able.report(route, moment, [*warnings, *job.warnings]), **done}


@remote("dbbackup.undo")
@share.errors_as_messages()
@turn.scope()
def undo(
    host: Host,
    directory: str,
    datadir: str = DATADIR,
    mount_point: str = "/dbmnt",
    socket: str = SOCKET,
    test: bool = False,
    dump: str = "",
    allow_damaged: bool = False,
    remove: bool = False,
) -> dict[str, Any]:
    """Bring back the data that the last whole restore has put aside. Called again, it undoes that, or finishes it.

    directory, datadir, mount_point, socket, test
        As for :func:`restore`.
    dump
        Instead bring back the databases that :func:`restore_database` has kept under this name, or that a release up
        to 1.3 has saved in this file. If the file is incomplete, this loads what it has, and fails with what it lacks.
    allow_damaged
        As for :func:`restore_database`. Also where the old data cannot be given the pillar's access beforehand.
    remove
        Instead drop the databases that are kept under the name ``dump``.

    Returns ``name``, where that data was, ``old``, where the present data is kept, ``downtime``, ``warnings``
    and ``contents``.
    """
    run_all = host.run_all
    turn.take(Path(settings.LOCK), within=0)
    if str(dump).endswith(".sql") and not remove:
        return _load_safety_dump(host, directory, str(dump), socket, allow_damaged, test)
    if dump or remove:
        return _undo_databases(host, Path(directory), str(dump), socket, allow_damaged, test, remove)
    server = _server(host, datadir, mount_point, socket)
    # The way back does not depend on the share.
    able = recovery.Recovery(
        share.Catalog(Path(directory)), settings.read(), instance.stopped(run_all, datadir), None
    )
    job = whole.Restore(run_all, able, server, able.site.config, teller(__salt__, False))
    if job.is_undoing():
        return {"name": datadir, **({} if test else job.finish_undo()), "warnings": job.warnings}
    name, admitting = str(job.put_aside().volume.datadir), _admission(host, socket, allow_damaged)
    return {"name": name, **({} if test else job.undo(admitting)), "warnings": job.warnings}


@remote("dbbackup.restore_database")
@share.errors_as_messages()
@turn.scope()
def restore_database(
    host: Host,
    directory: str,
    database: str | list[str],
    name: str = "",
    replace: bool = False,
    config: str = CONFIG,
    socket: str = SOCKET,
    test: bool = False,
    progress: bool = False,
    until: str = "",
    allow_damaged: bool = False,
) -> dict[str, Any]:
    """Restore one database or several, on the node where the server runs; all others stay as they are.

    directory, name, config, socket, test, progress, until
        As for :func:`restore`.
    database
        Its name; several as a list, or with commas.
    replace
        Also where they have tables. Those are kept on the volume, in databases of another name.
    allow_damaged
        As for :func:`restore`. Also where an old table is too damaged to be kept, or rows would lose their parent in
        another database.

    The new tables are loaded beside the old ones, and exchanged for them in one statement. Returns what
    :func:`restore` does; ``old`` is the name for :func:`undo`, or ``""``, and ``old_bytes`` its size. With
    ``stops_early``, ``until=now`` has ended before an unfinished restore of release 1.3 or older.
    """
    run_all, tell, goal = host.run_all, teller(__salt__, progress), timelines.goal(until)
    _settle(host, socket, test)
    here = trial.tables(run_all, socket)
    warnings: list[str] = []
    server = server_ops.health(host, socket)
    able = _recovery(host, directory, server["datadir"], test)
    known = {name for one in able.catalog.backups.values() for name in one.about.get("databases", ())}
    databases, place = single.names(database, {*here, *known}), able.catalog.directory
    job = replacement.Replacement(run_all, socket, databases, place, allow_damaged)
    with contextlib.ExitStack() as exchanging:

        def accept(route: Route) -> None:
            backup = route.backup
            staging.refuse_unfit(backup, server["version"])
            # Binlogs may make a database that the backup lacks.
            there = backup.about.get("databases", databases)
            if not route.segments:
                single.refuse_absent(backup.name, databases, there)
            warnings[:] = _consent({name: here[name] for name in databases if name in here}, replace, test)
            job.check()
            copy = _room_for_copy(able, route, config)
            if test:
                manifest.verify(place / backup.name)
                job.estimate(single.size(place / backup.name, databases))
                warnings.extend(
                    f"the backup lacks {one}; the binlogs may have it"
                    for one in databases
                    if one not in there
                )
                return
            with _working_copy(host, able, route, copy, config, tell) as replay:
                warnings.extend([*replay.finish(), *swap.finish(trial.SOCKET)])
                warnings.extend(events.disable_overdue(run_all, databases))
                source = f"{backup.name} with its binlogs" if goal else backup.name
                single.refuse_absent(source, databases, trial.tables(run_all, trial.SOCKET))
                exchanging.enter_context(job.begun())
                job.load(copy, tell, backup.damaged(databases))

        route = able.choose(str(name), goal, accept, intact=databases, allow_damaged=allow_damaged)
        if not test and catching_up.is_needed(able, route, goal):
            job.follow(able, route, float(goal or 0), tell)
        done = {} if test else job.exchange(tell)
    route = route._replace(through=done.pop("through", route.through))
    return {**able.report(route, goal, warnings + job.warnings, databases), **done}


def _undo_databases(
    host: Host, place: Path, name: str, socket: str, allow_damaged: bool, test: bool, remove: bool
) -> dict[str, Any]:
    run_all = host.run_all
    _settle(host, socket, test)
    with Connection(socket) as server:
        records = kept.named(server, name)
        if remove:
            size = kept.size(Path(db_client.datadir(run_all, socket)), records)
            kept.remove(server, [] if test else records)
            return {"name": name, "bytes": size, "warnings": []}
        lacking = kept.shortcoming(server, records)
    if lacking and not allow_damaged:
        raise Refused(lacking, "restore a backup, or bring back what is there: allow_damaged=True")
    job = replacement.Replacement(run_all, socket, [one.database for one in records], place, allow_damaged)
    job.check()
    done = {}
    if not test:
        with job.begun():
            job.take(kept.without_grants_to(records, _of_the_pillar(host, socket)))
            done = job.exchange(teller(__salt__, False))
    return {"name": name, **done, "warnings": [*filter(None, [lacking]), *job.warnings]}


def _load_safety_dump(
    host: Host, directory: str, name: str, socket: str, allow_damaged: bool, test: bool
) -> dict[str, Any]:
    """Restore databases from a dump, by way of a working copy of the newest backup."""
    run_all, tell = host.run_all, teller(__salt__, False)
    _settle(host, socket, test)
    able = _recovery(host, directory, db_client.datadir(run_all, socket), test)
    dump, config = safety.named(able.catalog.directory, name), able.site.config
    job = replacement.Replacement(run_all, socket, dump.databases, able.catalog.directory, allow_damaged)
    job.check()
    newest = next(iter(able.current(able.volume.filesystem)), None)
    if not newest:
        raise Refused(
            "a dump is tried in a copy of a backup first, and there is none", "`salt-run hadb.backup`"
        )
    route = Route(newest, [], newest.timeline, newest.position, newest.copied)
    copy = _room_for_copy(able, route, config)
    if test:
        job.estimate(dump.path.stat().st_size)
        return {"name": str(dump.path), "warnings": [*filter(None, [dump.shortcoming]), *job.warnings]}
    with job.begun():
        with _working_copy(host, able, route, copy, config, tell):
            warnings = [*swap.finish(trial.SOCKET), *safety.load(dump, copy)]
            job.load(copy, tell)
        done = job.exchange(tell)
    if dump.shortcoming:
        raise Refused(
            f"{', '.join(dump.databases)} is only partly back: {dump.shortcoming}",
            "restore it from a backup"
            + (f", or {unfinished.undo_command(done['old'])} undoes this" if done["old"] else ""),
        )
    return {"name": str(dump.path), **done, "warnings": warnings + job.warnings}


def _room_for_copy(able: recovery.Recovery, route: Route, config: str) -> room.Disk:
    """Return the place of a working copy, on the share or on the volume: where there is more room."""
    place, volume = able.catalog.directory, able.volume
    places = making.draft_in(place, volume.filesystem), Path(db_datadir.partial_of(str(volume.datadir)))
    disk = room.Disk(max(places, key=files.room), staging.FREE_SPACE)
    disk.require(staging.size_of(place, route, config))
    return disk


@contextlib.contextmanager
def _working_copy(
    host: Host, able: recovery.Recovery, route: Route, copy: room.Disk, config: str, tell: Tell
) -> Iterator[Replay]:
    backup = able.catalog.directory / route.backup.name
    tell(f"Opening a working copy of backup {backup.name} ({route.backup.origin})")
    replaying = staging.replayed(host.run_all, backup, route, copy, config, tell, transfer.OPTIONS)
    with files.scratch(copy.path), replaying as replay:
        yield replay
        # Its data is of no further use, and a clean shutdown takes time.
        trial.discard()


def _admission(host: Host, socket: str, allow_damaged: bool) -> admission.Admission:
    document = host.document()
    target, vips = access.wanted(document["database"], host.pillar), document["vips"].values()
    return admission.Admission(host.run_all, socket, target, [one["address"] for one in vips], allow_damaged)


def _of_the_pillar(host: Host, socket: str) -> list[str]:
    """Return the pillar's accounts as SQL names them."""
    return [one.sql for one in db_contents.accounts(host.run_all, socket, trial.flavour()) if one.is_marked]


def _settle(host: Host, socket: str, test: bool) -> None:
    """Refuse where the server does not run; take the turn, and finish what an interrupted restore has left."""
    if not server_ops.ping(host, socket):
        raise Refused("the database does not run on this node", "`salt-run hadb.status` shows where it runs")
    if not test:
        turn.take(Path(settings.LOCK), within=0)
        swap.finish(socket)


def _server(host: Host, datadir: str, mount_point: str, socket: str) -> exchange.Server:
    if db_datadir.is_mount_point(datadir, mount_point):
        raise Refused(
            f"the data directory {datadir} is the mount point, which cannot be exchanged in one step",
            "restore its databases one by one: `salt-run hadb.restore database=nova`",
        )
    if not server_ops.place(host, datadir, mount_point)["mounted"]:
        raise Refused(
            f"{mount_point} is not mounted on this node", "call this on the node that has the volume"
        )
    server = exchange.Server(__salt__, socket)
    server.refuse_held()
    return server


def _recovery(host: Host, directory: str, datadir: str, test: bool) -> recovery.Recovery:
    run_all = host.run_all
    if test:
        return recovery.of(run_all, directory, datadir, note=False)
    turn.take(Path(settings.LOCK), within=0)
    staging.discard(datadir)
    able = recovery.of(run_all, directory, datadir, note=True)
    # After a restore that was killed in its downtime no archiver has run. If this fails, a route reports its hole.
    if able.instance and able.site.log:
        with contextlib.suppress(HadbError, OSError):
            archiver = archive.Archiver(run_all, able.catalog.directory, able.site.socket)
            if replaced.archive_last_binlogs(archiver, able.catalog, able.instance):
                return recovery.of(run_all, directory, datadir, note=True)
    return able


def _tables(host: Host, socket: str) -> dict[str, list[str]] | None:
    """Return the tables of the site's databases, ``None`` where no server answers."""
    return trial.tables(host.run_all, socket) if server_ops.ping(host, socket) else None


def _consent(tables: dict[str, list[str]] | None, replace: bool, test: bool) -> list[str]:
    """Refuse to replace live data without consent; a dry run only warns. Asked once there is a backup to restore."""
    if replace or tables == {}:
        return []
    listed = ", ".join(f"{name} with {len(some)} tables" for name, some in sorted((tables or {}).items()))
    found = (
        f"the database holds {listed}"
        if tables
        else "the database is not running, so its contents are unknown"
    )
    refusal = Refused(found, "replace=True puts the backup in its place, and keeps the old data")
    if not test:
        raise refusal
    return [str(refusal)]
