"""Before a planned stop: what would make it long is named, or done while clients are still served."""

from __future__ import annotations

import time
from collections.abc import Iterable, Mapping
from typing import Any

from hadb_core.effects import db_client
from hadb_core.errors import Refused
from hadb_core.process import RunAll

_OLD, _ROWS = 10, 10_000  # s, and rows changed: from there on a rollback is no matter of a moment
_BACKLOG = 8192  # dirty pages; fewer are left to the drain, since clients soon make as many again
# Seconds. The server writes pages once a second.
_LONGEST, _STANDSTILL, _POLL = 600, 3, 0.1
# Never a statement's text: it may hold a password.
_LONG = f"""SET time_zone = 'SYSTEM';
SELECT JSON_OBJECT('id', ID, 'user', USER, 'host', HOST, 'rows', COALESCE(trx_rows_modified, 0),
 'seconds', COALESCE(TIMESTAMPDIFF(SECOND, trx_started, NOW()), TIME))
 FROM information_schema.PROCESSLIST LEFT JOIN information_schema.INNODB_TRX ON trx_mysql_thread_id = ID
 WHERE trx_rows_modified >= {_ROWS} OR (TIME >= {_OLD} AND UPPER(INFO) RLIKE
 '^[[:space:]]*(ALTER|OPTIMIZE|CREATE|LOAD|INSERT|UPDATE|DELETE|REPLACE)[[:space:]]');
"""
_SHARE, _RATE = "innodb_max_dirty_pages_pct", "innodb_io_capacity"


def refuse_busy(sessions: Iterable[Mapping[str, Any]]) -> None:
    """Raise Refused where there are sessions of :func:`long_running`."""
    named = [
        f"session {one['id']} of {one['user']}@{one['host']} ({one['seconds']} s, {one['rows']} rows changed)"
        for one in sessions
    ]
    if named:
        raise Refused(
            f"the server would have to roll back {', '.join(named)} during the downtime, so nothing was moved",
            "wait for it, or `KILL` it on the active node; or force=True",
        )


def long_running(run_all: RunAll, socket: str) -> list[dict[str, Any]]:
    """Return the sessions with a large transaction, or with a change of data or tables that takes its time."""
    return db_client.query(run_all, _LONG, socket)


def is_drained(run_all: RunAll, socket: str) -> bool:
    """Return whether there is nothing to refuse and nothing to flush."""
    return not long_running(run_all, socket) and _dirty(run_all, socket) <= _BACKLOG


def flush(run_all: RunAll, socket: str, leave: int = _BACKLOG, seconds: float = _LONGEST) -> None:
    """Have the server write its changed pages as fast as it may, until so many are left or they become no fewer."""
    least = _dirty(run_all, socket)
    if least <= leave:
        return
    asked = f"SELECT JSON_OBJECT('most', @@{_SHARE}, 'least', @@{_SHARE}_lwm, 'rate', @@{_RATE});\n"
    (before,) = db_client.query(run_all, asked, socket)
    began = fell = time.monotonic()
    try:
        db_client.execute(run_all, f"SET GLOBAL {_SHARE} = 0; SET GLOBAL {_RATE} = @@{_RATE}_max;\n", socket)
        while least > leave and time.monotonic() < min(began + seconds, fell + _STANDSTILL):
            time.sleep(_POLL if least < _BACKLOG else 1)
            if (left := _dirty(run_all, socket)) < least:
                least, fell = left, time.monotonic()
    finally:
        # The server lowers the one share with the other.
        back = f"SET GLOBAL {_SHARE} = {before['most']:f}; SET GLOBAL {_SHARE}_lwm = {before['least']:f};\n"
        db_client.execute(run_all, f"{back}SET GLOBAL {_RATE} = {before['rate']};\n", socket)


def _dirty(run_all: RunAll, socket: str) -> int:
    return int(db_client.status(run_all, "Innodb_buffer_pool_pages_dirty", socket))
