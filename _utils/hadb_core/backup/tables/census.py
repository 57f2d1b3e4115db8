"""What databases hold before and after a restore, counted on the live server while it serves."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any, TypedDict

from hadb_core.backup.servers import trial
from hadb_core.backup.tables import kept
from hadb_core.database import db_facts, db_server, db_sql
from hadb_core.effects import db_client
from hadb_core.errors import HadbError
from hadb_core.findings import first_few
from hadb_core.process import ANY_ANSWER, RunAll, run

Census = dict[str, dict[str, int | None]]
"""The rows of each table by database; ``None`` for a table that cannot be read, ``-1`` for one that was not tried."""

# Up to so many rows are counted. The server's own estimate can be off by far, above all after a replay.
_COUNTED, _NOT_TRIED = 1_000_000, -1
_TIMEOUT = 600  # s
_SESSION = "SET SESSION lock_wait_timeout = 1;\n"
_TABLES = (
    "SELECT JSON_OBJECT('database', TABLE_SCHEMA, 'name', TABLE_NAME)"
    " FROM information_schema.TABLES WHERE TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED') AND {};\n"
)
_OF_THE_SITE = (
    "TABLE_SCHEMA NOT IN ('information_schema', 'performance_schema', 'mysql', 'sys')"
    f" AND LOCATE('{kept.PREFIX}', TABLE_SCHEMA) <> 1"
)


class Totals(TypedDict):
    """A database's tables and rows; of its tables so many are ``unread``, and so many ``uncounted`` or only in part."""

    tables: int
    rows: int
    unread: int
    uncounted: int


class Change(TypedDict):
    """What a restore has done to one database. A side is ``None`` where the server did not tell."""

    before: Totals | None
    after: Totals | None
    gone: list[str]
    emptied: list[str]


def take(
    run_all: RunAll, socket: str, databases: Collection[str] = (), *, may_be_damaged: bool = False
) -> Census | None:
    """Count some databases, or all of the site's. ``None`` where the server does not tell: that stops no restore."""
    # MySQL aborts when it reads a damaged page.
    reads_rows = not (may_be_damaged and trial.flavour() == "mysql")
    which = f"TABLE_SCHEMA IN ({', '.join(map(db_sql.text, databases))})" if databases else _OF_THE_SITE
    try:
        tables = db_client.query(run_all, _SESSION + _TABLES.format(which), socket)
        counts = _counts(run_all, socket, tables) if reads_rows else {}
    except HadbError:
        return None
    found: Census = {name: {} for name in databases}
    for number, table in enumerate(tables):
        if table["database"] in databases or not databases:
            rows = counts.get(number) if reads_rows else _NOT_TRIED
            found.setdefault(table["database"], {})[table["name"]] = rows
    return found


def compared(before: Census | None, after: Census | None) -> dict[str, Change]:
    """Return for each database its ``before`` and ``after``, and the tables that are ``gone`` or ``emptied``."""
    result: dict[str, Change] = {}
    for name in sorted({*(before or ()), *(after or ())}):
        old, new = (None if census is None else census.get(name, {}) for census in (before, after))
        comparable = {} if old is None or new is None else old
        result[name] = {
            "before": _totals(old),
            "after": _totals(new),
            "gone": sorted(comparable.keys() - (new or {}).keys()),
            "emptied": sorted(
                one for one, rows in comparable.items() if (rows or 0) > 0 and (new or {}).get(one) == 0
            ),
        }
    return result


def line(change: Change) -> str:
    """Return one database of :func:`compared` for people."""
    parts = [f"before: {_described(change['before'])}", f"after: {_described(change['after'])}"]
    lost = {"gone": change["gone"], "emptied": change["emptied"]}
    parts += [f"{how}: {first_few(tables, 10)}" for how, tables in lost.items() if tables]
    return "; ".join(parts)


def _counts(run_all: RunAll, socket: str, tables: list[dict[str, Any]]) -> dict[int, int]:
    """Return the rows by a table's place in the list. One that is damaged or locked is left out."""
    statements = (
        f"SELECT JSON_OBJECT('table', {number}, 'rows', COUNT(*)) FROM (SELECT 1 FROM"
        f" {db_sql.identifier(table['database'])}.{db_sql.identifier(table['name'])} LIMIT {_COUNTED}) AS first;\n"
        for number, table in enumerate(tables)
    )
    client = [*db_server.local_client(db_client.program(), socket), "--force"]
    said = run(run_all, client, stdin=_SESSION + "".join(statements), answers=ANY_ANSWER, timeout=_TIMEOUT)
    return {row["table"]: row["rows"] for row in db_facts.rows(said.out, client[0])}


def _totals(tables: Mapping[str, int | None] | None) -> Totals | None:
    if tables is None:
        return None
    counts = list(tables.values())
    return {
        "tables": len(counts),
        "rows": sum(rows for rows in counts if rows and rows > 0),
        "unread": counts.count(None),
        "uncounted": counts.count(_COUNTED) + counts.count(_NOT_TRIED),
    }


def _described(totals: Totals | None) -> str:
    if totals is None:
        return "unknown"
    if not totals["tables"]:
        return "no tables"
    tables = _counted(totals["tables"], "table")
    if totals["uncounted"] and not totals["rows"]:
        return tables
    unread = f" ({totals['unread']} unreadable)" if totals["unread"] else ""
    at_least = "at least " if totals["uncounted"] or totals["unread"] else ""
    return f"{tables}{unread}, {at_least}{_counted(totals['rows'], 'row')}"


def _counted(count: int, noun: str) -> str:
    return f"{count:,} {noun}{'' if count == 1 else 's'}"
