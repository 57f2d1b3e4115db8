"""Binlogs applied by the trial server's replication SQL thread, one after the other as its relay log."""

from __future__ import annotations

import math
import os
import re
import time
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from hadb_core import untrusted
from hadb_core.backup.servers import events, gtids, trial
from hadb_core.backup.store import binlog, commits, progress, room
from hadb_core.backup.store.binlog import Commit, Segment
from hadb_core.backup.store.timelines import Backup
from hadb_core.database import db_server, db_sql
from hadb_core.effects import db_client
from hadb_core.errors import HadbError, Refused
from hadb_core.process import RunAll, run

_CHUNK = 8 << 20
_FIRST_EVENT = 4  # offset
_SHORTEST_PAUSE, _LONGEST_PAUSE = 0.02, 0.5  # s between two looks at the thread
_MISSING_ROW = "1032"
_IN_A_GRANT_TABLE = re.compile(
    r" on table mysql\.(db|user|\w+_priv|roles_mapping|role_edges|default_roles|global_grants);"
)
_IN_MEMORY = (
    "SELECT JSON_OBJECT('name', CONCAT(TABLE_SCHEMA, '.', TABLE_NAME)) FROM information_schema.TABLES"
    " WHERE ENGINE = 'MEMORY' AND TABLE_TYPE = 'BASE TABLE';\n"
)
_OF_WORKERS = (
    "SELECT JSON_OBJECT('error', LAST_ERROR_MESSAGE) FROM performance_schema.replication_applier_status_by_worker"
    " WHERE LAST_ERROR_NUMBER <> 0;\n"
)


class _Dialect(NamedTuple):
    replica: str
    change: str
    host: str
    channel: str
    relay_log: str


# A copy of MySQL has the channels of the original, so the replay takes one of its own.
_DIALECTS = {
    "mariadb": _Dialect(
        "SLAVE", "CHANGE MASTER TO", "MASTER_USE_GTID = no, MASTER_HOST", "", trial.RELAY_LOG
    ),
    "mysql": _Dialect(
        "REPLICA",
        "CHANGE REPLICATION SOURCE TO",
        "SOURCE_HOST",
        "FOR CHANNEL 'hadb'",
        f"{trial.RELAY_LOG}-hadb",
    ),
}


class Failed(Refused):
    """A commit does not replay. ``without_values`` lacks its statement and a duplicate key, for the status."""

    def __init__(self, commit: Commit, statements: str, error: str, remedy: str) -> None:
        why = db_server.without_values(error)
        self.without_values = f"the replay fails at {commits.described(commit, '')}: {why}"
        super().__init__(f"the replay fails at {commits.described(commit, statements)}: {error}", remedy)


class OutOfTime(HadbError):
    """A replay has used up its time, and has not failed in the bytes that are ``done``."""

    def __init__(self, done: int) -> None:
        self.done = done
        super().__init__(f"the replay has run out of time after {done >> 20} MiB")


class Replay:
    """Brings the trial server forward, in as many steps as needed.

    copy
        Its data directory.
    archive
        Where the volume's binlogs are archived. One may be purged from the volume before its turn has come.
    backup
        What it is a copy of, unless it is only becoming a backup. The rows of its damaged tables are not replayed.
    """

    def __init__(
        self,
        run_all: RunAll,
        copy: room.Disk,
        archive: Path,
        tell: progress.Tell,
        backup: Backup | None = None,
    ) -> None:
        self._backup_name, self._damaged = (backup.name, backup.damaged()) if backup else ("", [])
        self._run_all, self._copy, self._archive, self._tell = run_all, copy, archive, tell
        self._sql = _DIALECTS[trial.flavour()]
        self._relay_log = copy.path / f"{self._sql.relay_log}.000001"
        self._applied: list[Segment] = []
        self._events: dict[events.Event, str] | None = None
        self._position, self._deadline = "", math.inf
        self._disabling: dict[Segment, list[str]] = {}

    def apply(self, segments: Sequence[Segment], within: float = math.inf) -> None:
        """Apply binlogs ``within`` so many seconds.

        Raises :class:`Failed`, :class:`OutOfTime`, and Refused before the disk is full.
        """
        self._deadline = time.monotonic() + within
        meter = progress.Meter(self._tell, "Replaying binlogs", sum(one.end - one.start for one in segments))
        for segment in segments:
            if self._events is None:
                self._begin()
            with room.watched([self._copy], trial.discard):
                self._play_around_damage(self._located(segment), meter)
        # This reads all binlogs again, so it is not left to `finish`, which may run in the downtime.
        if self._events is not None and events.disabled_by_replay(self._run_all, self._events):
            unread = [one for one in self._applied if one not in self._disabling]
            self._disabling |= {one: events.disabling(self._located(one)) for one in unread}

    def finish(self) -> list[str]:
        """Remove what would show that the server has been a replica, and return warnings."""
        if self._events is None:
            return []
        self._execute(f"RESET {self._sql.replica} ALL {self._sql.channel}")
        if trial.flavour() == "mariadb":
            self._execute(f"SET GLOBAL gtid_slave_pos = {db_sql.text(self._position)}")
        for path in self._copy.path.glob(f"{trial.RELAY_LOG}*"):
            path.unlink()
        doubts = [text for texts in self._disabling.values() for text in texts]
        return events.enable_again(self._run_all, self._events, doubts)

    def _located(self, segment: Segment) -> Segment:
        return segment if segment.path.exists() else segment._replace(path=self._archive / segment.path.name)

    def _begin(self) -> None:
        sql, self._events = self._sql, events.statuses(self._run_all)
        self._position = gtids.replica_position(self._run_all)
        # The host is never asked. The flush closes the first relay log, so that it can be replaced.
        self._execute(f"{sql.change} {sql.host} = 'none' {sql.channel}; FLUSH RELAY LOGS {sql.channel}")

    def _play_around_damage(self, segment: Segment, meter: progress.Meter) -> None:
        damaged = self._damaged
        # The filter would also skip a DROP or RENAME that names sound tables beside a damaged one.
        for piece, has_rows in list(binlog.pieces(segment)) if damaged else [(segment, False)]:
            if damaged:
                self._ignore(damaged if has_rows else [])
            self._play(self._located(piece), meter)
            self._applied.append(piece)

    def _ignore(self, tables: Sequence[tuple[str, str]]) -> None:
        if trial.flavour() == "mysql":
            listed = ", ".join(".".join(map(db_sql.identifier, table)) for table in tables)
            self._execute(
                f"CHANGE REPLICATION FILTER REPLICATE_IGNORE_TABLE = ({listed}) {self._sql.channel}"
            )
        else:
            # MariaDB has no way to write a comma in this list.
            listed = ",".join(name for name in map(".".join, tables) if "," not in name)
            self._execute(f"SET GLOBAL replicate_ignore_table = {db_sql.text(listed)}")

    def _play(self, segment: Segment, meter: progress.Meter) -> None:
        # No binlog has the access that a restore has given its data, so a later edit of those rows may not fit.
        while edit := self._play_as("STRICT", segment, meter):
            self._play_as("IDEMPOTENT", segment._replace(start=edit.start, end=edit.end), meter)
            if edit.end == segment.end:
                break
            segment = segment._replace(start=edit.end)

    def _play_as(self, mode: str, segment: Segment, meter: progress.Meter) -> Commit | None:
        """Return the commit at which a strict replay has stopped for a row of the grant tables."""
        head = binlog.head(segment.path)
        start = max(segment.start, len(head))
        end = self._write(head, segment._replace(start=start))
        # The first event of a binlog may say that the server has restarted, which drops temporary tables.
        at = len(head) if segment.start else _FIRST_EVENT
        sql, name = self._sql, db_sql.text(self._relay_log.name)
        self._execute(f"{sql.change} RELAY_LOG_FILE = {name}, RELAY_LOG_POS = {at} {sql.channel}")
        status = self._run(mode, at, end, meter)
        if status["Last_SQL_Errno"] == _MISSING_ROW and self._is_about_memory_table(self._error(status)):
            # No backup has the rows of such a table, and the next start of the server empties it anyway.
            status = self._run("IDEMPOTENT", int(status["Relay_Log_Pos"]), end, meter)
        error = self._error(status)
        reached = int(status["Relay_Log_Pos"]) if status["Relay_Log_File"] == self._relay_log.name else end
        segment = self._located(segment)
        # MySQL's position may lag behind the commit that has failed, and passes no event that follows the last one.
        named = re.search(r"end_log_pos (\d+)", error)
        rest = (
            binlog.commits(segment.path, start + max(0, reached - len(head))) if reached < end else iter(())
        )
        failed = next((one for one in rest if one.end >= int(named[1] if named else 0)), None)
        if failed and failed.end <= segment.end:
            if mode == "STRICT" and _IN_A_GRANT_TABLE.search(error):
                return failed
            raise self._failure(segment, failed, error or "the SQL thread has stopped")
        if error:
            raise HadbError(f"the replay of {segment.path} fails: {error}")
        return None

    def _write(self, head: bytes, segment: Segment) -> int:
        """Make a segment the relay log, and return the size of that."""
        self._copy.require(segment.end - segment.start)
        with self._relay_log.open("wb") as relay_log:
            relay_log.write(head)
            for offset in range(segment.start, segment.end, _CHUNK):
                size = min(_CHUNK, segment.end - offset)
                # Closed before the write: a share that hangs must not keep a file of the volume open.
                with untrusted.opened(self._located(segment).path) as log:
                    data = os.pread(log.fileno(), size, offset) if binlog.head_of(log) == head else b""
                if len(data) != size:
                    raise HadbError(f"{segment.path} has changed while it was replayed")
                relay_log.write(data)
            return relay_log.tell()

    def _run(self, mode: str, at: int, end: int, meter: progress.Meter) -> dict[str, str]:
        """Let the thread run to the end of the relay log, and return its status when it has stopped."""
        sql, pause = self._sql, _SHORTEST_PAUSE
        goal = f"RELAY_LOG_FILE = {db_sql.text(self._relay_log.name)}, RELAY_LOG_POS = {end}"
        self._execute(
            f"SET GLOBAL {sql.replica}_exec_mode = {mode}; START {sql.replica} SQL_THREAD UNTIL {goal} {sql.channel}"
        )
        while (status := self._status())[f"{sql.replica.title()}_SQL_Running"] == "Yes":
            meter.add(max(0, int(status["Relay_Log_Pos"]) - at))
            at = max(at, int(status["Relay_Log_Pos"]))
            if time.monotonic() > self._deadline:
                raise OutOfTime(meter.done)
            time.sleep(pause)
            pause = min(pause * 1.2, _LONGEST_PAUSE)
        meter.add(end - at)
        return status

    def _status(self) -> dict[str, str]:
        # Not raw: the error may have tabs and line breaks.
        client = db_server.local_client(db_client.program(), trial.SOCKET, raw=False)
        asked = f"SHOW {self._sql.replica} STATUS {self._sql.channel};\n"
        names, values = run(self._run_all, [*client, "--column-names"], stdin=asked).out.split("\n")[:2]
        # Salt strips the tabs of empty columns at the end.
        return dict(zip(names.split("\t"), values.split("\t"), strict=False))

    def _is_about_memory_table(self, error: str) -> bool:
        tables = db_client.query(self._run_all, _IN_MEMORY, trial.SOCKET)
        return any(f" on table {table['name']};" in error for table in tables)

    def _error(self, status: dict[str, str]) -> str:
        """Return why the thread has stopped, without the statement, which may have a password."""
        error = status["Last_SQL_Error"]
        if error and trial.flavour() == "mysql":
            workers = db_client.query(self._run_all, _OF_WORKERS, trial.SOCKET)
            error = workers[0]["error"] if workers else error
        return re.split(r"\. (?:Default database|Query): '", error)[0]

    def _failure(self, segment: Segment, failed: Commit, error: str) -> Failed:
        statements = "; ".join(binlog.statements(Segment(segment.path, failed.start, failed.end)))
        before = [*map(self._located, self._applied), segment._replace(end=failed.start)]
        return Failed(failed, statements, error, commits.way_before(before, self._backup_name))

    def _execute(self, sql: str) -> None:
        db_client.execute(self._run_all, f"{sql};\n", trial.SOCKET)
