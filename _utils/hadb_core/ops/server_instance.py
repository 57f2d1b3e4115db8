"""Making the database instance on the shared volume, and the temporary server that serves it before a cluster does."""

from __future__ import annotations

import contextlib
import json
import os
import pwd
import shutil
from pathlib import Path

from hadb_core import files, untrusted
from hadb_core.database import db_config, db_datadir, db_server
from hadb_core.effects import db_client, places, processes, server_paths
from hadb_core.effects.private_server import PrivateServer
from hadb_core.errors import Refused, Unreadable
from hadb_core.host import Host
from hadb_core.ops import server

_SECONDS_TO_INITIALISE = 600  # 4 s on an idle lab node; a busy SAN is slower
_SECONDS_TO_START = 300  # crash recovery of a 96 MiB redo log took seconds; decision 0022 has slower ones
_SECONDS_TO_STOP = 120  # what the cluster's own stop operation gets


def place(datadir: str, mount_point: str) -> db_datadir.Place:
    """Return what is at a data directory on the volume that belongs at ``mount_point``."""
    directory, draft = Path(datadir), Path(db_datadir.partial_of(datadir, mount_point))
    exists, is_mount_point = directory.is_dir(), db_datadir.is_mount_point(datadir, mount_point)
    ignored = db_datadir.HOUSEKEEPING if is_mount_point else ()
    entries = (
        sorted(entry.name for entry in directory.iterdir() if entry.name not in ignored) if exists else None
    )
    return db_datadir.Place(
        mounted=bool(places.mounted(mount_point)),
        entries=entries,
        signs=[sign for sign in db_datadir.SIGNS.values() if (directory / sign).exists()],
        owner=directory.stat().st_uid if exists else None,
        partial=draft.exists(),
        moving=is_mount_point and _is_complete(draft),
    )


def user_id(user: str) -> int | None:
    """Return a user's uid, ``None`` if there is no such user."""
    try:
        return pwd.getpwnam(user).pw_uid
    except KeyError:
        return None


def initialise(
    host: Host, datadir: str, flavour: str, user: str = "mysql", config: str = server.CONFIG
) -> None:
    """Make an instance: nobody can log in but root over the socket, and there is no test database.

    datadir
        Missing or empty. The instance is made as a draft beside it and renamed when complete, so a run that
        is cut off leaves no data directory that looks usable.
    config
        The option file; sizes that cannot be changed later come from it.
    """
    draft, account = _draft_of(datadir), pwd.getpwnam(user)
    is_mount_point = draft.parent == Path(datadir)
    if not (is_mount_point and _is_complete(draft)):
        _make_draft(host, draft, flavour, account, config)
    if is_mount_point:
        os.chown(datadir, account.pw_uid, account.pw_gid)
        # The marker goes last: while the draft has it, the next run knows that it is to finish the move.
        for entry in sorted(draft.iterdir(), key=lambda entry: entry.name == db_datadir.MARKER):
            entry.rename(draft.parent / entry.name)
        draft.rmdir()
    else:
        draft.rename(datadir)
    server_paths.make_on_volume(db_config.needs(files.read(config) or ""), account)
    host.run("sync", "--file-system", datadir)


def discard_partial(host: Host, datadir: str) -> None:
    """Remove the draft that an interrupted :func:`initialise` left, unless a process uses it."""
    draft = _draft_of(datadir)
    pids = processes.naming(str(draft))
    if pids:
        raise Refused(
            f"{draft} is still used by process {', '.join(map(str, pids))}", "wait until it has ended"
        )
    shutil.rmtree(draft)


def serve(
    host: Host,
    datadir: str,
    flavour: str,
    socket: str = server.SOCKET,
    pid_file: str = server.PID_FILE,
    config: str = server.CONFIG,
) -> str:
    """Return a socket on which the instance answers; start a temporary server if none runs.

    The temporary server listens on a private socket only and ends by itself after half an hour,
    also when this run is killed. It is refused where the cluster manages the database.

    socket, pid_file
        Of the server that the cluster runs.
    """
    if server.ping(host, socket, datadir):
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
    _start_temporary(host, datadir, flavour, config)
    return db_server.SOCKET


def release() -> None:
    """Shut the temporary server of :func:`serve` down cleanly, if there is one."""
    PrivateServer(db_server.DIRECTORY).stop(_SECONDS_TO_STOP)
    directory = Path(db_server.DIRECTORY)
    for entry in directory.glob("*"):
        if not entry.name.startswith(db_server.TRIAL):
            entry.unlink()
    with contextlib.suppress(OSError):  # a trial is under way, or there is no directory
        directory.rmdir()


def _draft_of(datadir: str) -> Path:
    return Path(db_datadir.partial_of(datadir, datadir if places.mounted(datadir) else ""))


def _is_complete(draft: Path) -> bool:
    return (draft / db_datadir.MARKER).exists() and not (draft / db_datadir.PARTIAL).exists()


def _make_draft(host: Host, draft: Path, flavour: str, account: pwd.struct_passwd, config: str) -> None:
    draft.mkdir(mode=0o700)
    (draft / db_datadir.PARTIAL).touch()
    os.chown(draft, account.pw_uid, account.pw_gid)
    host.run(
        *db_server.initialise(flavour, str(draft), account.pw_name, _prepare_config(draft, account, config)),
        timeout=_SECONDS_TO_INITIALISE,
    )
    if flavour == "mysql":
        _start_temporary(host, str(draft), flavour, config)
        db_client.execute(host.run_all, db_server.ROOT_BY_SOCKET, db_server.SOCKET)
        release()
    if db_datadir.flavour_in(place(str(draft), "/")) != flavour:
        raise Unreadable(f"{flavour}'s initialisation", f"{draft} holds no complete instance afterwards")
    os.chown(draft, account.pw_uid, account.pw_gid)
    files.replace(draft / db_datadir.MARKER, json.dumps({"made by": "hadb", "flavour": flavour}) + "\n")
    (draft / db_datadir.PARTIAL).unlink()
    # On the volume before it has its name, and the name before anybody is told.
    host.run("sync", "--file-system", str(draft))


def _start_temporary(host: Host, datadir: str, flavour: str, config: str) -> None:
    release()
    directory = Path(db_server.DIRECTORY)
    directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    account = pwd.getpwuid(Path(datadir).stat().st_uid)
    untrusted.share(directory, account.pw_gid)
    program = db_client.which(("mariadbd", "mysqld") if flavour == "mariadb" else ("mysqld",))
    config = _prepare_config(Path(datadir), account, config)
    temporary = PrivateServer(db_server.DIRECTORY)
    limit = [f"--kill-after={db_server.GRACE}", str(db_server.LIFETIME)]
    temporary.start(
        host.run_all,
        limit,
        [program, f"--defaults-file={config}", f"--datadir={datadir}", f"--user={account.pw_name}"],
    )
    temporary.wait(host.run_all, _SECONDS_TO_START)


def _prepare_config(datadir: Path, account: pwd.struct_passwd, config: str) -> str:
    """Return the option file for a data directory or a draft, and make the directories that it needs."""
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
