"""What ``hadb.activity`` returns: the server's sessions in short, the worst of each kind first. Pure."""

from __future__ import annotations

from collections import Counter
from typing import TypedDict

from hadb_core.database import db_blockers
from hadb_core.database.db_blockers import Activity

MOST = 10
"""Entries of each list."""


class Chain(TypedDict):
    """A session that blocks, as ``told``; the statements behind it, indented; and what ends it."""

    session: int
    told: str
    waiting: int
    behind: list[str]
    remedy: str


class OpenTransaction(TypedDict):
    """A transaction; ``statement`` is without its values, and ``""`` while the client is idle."""

    session: int
    client: str
    seconds: int
    rows_locked: int
    rows_changed: int
    statement: str


class Client(TypedDict):
    """The connections of one account from one host."""

    client: str
    connections: int
    idle: int


class Sessions(TypedDict):
    """All of these, with the number of sessions that wait for a lock, and of connections with their limit."""

    waiting: int
    connections: int
    max_connections: int
    blockers: list[Chain]
    transactions: list[OpenTransaction]
    clients: list[Client]


class Table(TypedDict):
    """A table's bytes on the volume; its growth is None until there is a record of some days."""

    table: str
    bytes: int
    bytes_per_day: float | None


class Overview(TypedDict, total=False):
    """A part that could not be read is not there, and ``unread`` says why."""

    sessions: Sessions
    commit_seconds: float
    tables: list[Table]
    unread: dict[str, str]


def sessions(activity: Activity, limit: int) -> Sessions:
    """Return the sessions in short."""
    connected = [one for one in activity.processes.values() if one.is_client]
    idle = Counter(one.client for one in connected if one.is_idle)
    counted = Counter(one.client for one in connected).most_common(MOST)
    return {
        "waiting": len(activity.waits),
        "connections": len(connected),
        "max_connections": limit,
        "blockers": [_chain(one) for one in db_blockers.blockers(activity)[:MOST]],
        "transactions": _oldest(activity),
        "clients": [{"client": name, "connections": count, "idle": idle[name]} for name, count in counted],
    }


def _chain(one: db_blockers.Blocker) -> Chain:
    told, *behind = db_blockers.chain(one, MOST)
    remedy = db_blockers.ending([one])
    return {
        "session": one.session,
        "told": told,
        "waiting": len(one.waits),
        "behind": behind,
        "remedy": remedy,
    }


def _oldest(activity: Activity) -> list[OpenTransaction]:
    found: list[OpenTransaction] = []
    for session, one in sorted(activity.transactions.items(), key=lambda item: item[1].began)[:MOST]:
        process = activity.processes.get(session)
        found.append(
            {
                "session": session,
                "client": process.client if process else "",
                "seconds": max(0, int(activity.at) - one.began),
                "rows_locked": one.rows_locked,
                "rows_changed": one.rows_changed,
                "statement": "ROLLBACK" if one.is_rolling_back else process.shape if process else "",
            }
        )
    return found
