"""The statements that make a table of the trial server again, exactly, also where SHOW CREATE TABLE is inexact."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from hadb_core.backup.servers.connection import Connection, Table
from hadb_core.backup.tables.definitions import ForeignKey
from hadb_core.database.db_sql import identifier, text
from hadb_core.errors import Refused

TWINS = "hadb_twins"
"""The database of the trial server in which tables are made for a moment."""
RESTORE_EVERYTHING = "restore everything, without `database`, which copies the tables' files"
# SHOW CREATE TABLE has six digits of a FLOAT, and a question mark for a character of four bytes or a byte that is none.
_SHOWN_INEXACTLY = (
    "(DATA_TYPE = 'float' AND COLUMN_DEFAULT REGEXP '^-?[0-9.]+(e[-+]?[0-9]+)?$'"
    " OR DATA_TYPE REGEXP 'char|binary' AND ASCII(COLUMN_DEFAULT) = 39 AND COLUMN_DEFAULT LIKE '%?%'"
    " OR DATA_TYPE IN ('enum', 'set') AND COLUMN_TYPE LIKE '%?%')"
)


def statements(source: Connection, table: Table, keys: Sequence[ForeignKey]) -> str:
    """Return the statements that create a table in the session's database."""
    shown = source.rows(f"USE {identifier(table.database)};\nSHOW CREATE TABLE {identifier(table.name)}")[0][
        1
    ]
    for key in (one for one in keys if one.child == table):
        # MariaDB 10.11 does not double a backquote in a column that a foreign key refers to.
        raw = ", ".join(f"`{column}`" for column in key.referenced)
        shown = shown.replace(f"` ({raw})", f"` ({', '.join(map(identifier, key.referenced))})")
    # Not as text: at a quote that does not close, the client would wait for ever.
    written = shown.encode(errors="surrogateescape").hex()
    return f"SET @creation = X'{written}';\nPREPARE creation FROM @creation;\nEXECUTE creation"


def exact_defaults(source: Connection, table: Table, shown_as: str) -> Iterator[str]:
    """Yield the clauses that mend what a table's CREATE has wrong. Raises Refused for the member of an ENUM or SET."""
    schema, name = map(text, table)
    for column, data_type, column_type in source.rows(
        "SELECT COLUMN_NAME, DATA_TYPE, COLUMN_TYPE FROM information_schema.COLUMNS"
        f" WHERE TABLE_SCHEMA = {schema} AND TABLE_NAME = {name} AND {_SHOWN_INEXACTLY}"
    ):
        column = identifier(column)
        if data_type == "float":
            # The probe would round it. Of a NOT NULL column only a table with a row tells.
            asked = (
                f"SELECT DEFAULT({column}) + 0E0 FROM (SELECT 1) AS one LEFT JOIN {table.sql} ON TRUE LIMIT 1"
            )
            yield from (
                f"ALTER {column} SET DEFAULT {value}" for value in source.column(asked) if value != "NULL"
            )
        elif data_type in ("enum", "set"):
            members = (
                at + 1 if data_type == "enum" else 1 << at for at in range(column_type.count("','") + 1)
            )
            if (
                max("".join(_probe(source, table, column, members, "CONVERT(value USING utf8mb4)")))
                > "\uffff"
            ):
                raise Refused(
                    f"the server cannot show the members of {shown_as}.{column} as they are",
                    RESTORE_EVERYTHING,
                )
        else:
            yield f"ALTER {column} SET DEFAULT X'{_probe(source, table, column, ['DEFAULT'], 'HEX(value)')[0]}'"


def _probe(
    source: Connection, table: Table, column: str, values: Iterable[object], reading: str
) -> list[str]:
    """Return how some values read in a column like that of a table."""
    probe = f"{TWINS}.hadb_probe"
    return source.column(
        f"CREATE TEMPORARY TABLE {probe} SELECT {column} AS value FROM {table.sql} LIMIT 0;\n"
        f"INSERT IGNORE INTO {probe} VALUES {', '.join(f'({value})' for value in values)};\n"
        f"SELECT {reading} FROM {probe};\nDROP TEMPORARY TABLE {probe}"
    )
