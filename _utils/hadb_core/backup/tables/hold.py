"""One RENAME TABLE that holds its tables' clients for a block, and takes place only if that block succeeds.

MariaDB allows no RENAME under LOCK TABLES, and a client could commit between an UNLOCK and the RENAME. So the RENAME
itself is the lock. Both servers lock its tables in the order of their names, and it also names a gate: two tables in a
database that sorts after the clients' ones. It gets the first, and waits for the second, which another session has
locked. It renames the first to the second, so it fails as a whole unless that session has dropped the second.
"""

from __future__ import annotations

import contextlib
from collections.abc import Collection, Iterator, Sequence

from hadb_core import waiting
from hadb_core.backup.servers.connection import Connection, Table, qualified
from hadb_core.database.db_sql import identifier, text
from hadb_core.effects.unfinished import WORK
from hadb_core.errors import CommandFailed, HadbError
from hadb_core.findings import first_few

_STAGING = "hadb_restore"
_LOOK = 0.01  # s
_LOCK_TIMEOUT, _DEADLOCK, _KILLED = "ERROR 1205 ", "ERROR 1213 ", "ERROR 1317 "
_SESSIONS = (
    "SELECT CONCAT('session ', ID, ' of ', USER, '@', HOST) FROM information_schema.PROCESSLIST"
    " LEFT JOIN information_schema.INNODB_TRX ON trx_mysql_thread_id = ID"
    " WHERE ID <> CONNECTION_ID() AND (trx_id IS NOT NULL OR DB IN ({0}))"
    " ORDER BY trx_id IS NULL, COALESCE(DB NOT IN ({0}), FALSE), trx_started"
)


class Busy(HadbError):
    """The tables were in use for too long, and nothing was renamed."""


def sorting_last(databases: Collection[str], number: int) -> str:
    """Return the name of a database that is locked after these. The gate is in number 0."""
    return f"{'~' if max(databases) < '~' else chr(0xFFEE)}{_STAGING}_{number}"


def is_sorting_last(name: str) -> bool:
    """Return whether :func:`sorting_last` has made a name."""
    return name[1:].rpartition("_")[0] == _STAGING and name[0] in ("~", chr(0xFFEE))


def beginning(databases: Collection[str]) -> str:
    """Return how the RENAME begins, in the binlog too."""
    return "RENAME TABLE {} TO {}".format(*_gate(databases))


@contextlib.contextmanager
def renaming(socket: str, databases: Collection[str], renames: Sequence[str], wait: int) -> Iterator[None]:
    """Run a block while no client can use the tables of ``databases`` that ``renames`` names, then rename them.

    The block may write to the tables of databases that :func:`sorting_last` has named. Clients queue for up to ``wait``
    seconds before it, while their transactions end.

    Raises :class:`Busy`, or CommandFailed where the server cannot rename a table.
    """
    first, second = _gate(databases)
    with Connection(socket, f"USE {WORK}") as renamer, Connection(socket, f"USE {WORK}") as keeper:
        keeper.rows(
            f"CREATE DATABASE IF NOT EXISTS {identifier(sorting_last(databases, 0))};\n"
            + "".join(f"CREATE TABLE IF NOT EXISTS {one} (id INT PRIMARY KEY);\n" for one in (first, second))
            + f"LOCK TABLES {second} WRITE"
        )
        (session,) = renamer.column("SELECT CONNECTION_ID()")
        renamer.send(", ".join([beginning(databases), *renames]))
        try:
            if _is_locked_within(socket, first, wait):
                yield
                keeper.rows(f"DROP TABLE {second}")
            else:
                # It may have given up by itself.
                keeper.rejection(f"KILL QUERY {session}")
        finally:
            # With the gate still there, this lets the RENAME fail.
            keeper.close()
        try:
            renamer.answer()
        except CommandFailed as error:
            if error.err.startswith((_LOCK_TIMEOUT, _DEADLOCK, _KILLED)):
                raise Busy(error.err) from None
            raise


def require_free(socket: str, tables: Collection[Table], wait: int) -> None:
    """Raise :class:`Busy` where a transaction would keep some tables from being altered."""
    with Connection(socket, f"SET lock_wait_timeout = {wait}") as server:
        try:
            for table in tables:
                server.rows(f"LOCK TABLES {qualified(*table)} WRITE")
        except CommandFailed as error:
            raise Busy(error.err) if error.err.startswith((_LOCK_TIMEOUT, _DEADLOCK)) else error from None


def clients(server: Connection, databases: Collection[str]) -> str:
    """Return who may be using some databases, their own sessions first, and of those the oldest transaction."""
    prepared = [f"the prepared XA transaction {row[-1]!r}" for row in server.rows("XA RECOVER")]
    sessions = server.column(_SESSIONS.format(", ".join(map(text, databases))))
    return first_few([*prepared, *sessions]) or "none that has a transaction"


def _gate(databases: Collection[str]) -> tuple[str, str]:
    database = sorting_last(databases, 0)
    return qualified(database, "gate_1"), qualified(database, "gate_2")


def _is_locked_within(socket: str, table: str, seconds: int) -> bool:
    # MySQL waits a second all the same.
    with Connection(socket, "SET lock_wait_timeout = 0") as probe:
        for _ in waiting.polls(seconds, _LOOK):
            try:
                probe.rows(f"SELECT id FROM {table}")
            except CommandFailed as error:
                if error.err.startswith(_LOCK_TIMEOUT):
                    return True
                raise
    return False
