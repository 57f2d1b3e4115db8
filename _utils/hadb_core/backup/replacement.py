"""Loading a dump in the place of live databases: only behind a whole way back, and with room for both ways."""

from __future__ import annotations

import dataclasses
from collections.abc import Collection, Iterable, Mapping
from pathlib import Path
from typing import Any

from hadb_core.backup import census, dumps, loads, progress, room, safety, single, staging, trial
from hadb_core.effects import db_client, unfinished
from hadb_core.errors import CommandFailed, HadbError, Refused, reason
from hadb_core.process import RunAll

_LOCK_TIMEOUT = "ERROR 1205 "
_OPEN_TRANSACTIONS = (
    "SELECT JSON_OBJECT('id', ID, 'user', USER, 'host', HOST) FROM information_schema.PROCESSLIST"
    " JOIN information_schema.INNODB_TRX ON trx_mysql_thread_id = ID ORDER BY trx_started LIMIT 5;\n"
)


def peak(new: dumps.Cost, old: dumps.Cost, freed: int) -> int:
    """Return the most bytes that a load takes of the volume, if it fails at its end and the old data is loaded."""
    return new.binlog + max(new.tables - freed, old.binlog)


def earlier_dump(record: Mapping[str, str], databases: Collection[str]) -> str | None:
    """Return the safety dump of an unfinished restore of these databases, which stays their way back.

    ``None`` where the ``record`` has no such restore, ``""`` where that has no dump. Raises Refused where it was of
    other databases: its dump would lack some, or an undo would replace some that are in use again.
    """
    earlier = {record.get(name) for name in databases}
    last = max(old or "" for old in earlier)
    names = [name for name, old in record.items() if old == last]
    if len(earlier) > 1 or (last and set(names) != set(databases)):
        raise Refused(
            f"an earlier restore of {', '.join(names)} has not finished",
            f"first restore exactly database={','.join(names)}"
            + (f", or {unfinished.way_back(last)}" if last else ""),
        )
    return earlier.pop()


class Replacement:
    """Of some databases of the live server.

    ``warnings`` says what failed without failing it, and ``contents`` what came of it, as ``census.compared`` does.
    """

    def __init__(self, run_all: RunAll, socket: str, databases: Iterable[str]) -> None:
        self._run_all, self._socket, self._databases = run_all, socket, list(databases)
        self._names = ", ".join(self._databases)
        self._live = {
            name: folder
            for name, folder in single.folders(run_all, socket).items()
            if name in self._databases
        }
        self._volume = room.Disk(Path(db_client.datadir(run_all, socket)), staging.GROW_VOLUME)
        self._unfinished = unfinished.read(self._volume.path)
        self.warnings: list[str] = []
        self.contents: dict[str, dict[str, Any]] = {}

    def estimate(self, new: dumps.Cost) -> None:
        """Warn, in a dry run, where the volume seems too small."""
        tables = sum(map(room.length, self._live.values()))
        try:
            self._require_room(new, dumps.Cost(tables, tables))
        except room.Full as shortage:
            self.warnings.append(f"by an estimate, {shortage}")

    def carry_out(self, dump: dumps.Dump, scratch: Path, allow_damaged: bool, tell: progress.Tell) -> str:
        """Load a dump, and return the file that has the old databases; ``""`` where there were none.

        scratch
            In the backup directory, which gets that file.

        After a failure it loads that file. Raises HadbError, with the command for it where that fails too.
        """
        is_undo = str(dump.path) in map(self._unfinished.get, self._databases)
        earlier = str(dump.path) if is_undo else earlier_dump(self._unfinished, self._databases)
        is_half = earlier is not None
        self._require_room(dump.cost)
        self._refuse_locked()
        tell(f"Saving the old data of {self._names}")
        saved = safety.draft(self._socket, self._databases, self._live, scratch)
        if not is_half and not allow_damaged:
            safety.refuse_incomplete(saved)
        self._require_room(dump.cost, dumps.NO_COST if is_half else saved.cost)
        is_whole = not saved.faults and not is_half
        name = safety.keep(self._run_all, saved, scratch.parent, self._live.values(), is_whole)
        saved = dataclasses.replace(saved, path=name)
        self.warnings += filter(None, [safety.shortcoming(saved)])
        old = str(saved.path) if earlier is None else earlier
        before = census.take(self._run_all, self._socket, self._databases)
        self._refuse_locked()
        unfinished.write(self._volume.path, self._unfinished | dict.fromkeys(self._databases, old))
        tell(f"Loading {self._names}; {unfinished.way_back(old)}")
        try:
            marks = (loads.beginning(name, name in self._live, old) for name in self._databases)
            dumps.execute(self._socket, "".join(marks))
            self._load(dump)
        except (HadbError, OSError) as error:
            raise self._failure(error, old, None if is_half else saved) from None
        self.contents = census.compared(before, census.take(self._run_all, self._socket, self._databases))
        if not self._live and not is_half and not safety.is_half_loaded(dump):
            saved.path.unlink()
            return ""
        return str(saved.path) if old in ("", str(dump.path)) else old

    def _load(self, dump: dumps.Dump) -> None:
        if skipped := dumps.load(self._run_all, dump, self._socket, self._volume):
            self.warnings.append(
                f"views are left out, because they need what is not there: {', '.join(skipped)}"
            )
        if safety.is_half_loaded(dump):
            return
        there = single.folders(self._run_all, self._socket)
        dumps.execute(self._socket, "".join(loads.end(name, name in there) for name in self._databases))
        # A dump of release 1.1 lacks the databases that its restore added, and is no way back for them.
        left = {
            name: "" if old == str(dump.path) else old
            for name, old in self._unfinished.items()
            if name not in self._databases
        }
        unfinished.write(self._volume.path, left)

    def _failure(self, error: Exception, old: str, saved: dumps.Dump | None) -> HadbError:
        """Load the old data again if there is a dump to try, and return what to tell."""
        if saved:
            try:
                self._load(saved)
            except (HadbError, OSError):
                pass
            else:
                outcome = "; ".join(
                    [f"The old data is {'partly ' if saved.faults else ''}back", *self.warnings]
                )
                return HadbError(f"{self._names} was not restored: {error}. {outcome}")
        first = f"{error.remedy}; then " if isinstance(error, room.Full) else ""
        undo = f", or {unfinished.way_back(old)}" if old else ""
        return Refused(f"{self._names} is half restored: {reason(error)}", f"{first}restore it again{undo}")

    def _require_room(self, new: dumps.Cost, old: dumps.Cost = dumps.NO_COST) -> None:
        (server,) = db_client.query(
            self._run_all, "SELECT JSON_OBJECT('logs', @@log_bin + 0);\n", self._socket
        )
        if not server["logs"]:
            new, old = new._replace(binlog=0), dumps.NO_COST
        freed = sum(map(room.occupied, self._live.values()))
        self._volume.require(peak(new, old, freed))

    def _refuse_locked(self) -> None:
        """Raise Refused where a session would keep the databases from being dropped."""
        tables = trial.tables(self._run_all, self._socket, views=False)
        locks = ", ".join(f"{table} WRITE" for name in self._live for table in tables.get(name, ()))
        probe = f"SET lock_wait_timeout = {dumps.LOCK_WAIT}; LOCK TABLES {locks};\n"
        try:
            db_client.execute(self._run_all, probe if locks else "", self._socket)
        except CommandFailed as error:
            # A damaged table cannot be locked either, and is what a restore is for.
            if _LOCK_TIMEOUT not in error.err:
                return
            sessions = db_client.query(self._run_all, _OPEN_TRANSACTIONS, self._socket)
            listed = ", ".join(f"session {one['id']} of {one['user']}@{one['host']}" for one in sessions)
            raise Refused(
                f"{', '.join(self._live)} has been in use for {dumps.LOCK_WAIT} s, so nothing was changed; "
                f"open transactions, the oldest first: {listed or 'none'}",
                "stop its clients, or find the session with SHOW PROCESSLIST and KILL it",
            ) from None
