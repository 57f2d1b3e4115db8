"""SQL dumps of some databases: writing one, and loading it into a server."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from hadb_core import files
from hadb_core.backup import trial
from hadb_core.database import db_server
from hadb_core.effects import db_client
from hadb_core.errors import CommandFailed, HadbError
from hadb_core.process import RunAll, feeding, run

LOCK_WAIT = 5  # s; clients queue behind a statement that waits for a table
_OPTIONS = (
    "--no-defaults",
    "--user=root",
    "--max-allowed-packet=1G",
    "--single-transaction",
    "--quick",
    "--hex-blob",
    "--routines",
    "--events",
    "--triggers",
    "--add-drop-database",
    "--force",
)
# MySQL would have the server take transactions for done that it has not seen.
_OPTIONS_OF = {"mariadb-dump": ("--dump-history", "--skip-ssl"), "mysqldump": ("--set-gtid-purged=OFF",)}
_ROWS_UNREADABLE = 3  # the tool's exit code
# What the tool says of a view that does not work. It dumps the definition all the same.
_STALE_VIEW = ("(1356)", "(1449)")
_DATABASE, _VIEW = b"-- Current Database: ", b"-- Final view structure for view "
_CHUNK = 1 << 20
# The server has taken all of this before, so no limit of a session may refuse it.
_SESSION = (
    f"SET SESSION innodb_strict_mode = OFF, lock_wait_timeout = {LOCK_WAIT},"
    " wait_timeout = 86400, net_read_timeout = 86400 /*M! , max_statement_time = 0 */;\n"
)
# A row is twice as long in hexadecimal. A function may be older than the server's binlog.
_GLOBALS = {"max_allowed_packet": 1 << 30, "log_bin_trust_function_creators": 1}


@dataclass
class Dump:
    """A file and what is in it, named as in SQL. Its views come last, from offset ``views_at`` on."""

    path: Path
    databases: list[str] = field(default_factory=list)
    views: list[str] = field(default_factory=list)
    header_size: int = 0
    views_at: int = 0


def write(run_all: RunAll, socket: str, databases: Sequence[str], file: Path) -> list[str]:
    """Dump databases as far as they can be read, and return what could not."""
    program = db_client.which(tuple(_OPTIONS_OF))
    file.touch(mode=0o600, exist_ok=False)
    argv = [
        program,
        *_OPTIONS,
        *_OPTIONS_OF[Path(program).name],
        f"--socket={socket}",
        f"--result-file={file}",
    ]
    said = run(run_all, [*argv, "--databases", "--", *databases], answers=range(256), timeout=None)
    if "-- Dump completed" not in files.end(file, 200) and said.code != _ROWS_UNREADABLE:
        file.unlink()
        raise CommandFailed(argv, said.code, err=said.err)
    complaints = said.err.strip().splitlines() if said.code else []
    return [line for line in complaints if not line.endswith(_STALE_VIEW)]


def read(file: Path) -> Dump:
    """Read the comments by which the tool divides a dump."""
    found, database, section = Dump(file, views_at=file.stat().st_size), "", 0
    for offset, line in _line_starts(file):
        if line.startswith(_DATABASE):
            database, section = line.removeprefix(_DATABASE).decode().strip(), offset
            found.header_size = found.header_size or offset
            found.databases += [] if database in found.databases else [database]
        elif line.startswith(_VIEW):
            found.views_at = min(found.views_at, section)
            found.views.append(f"{database}.{line.removeprefix(_VIEW).decode().strip()}")
    return found


def load(run_all: RunAll, dump: Dump, socket: str) -> list[str]:
    """Replace the databases of a dump, and return the views that the server cannot create.

    Raises HadbError with the server's words at any other error.
    """
    client = [*db_server.local_client(db_client.program(), socket), "--max-allowed-packet=1G", "--comments"]
    with _permissive(run_all, socket):
        _feed(client, dump.path, range(dump.views_at))
        if not dump.views:
            return []
        # A view may need a table of another database, which must not cost the rows of this one.
        with contextlib.suppress(HadbError):
            _feed(
                [*client, "--force"],
                dump.path,
                range(dump.header_size),
                range(dump.views_at, dump.path.stat().st_size),
            )
    there = {name for names in trial.tables(run_all, socket).values() for name in names}
    return [name for name in dump.views if name not in there]


def _feed(client: list[str], dump: Path, *parts: range) -> None:
    try:
        with dump.open("rb") as statements, feeding(client) as session:
            session.write(_SESSION.encode())
            for part in parts:
                statements.seek(part.start)
                for offset in part[::_CHUNK]:
                    session.write(statements.read(min(_CHUNK, part.stop - offset)))
    except CommandFailed as error:
        raise HadbError(db_server.said(error.err)) from None


def _line_starts(dump: Path) -> Iterator[tuple[int, bytes]]:
    """Yield the offset and the beginning of each line; one line may have a gigabyte."""
    offset, is_start = 0, True
    with dump.open("rb") as file:
        while piece := file.readline(_CHUNK):
            if is_start:
                yield offset, piece
            offset, is_start = offset + len(piece), piece.endswith(b"\n")


@contextlib.contextmanager
def _permissive(run_all: RunAll, socket: str) -> Iterator[None]:
    """Raise the limits that a session cannot raise for itself."""

    def assign(values: dict[str, int]) -> None:
        sql = "".join(f"SET GLOBAL {name} = {int(value)};\n" for name, value in values.items())
        db_client.execute(run_all, sql, socket)

    asked = ", ".join(f"'{name}', @@GLOBAL.{name} + 0" for name in _GLOBALS)
    (before,) = db_client.query(run_all, f"SELECT JSON_OBJECT({asked});\n", socket)
    assign(_GLOBALS)
    try:
        yield
    finally:
        # A server that has ended has forgotten them, and the load's own error says more.
        with contextlib.suppress(CommandFailed):
            assign(before)
