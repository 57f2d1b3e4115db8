"""Ending the session whose temporary files are about to fill the volume.

The servers' own limits (ocf:hadb:server sets them) leave gaps: MariaDB 10.11 has none for a sort, MySQL none for a
temporary table, and a limit for one session does not hold for ten.
"""

from __future__ import annotations

import contextlib
import shutil
import time
from pathlib import Path
from typing import NamedTuple

from hadb_core.effects import processes
from hadb_core.effects.db_session import DbSession
from hadb_core.errors import HadbError
from hadb_core.monitor.node import Node

_KEPT_SHARE = 5  # while more than a fifth of the volume is free, temporary files may have any size
_NOTABLE = 1 << 20  # bytes between two looks; ordinary queries write less
_SMALL = 16 << 20  # bytes of temporary files that are never the reason for a full volume
_FASTEST = 2 << 30  # bytes a second at which a server is taken to fill the page cache
_SHORTEST_PAUSE, _LONGEST_PAUSE = 0.1, 2.0  # s
# A session that was ended may write on for a while, and one whose transaction fills the binlog's cache sleeps between
# its statements. The next writer must not be blamed for either.
_CLIENTS = {
    "mariadb": "SELECT TID, ID, USER FROM information_schema.PROCESSLIST "
    # With a pool of threads, sleepers name the thread of their last query. The last row of a thread counts.
    "WHERE COMMAND IN ('Query', 'Execute', 'Sleep', 'Killed') ORDER BY COMMAND <> 'Sleep'",
    "mysql": "SELECT THREAD_OS_ID, PROCESSLIST_ID, PROCESSLIST_USER FROM performance_schema.threads "
    "WHERE TYPE = 'FOREGROUND' AND PROCESSLIST_COMMAND IN ('Query', 'Execute', 'Sleep')",
}
# InnoDB's own threads write MySQL's temporary tables, into a file that a session keeps until it ends.
_TABLESPACE = ".ibt"
_OWNERS = (
    "SELECT SUBSTRING_INDEX(PATH, '/', -1), ID, PROCESSLIST_USER "
    "FROM information_schema.INNODB_SESSION_TEMP_TABLESPACES JOIN performance_schema.threads ON PROCESSLIST_ID = ID"
)


class Usage(NamedTuple):
    """Bytes in a server's temporary files, and those of each writer so far: a thread, or a session's tablespace."""

    temporary: int
    written: dict[str, int]


def _to_blame(before: Usage, now: Usage, free: int) -> list[str]:
    """Return the writers of much, the worst first, if temporary files grow and take more than they leave free."""
    gains = {writer: written - before.written.get(writer, 0) for writer, written in now.written.items()}
    # A tablespace keeps the space of a finished table, which ending another session does not free.
    at_rest = sum(now.written[one] for one in gains if one.endswith(_TABLESPACE) and gains[one] <= 0)
    if now.temporary - at_rest < max(free, _SMALL) or now.temporary - before.temporary < _NOTABLE:
        return []
    return sorted((one for one in gains if gains[one] >= _NOTABLE), key=lambda one: -gains[one])


class TemporaryFiles:
    """Looks at the volume's free space, and at the server only while that is short and shrinks."""

    def __init__(self, node: Node) -> None:
        self._node = node
        self._free = 0
        self._usage: Usage | None = None

    def run(self) -> None:
        """Work for ever."""
        while True:
            pause = _LONGEST_PAUSE
            # Only beside a server: each look holds the mount for a moment. One that ends meanwhile is no error.
            with contextlib.suppress(OSError):
                if self._node.server():
                    pause = self.look()
            time.sleep(pause)

    def look(self) -> float:
        """End one session if that is due, and return the seconds until the next look."""
        total, _, free = shutil.disk_usage(self._node.mount_point)
        spare = free - total // _KEPT_SHARE
        if spare > 0:
            self._usage = None
        elif self._usage is None or self._free - free >= _NOTABLE:
            before, self._usage, self._free = self._usage, self._measure(), free
            if before and (writers := _to_blame(before, self._usage, free)):
                self._end_session(writers, self._usage.temporary, free)
        self._free = max(self._free, free)
        return min(max(spare / _FASTEST, free / _FASTEST / 4, _SHORTEST_PAUSE), _LONGEST_PAUSE)

    def _measure(self) -> Usage:
        process = Path("/proc", str(processes.pid_in(self._node.database["pid_file"])))
        sizes, written = {}, {}
        # Files and threads come and go.
        for descriptor in (process / "fd").iterdir():
            with contextlib.suppress(FileNotFoundError):
                path = descriptor.readlink()
                if path.is_relative_to(self._node.mount_point) and _is_temporary(path.name):
                    found = descriptor.stat()
                    sizes[found.st_ino] = found.st_blocks * 512
                    if path.suffix == _TABLESPACE:
                        written[path.name] = sizes[found.st_ino]
        for thread in (process / "task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                # Not wchar, which also counts the rows that go to a client by TLS.
                written[thread.name] = processes.io_counters(thread)["write_bytes"]
        return Usage(sum(sizes.values()), written)

    def _end_session(self, writers: list[str], temporary: int, free: int) -> None:
        database = self._node.database
        session = DbSession(database["socket"])
        try:
            rows = session.rows(_CLIENTS[database["flavour"]])
            rows += session.rows(_OWNERS) if database["flavour"] == "mysql" else []
            sessions = {writer: (number, user) for writer, number, user in rows}
            if blamed := next((sessions[writer] for writer in writers if writer in sessions), None):
                # Not only its query: a session keeps its binlog cache, and in MySQL its temporary tablespace.
                session.rows(f"KILL CONNECTION {int(blamed[0])}")
                print(
                    f"ended session {blamed[0]} of {blamed[1]}: temporary files had taken {temporary >> 20} MiB "
                    f"of the volume, and left {free >> 20} MiB free",
                    flush=True,
                )
        except HadbError as error:
            print(
                f"temporary files are filling the volume, and no session could be ended: {error}", flush=True
            )
        finally:
            session.close()


def _is_temporary(name: str) -> bool:
    """Return whether it is a sort file or a cache, which have no name, or a temporary table."""
    # What ALTER TABLE builds under such a name stays.
    is_table = (
        name.startswith("#sql") and not name.startswith(("#sql-alter", "#sql-ib")) and ".ibd" not in name
    )
    # A dropped table or a removed log may still be open. Their names have a dot.
    is_nameless = name.endswith(" (deleted)") and "." not in name.removeprefix("mysql_temptable.")
    return is_table or is_nameless or name.endswith(_TABLESPACE)
