"""What the database on this node is doing now."""

from __future__ import annotations

import contextlib
import threading
import time
from collections.abc import Callable
from functools import partial
from typing import Any, cast

from hadb_core.database import db_overview, db_server
from hadb_core.effects import commit_time, db_activity, places, sizes
from hadb_core.effects.db_session import DbSession
from hadb_core.errors import CommandFailed, HadbError, Refused
from hadb_core.host import Host, remote
from hadb_core.waiting import polls

_PATIENCE = 10  # s for all parts; a server or a volume that hangs must not keep the others from being shown
_PAUSE = 0.05  # s between two logins


@remote("dbinstance.activity")
def activity(host: Host) -> db_overview.Overview:
    """Return sessions, commit time and largest tables, as far as they can be read within some seconds."""
    document = host.document()
    database, mount_point = document["database"], document["storage"]["filesystem"]["mount_point"]
    if not places.mounted(mount_point):
        raise Refused("the database is not on this node", "`salt-run hadb.activity` asks the one that has it")
    return _gathered(
        sessions=partial(_sessions, database["socket"]),
        commit_seconds=partial(commit_time.measure, mount_point),
        tables=partial(_tables, database["datadir"], mount_point),
    )


def _gathered(**parts: Callable[[], object]) -> db_overview.Overview:
    found: dict[str, Any] = {}
    errors: dict[str, str] = {}

    def read(name: str) -> None:
        try:
            found[name] = parts[name]()
        except (HadbError, OSError) as error:
            errors[name] = error.err if isinstance(error, CommandFailed) else str(error)

    threads = [threading.Thread(target=read, args=(name,), daemon=True) for name in parts]
    for thread in threads:
        thread.start()
    deadline = time.monotonic() + _PATIENCE
    for thread in threads:
        thread.join(max(0, deadline - time.monotonic()))
    answered = found.copy()
    unread = {
        name: errors.get(name, f"no answer within {_PATIENCE} s") for name in parts if name not in answered
    }
    return cast(db_overview.Overview, {**answered, **({"unread": unread} if unread else {})})


def _sessions(socket: str) -> db_overview.Sessions:
    with contextlib.closing(DbSession(socket)) as session:
        version, limit, own = _log_in(session)
        listed = db_activity.processes(session.rows)
        del listed[int(own)]
        return db_overview.sessions(db_activity.read(session.rows, version, listed), int(limit))


def _log_in(session: DbSession) -> list[str]:
    """Each client that is about to be refused holds the administrator's connection for a moment, so try again."""
    ask = partial(session.rows, "SELECT VERSION(), @@max_connections, CONNECTION_ID()")
    for _ in polls(_PATIENCE / 2, _PAUSE):
        try:
            return ask()[0]
        except CommandFailed as error:
            if not db_server.is_full(error.err):
                raise
    return ask()[0]


def _tables(datadir: str, mount_point: str) -> list[db_overview.Table]:
    largest = sizes.largest_tables(datadir, mount_point, db_overview.MOST)
    return [{"table": one.name, "bytes": one.size, "bytes_per_day": one.growth} for one in largest]
