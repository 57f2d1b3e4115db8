"""Tables that the server's own means leave out of a copy, and how they get into it.

MySQL's clone carries only InnoDB. mariadb-backup passes over an Aria table with a directory of its own, and fails at
a backquote in the name of a table that is not InnoDB's.

After that copy, their files are copied while their writers wait, at a known position of the binlog. The trial server
then replays the few commits up to there, so that all tables are of the same moment.
"""

from __future__ import annotations

import contextlib
import os
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from hadb_core import untrusted
from hadb_core.backup.servers import trial
from hadb_core.backup.servers.connection import Table
from hadb_core.backup.store import omissions, room
from hadb_core.database import db_facts, db_server, db_sql
from hadb_core.database.db_backup_guard import BLOCKED
from hadb_core.database.db_processes import TABLE_LOCK
from hadb_core.effects import db_client
from hadb_core.effects.db_session import DbSession
from hadb_core.errors import CommandFailed, HadbError
from hadb_core.process import ANY_ANSWER, RunAll, run

_OF_ARIA = (".MAI", ".MAD")
_OF_ROWS = (".MYI", ".MYD", ".MRG", ".CSM", ".CSV", ".ARM", ".ARZ", *_OF_ARIA)
_OF_MYSQL_ITSELF = ("performance_schema/", "mysql/general_log", "mysql/slow_log")
_TABLES = (
    "SELECT JSON_OBJECT('database', TABLE_SCHEMA, 'name', TABLE_NAME /*M! , 'file', CONCAT("
    "HEX(CONVERT(TABLE_SCHEMA USING filename)), HEX('/'), HEX(CONVERT(TABLE_NAME USING filename))) */)"
    " FROM information_schema.TABLES WHERE ENGINE IN ('MyISAM', 'MRG_MyISAM', 'CSV', 'ARCHIVE', 'Aria')"
    " AND NOT (TABLE_SCHEMA = 'mysql' AND TABLE_NAME IN ('general_log', 'slow_log'));\n"
)
# Where a share holds this process, the server ends the idle session, and its lock with it.
_PATIENCE = f"SET SESSION lock_wait_timeout = 2, wait_timeout = {BLOCKED};\n"
_WAITING = (
    f"SELECT ID FROM information_schema.PROCESSLIST WHERE STATE = '{TABLE_LOCK}' AND TIME >= {BLOCKED};\n"
)
_TRIES, _PAUSE = 10, 2  # s in which the clients that have queued behind a try go on
_LOOK = 0.5  # s
_CHUNK = 1 << 20
_AT_REST = 2  # s; a file that was written more recently may be written again within one tick of its clock


class _Unlocked(HadbError):
    """The session that locks the tables has ended, or has not got them."""


class Source(NamedTuple):
    """A running server, and the names that mariadb-backup was told to leave out; ``None`` with MySQL."""

    socket: str
    datadir: Path
    left_out: Collection[str] | None = None

    def tables(self, run_all: RunAll) -> set[Table]:
        """Return the tables whose files hadb has to copy."""
        if self.left_out is not None and not self.left_out:
            return set()
        return {
            Table(row["database"], row["name"])
            for row in db_client.query(run_all, _TABLES, self.socket)
            if self.left_out is None or bytes.fromhex(row["file"]).decode() in self.left_out
        }

    def files(self) -> list[str]:
        """Return the files of these tables, as in ``shop/sold.MYD``."""
        paths = {f"{path.parent.name}/{path.name}": path for path in self.datadir.glob("*/*")}
        if self.left_out is None:
            names = (name for name, path in paths.items() if path.suffix in (*_OF_ROWS, ".sdi"))
            return [name for name in names if not name.startswith(_OF_MYSQL_ITSELF) and "/#sql" not in name]
        ours = {_table_of(path) for path in paths.values() if path.suffix in _OF_ROWS} & {*self.left_out}
        kinds = (*_OF_ROWS, ".frm", ".par", ".TRG")
        return [name for name, path in paths.items() if path.suffix in kinds and _table_of(path) in ours]


def beyond_mariadb_backup(datadir: Path) -> set[str]:
    """Return the names, such as ``shop/sold``, of the tables that mariadb-backup cannot copy."""
    return {
        name
        # Nearly all files are InnoDB's, whose extensions have small letters.
        for path in datadir.glob("*/*.[A-Z]*")
        if path.suffix in _OF_ROWS
        for name in [_table_of(path)]
        if "@0060" in name or "`" in name or (path.suffix in _OF_ARIA and path.is_symlink())
    }


def take(run_all: RunAll, source: Source, target: room.Disk) -> tuple[set[Table], list[str]]:
    """Copy the files into a directory. Return their tables, and the binlog's name and offset if there is one."""
    # So that writers wait only for the files that are in use.
    early = {name: _stamp(source.datadir / name) for name in source.files()}
    early = {name: stamp for name, stamp in early.items() if stamp and stamp[0] < time.time() - _AT_REST}
    for name in early:
        _copy(source.datadir, name, target, lambda: None)
    for _ in range(_TRIES):
        with contextlib.closing(_Session(source.socket)) as session:
            try:
                tables, position, names = _lock(run_all, source, session)
            except _Unlocked as error:
                why = str(error)
            else:
                for name in early.keys() - names:
                    (target.path / name).unlink(missing_ok=True)
                for name in names:
                    if name not in early or early[name] != _stamp(source.datadir / name):
                        _copy(source.datadir, name, target, session.give_way)
                # It answers only if it has had the lock all the time.
                session.ask("UNLOCK TABLES;\n")
                return tables, position
        time.sleep(_PAUSE)
    raise HadbError(
        f"{_TRIES} tries to lock the tables that are not InnoDB's have failed: {why}; "
        "`SHOW PROCESSLIST` on the active node shows who uses them"
    )


def put(run_all: RunAll, taken: Path, copy: Path) -> None:
    """Move the files into a copy from which no server runs."""
    if trial.flavour() == "mysql":
        # An empty table of the clone must not pass for one whose file the server has lost.
        for name in Source("", copy).files():
            (copy / name).unlink()
    for path in taken.glob("*/*.MAI"):
        # Under the lock the server writes a table's pages, but not its header, so one that was in use is rebuilt.
        # And the pages refer to a later place in Aria's log than the copy has. Of a damaged table the check tells.
        for work in (["--fast", "--force", f"--tmpdir={taken}"], ["--zerofill"]):
            argv = ["aria_chk", "--no-defaults", "--ignore-control-file", *work, str(path)]
            run(run_all, argv, answers=ANY_ANSWER, timeout=None)
    for path in taken.glob("*/*"):
        if (copy / path.parent.name).is_dir():
            path.replace(copy / path.relative_to(taken))


def _table_of(path: Path) -> str:
    return f"{path.parent.name}/{path.name.partition('.')[0].partition('#P#')[0]}"


def _lock(run_all: RunAll, source: Source, session: _Session) -> tuple[set[Table], list[str], list[str]]:
    """Hold the writers of the tables; return those, the binlog's position and the files."""
    status = omissions.binlog_status(db_client.query(run_all, db_facts.HEALTH, source.socket)[0]["version"])
    tables = source.tables(run_all)
    # Nobody can write a table that does not open, and it would fail the lock of all.
    sound = _opening(run_all, source.socket, sorted(tables))
    lock = f"FLUSH TABLES {', '.join(one.sql for one in sound)} WITH READ LOCK;\n" if sound else ""
    position = next(iter(session.ask(db_sql.PREAMBLE + _PATIENCE + lock + status)), [])[:2]
    names = source.files()
    if source.tables(run_all) != tables or _opening(run_all, source.socket, sorted(tables.difference(sound))):
        raise _Unlocked("such tables are created and dropped all the time")
    return tables, position, names


def _opening(run_all: RunAll, socket: str, tables: Sequence[Table]) -> list[Table]:
    asked = "".join(f"SELECT {at} + COUNT(*) FROM {one.sql} WHERE FALSE;\n" for at, one in enumerate(tables))
    client = [*db_server.local_client(db_client.program(), socket), "--force"]
    done = run(run_all, client, stdin=f"{asked}SELECT 'done';\n", answers=(0, 1))
    *opened, last = done.out.split() or [""]
    if last != "done":
        raise HadbError(f"cannot tell which tables open: {db_server.said(done.err)}")
    return [tables[int(at)] for at in opened]


def _stamp(path: Path) -> tuple[float, int, int] | None:
    """Return what changes with each write to a file; nothing for one that is gone."""
    with contextlib.suppress(FileNotFoundError):
        status = path.stat()
        return status.st_ctime, status.st_ino, status.st_size
    return None


def _copy(datadir: Path, name: str, target: room.Disk, between: Callable[[], None]) -> None:
    copy = target.path / name
    copy.parent.mkdir(mode=0o700, exist_ok=True)
    try:
        with copy.open("wb") as writer:
            os.fchmod(writer.fileno(), 0o640)
            for chunk in _chunks(datadir / name, datadir.stat().st_uid):
                target.require(len(chunk))
                writer.write(chunk)
                between()
    except (FileNotFoundError, untrusted.Unsafe):
        # The table was dropped, or is damaged, which the check of the copy tells.
        copy.unlink()
    between()


def _chunks(path: Path, owner: int) -> Iterator[bytes]:
    offset = 0
    while True:
        # Closed before each write: a share that hangs must not keep a file of the volume open.
        with untrusted.opened(path.resolve()) as file:
            if path.is_symlink() and os.fstat(file.fileno()).st_uid != owner:
                raise untrusted.Unsafe(f"{path} is a link to a file that is not the server's")
            chunk = os.pread(file.fileno(), _CHUNK, offset)
        if not chunk:
            return
        offset += len(chunk)
        yield chunk


class _Session(DbSession):
    """The one that holds the lock."""

    def __init__(self, socket: str) -> None:
        super().__init__(socket)
        self._began = self._asked = time.monotonic()

    def ask(self, sql: str) -> list[list[str]]:
        """Return the rows of statements. Raises where the session has ended."""
        try:
            rows = self.rows(sql.removesuffix(";\n"))
        except CommandFailed as error:
            stalled = f"the copy has made no progress for {BLOCKED} s under a lock, as when the share hangs"
            raise _Unlocked(stalled if time.monotonic() - self._asked > BLOCKED else error.err) from None
        self._asked = time.monotonic()
        return rows

    def give_way(self) -> None:
        """Keep the session alive. Raises when a client has waited too long."""
        now = time.monotonic()
        if now - self._asked > _LOOK and self.ask(_WAITING) and now - self._began > BLOCKED:
            raise HadbError(
                f"clients have waited {BLOCKED} s for the backup's lock: the share is too slow for the tables "
                "that they write and that are not InnoDB's; `ALTER TABLE ... ENGINE=InnoDB` needs no such lock"
            )
