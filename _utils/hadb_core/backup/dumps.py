"""SQL dumps of some databases: writing one, and loading it into a server."""

from __future__ import annotations

import contextlib
import itertools
import json
import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from hadb_core import files
from hadb_core.backup import room
from hadb_core.database import db_server, db_sql
from hadb_core.effects import db_client
from hadb_core.errors import CommandFailed, HadbError, Refused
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
# With --force the tool goes on after any error of the server, writes its last line, and exits with 2 or 3. Only the
# error's number tells a damaged table from a lost connection (mysqldump.cc: maybe_die, dump_table).
_SERVER_ERRORS = (2, 3)
# The client's own errors; a full disk, no memory, a shutdown, a lock, a kill, a changed table, a timeout.
_PASSING = "20[0-9][0-9]|1021|1037|1041|1053|1114|115[2-9]|116[01]|1205|1213|1317|1412|1927|1969|3024|4031"
_INTERRUPTED = re.compile(rf"\berror:? ({_PASSING})\b|\(({_PASSING})\)$", re.IGNORECASE | re.MULTILINE)
# What the tool says of a view that does not work. It dumps the definition all the same.
_STALE_VIEW = ("(1356)", "(1449)")
_DATABASE, _VIEW, _END = "-- Current Database: ", "-- Final view structure for view ", "-- Dump completed"
_SUMMARY = "-- Dump completed by hadb: "
_WIDEST = 4  # times as long as in a dump is a value in the binlog: `1,` of a BIGINT
_CHUNK = 1 << 20
# The server has taken all of this before, so no limit of a session may refuse it.
_SESSION = (
    f"SET SESSION innodb_strict_mode = OFF, lock_wait_timeout = {LOCK_WAIT},"
    " wait_timeout = 86400, net_read_timeout = 86400 /*M! , max_statement_time = 0 */;\n"
    "SET SESSION foreign_key_checks = 0;\n"
    # The binlog would have each INSERT twice, as text and as rows. MariaDB skips the comment of a MySQL after 5.7.
    "SET SESSION /*M! binlog_annotate_row_events */ /*!80000 binlog_rows_query_log_events */ = OFF;\n"
)
# A row is twice as long in hexadecimal. A function may be older than the server's binlog.
_GLOBALS = {"max_allowed_packet": 1 << 30, "log_bin_trust_function_creators": 1}


class Cost(NamedTuple):
    """The bytes that the load of a dump writes."""

    tables: int
    binlog: int


NO_COST = Cost(0, 0)


class Section(NamedTuple):
    """The part of a dump from an offset to the next section: the statements of a database, or of one ``view``."""

    start: int
    database: str
    view: str = ""


@dataclass
class Dump:
    """A file and what is in it. ``tables`` is the bytes that they took, ``faults`` what could not be read."""

    path: Path
    size: int
    tables: int
    databases: list[str]
    sections: list[Section]
    faults: str
    has_end: bool

    @property
    def cost(self) -> Cost:
        """Rows take no more in the binlog than in their table, unless that is compressed."""
        return Cost(self.tables, max(self.size, min(self.tables, _WIDEST * self.size)))


def write(socket: str, databases: Sequence[str], file: Path) -> list[str]:
    """Dump databases, and return what is damaged and left out. Raises HadbError where the dump was cut off."""
    program = db_client.which(tuple(_OPTIONS_OF))
    file.touch(mode=0o600, exist_ok=False)
    argv = [
        program,
        *_OPTIONS,
        *_OPTIONS_OF[Path(program).name],
        f"--socket={socket}",
        f"--result-file={file}",
    ]
    said = run(
        room.guarded(room.Disk(file.parent)), [*argv, "--databases", "--", *databases], answers=range(256)
    )
    complaints = said.err.strip().splitlines() if said.code else []
    has_reasons = said.code in _SERVER_ERRORS and complaints
    if (said.code and not has_reasons) or _INTERRUPTED.search(said.err) or _END not in files.end(file, 200):
        first, *_ = *filter(_INTERRUPTED.search, complaints), *complaints, f"exit code {said.code}"
        raise Refused(
            f"the dump of {', '.join(databases)} was cut off, so nothing was changed: {first}",
            "run this again; if a damaged table crashes the server, restore the whole backup",
        )
    return [line for line in complaints if not line.endswith(_STALE_VIEW)]


def finish(
    file: Path, databases: Sequence[str], absent: Sequence[str] = (), tables: int = 0, faults: str = ""
) -> None:
    """End a dump with a line that says what it has. It drops those of its databases that are ``absent``."""
    file.touch(mode=0o600)
    with file.open("a", encoding="utf-8") as dump:
        for name in map(db_sql.identifier, absent):
            print(f"{_DATABASE}{name}\nDROP DATABASE IF EXISTS {name};", file=dump)
        print(_SUMMARY + json.dumps({"databases": databases, "tables": tables, "faults": faults}), file=dump)


def read(file: Path) -> Dump:
    """Read the comments that divide a dump, and its last line; up to release 1.1 that is the tool's own."""
    sections: list[Section] = []
    line, is_in_routine, size = "", False, file.stat().st_size
    for offset, start in _line_starts(file):
        # The comments in a routine are its author's.
        is_in_routine = start == b"DELIMITER ;;\n" or (is_in_routine and start != b"DELIMITER ;\n")
        line = start.decode(errors="replace").rstrip() if start.startswith(b"-- ") else ""
        if line.startswith(_DATABASE) and not is_in_routine:
            sections.append(Section(offset, line.removeprefix(_DATABASE)[1:-1].replace("``", "`")))
        elif line.startswith(_VIEW) and not is_in_routine:
            sections.append(Section(offset, sections[-1].database, line.removeprefix(_VIEW)))
    summary = json.loads(line.removeprefix(_SUMMARY)) if line.startswith(_SUMMARY) else {}
    databases = summary.get("databases") or list(dict.fromkeys(one.database for one in sections))
    sections = [one for one in sections if one.database in databases]
    return Dump(
        file,
        size,
        summary.get("tables", size),
        databases,
        sections,
        summary.get("faults", ""),
        line.startswith(_END),
    )


def load(run_all: RunAll, dump: Dump, socket: str, disk: room.Disk) -> list[str]:
    """Replace the databases of a dump, and return the views that the server cannot create.

    Raises HadbError with the server's words at any other error, and before the server's ``disk`` is full.
    """
    client = _client(socket)
    header, *parts = itertools.starmap(
        range, itertools.pairwise([0, *(one.start for one in dump.sections), dump.size])
    )
    skipped = []
    with _permissive(run_all, socket):
        # All at first: the load needs their room.
        _feed(
            client, "".join(f"DROP DATABASE IF EXISTS {db_sql.identifier(one)};\n" for one in dump.databases)
        )
        for section, part in zip(dump.sections, parts, strict=True):
            database = db_sql.identifier(section.database)
            try:
                _feed(
                    client,
                    f"USE {database};\n" if section.view else "",
                    _chunks(dump.path, disk, header, part),
                )
            except HadbError as error:
                # A view may need a table of another database, which must not cost the rows of this one.
                if not section.view or not str(error).startswith("ERROR") or _INTERRUPTED.search(str(error)):
                    raise
                skipped.append(f"{database}.{section.view}")
    return skipped


def execute(socket: str, statements: str) -> None:
    """Run statements as a load does: their comments reach the server."""
    _feed(_client(socket), statements)


def _client(socket: str) -> list[str]:
    return [*db_server.local_client(db_client.program(), socket), "--max-allowed-packet=1G", "--comments"]


def _feed(client: list[str], statements: str, more: Iterable[bytes] = ()) -> None:
    try:
        with feeding(client) as session:
            session.write(f"{_SESSION}{statements}".encode())
            session.writelines(more)
    except CommandFailed as error:
        raise HadbError(db_server.said(error.err)) from None


def _chunks(dump: Path, disk: room.Disk, *parts: range) -> Iterator[bytes]:
    """Yield parts of a dump as long as there is room. A row lands only at the end of its line, in table and binlog."""
    in_line = 0
    with dump.open("rb") as file:
        for part in parts:
            file.seek(part.start)
            for offset in part[::_CHUNK]:
                disk.require(2 * in_line)
                yield (chunk := file.read(min(_CHUNK, part.stop - offset)))
                in_line = 0 if b"\n" in chunk else in_line + len(chunk)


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
