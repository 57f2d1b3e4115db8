"""Binlogs applied by the trial server's replication SQL thread, as its relay log."""

from __future__ import annotations

import itertools
import math
import os
import re
import time
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from hadb_core import untrusted
from hadb_core.backup.servers import dropped_parents, events, gtids, trial
from hadb_core.backup.store import binlog, commits, progress, room
from hadb_core.backup.store.binlog import Commit, Segment
from hadb_core.backup.store.timelines import Backup
from hadb_core.database import db_server, db_sql
from hadb_core.effects import db_client
from hadb_core.errors import HadbError, Refused
from hadb_core.process import RunAll, run

_CHUNK = 8 << 20
# Each start of the thread costs as much as hundreds of commits, so binlogs share a relay log of up to so many bytes.
_SHARED = 8 << 20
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
_TEMPORARY = (
    "SELECT JSON_OBJECT('tables', VARIABLE_VALUE) FROM performance_schema.global_status"
    " WHERE VARIABLE_NAME = 'Replica_open_temp_tables' AND VARIABLE_VALUE > 0;\n"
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


class _Part(NamedTuple):
    """A segment in the relay log: where the thread begins with it, and where it ends."""

    segment: Segment
    start: int
    end: int

    def in_binlog(self, offset: int) -> int:
        """Return the place in the segment that an offset of the relay log stands for."""
        return max(self.segment.start, self.segment.end - (self.end - offset))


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
        for has_rows, pieces in itertools.groupby(self._pieces(segments), lambda piece: piece[1]):
            if self._events is None:
                self._begin()
            with room.watched([self._copy], trial.discard):
                if self._damaged:
                    self._ignore(self._damaged if has_rows else [])
                self._play(deque(piece for piece, _ in pieces), meter)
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
        self._events = events.statuses(self._run_all)
        self._position = gtids.replica_position(self._run_all)
        self._open_channel()

    def _open_channel(self) -> None:
        sql = self._sql
        # The host is never asked. The flush closes the first relay log, so that it can be replaced.
        self._execute(f"{sql.change} {sql.host} = 'none' {sql.channel}; FLUSH RELAY LOGS {sql.channel}")

    def _forget_relay_log(self) -> None:
        """Keep MySQL from searching the next relay log for what its worker has applied of the last one.

        It does so after an error, and where a new timeline has begun with a binlog whose name sorts lower. The reset
        would drop the temporary tables of a binlog in statements, which no start of a timeline outlives.
        """
        if trial.flavour() == "mysql" and not db_client.query(self._run_all, _TEMPORARY, trial.SOCKET):
            self._execute(f"RESET REPLICA {self._sql.channel}")
            self._open_channel()

    def _pieces(self, segments: Iterable[Segment]) -> Iterator[tuple[Segment, bool]]:
        """Yield segments, and whether the rows of damaged tables have to be kept out of each."""
        for segment in segments:
            # The filter would also skip a DROP or RENAME that names sound tables beside a damaged one.
            yield from list(binlog.pieces(self._located(segment))) if self._damaged else [(segment, False)]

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

    def _play(self, waiting: deque[Segment], meter: progress.Meter) -> None:
        most = _SHARED
        while waiting:
            parts = self._write(waiting, most)
            begun, misfit = self._play_as("STRICT", parts, meter)
            # What has stopped the thread may do so in each binlog, and each stop would write the later ones anew.
            most = most if begun == len(parts) else 0
            last = [waiting.popleft() for _ in range(begun)][-1]
            if misfit:
                (alone,) = self._write([Segment(last.path, misfit.start, misfit.end)])
                dropped_parents.allow(Segment(self._relay_log, alone.start, alone.end))
                self._play_as("IDEMPOTENT", [alone], meter)
                if misfit.end < last.end:
                    waiting.appendleft(last._replace(start=misfit.end))

    def _play_as(self, mode: str, parts: Sequence[_Part], meter: progress.Meter) -> tuple[int, Commit | None]:
        """Play the relay log, but no part behind one in which the thread has stopped.

        Return how many it has begun, and the commit that has stopped a strict replay but may be replayed leniently.
        """
        sql, name, at = self._sql, db_sql.text(self._relay_log.name), parts[0].start
        self._execute(f"{sql.change} RELAY_LOG_FILE = {name}, RELAY_LOG_POS = {at} {sql.channel}")
        status = self._run(mode, at, parts[-1].end, meter)
        # MySQL's position may lag, but not into the binlog before: it waits for its worker where a new one begins.
        reached = self._reached(status, parts[-1])
        begun = 1 + sum(one.start <= reached for one in parts[1:])
        *passed, part = parts[:begun]
        self._applied += (one.segment for one in passed)
        if status["Last_SQL_Errno"] == _MISSING_ROW and self._is_about_memory_table(self._error(status)):
            # No backup has the rows of such a table, and the next start of the server empties it anyway.
            os.truncate(self._relay_log, part.end)
            status = self._run("IDEMPOTENT", reached, part.end, meter)
        failed = self._failed(mode, part, status)
        self._applied.append(part.segment._replace(end=failed.start) if failed else part.segment)
        return begun, failed

    def _reached(self, status: dict[str, str], last: _Part) -> int:
        return int(status["Relay_Log_Pos"]) if status["Relay_Log_File"] == self._relay_log.name else last.end

    def _failed(self, mode: str, part: _Part, status: dict[str, str]) -> Commit | None:
        """Return the commit that has failed in a part, if that may be passed. Raises for any other."""
        segment = self._located(part.segment)
        reached, error = self._reached(status, part), self._error(status)
        # MySQL's position may lag behind the commit that has failed, and passes no event that follows the last one.
        named = re.search(r"end_log_pos (\d+)", error)
        rest = binlog.commits(segment.path, part.in_binlog(reached)) if reached < part.end else iter(())
        failed = next((one for one in rest if one.end >= int(named[1] if named else 0)), None)
        if failed and failed.end <= segment.end:
            if mode == "STRICT" and (
                # No binlog has the access that a restore has given its data, so a later edit of those rows may not fit.
                _IN_A_GRANT_TABLE.search(error)
                or dropped_parents.has_stopped(
                    status["Last_SQL_Errno"], error, Segment(segment.path, failed.start, failed.end)
                )
            ):
                return failed
            raise self._failure(segment, failed, error or "the SQL thread has stopped")
        if error:
            raise HadbError(f"the replay of {segment.path} fails: {error}")
        return None

    def _write(self, segments: Iterable[Segment], most: int = 0) -> list[_Part]:
        """Make the first segment the relay log, with the binlogs after it that fit into ``most`` bytes."""
        self._forget_relay_log()
        parts: list[_Part] = []
        with self._relay_log.open("wb") as relay_log:
            for segment in map(self._located, segments):
                head, at = binlog.head(segment.path), relay_log.tell()
                if not parts:
                    # The first event of a binlog may say that the server has restarted, which drops temporary tables.
                    first, at = head, len(head) if segment.start else _FIRST_EVENT
                # A thread that goes on in the middle of a relay log takes the format from its beginning.
                elif segment.start or at + segment.end > most or not binlog.is_alike(first, head):
                    break
                self._copy.require(segment.end - segment.start)
                if parts:
                    # A binlog numbers its commits anew. MySQL 8.0 expects that only after such an event, and a
                    # binlog that a crash or a stop has ended has none.
                    relay_log.write(binlog.rotate_event(head, segment.path.name))
                relay_log.write(head[_FIRST_EVENT if parts else 0 :])
                relay_log.writelines(self._chunks(head, segment))
                parts.append(_Part(segment, at, relay_log.tell()))
        return parts

    def _chunks(self, head: bytes, segment: Segment) -> Iterator[bytes]:
        for offset in range(max(segment.start, len(head)), segment.end, _CHUNK):
            size = min(_CHUNK, segment.end - offset)
            # Closed before the write: a share that hangs must not keep a file of the volume open.
            with untrusted.opened(self._located(segment).path) as log:
                data = os.pread(log.fileno(), size, offset) if binlog.head_of(log) == head else b""
            if len(data) != size:
                raise HadbError(f"{segment.path} has changed while it was replayed")
            yield data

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
