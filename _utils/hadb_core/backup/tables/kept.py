"""Databases that are set aside: those that a restore has replaced, and those that it is about to put in place.

Each is a database of the server under another name, called its schema here. It has the tables themselves, and one more
with the record of what could not move with them. So backups, replicas and replays have all that an undo needs.
"""

from __future__ import annotations

import contextlib
import itertools
import json
import re
import time
import urllib.parse
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from hadb_core.backup.servers.connection import Connection, Table, qualified
from hadb_core.backup.store import room, timelines
from hadb_core.backup.tables.definitions import Definition, ForeignKey
from hadb_core.database.db_sql import LONGEST_IDENTIFIER, identifier
from hadb_core.effects import unfinished
from hadb_core.errors import CommandFailed, Refused
from hadb_core.findings import first_few

PREFIX = "hadb_kept_"
RECORD = "hadb_record"


class Record(NamedTuple):
    """One database of a set.

    name, schemas
        What an operator calls the set, and the schema of each of its databases.
    options
        Those of the database; ``None`` if it did not exist.
    objects, attachments
        Its routines, views and events; and by table what ``definitions.attachments`` has found on it while parked.
    leaving
        Its foreign keys to tables outside the set.
    grants
        The statements that give accounts their rights on the routines that have left with it.
    is_half_loaded
        An interrupted restore of release 1.3 or older had left it so.
    """

    name: str
    schemas: Mapping[str, str]
    database: str
    options: str | None
    tables: Sequence[str]
    objects: Sequence[Definition]
    attachments: Mapping[str, Sequence[Definition]]
    leaving: Sequence[ForeignKey]
    grants: Sequence[str]
    is_half_loaded: bool = False

    @property
    def schema(self) -> str:
        """Where its tables are."""
        return self.schemas[self.database]


def loaded(stored: Mapping[str, Any]) -> Record:
    """Return a record that has been JSON."""
    record = Record(**stored)
    return record._replace(
        objects=[Definition(*one) for one in record.objects],
        attachments={table: [Definition(*one) for one in some] for table, some in record.attachments.items()},
        leaving=foreign_keys(record.leaving),
    )


def foreign_keys(stored: Sequence[Sequence[Any]]) -> list[ForeignKey]:
    """Return foreign keys that have been JSON."""
    return [
        ForeignKey(name, Table(*child), tuple(columns), Table(*parent), tuple(referenced), rules)
        for name, child, columns, parent, referenced, rules in stored
    ]


def store(server: Connection, table: str, value: object) -> None:
    """Put a value as JSON into a table of its own, unless that has one."""
    server.rows(
        f"CREATE TABLE IF NOT EXISTS {table} (id INT PRIMARY KEY, json LONGBLOB NOT NULL) ENGINE=InnoDB;\n"
        f"INSERT IGNORE INTO {table} VALUES (1, X'{json.dumps(value).encode().hex()}')"
    )


def stored(server: Connection, table: str) -> Any:
    """Return what :func:`store` has put there; ``None`` if it was interrupted."""
    return next(map(json.loads, server.column(f"SELECT json FROM {table}")), None)


def read(server: Connection, schema: str) -> Record | None:
    """Return the record in a schema."""
    found = stored(server, qualified(schema, RECORD)) if RECORD in server.tables(schema) else None
    return loaded(found) if found else None


def write(server: Connection, record: Record) -> None:
    """Give a schema its record, unless it has one."""
    store(server, qualified(record.schema, RECORD), record._asdict())


def without_grants_to(records: Sequence[Record], accounts: Collection[str]) -> list[Record]:
    """Return records without the rights that these accounts, as SQL names them, had on their routines."""
    ends = tuple(f" TO {who}{option}" for who in accounts for option in ("", " WITH GRANT OPTION"))
    return [
        one._replace(grants=[grant for grant in one.grants if not grant.endswith(ends)]) for one in records
    ]


def fresh(server: Connection, databases: Sequence[str]) -> tuple[str, dict[str, str]]:
    """Return an unused name for a set of these databases, and its schemas."""
    used = server.databases()
    for stamp in map(timelines.stamp, itertools.count(time.time())):
        # Not beginning with the database's name, which a grant on `nova%` would match.
        prefix = f"{PREFIX}{re.sub('[-Z]', '', stamp).replace('T', '_')}_"
        if not any(one.startswith(prefix) for one in used):
            break
    schemas = {
        name: f"{prefix}{number}_{re.sub('[^a-z0-9]', '_', name.lower())}"[:LONGEST_IDENTIFIER]
        for number, name in enumerate(databases, 1)
    }
    return f"{urllib.parse.quote(databases[0], safe='').lstrip('-~')}-before-{stamp}", schemas


def sets(server: Connection) -> dict[str, list[Record]]:
    """Return the records of all that is kept, by the name of the set, the oldest first."""
    found: dict[str, list[Record]] = {}
    for schema in sorted(server.databases()):
        if schema.startswith(PREFIX) and (record := read(server, schema)) and record.schema == schema:
            found.setdefault(record.name, []).append(record)
    return found


def named(server: Connection, name: str) -> list[Record]:
    """Return the records of a set. Raises Refused for any other name."""
    every = sets(server)
    if name not in every:
        raise Refused(
            f"no databases are kept under the name {name}",
            f"name one of {', '.join(every)}" if every else "leave the name out to undo a whole restore",
        )
    return every[name]


def shortcoming(server: Connection, records: Sequence[Record]) -> str:
    """Return why a set is no whole way back, ``""`` where it is."""
    name, gone = records[0].name, sorted(records[0].schemas.keys() - {one.database for one in records})
    for record in records:
        there = server.tables(record.schema)
        gone += [qualified(record.database, table) for table in record.tables if table not in there]
    if gone:
        return f"{name} no longer has {first_few(gone)}"
    return (
        f"{name} has what an unfinished restore had left"
        if any(one.is_half_loaded for one in records)
        else ""
    )


def size(datadir: Path, records: Sequence[Record]) -> int:
    """Return the bytes of a set, on the volume and in each backup."""
    return sum(room.length(datadir / one.schema) for one in records)


def listed(socket: str, datadir: Path) -> list[str]:
    """Return a line for each set in a data directory. Only a running server can tell its name."""
    folders = sorted(datadir.glob(f"{PREFIX}*"))
    with contextlib.suppress(CommandFailed), Connection(socket) as server:
        return [
            described(name, size(datadir, some)) for name, some in (sets(server) if folders else {}).items()
        ]
    return [f"{path}: {room.length(path) >> 20} MiB on the volume, and in each backup" for path in folders]


def described(name: str, size: int) -> str:
    """Return what a set of so many bytes costs, and what an operator can do with it."""
    return (
        f"{name}: {size >> 20} MiB on the volume, and in each backup until `salt-run hadb.restore {name} remove=True`; "
        + unfinished.way_back(name)
    )


def remove(server: Connection, records: Sequence[Record]) -> None:
    """Drop a set."""
    for record in records:
        server.rows(f"DROP DATABASE {identifier(record.schema)}")
