"""The safety dumps of releases up to 1.3: what some databases were before a restore replaced them."""

from __future__ import annotations

import itertools
import json
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

from hadb_core.backup.servers import connection, trial
from hadb_core.backup.store import room
from hadb_core.database import db_server, db_sql
from hadb_core.effects import db_client
from hadb_core.effects.unfinished import INCOMPLETE
from hadb_core.errors import CommandFailed, HadbError, Refused
from hadb_core.process import feeding

_DATABASE, _VIEW, _END = "-- Current Database: ", "-- Final view structure for view ", "-- Dump completed"
_SUMMARY = "-- Dump completed by hadb: "
_CHUNK = 1 << 20
# A server has taken all of this before.
_SESSION = "SET sql_log_bin = 0, innodb_strict_mode = OFF, foreign_key_checks = 0;\n"


class Section(NamedTuple):
    """The part of a dump from an offset to the next section: the statements of a database, or of one ``view``."""

    start: int
    database: str
    view: str = ""


class Dump(NamedTuple):
    """A file and what is in it. ``faults`` is what could not be read."""

    path: Path
    databases: list[str]
    sections: list[Section]
    faults: str
    has_end: bool

    @property
    def shortcoming(self) -> str:
        """Why it lacks data, ``""`` where it is whole."""
        # Up to release 1.1 only this directory told of faults.
        if (copies := self.path.with_suffix(".files")).exists():
            unread = self.faults or "damaged tables, or a lost connection"
            return f"{self.path} lacks what could not be read ({unread}); the old files are in {copies}"
        if self.faults:
            return f"{self.path} lacks what could not be read ({self.faults})"
        if self.path.name.endswith(INCOMPLETE):
            return f"{self.path} has what an unfinished restore had left"
        return "" if self.has_end else f"{self.path} is cut off"


def named(directory: Path, name: str) -> Dump:
    """Return the safety dump of a name. Raises Refused for any other name."""
    saved = sorted(directory.glob("*-before-*.sql"), key=lambda path: path.name.rpartition("-before-")[2])
    for path in saved:
        if name in (path.name, str(path)):
            if not (dump := _read(path)).databases:
                raise Refused(f"{path} holds no database", "name another dump, or restore a backup")
            return dump
    raise Refused(
        f"{directory} has no dump {name} of replaced databases",
        (f"name one, such as {saved[-1].name}" if saved else "leave the name out to undo a whole restore")
        + "; if each node has its own backup directory, copy the dump from the other node",
    )


def load(dump: Dump, disk: room.Disk) -> list[str]:
    """Replace a dump's databases on the trial server, and return a warning for each view that it cannot create.

    Raises HadbError with the server's words at any other error, and before the server's ``disk`` is full.
    """
    starts = [0, *(one.start for one in dump.sections), dump.path.stat().st_size]
    header, *parts = itertools.starmap(range, itertools.pairwise(starts))
    warnings = []
    _feed("".join(f"DROP DATABASE IF EXISTS {db_sql.identifier(one)};\n" for one in dump.databases))
    for section, part in zip(dump.sections, parts, strict=True):
        database = db_sql.identifier(section.database)
        try:
            _feed(f"USE {database};\n" if section.view else "", _chunks(dump.path, disk, header, part))
        except HadbError as error:
            # A view may need a table of another database, which must not cost the rows of this one.
            if not section.view or connection.is_passing(str(error)):
                raise
            warnings.append(f"VIEW {database}.{section.view} is left out: {error}")
    return warnings


def _read(file: Path) -> Dump:
    """Read the comments that divide a dump, and its last line; up to release 1.1 that is the tool's own."""
    sections: list[Section] = []
    line, is_in_routine = "", False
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
    return Dump(file, databases, sections, summary.get("faults", ""), line.startswith(_END))


def _feed(statements: str, more: Iterable[bytes] = ()) -> None:
    client = [
        *db_server.local_client(db_client.program(), trial.SOCKET),
        "--max-allowed-packet=1G",
        "--comments",
    ]
    try:
        with feeding(client) as session:
            session.write(f"{_SESSION}{statements}".encode())
            session.writelines(more)
    except CommandFailed as error:
        raise HadbError(db_server.said(error.err)) from None


def _chunks(dump: Path, disk: room.Disk, *parts: range) -> Iterator[bytes]:
    """Yield parts of a dump as long as there is room."""
    with dump.open("rb") as file:
        for part in parts:
            file.seek(part.start)
            while piece := file.readline(min(_CHUNK, part.stop - file.tell())):
                disk.require()
                # The lock leaves out the sequence that a default may name.
                if not (piece.startswith(b"LOCK TABLES `") and piece.endswith(b"` WRITE;\n")):
                    yield piece


def _line_starts(dump: Path) -> Iterator[tuple[int, bytes]]:
    """Yield the offset and the beginning of each line; one line may have a gigabyte."""
    offset, is_start = 0, True
    with dump.open("rb") as file:
        while piece := file.readline(_CHUNK):
            if is_start:
                yield offset, piece
            offset, is_start = offset + len(piece), piece.endswith(b"\n")
