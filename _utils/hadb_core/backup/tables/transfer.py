"""Copying a set of databases from the trial server to the live one, beside its own tables.

The trial server inserts each table into an empty twin, and its binlog of that gives the live server the rows.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from hadb_core.backup.servers import trial
from hadb_core.backup.servers.connection import Connection, Table, qualified
from hadb_core.backup.store import binlog, progress, room
from hadb_core.backup.tables import creation, definitions, kept, row_events
from hadb_core.backup.tables.creation import RESTORE_EVERYTHING, TWINS
from hadb_core.database.db_sql import identifier, text
from hadb_core.errors import Refused
from hadb_core.findings import first_few

_LOG = "hadb-rows"
OPTIONS = (
    f"--log-bin={_LOG}",
    f"--log-bin-index={_LOG}.index",
    "--log-slave-updates=OFF",
    "--binlog-format=ROW",
    "--binlog-row-image=FULL",
    "--sync-binlog=0",
    "--max-binlog-size=64M",
    f"--max-binlog-cache-size={1 << 62}",
    f"--max-binlog-stmt-cache-size={1 << 62}",
    "--log-bin-trust-function-creators",
    "--loose-log-bin-compress=OFF",
    "--loose-binlog-transaction-compression=OFF",
    "--loose-secure-timestamp=NO",
)
"""What the trial server needs for it."""
UNLOGGED = "SET sql_log_bin = 0"
# Their rows are elsewhere, or end with the server.
_WITHOUT_ROWS = ("MEMORY", "BLACKHOLE", "MRG_MYISAM", "FEDERATED", "CONNECT", "SPIDER", "SPHINX", "OQGRAPH")
_PERIOD = ("ROW START", "ROW END")


class _Source(NamedTuple):
    """A table of the trial server, with the statements that fill its twin and that sum up its values.

    ``insert`` is empty if it has no rows of its own.
    """

    table: Table
    shown_as: str
    engine: str
    insert: str
    digest: str


def copy(
    source: Connection,
    records: Sequence[kept.Record],
    place: room.Disk,
    live: Connection,
    writer: row_events.Writer,
    tell: progress.Tell,
) -> dict[Table, str]:
    """Give the live server a set of the trial server in a ``place``; return the engine of each table with rows.

    Raises Refused unless every table is the same afterwards.
    """
    tables = [one for record in records for one in _sources(source, record)]
    meter = progress.Meter(
        tell, "Loading", sum(room.length(one) for one in place.path.glob("@*hadb_restore_*"))
    )
    source.rows(f"CREATE DATABASE {TWINS}")
    for record in records:
        live.rows(f"CREATE DATABASE IF NOT EXISTS {identifier(record.schema)}")
        kept.write(live, record)
    log, keys = _Log(place.path), definitions.foreign_keys(source)
    for one in tables:
        schema, name = one.table
        create = creation.statements(source, one.table, keys)
        live.rows(f"USE {identifier(schema)};\n{create}")
        if clauses := ", ".join(creation.exact_defaults(source, one.table, one.shown_as)):
            live.rows(f"ALTER TABLE {identifier(name)} {clauses}")
        if not one.insert:
            continue
        with room.watched([place], trial.discard):
            # A generated column may depend on the server's time zone.
            logged = (
                f"SET sql_log_bin = 1, time_zone = DEFAULT;\n{one.insert};\n{UNLOGGED}, time_zone = '+00:00'"
            )
            source.rows(f"USE {TWINS};\n{create};\n{logged};\nDROP TABLE {identifier(name)}")
        for segment in log.new_segments():
            events = row_events.read(segment, lambda table: table.database == TWINS)
            rows = (event for event in events if isinstance(event, row_events.Rows))
            writer.write(binlog.head(segment.path), rows, {TWINS: schema}, {one.table: one.engine}, meter.add)
    filled = [one for one in tables if one.insert]
    _refuse_different(source, live, filled)
    return {one.table: one.engine for one in filled}


class _Log:
    """The trial server's binlog, of which what has been read is removed."""

    def __init__(self, place: Path) -> None:
        self._place, self._offset = place, 0

    def new_segments(self) -> Iterator[binlog.Segment]:
        logs = sorted(self._place.glob(f"{_LOG}.*[0-9]"))
        for path in logs:
            end = path.stat().st_size
            yield binlog.Segment(path, self._offset, end)
            self._offset = end if path == logs[-1] else 0
            if path != logs[-1]:
                path.unlink()


def _sources(source: Connection, record: kept.Record) -> Iterator[_Source]:
    of_schema = f"WHERE TABLE_SCHEMA = {text(record.schema)}"
    kinds = source.rows(f"SELECT TABLE_NAME, TABLE_TYPE, ENGINE FROM information_schema.TABLES {of_schema}")
    columns: dict[str, list[list[str]]] = {}
    for table, *column in source.rows(
        "SELECT TABLE_NAME, COLUMN_NAME, DATA_TYPE, COALESCE(GENERATION_EXPRESSION, ''), EXTRA"
        f" FROM information_schema.COLUMNS {of_schema}"
    ):
        columns.setdefault(table, []).append(column)
    for table, kind, engine in (row for row in kinds if row[0] != kept.RECORD):
        shown_as, own = qualified(record.database, table), columns.get(table, [])
        names = [name for name, _, expression, _ in own if expression in ("", *_PERIOD)]
        period = [data_type for _, data_type, expression, _ in own if expression in _PERIOD]
        if "bigint" in period:
            raise Refused(
                f"the history of {shown_as} goes by transaction ids, which no statement can write",
                "restore everything, without `database`; `salt-run hadb.copy` shows the table as it was",
            )
        before, history = "", ""
        if kind == "SYSTEM VERSIONED":
            before, history = "SET system_versioning_insert_history = 1;\n", " FOR SYSTEM_TIME ALL"
            names += [] if period else ["row_start", "row_end"]
        listed, original = ", ".join(map(identifier, names)), qualified(record.schema, table)
        insert = (
            f"{before}INSERT INTO {identifier(table)} ({listed}) SELECT {listed} FROM {original}{history}"
        )
        stored = [identifier(name) for name, *_, extra in own if "VIRTUAL" not in extra]
        values = ", ".join(f"COALESCE(CRC32(CAST({name} AS BINARY)), '')" for name in stored)
        digest = f"SELECT COUNT(*), SUM(CRC32(CONCAT_WS(',', {values}))) FROM {original}{history}"
        has_rows = engine.upper() not in _WITHOUT_ROWS
        yield _Source(Table(record.schema, table), shown_as, engine, insert if has_rows else "", digest)


def _refuse_different(source: Connection, live: Connection, tables: Sequence[_Source]) -> None:
    if not tables:
        return
    for server in (source, live):
        server.send(f"CHECKSUM TABLE {', '.join(one.table.sql for one in tables)} EXTENDED")
    sums = zip(tables, source.answer(), live.answer(), strict=True)
    # Equal tables have other checksums where they have a virtual column, or one has MariaDB's old format of times.
    doubtful = [one for one, there, here in sums if here != there or here[1] == "NULL"]
    if other := [one.shown_as for one in doubtful if source.rows(one.digest) != live.rows(one.digest)]:
        raise Refused(
            f"{first_few(other)} would not have the values of the backup",
            RESTORE_EVERYTHING,
        )
