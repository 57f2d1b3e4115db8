"""The database instance on the shared volume: make it, look into it, complete its contents.

Commands go to the server's local socket as root, which both flavours let in by operating system
account. SQL travels by standard input. Passwords never leave this process: what the server gets
is the form that it stores (see ``hadb_core.database.db_password``).
"""

from __future__ import annotations

import contextlib
import datetime
import json
import os
import pathlib
import pwd
import shutil
from typing import Any

from hadb_core import files, untrusted
from hadb_core.database import (
    db_config,
    db_datadir,
    db_facts,
    db_pending,
    db_server,
)
from hadb_core.effects import db_client, places, processes, server_paths
from hadb_core.effects.private_server import PrivateServer
from hadb_core.errors import CommandFailed, Refused, Unreadable
from hadb_core.host import Host, remote
from hadb_core.pillar import document

SOCKET = "/run/mysqld/mysqld.sock"
CONFIG = "/etc/hadb/my.cnf"
_SECONDS_TO_INITIALISE = 600  # 4 s on an idle lab node; a busy SAN is slower
_SECONDS_TO_START = 300  # crash recovery of a 96 MiB redo log took seconds; decision 0022 has slower ones
_SECONDS_TO_STOP = 120  # what the cluster's own stop operation gets
_LOG = 65536  # bytes of the server's log that tell whether its disk is full


def _query(host: Host, sql: str, socket: str) -> list[dict[str, Any]]:
    return db_client.query(host.run_all, sql, socket)


def place(host: Host, datadir: str, mount_point: str) -> dict[str, Any]:
    """Return what is at a data directory: ``{"mounted", "entries", "signs", "owner", "partial"}``.

    datadir, mount_point
        The data directory, and where the volume that carries it is mounted.
    """
    there = pathlib.Path(datadir)
    found, draft = there.is_dir(), pathlib.Path(db_datadir.partial_of(datadir, mount_point))
    is_root = db_datadir.is_mount_point(datadir, mount_point)
    names = sorted(entry.name for entry in there.iterdir()) if found else []
    return {
        "mounted": bool(places.mounted(mount_point)),
        "entries": [name for name in names if not is_root or name not in db_datadir.HOUSEKEEPING]
        if found
        else None,
        "signs": [sign for sign in db_datadir.SIGNS.values() if (there / sign).exists()],
        "owner": there.stat().st_uid if found else None,
        "partial": draft.exists(),
        **({"moving": True} if is_root and _is_complete(draft) else {}),
    }


def user_id(host: Host, user: str) -> int | None:
    """Return a user's uid, ``None`` if there is no such user.

    user
        Its name.
    """
    try:
        return pwd.getpwnam(user).pw_uid
    except KeyError:
        return None


def initialise(host: Host, datadir: str, flavour: str, user: str = "mysql", config: str = CONFIG) -> None:
    """Make an instance: nobody can log in but root over the socket, there is no test database.

    datadir
        Missing or empty. The instance is made beside it and renamed when complete, so a run that
        is cut off leaves no data directory that looks usable.
    flavour
        ``mariadb`` or ``mysql``.
    user
        The account that runs the server.
    config
        The option file; sizes that cannot be changed later come from it.
    """
    draft, account = _draft(datadir), pwd.getpwnam(user)
    is_root = draft.parent == pathlib.Path(datadir)
    if not (is_root and _is_complete(draft)):
        _make(host, draft, flavour, account, config)
    if is_root:
        os.chown(datadir, account.pw_uid, account.pw_gid)
        for entry in sorted(draft.iterdir(), key=lambda entry: entry.name == db_datadir.MARKER):
            entry.rename(draft.parent / entry.name)
        draft.rmdir()
    else:
        draft.rename(datadir)
    server_paths.make_on_volume(db_config.needs(files.read(config) or ""), account)
    host.run("sync", "--file-system", datadir)


def _draft(datadir: str) -> pathlib.Path:
    return pathlib.Path(db_datadir.partial_of(datadir, datadir if places.mounted(datadir) else ""))


def _is_complete(draft: pathlib.Path) -> bool:
    return (draft / db_datadir.MARKER).exists() and not (draft / db_datadir.PARTIAL).exists()


def _make(host: Host, draft: pathlib.Path, flavour: str, account: pwd.struct_passwd, config: str) -> None:
    draft.mkdir(mode=0o700)
    (draft / db_datadir.PARTIAL).touch()
    os.chown(draft, account.pw_uid, account.pw_gid)
    host.run(
        *db_server.initialise(flavour, str(draft), account.pw_name, _prepared(draft, account, config)),
        timeout=_SECONDS_TO_INITIALISE,
    )
    if flavour == "mysql":
        _start(host, str(draft), flavour, config)
        db_client.execute(host.run_all, db_server.ROOT_BY_SOCKET, db_server.SOCKET)
        release(host)
    found = place(host, str(draft), "/")
    if db_datadir.flavour_in(db_datadir.Place(True, found["entries"], found["signs"])) != flavour:
        raise Unreadable(f"{flavour}'s initialisation", f"{draft} holds no complete instance afterwards")
    os.chown(draft, account.pw_uid, account.pw_gid)
    files.replace(draft / db_datadir.MARKER, json.dumps({"made by": "hadb", "flavour": flavour}) + "\n")
    (draft / db_datadir.PARTIAL).unlink()
    # On the volume before it has its name, and the name before anybody is told.
    host.run("sync", "--file-system", str(draft))


def discard_partial(host: Host, datadir: str) -> None:
    """Remove what an interrupted :func:`initialise` left beside ``datadir``, and nothing else.

    datadir
        The data directory; what lies beside it is removed, unless a process uses it (``Refused``).
    """
    draft = _draft(datadir)
    pids = processes.naming(str(draft))
    if pids:
        raise Refused(
            f"{draft} is still used by process {', '.join(map(str, pids))}", "wait until it has ended"
        )
    shutil.rmtree(draft)


def ping(host: Host, socket: str = SOCKET, datadir: str = "") -> bool:
    """Return whether a server answers on a local socket; raises if it answers with an error.

    socket
        The server's local socket.
    datadir
        If given, a server of another data directory is refused: contents would go to the wrong one.
    """
    served = db_client.ping(host.run_all, socket)
    if served and datadir and served.rstrip("/") != datadir.rstrip("/"):
        raise Refused(
            f"the server on {socket} has its data in {served}, not in {datadir}",
            "find out who started it; only the cluster may start a server here",
        )
    return bool(served)


def serve(
    host: Host,
    datadir: str,
    flavour: str,
    socket: str = SOCKET,
    pid_file: str = "/run/mysqld/mysqld.pid",
    config: str = CONFIG,
) -> str:
    """Return a socket on which the instance answers; start a temporary server if none runs.

    The temporary server listens on a private socket only and ends by itself after half an hour,
    also when this run is killed. It is refused where the cluster manages the database.

    datadir, flavour, config
        As in :func:`initialise`.
    socket, pid_file
        Of the server that the cluster runs.
    """
    if ping(host, socket, datadir):
        return socket
    pid = processes.pid_in(pid_file)
    if pid and processes.name(pid) in db_server.NAMES:
        raise Refused(
            f"process {pid} of {pid_file} does not answer on {socket}",
            "it is starting, recovering or hung: wait, or see the error log",
        )
    if _cluster_manages(host, datadir):
        raise Refused(
            "the cluster manages the database, and it does not run on this node",
            "run this where it runs, or start it: crm resource start",
        )
    _start(host, datadir, flavour, config)
    return db_server.SOCKET


def release(host: Host) -> None:
    """Shut the temporary server of :func:`serve` down cleanly, if there is one."""
    PrivateServer(db_server.DIRECTORY).stop(_SECONDS_TO_STOP)
    place = pathlib.Path(db_server.DIRECTORY)
    for entry in place.glob("*"):
        if not entry.name.startswith(db_server.TRIAL):
            entry.unlink()
    with contextlib.suppress(OSError):  # a trial is under way, or there is no directory
        place.rmdir()


@remote("dbinstance.health")
def health(host: Host, socket: str = SOCKET) -> dict[str, Any]:
    """Return ``{"ok": bool, "error": text, "version": ..., "upgrade_due": bool, "full": text, ...}`` of the local server.

    ``upgrade_due``: the system tables are of an older MariaDB; run ``dbinstance.upgrade`` on this node. ``full``: what
    the server's log says of a full disk in the last ten minutes, so that clients cannot write; ``""`` if nothing.

    socket
        The server's local socket. No replication is asked about: this database has none.
    """
    try:
        row = _query(host, db_facts.HEALTH, socket)[0]
    except CommandFailed as error:
        return {"ok": False, "error": error.err or error.out}
    except Refused as error:
        return {"ok": False, "error": str(error)}
    notes = [pathlib.Path(row["datadir"], name) for name in db_facts.UPGRADE_FILES]
    made = next(filter(None, map(untrusted.text, notes)), "")
    return {
        "ok": True,
        "error": "",
        **row,
        "upgrade_due": db_facts.upgrade_due(made, row["version"]),
        "full": db_facts.full(files.end(row.get("log") or "", _LOG), datetime.datetime.now().astimezone()),
    }


def durability(host: Host, socket: str = SOCKET) -> dict[str, Any]:
    """Return whether the running settings keep acknowledged commits: ``{"safe", "faults", "settings"}``.

    socket
        The server's local socket.
    """
    return db_facts.durability(_query(host, db_facts.DURABILITY, socket)[0])


@remote("dbinstance.pending")
def pending(
    host: Host, config: str = CONFIG, socket: str = SOCKET, flavour: str = "mariadb"
) -> dict[str, Any]:
    """Return what the option file says and the running server does not do yet: ``{name: {"file", "in_force"}}``.

    A setting that was taken out of the file has ``(default)`` there.
    It takes effect when the server starts next, which is the operator's or the cluster's business.
    Where no server runs the answer is ``{"error": text}``.

    config, socket, flavour
        The option file, the server's local socket, ``mariadb`` or ``mysql``.
    """
    if not ping(host, socket):
        return {
            "error": "The database does not run on this node. `crm_mon -1` shows where it runs: ask there."
        }
    rows = _query(host, db_facts.VARIABLES[flavour], socket)
    in_force = {row["name"].lower(): row["value"] for row in rows}
    given = [row["name"].lower() for row in rows if row.get("given")] + db_client.set_online(socket)
    text = files.text(config)
    return db_pending.shown(db_pending.removed(text, in_force, given) | db_pending.pending(text, in_force))


def reachable(
    host: Host, address: str, port: int, account: str, password_key: str, timeout: int = 5, zone: str = ""
) -> dict[str, Any]:
    """Log in from this node by TCP, as a client of the database would.

    host, port
        An address, usually a VIP, and the server's port.
    account
        The account's name.
    password_key
        Where in the pillar its password is.
    timeout
        Seconds to wait for the connection.
    zone
        A time zone by name, to learn as ``known`` whether the database has it.

    Returns ``{"ok": bool, "version": text, "error": text}``, and of a server that answers ``zone`` (its time zone)
    and ``offset`` (seconds from UTC).
    """
    password = document.secret(host.pillar, password_key)
    return db_client.reachable(host.run_all, host, int(port), account, password, int(timeout), zone)


@remote("dbinstance.versions")
def versions(host: Host) -> dict[str, str]:
    """Return what is installed: ``{"server": "mariadbd  Ver 11.8.6...", "client": ...}``."""
    found = {
        "server": db_client.which(("mariadbd", "mysqld")),
        "client": db_client.which(("mariadb", "mysql")),
    }
    return {what: host.run(path, "--version").out.strip() for what, path in found.items() if path}


def _start(host: Host, datadir: str, flavour: str, config: str) -> None:
    release(host)
    directory = pathlib.Path(db_server.DIRECTORY)
    directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    account = pwd.getpwuid(pathlib.Path(datadir).stat().st_uid)
    untrusted.share(directory, account.pw_gid)
    program = db_client.which(("mariadbd", "mysqld") if flavour == "mariadb" else ("mysqld",))
    config = _prepared(pathlib.Path(datadir), account, config)
    server, run_all = PrivateServer(db_server.DIRECTORY), host.run_all
    limit = [f"--kill-after={db_server.GRACE}", str(db_server.LIFETIME)]
    server.start(
        run_all,
        limit,
        [program, f"--defaults-file={config}", f"--datadir={datadir}", f"--user={account.pw_name}"],
    )
    server.wait(run_all, _SECONDS_TO_START)


def _prepared(datadir: pathlib.Path, account: pwd.struct_passwd, config: str) -> str:
    """Return the option file for a data directory, which may be a draft, and make the directories that it needs."""
    text = files.read(config) or ""
    fitted = db_config.for_draft(text, str(datadir))
    server_paths.make_on_volume(db_config.needs(fitted), account)
    if fitted == text:
        return config
    files.replace(f"{db_server.DIRECTORY}/my.cnf", fitted, mode=db_config.MODE, owner=(0, account.pw_gid))
    return f"{db_server.DIRECTORY}/my.cnf"


def _cluster_manages(host: Host, datadir: str) -> bool:
    program = db_client.which(("cibadmin",))
    if not program:
        return False
    query = f"//primitive[instance_attributes/nvpair[@name='datadir' and @value='{datadir}']]"
    return host.run(program, "--query", "--xpath", query, answers=(0, *db_server.NOT_MANAGED)).code == 0
