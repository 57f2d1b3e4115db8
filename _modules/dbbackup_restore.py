"""Restores: of the whole database, to any moment, or of one of its databases. What was there before is kept."""

from __future__ import annotations

import contextlib
from pathlib import Path
from typing import Any

from hadb_core import arguments, files
from hadb_core.backup import (
    exchange,
    instance,
    making,
    manifest,
    recovery,
    settings,
    share,
    single,
    staging,
    timelines,
    trial,
    whole,
)
from hadb_core.backup.progress import teller
from hadb_core.database import db_datadir
from hadb_core.effects import turn
from hadb_core.errors import Refused

__virtualname__ = "dbbackup"

CONFIG = "/etc/hadb/my.cnf"
SOCKET = "/run/mysqld/mysqld.sock"
DATADIR = "/dbmnt/mysql"


def __virtual__() -> str:
    return __virtualname__


@arguments.checked
def restore(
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
) -> dict[str, Any]:
    """Restore all that a backup holds, accounts included. Call it on the node that has the volume.

    directory, name
        Where backups are kept, and which one; default: the newest of this database's history.
    replace
        Also where the database holds tables already, or does not run, so that nobody knows.
    datadir, mount_point, user, config, socket
        Of the server.
    until
        Replay binlogs up to this moment, ``2026-12-20T14:05:00+00:00``, or with ``now`` all of them.
    test
        Dry run: verify backup and binlogs, and change nothing.
    progress
        Tell the master how far it is.

    The copy is made and tried while the database runs; the downtime is one stop and one start. Returns
    ``name`` and ``origin`` of the backup, ``through`` (the moment that the data is of, in seconds since 1970),
    ``latest`` (no commit is left out), ``warnings``, ``downtime`` and ``old``, where the old data is.

    CLI Example:

    .. code-block:: bash

        salt db1 dbbackup.restore /backup
    """
    run_all, tell, moment = __salt__["cmd.run_all"], teller(__salt__, progress), timelines.moment(until)
    server = _server(datadir, mount_point, socket)
    tables = _tables(socket)
    warnings: list[str] = []
    able = _recovery(directory, datadir, test)
    job = whole.Restore(run_all, able, server, tell)
    with contextlib.ExitStack() as staged:

        def accept(route: recovery.Route) -> None:
            staging.refuse_unfit(route.backup, __salt__["dbinstance.versions"]()["server"])
            warnings[:] = _consent(tables, replace, test)
            job.refuse_full(route, config)
            if test:
                manifest.verify(able.catalog.directory / route.backup.name)
            else:
                staged.enter_context(job.staged(route, config))

        route = able.choose(str(name), moment, accept)
        done = {} if test else job.finish(route, moment, user)
    return {**_about(able, route, [*warnings, *job.warnings]), **done}


@arguments.checked
def undo(
    directory: str,
    datadir: str = DATADIR,
    mount_point: str = "/dbmnt",
    socket: str = SOCKET,
    test: bool = False,
    dump: str = "",
) -> dict[str, Any]:
    """Bring back the data that the last whole restore has put aside. Called again, it undoes that.

    directory, datadir, mount_point, socket, test
        As for :func:`restore`.
    dump
        Instead load this file, in which :func:`restore_database` has saved databases.

    Returns ``name``, where that data was, ``old``, where the present data is kept, ``downtime`` and ``warnings``.

    CLI Example:

    .. code-block:: bash

        salt db1 dbbackup.undo /backup
    """
    run_all = __salt__["cmd.run_all"]
    turn.take(Path(settings.LOCK), within=0)
    if dump:
        _refuse_stopped(socket)
        place = share.catalog(directory).directory
        saved = single.saved_dump(place, str(dump))
        back = single.Replacement(run_all, socket, place, saved)
        old = {} if test else {"old": back.carry_out(teller(__salt__, False))}
        return {"name": str(saved), **old, "warnings": back.warnings}
    server = _server(datadir, mount_point, socket)
    # The way back does not depend on the share.
    able = recovery.Recovery(
        share.Catalog(Path(directory)), settings.read(), instance.stopped(run_all, datadir), None
    )
    job = whole.Restore(run_all, able, server, teller(__salt__, False))
    before = job.put_aside()
    return {
        "name": str(before.volume.datadir),
        **({} if test else job.undo(before)),
        "warnings": job.warnings,
    }


@arguments.checked
def restore_database(
    directory: str,
    database: str,
    name: str = "",
    replace: bool = False,
    config: str = CONFIG,
    socket: str = SOCKET,
    test: bool = False,
    progress: bool = False,
) -> dict[str, Any]:
    """Restore one database, on the node where the server runs; all others stay as they are.

    directory, name, config, socket, test, progress
        As for :func:`restore`.
    database
        Its name.
    replace
        Also where it has tables. They are dumped to a file beside the backups first.

    Returns what :func:`restore` does; ``old`` is that file, or ``""``.

    CLI Example:

    .. code-block:: bash

        salt db1 dbbackup.restore_database /backup glance
    """
    run_all, tell, database = __salt__["cmd.run_all"], teller(__salt__, progress), str(database)
    _refuse_stopped(socket)
    here, size = trial.tables(run_all, socket), 0
    warnings: list[str] = []
    server = __salt__["dbinstance.health"](socket)
    able = _recovery(directory, server["datadir"], test)
    place = able.catalog.directory
    draft = making.draft_in(place, able.volume.filesystem)

    def accept(route: recovery.Route) -> None:
        nonlocal size
        backup = route.backup
        staging.refuse_unfit(backup, server["version"])
        single.refuse_absent(backup.name, [database], backup.about.get("databases", [database]))
        warnings[:] = _consent({database: here[database]} if database in here else {}, replace, test)
        # The working copy goes where there is more room for it.
        copy = max(draft / "copy", Path(db_datadir.partial_of(server["datadir"])), key=files.room)
        share.refuse_full(copy.parent, backup.about["bytes"], "free space there for a working copy")
        if test:
            manifest.verify(place / backup.name)
            return
        with files.scratch(copy), staging.opened(run_all, place / backup.name, copy, config, tell):
            tell(f"Dumping {database} from backup {backup.name} ({backup.origin}) and trying the dump")
            size, inexact = single.extract(run_all, backup.name, [database], draft / "database.sql")
            warnings.extend(inexact)

    if test:
        return _about(able, able.choose(str(name), None, accept), warnings)
    with files.scratch(draft):
        route = able.choose(str(name), None, accept)
        job = single.Replacement(run_all, socket, place, draft / "database.sql")
        job.refuse_full(size)
        old = job.carry_out(tell)
    return {**_about(able, route, warnings + job.warnings), "old": old}


def _refuse_stopped(socket: str) -> None:
    if not __salt__["dbinstance.ping"](socket):
        raise Refused("the database does not run on this node", "`salt-run hadb.status` says where it does")


def _server(datadir: str, mount_point: str, socket: str) -> exchange.Server:
    if db_datadir.is_mount_point(datadir, mount_point):
        raise Refused(
            f"the data directory {datadir} is the mount point, which cannot be exchanged in one step",
            "restore its databases one by one: `salt-run hadb.restore database=nova`",
        )
    if not __salt__["dbinstance.place"](datadir, mount_point)["mounted"]:
        raise Refused(
            f"{mount_point} is not mounted on this node", "call this on the node that has the volume"
        )
    server = exchange.Server(__salt__, socket)
    server.refuse_held()
    return server


def _recovery(directory: str, datadir: str, test: bool) -> recovery.Recovery:
    if not test:
        turn.take(Path(settings.LOCK), within=0)
        trial.discard()
    return recovery.of(__salt__["cmd.run_all"], directory, datadir, note=not test)


def _about(able: recovery.Recovery, route: recovery.Route, warnings: list[str]) -> dict[str, Any]:
    return {
        "name": route.backup.name,
        "origin": route.backup.origin,
        "through": route.through,
        "latest": able.is_live(route),
        "warnings": [*(f"{name} is skipped: {why}" for name, why in able.skipped.items()), *warnings],
    }


def _tables(socket: str) -> dict[str, list[str]] | None:
    """Return the tables of the site's databases, ``None`` where no server answers."""
    return trial.tables(__salt__["cmd.run_all"], socket) if __salt__["dbinstance.ping"](socket) else None


def _consent(tables: dict[str, list[str]] | None, replace: bool, test: bool) -> list[str]:
    """Refuse to replace live data without consent; a dry run only warns. Asked once there is a backup to restore."""
    if replace or tables == {}:
        return []
    listed = ", ".join(f"{name} with {len(some)} tables" for name, some in sorted((tables or {}).items()))
    found = (
        f"the database holds {listed}"
        if tables
        else "the database does not run, so nobody knows what it holds"
    )
    refusal = Refused(found, "replace=True puts the backup in its place, and keeps the old data")
    if not test:
        raise refusal
    return [str(refusal)]
