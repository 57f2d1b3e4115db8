"""Giving the rows in a binlog to tables of the same name in another database, as BINLOG statements.

A row event has the bytes of each value as the server stores them. No type needs a text form, which would round a FLOAT.
"""

from __future__ import annotations

import base64
import itertools
import struct
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import NamedTuple

from hadb_core.backup.servers.connection import Connection, Table
from hadb_core.backup.store import binlog, room
from hadb_core.backup.store.binlog import Segment
from hadb_core.errors import HadbError

_TABLE_MAP, _COMPRESSED_TRANSACTION = 19, 40
_INSERTS = (23, 30, 166, 169)
_ROWS = (*_INSERTS, 24, 25, 31, 32, 39, 167, 168, 170, 171)
_ID, _FLAGS = slice(0, 6), slice(6, 8)  # of a table map's or row event's body
_ENDS_STATEMENT, _WITHOUT_UNIQUE_CHECKS = 1, 4
_STATEMENT, _TRANSACTION = 1 << 20, 8 << 20  # bytes, after which one ends


class Rows(NamedTuple):
    """A row event, with the body of its table's map."""

    table: Table
    kind: int
    table_map: bytes
    body: bytes

    @property
    def only_inserts(self) -> bool:
        """Whether it can set off no foreign key's action."""
        return self.kind in _INSERTS


class Query(NamedTuple):
    """A statement, and the database that its session was in."""

    database: str
    text: str


def read(segment: Segment, is_wanted: Callable[[Table], bool]) -> Iterator[Rows | Query | None]:
    """Yield the rows of some tables and all statements in a segment, and ``None`` where a transaction begins."""
    maps: dict[bytes, tuple[Table, bytes] | None] = {}
    for event in binlog.events(segment, whole=True):
        if event.kind == _TABLE_MAP:
            table = _names(event.body)[0]
            maps[event.body[_ID]] = (table, event.body) if is_wanted(table) else None
        elif event.kind in _ROWS and (mapped := maps.get(event.body[_ID])):
            yield Rows(mapped[0], event.kind, mapped[1], event.body)
        elif query := event.query:
            yield Query(*query)
        elif event.opens_transaction:
            yield None
        elif event.kind == _COMPRESSED_TRANSACTION:
            raise HadbError("hadb cannot read the commits that binlog_transaction_compression has packed")


class Writer:
    """Writes rows to a server, which logs them as its own.

    disk
        Its volume.
    """

    def __init__(self, server: Connection, disk: room.Disk) -> None:
        # A row event may be larger than any statement of its client. A session keeps the limit that it began with.
        with Connection(server.socket) as admin, admin.raised("max_allowed_packet", 1 << 30):
            self._server_id = int(server.column("SELECT @@server_id")[0])
        self._server, self._disk = server, disk

    def write(
        self,
        head: bytes,
        events: Iterable[Rows],
        schemas: Mapping[str, str],
        engines: Mapping[Table, str],
        count: Callable[[int], object] = int,
    ) -> None:
        """Write the events of a binlog that begins with ``head``; ``schemas`` says where each database's go.

        engines
            Of the tables there. With GTIDs, MySQL allows no transaction on InnoDB's and others.

        Raises CommandFailed, and ``room.Full`` before the volume is.
        """
        for _, runs in itertools.groupby(
            _runs(events), lambda run: engines[Table(schemas[run[0].table.database], run[0].table.name)]
        ):
            batch: list[str] = []
            size = 0
            for run in runs:
                batch.append(_binlog(b"".join(self._packed(run, schemas, head))))
                size += sum(len(one.body) for one in run)
                if size >= _TRANSACTION:
                    self._commit(head, batch, size)
                    count(size)
                    batch, size = [], 0
            if batch:
                self._commit(head, batch, size)
                count(size)

    def _commit(self, head: bytes, batch: list[str], size: int) -> None:
        # The table, its indexes and the binlog.
        self._disk.require(3 * size)
        # After a binlog's first event MySQL expects its GTIDs too.
        opening = f"{_binlog(head[4:])};\nSET autocommit = 1 /*!80000 , gtid_next = AUTOMATIC */;\nBEGIN"
        self._server.rows(";\n".join([opening, *batch, "SET timestamp = DEFAULT", "COMMIT"]))

    def _packed(self, run: list[Rows], schemas: Mapping[str, str], head: bytes) -> Iterator[bytes]:
        """Yield the events of one statement."""
        (database, _), after_database = _names(run[0].table_map)
        name = schemas[database].encode()
        bodies = [(_TABLE_MAP, run[0].table_map[:8] + bytes([len(name)]) + name + b"\0" + after_database)]
        for one in run:
            flags = _flags(one) | (_ENDS_STATEMENT if one is run[-1] else 0)
            bodies.append((one.kind, one.body[_ID] + struct.pack("<H", flags) + one.body[8:]))
        for kind, body in bodies:
            # With the time of their origin they would look like commits under a wrong clock.
            yield binlog.packed(head, int(time.time()), kind, self._server_id, body)


def _runs(events: Iterable[Rows]) -> Iterator[list[Rows]]:
    """Yield the events that can be one statement: the server takes table and flags from its first."""
    run: list[Rows] = []
    size = 0
    for one in events:
        if run and (size > _STATEMENT or _manner(one) != _manner(run[0])):
            yield run
            run, size = [], 0
        run.append(one)
        size += len(one.body)
    if run:
        yield run


def _manner(event: Rows) -> tuple[bytes, int, int]:
    return event.table_map, event.kind, _flags(event)


def _flags(event: Rows) -> int:
    # Without those checks MariaDB fills an empty table in bulk, and a later event would not find its row.
    return int.from_bytes(event.body[_FLAGS], "little") & ~(_ENDS_STATEMENT | _WITHOUT_UNIQUE_CHECKS)


def _names(table_map: bytes) -> tuple[Table, bytes]:
    """Return a map's table, and what follows the name of its database. Each name has a length and ends with NUL."""
    database, rest = table_map[9 : 9 + table_map[8]], table_map[10 + table_map[8] :]
    return Table(database.decode(), rest[1 : 1 + rest[0]].decode()), rest


def _binlog(events: bytes) -> str:
    return f"BINLOG '{base64.b64encode(events).decode()}'"
