"""SQL through the client program: the local socket, root, statements by standard input."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any, cast

from hadb_core import files, process
from hadb_core.database import db_facts, db_server, db_sql
from hadb_core.errors import CommandFailed, NotReady, Refused
from hadb_core.process import RunAll, run

_SET_ONLINE = "/run/hadb/set-online"
# Access denied, with a password or without; no account for this host; locked, in MariaDB and in MySQL.
_LOGIN_REFUSED = re.compile(r"ERROR (1045|1698|1130|4151|3118) ")


class RootRefused(Refused):
    """The server does not let hadb log in."""


def which(names: Sequence[str]) -> str:
    """Return the path of the first of these programs that is installed, ``""`` if none is."""
    # Another release on somebody's PATH must not touch the data.
    return next((found for name in names if (found := process.find(name, system_only=True))), "")


def program() -> str:
    """Return the client's path; raises :class:`Refused` where none is installed."""
    # MariaDB's own name first: `mysql` prints a warning there since 11.
    found = which(("mariadb", "mysql"))
    if not found:
        raise Refused("no database client is installed on this node", "run `state.apply hadb.package` first")
    return found


def server(flavour: str, binary: str) -> str:
    """Return the server's path; raises :class:`NotReady` where none is installed.

    binary
        What ``hadb:database:binary`` says. MariaDB's own packages install it under the name ``mariadbd`` alone.
    """
    names = (binary, "mariadbd", "mysqld") if flavour == "mariadb" else (binary, "mysqld")
    found = which(names)
    if not found:
        raise NotReady(
            f"no {flavour} server is installed on this node", "run `state.apply hadb.package` first"
        )
    return found


def query(run_all: RunAll, sql: str, socket: str) -> list[dict[str, Any]]:
    """Run statements that answer in JSON and return the rows."""
    argv = db_server.local_client(program(), socket)
    return db_facts.rows(_answer(run_all, argv, sql), argv[0])


def execute(run_all: RunAll, sql: str, socket: str, **how: Any) -> None:
    """Run statements that answer nothing, ``how`` as for ``process.run``; an error names none, it may hold a password's form."""
    _answer(run_all, db_server.local_client(program(), socket), sql, **how)


def status(run_all: RunAll, name: str, socket: str) -> str:
    """Return a status variable of the server; MariaDB and MySQL keep them in different tables."""
    argv = db_server.local_client(program(), socket)
    return _answer(run_all, argv, f"SHOW GLOBAL STATUS LIKE '{name}';\n").partition("\t")[2].strip()


def datadir(run_all: RunAll, socket: str) -> str:
    """Return the data directory of the server that answers at a socket."""
    return str(query(run_all, db_facts.DATADIR, socket)[0]["datadir"])


def ping(run_all: RunAll, socket: str) -> str:
    """Return the same, or ``""`` where no server listens. Raises where one answers with an error."""
    try:
        return datadir(run_all, socket) if Path(socket).exists() else ""
    except CommandFailed as error:
        if db_server.unreachable(error.err):
            return ""
        raise


def reachable(
    run_all: RunAll, host: str, port: int, account: str, password: str, timeout: int = 5, zone: str = ""
) -> db_facts.Login:
    """Log in by TCP, and return what ``dbinstance.reachable`` does."""
    argv = db_server.remote_client(program(), host, port, timeout, db_facts.client(zone))
    login = db_sql.option_file("client", {"user": account, "password": password})
    try:
        done = run(run_all, argv, stdin=login, timeout=timeout + 10)
    except CommandFailed as error:
        return {"ok": False, "version": "", "error": (error.err or error.out).strip()}
    return cast(db_facts.Login, {"ok": True, "error": "", **db_facts.rows(done.out, argv[0])[0]})


def set_online(socket: str) -> list[str]:
    """Return the settings that hadb has given a server since its start; the server does not say who did."""
    start, *names = (files.read(_SET_ONLINE) or "-").split()
    return names if names and start == _start(socket) else []


def note_online(socket: str, names: Sequence[str]) -> None:
    """Record what :func:`set_online` returns."""
    files.replace(_SET_ONLINE, " ".join([_start(socket), *names]))


def _start(socket: str) -> str:
    return str(Path(socket).stat().st_mtime_ns)


def _answer(run_all: RunAll, argv: Sequence[str], sql: str, **how: Any) -> str:
    try:
        return run(run_all, argv, stdin=db_sql.PREAMBLE + sql, **how).out
    except CommandFailed as error:
        if _LOGIN_REFUSED.search(error.err):
            raise RootRefused(
                f"hadb cannot log in to the database as root: {db_server.said(error.err)}",
                "log in on this node with root's password, and run: ALTER USER 'root'@'localhost' IDENTIFIED VIA "
                "unix_socket; (MySQL: IDENTIFIED WITH auth_socket). Without one: docs/runbook.md#root-unusable",
            ) from None
        raise CommandFailed(argv, error.code, "", db_server.said(error.err)) from None
