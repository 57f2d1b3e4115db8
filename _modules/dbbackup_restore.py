"""Backups given back: the whole database, or one of its databases. What was there before is kept.

A part of the module ``dbbackup``: Salt's loader joins files of one virtual name.
"""

from __future__ import annotations

import datetime
import json
import pathlib
import pwd
from typing import Any

from hadb_core import arguments, files
from hadb_core.database import db_backup, db_binlog, db_client, db_datadir, db_facts, db_server, db_serving
from hadb_core.errors import HadbError, Refused
from hadb_core.orch import turn
from hadb_core.process import Result, piped, run
from hadb_core.resources import SERVER

__virtualname__ = "dbbackup"

CONFIG = "/etc/hadb/my.cnf"
SOCKET = "/run/mysqld/mysqld.sock"
_START = 600  # s until a server answers that has a backup for its data


def __virtual__() -> str:
    return __virtualname__


def _run(argv: list[str], **how: Any) -> Result:
    return run(__salt__["cmd.run_all"], argv, **how)


@arguments.checked
def restore(
    directory: str,
    name: str = "",
    replace: bool = False,
    datadir: str = "/dbmnt/mysql",
    mount_point: str = "/dbmnt",
    user: str = "mysql",
    config: str = CONFIG,
    socket: str = SOCKET,
    until: str = "",
) -> dict[str, Any]:
    """Give the cluster's database all that a backup holds, accounts included. Call it on the node that has the volume.

    directory, name
        Where backups are kept, and which one; default: the newest.
    replace
        Also where the database holds tables already, or does not run, so that nobody knows.
    datadir, mount_point, user, config, socket
        Of the server.
    until
        Also give back what was written after the backup, up to this moment: ISO time with a zone, ``2026-12-20T14:05:00+00:00``.

    The copy is made and tried while the database runs; clients are without it only while the two are exchanged. The old data stays
    beside the new. Returns ``{"name": ..., "old": "/dbmnt/mysql.before-..."}``.

    CLI Example:

    .. code-block:: bash

        salt db1 dbbackup.restore /backup
    """
    moment = datetime.datetime.fromisoformat(until) if until else None
    backup = _chosen(directory, name, moment)
    if not __salt__["dbinstance.place"](datadir, mount_point)["mounted"]:
        raise Refused(
            f"{mount_point} is not mounted on this node", "call this on the node that has the volume"
        )
    _refuse_living(_tables(socket), replace)
    turn.take(pathlib.Path(db_backup.LOCK), within=0)
    draft = _copied(backup, datadir, user, config, moment)
    old = f"{datadir.rstrip('/')}.before-{db_backup.name_at(datetime.datetime.now(datetime.timezone.utc))}"
    try:
        _done(__salt__["pacemaker.stop"](SERVER), "the database does not stop")
        if pathlib.Path(datadir).exists():
            pathlib.Path(datadir).rename(old)
        draft.rename(datadir)
        _run(["sync", "--file-system", datadir], timeout=None)
        # Where the old data was damaged, every node has failed to start the server, and would not try again.
        __salt__["pacemaker.cleanup"](SERVER)
    finally:
        started = __salt__["pacemaker.start"](SERVER, timeout=_START)
    _done(started, f"the database does not start; its old data is in {old}")
    return {"name": backup.name, "old": old}


@arguments.checked
def restore_database(
    directory: str,
    database: str,
    name: str = "",
    replace: bool = False,
    config: str = CONFIG,
    socket: str = SOCKET,
) -> dict[str, Any]:
    """Give one database back as a backup has it, on the node where the server runs; all others stay as they are.

    directory, name
        Where backups are kept, and which one; default: the newest.
    database
        Its name.
    replace
        Also where it has tables. They are written to a file beside the backups first.
    config, socket
        Of the server.

    Returns ``{"name": ..., "old": file with what was there, or ""}``.

    CLI Example:

    .. code-block:: bash

        salt db1 dbbackup.restore_database /backup glance
    """
    backup = _chosen(directory, name)
    here = _tables(socket)
    if here is None:
        raise Refused("the database does not run on this node", "`salt-run hadb.status` says where it does")
    _refuse_living({database: here[database]} if database in here else {}, replace)
    turn.take(pathlib.Path(db_backup.LOCK), within=0)
    dump = db_client.which(("mariadb-dump", "mysqldump"))
    moment = db_backup.name_at(datetime.datetime.now(datetime.timezone.utc))
    old = backup.parent / f"{database}-before-{moment}.sql" if database in here else None
    with files.scratch(backup.parent / f"{db_backup.PARTIAL}restore") as scratch:
        wanted = scratch / "database.sql"
        with db_serving.serving(__salt__["cmd.run_all"], backup, config) as copy:
            if database not in (there := _tables(copy) or {}):
                others = f"name one that it has: {', '.join(sorted(there))}"
                nothing = "name another backup, `salt-run hadb.backup test=True` lists them: no database in this one has tables"
                raise Refused(
                    f"{backup.name} holds no tables of a database {database}", others if there else nothing
                )
            _run(db_backup.dumped(dump, copy, database, str(wanted)), timeout=None)
        if old:
            _run(db_backup.dumped(dump, socket, database, str(old)), timeout=None)
            old.chmod(0o600)
        piped(["cat", str(wanted)], _client(socket))
    return {"name": backup.name, "old": str(old or "")}


def _chosen(directory: str, name: str, until: datetime.datetime | None = None) -> pathlib.Path:
    found = __salt__["dbbackup.available"](directory)
    return pathlib.Path(directory, db_backup.chosen(found, directory, name, until))


def _tables(socket: str) -> dict[str, int] | None:
    """Return how many tables each of the site's databases has, ``None`` where no server answers."""
    if not __salt__["dbinstance.ping"](socket):
        return None
    rows = db_client.query(__salt__["cmd.run_all"], db_backup.TABLES, socket)
    return {row["name"]: row["tables"] for row in rows}


def _refuse_living(tables: dict[str, int] | None, replace: bool) -> None:
    """Never over living data without leave."""
    if replace or tables == {}:
        return
    if tables is None:
        raise Refused(
            "the database does not run, so nobody knows what it holds",
            "replace=True keeps it beside the new one",
        )
    listed = ", ".join(f"{name} with {count} tables" for name, count in sorted(tables.items()))
    raise Refused(
        f"the database holds {listed}", "replace=True puts the backup in their place, and keeps them too"
    )


def _copied(
    backup: pathlib.Path, datadir: str, user: str, config: str, until: datetime.datetime | None
) -> pathlib.Path:
    """Copy a backup to the volume, beside the data, start a server from the copy, and add what followed."""
    draft, account = pathlib.Path(db_datadir.partial_of(datadir)), pwd.getpwnam(user)
    if draft.exists():
        __salt__["dbinstance.discard_partial"](datadir)
    about = json.loads((backup / db_backup.ABOUT).read_text(encoding="utf-8"))
    free = files.room(draft.parent)
    if free < about["bytes"] + db_backup.ROOM_LEFT:
        raise Refused(
            f"the volume has {free >> 20} MiB of room, and the backup needs {about['bytes'] >> 20} MiB beside the present data",
            "`salt-run state.orchestrate hadb.orch.grow`, or restore one database after the other",
        )
    draft.mkdir(mode=0o700)
    (draft / db_datadir.PARTIAL).touch()
    _run(["cp", "--archive", "--no-target-directory", str(backup), str(draft)], timeout=None)
    with db_serving.serving(__salt__["cmd.run_all"], draft, config) as copy:
        if until:
            _add(copy, about["log"], backup.parent, pathlib.Path(datadir), until)
    (draft / db_backup.ABOUT).unlink()
    restored = db_backup.name_at(datetime.datetime.now(datetime.timezone.utc))
    flavour = db_facts.flavour(about["server"])
    made_by = {"made by": "hadb", "flavour": flavour, "backup": backup.name, "restored": restored}
    (draft / db_datadir.MARKER).write_text(json.dumps(made_by) + "\n", encoding="utf-8")
    _run(["chown", "--recursive", f"{account.pw_uid}:{account.pw_gid}", str(draft)], timeout=None)
    (draft / db_datadir.PARTIAL).unlink()
    _run(["sync", "--file-system", str(draft)], timeout=None)
    return draft


def _add(
    socket: str, log: dict[str, Any], backups: pathlib.Path, datadir: pathlib.Path, until: datetime.datetime
) -> None:
    """Let a server do once more what the binary log has from a backup on to a moment."""
    folders = db_binlog.sources(__salt__["cmd.run_all"], backups, log["place"], datadir)
    program = db_client.which(db_binlog.PROGRAMS)
    logs = db_binlog.chosen(folders, log["file"])
    piped(db_binlog.statements(program, logs, log["position"], until), _client(socket), db_binlog.UTC)


def _client(socket: str) -> list[str]:
    """Return the command line that runs whatever a server has written: larger rows than a client may send as long as nothing is said."""
    return [*db_server.local_client(db_client.program(), socket), "--max-allowed-packet=1G"]


def _done(answer: dict[str, Any], failure: str) -> None:
    if answer["lacking"]:
        raise HadbError(f"{failure}: {'; '.join(answer['lacking'])}")
