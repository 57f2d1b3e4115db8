"""Scheduled events in restored data.

A replica disables each one that it creates or alters, whatever it was. And no binlog says that one has run.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from hadb_core.backup.servers import trial
from hadb_core.backup.store import binlog
from hadb_core.backup.store.binlog import Segment
from hadb_core.database import db_sql
from hadb_core.effects import db_client
from hadb_core.process import RunAll

_EVENTS = (
    "SELECT JSON_OBJECT('database', EVENT_SCHEMA, 'name', EVENT_NAME, 'definer', DEFINER, 'status', STATUS)"
    " FROM information_schema.EVENTS WHERE {};\n"
)
_COLLATIONS = (
    "SELECT JSON_OBJECT('event', DATABASE_COLLATION, 'database', DEFAULT_COLLATION_NAME)"
    " FROM information_schema.EVENTS, information_schema.SCHEMATA"
    " WHERE EVENT_SCHEMA = {0} AND SCHEMA_NAME = {0} AND EVENT_NAME = {1};\n"
)
_OVERDUE = "STATUS = 'ENABLED' AND CONVERT_TZ(EXECUTE_AT, TIME_ZONE, '+00:00') <= UTC_TIMESTAMP()"
_ON_A_REPLICA = ("SLAVESIDE_DISABLED", "REPLICA_SIDE_DISABLED")
_MAY_DISABLE = re.compile(r"\bEVENT\b.*\b(DISABLE|RENAME)\b", re.IGNORECASE | re.DOTALL)


class Event(NamedTuple):
    """An event of the server's scheduler."""

    database: str
    name: str
    definer: str

    def __str__(self) -> str:
        return f"{db_sql.identifier(self.database)}.{db_sql.identifier(self.name)}"


def statuses(run_all: RunAll, condition: str = "TRUE") -> dict[Event, str]:
    """Return the trial server's events."""
    rows = db_client.query(run_all, _EVENTS.format(condition), trial.SOCKET)
    return {Event(row["database"], row["name"], row["definer"]): row["status"] for row in rows}


def disabled_by_replay(run_all: RunAll, before: Mapping[Event, str]) -> list[Event]:
    """Return the events that the trial server has disabled as a replica."""
    after = statuses(run_all)
    return [one for one, status in after.items() if status in _ON_A_REPLICA and before.get(one) != status]


def disabling(segment: Segment) -> list[str]:
    """Return the statements in a segment that may have disabled or renamed an event, in small letters."""
    return [text.lower() for text in binlog.statements(segment) if _MAY_DISABLE.search(text)]


def enable_again(run_all: RunAll, before: Mapping[Event, str], doubts: Sequence[str]) -> list[str]:
    """Enable the events that only the replay can have disabled, and return a warning about the others.

    doubts
        What :func:`disabling` has found in the replayed binlogs.
    """
    disabled = disabled_by_replay(run_all, before)
    were_off = {str(one) for one, status in before.items() if status != "ENABLED"}
    left = [
        one for one in disabled if str(one) in were_off or any(one.name.lower() in text for text in doubts)
    ]
    for one in set(disabled) - set(left):
        _alter(run_all, one, "ENABLE")
    if not left:
        return []
    listed = ", ".join(map(str, left))
    return [
        f"events that were changed since the backup are disabled: {listed}; ALTER EVENT ... ENABLE starts one"
    ]


def disable_overdue(run_all: RunAll, databases: Sequence[str] = ()) -> list[str]:
    """Disable the one-time events whose time has passed, which a server would run at once; return a warning."""
    overdue = [one for one in statuses(run_all, _OVERDUE) if not databases or one.database in databases]
    for one in overdue:
        _alter(run_all, one, "DISABLE")
    listed = ", ".join(map(str, overdue))
    return [f"one-time events whose time has passed will not run again: {listed}"] if overdue else []


def _alter(run_all: RunAll, event: Event, status: str) -> None:
    user, _, host = event.definer.rpartition("@")
    definer = db_sql.text(user) + (f"@{db_sql.text(host)}" if host else "")
    database, name = db_sql.text(event.database), db_sql.text(event.name)
    collations = db_client.query(run_all, _COLLATIONS.format(database, name), trial.SOCKET)[0]
    # An ALTER gives the event the collation that its database has at that moment.
    before, after = (
        f"ALTER DATABASE {db_sql.identifier(event.database)} COLLATE {db_sql.text(collations[one])};\n"
        if collations["event"] != collations["database"]
        else ""
        for one in ("event", "database")
    )
    db_client.execute(
        run_all, f"{before}ALTER DEFINER = {definer} EVENT {event} {status};\n{after}", trial.SOCKET
    )
