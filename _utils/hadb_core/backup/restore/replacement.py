"""Replacing some databases of the live server by a set that stands beside them, while their clients work."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

from hadb_core.backup.restore import catching_up, staging
from hadb_core.backup.restore.results import Exchanged
from hadb_core.backup.routes.recovery import Recovery
from hadb_core.backup.routes.route import Route
from hadb_core.backup.servers import trial
from hadb_core.backup.servers.connection import Connection, Table, qualified
from hadb_core.backup.store import binlog, loads, omissions, progress, room
from hadb_core.backup.tables import census, hold, kept, latecomers, row_events, selection, swap, transfer
from hadb_core.database.db_sql import identifier
from hadb_core.effects import db_client, unfinished
from hadb_core.effects.unfinished import WORK
from hadb_core.errors import CommandFailed, HadbError, Refused, reason
from hadb_core.findings import first_few
from hadb_core.process import RunAll, run

# Seconds for which each try lets clients queue. The tables are locked one by one, so the waits for them add up.
_WAITS = (3, 5, 10)
_PAUSE = 2  # s for the clients between two tries
# Seconds that a round of catching up may take for the next one to hold the clients.
_SHORT_ROUND, _TOLERABLE_ROUND = 0.3, 3


class Replacement:
    """One restore or undo; ``warnings`` says what failed without failing it.

    directory
        The backup directory, which gets the files of tables that are too damaged to be kept.
    """

    _writer: row_events.Writer

    def __init__(
        self, run_all: RunAll, socket: str, databases: Sequence[str], directory: Path, allow_damaged: bool
    ) -> None:
        self._run_all, self._socket, self._databases = run_all, socket, databases
        self._directory, self._allow_damaged, self._names = directory, allow_damaged, ", ".join(databases)
        self._volume = room.Disk(Path(db_client.datadir(run_all, socket)), staging.GROW_VOLUME)
        self._live, self._for_rows = Connection(socket, f"USE {WORK}"), Connection(socket, f"USE {WORK}")
        self._new: Sequence[kept.Record] = ()
        self._filled: dict[Table, str] = {}
        self._following: tuple[Recovery, Route, float] | None = None
        self._has_xa, self._is_exchanged, self._old = False, False, ""
        self._immovable: dict[str, str] = {}
        self.warnings: list[str] = []

    def estimate(self, tables: int) -> None:
        """Warn, in a dry run, where the volume seems too small for tables of so many bytes and their binlog."""
        try:
            self._volume.require(2 * tables)
        except room.Full as shortage:
            self.warnings.append(f"by an estimate, {shortage}")

    def check(self) -> None:
        """Raise Refused where later backups or replays could not follow the exchange."""
        folders = selection.folders(self._run_all, self._socket)
        # Its file would stay in a directory of the database's name, where mariadb-backup takes it for the new table's.
        if far := [
            f"{name}.{path.stem}"
            for name in self._databases
            if name in folders
            for path in folders[name].glob("*.isl")
        ]:
            raise Refused(
                f"MariaDB cannot move a table with a DATA DIRECTORY to another database: {first_few(far)}",
                "restore everything, without `database`; afterwards it is in the data directory",
            )
        for setting in omissions.of_server(self._run_all, self._socket) if self._is_logged() else ():
            name, _, listed = setting.partition("=")
            if name == "binlog_do_db" or set(listed.split(",")) & set(self._databases):
                raise Refused(
                    f"{setting} would keep a part of this restore out of the binlog",
                    "remove it from hadb:database:settings, or restore everything, without `database`",
                )

    @contextlib.contextmanager
    def begun(self) -> Iterator[None]:
        """Enclose the other steps. An error in them before the exchange says that nothing was changed."""
        with Connection(self._socket) as server:
            swap.begin(server)
        try:
            with self._live, self._for_rows:
                self._immovable = self._find_immovable()
                yield
        except (HadbError, OSError) as error:
            raise self._failure(error) from None

    def load(self, copy: room.Disk, tell: progress.Tell, damaged: Sequence[tuple[str, str]] = ()) -> None:
        """Load the databases of the trial server in ``copy`` beside the live ones, but no ``damaged`` table."""
        tell(f"Loading {self._names} beside the live tables")
        schemas = {name: hold.sorting_last(self._databases, at) for at, name in enumerate(self._databases, 1)}
        with Connection(trial.SOCKET, transfer.UNLOGGED) as source:
            self._has_xa = selection.roll_back_prepared(source)
            for table in damaged:
                source.rows(f"DROP TABLE IF EXISTS {qualified(*table)}")
            self._new = swap.set_aside(source, schemas)
            self._writer = row_events.Writer(self._for_rows, self._volume)
            self._filled = transfer.copy(source, self._new, copy, self._live, self._writer, tell)

    def take(self, records: Sequence[kept.Record]) -> None:
        """Have a set that is kept come back, instead of one that is loaded."""
        self._new = [
            one._replace(tables=sorted(self._live.tables(one.schema).keys() & one.tables)) for one in records
        ]

    def follow(self, able: Recovery, route: Route, until: float, tell: progress.Tell) -> None:
        """Give the loaded tables all that clients commit between the end of a route and the exchange."""
        self._following = able, route, until
        if behind := catching_up.close_in(self._catch_up, _SHORT_ROUND, _TOLERABLE_ROUND, tell):
            raise Refused(
                f"clients commit faster than the restore catches up, which is {behind:.0f} s behind: "
                + hold.clients(self._live, self._databases),
                "stop the busiest of them, then restore again",
            )

    @property
    def followed_through(self) -> float | None:
        """The moment up to which the loaded tables have got the clients' commits; ``None`` without :meth:`follow`."""
        return self._following[1].through if self._following else None

    def exchange(self, tell: progress.Tell) -> Exchanged:
        """Put the new tables in place. Returns ``old``, ``old_bytes``, ``downtime`` and ``contents``."""
        name, schemas = kept.fresh(self._live, self._databases)
        self._old, half_loaded = name, unfinished.read(self._volume.path)
        if not self._following:
            self._refuse_orphans(swap.planned(self._live, name, schemas, self._new))
        self._drop_immovable(name)
        # MyISAM leaves it to the kernel when its files reach the disk.
        run(self._run_all, ["sync", "--file-system", str(self._volume.path)], timeout=None)
        tell(f"Exchanging the tables of {self._names}")
        for wait in _WAITS:
            plan = swap.planned(self._live, name, schemas, self._new, half_loaded)
            renames, children = swap.prepare(self._live, plan), {key.child for key in plan.entering}
            try:
                hold.require_free(self._socket, children, wait)
                self._catch_up()
                began = time.monotonic()
                with hold.renaming(self._socket, self._databases, renames, wait):
                    self._catch_up()
                break
            except hold.Busy:
                if wait == _WAITS[-1]:
                    raise Refused(
                        f"its tables were in use for {wait} s; the likeliest sessions first: "
                        + hold.clients(
                            self._live, {*self._databases, *(child.database for child in children)}
                        ),
                        "let that end, or KILL the session; then run this again",
                    ) from None
                time.sleep(_PAUSE)
        self._is_exchanged = True
        self.warnings += swap.finish(self._socket)
        downtime = round(time.monotonic() - began, 1)
        self._live.close()
        with Connection(self._socket) as server:
            self._end_half_loaded(server, half_loaded)
            old = kept.sets(server).get(name, [])
        self._refuse_overtaken()
        return {
            "old": name if old else "",
            "old_bytes": kept.size(self._volume.path, old),
            "downtime": downtime,
            "contents": self._contents(old),
        }

    def _late_rows(self) -> tuple[bytes, Iterator[row_events.Rows]]:
        """Return the head of a binlog, and the rows that clients have written since the last call."""
        assert self._following
        able, route, until = self._following
        route = catching_up.further(self._run_all, able, route, until)
        self._following = able, route, until
        schemas, leaving = self._new[0].schemas, [key for one in self._new for key in one.leaving]
        cascading = {key.parent for key in leaving if key.cascades and key.parent.database not in schemas}

        def is_wanted(table: Table) -> bool:
            return table in cascading or (schemas.get(table.database), table.name) in self._filled

        events = (event for segment in route.segments for event in row_events.read(segment, is_wanted))
        head = binlog.head(route.segments[-1].path) if route.segments else b""
        return head, latecomers.rows(events, self._databases, cascading, self._has_xa)

    def _catch_up(self) -> None:
        if self._following:
            self._writer.write(*self._late_rows(), self._new[0].schemas, self._filled)

    def _refuse_overtaken(self) -> None:
        """Raise where a commit has got past the hold, as under a FLUSH TABLES WITH READ LOCK at that moment."""
        if self._following and (late := next(self._late_rows()[1], None)):
            raise HadbError(f"a last commit to {late.table.sql} is only in the old tables")

    def _refuse_orphans(self, plan: swap.Plan) -> None:
        """Raise Refused where a foreign key across databases would have rows without their parent."""
        new = {
            Table(one.database, table): Table(one.schema, table) for one in plan.new for table in one.tables
        }
        leaving = [
            key for one in plan.new for key in one.leaving if key.parent.database not in self._databases
        ]
        orphaned = {}
        for key in (*plan.entering, *leaving):
            child, parent = new.get(key.child, key.child), new.get(key.parent, key.parent)
            pairs = list(zip(map(identifier, key.columns), map(identifier, key.referenced), strict=True))
            conditions = [f"child.{own} IS NOT NULL" for own, _ in pairs]
            is_gone = key.parent.database in self._databases and key.parent not in new
            if not is_gone and parent.name in self._live.tables(parent.database):
                same = " AND ".join(f"parent.{other} = child.{own}" for own, other in pairs)
                conditions.append(f"NOT EXISTS (SELECT 1 FROM {parent.sql} AS parent WHERE {same})")
            asked = f"SELECT COUNT(*) FROM {child.sql} AS child WHERE {' AND '.join(conditions)}"
            if count := int(self._live.column(asked)[0]):
                orphaned[f"{count} of {key.child.sql} in {key.parent.sql}"] = key
        found = f"rows would have no parent: {first_few(list(orphaned))}"
        if orphaned and not self._allow_damaged:
            linked = {
                *self._databases,
                *(one.database for key in orphaned.values() for one in (key.child, key.parent)),
            }
            raise Refused(
                found,
                f"restore database={','.join(sorted(linked))} together, or accept that: allow_damaged=True",
            )
        self.warnings += [found.replace("would ", "")] if orphaned else []

    def _find_immovable(self) -> dict[str, str]:
        """Return why the server cannot rename a table, as when a file is missing. Raises Refused without consent."""
        found, aside = {}, "hadb_damaged"
        for database in self._databases:
            for name, kind in self._live.tables(database).items():
                table, other = qualified(database, name), qualified(database, aside)
                # No client can use a table that does not open, so none misses it for a moment.
                if kind != "VIEW" and self._live.rejection(f"SELECT 1 FROM {table} LIMIT 0"):
                    found[table] = self._live.rejection(
                        f"RENAME TABLE {table} TO {other}, {other} TO {table}"
                    )
        found = {table: why for table, why in found.items() if why}
        if found and not self._allow_damaged:
            raise Refused(
                f"the server cannot keep {first_few([f'{table} ({why})' for table, why in found.items()])}",
                "allow_damaged=True copies what is left of its files to the backup directory, and drops it",
            )
        return found

    def _drop_immovable(self, name: str) -> None:
        if not self._immovable:
            return
        copies, folders = self._directory / f"{name}.files", selection.folders(self._run_all, self._socket)
        copies.mkdir(mode=0o700)
        sources = [str(folders[one]) for one in self._databases if one in folders]
        run(room.guarded(room.Disk(copies)), ["cp", "--recursive", *sources, str(copies)])
        run(self._run_all, ["sync", "--file-system", str(copies)], timeout=None)
        self._live.rows(f"DROP TABLE IF EXISTS {', '.join(self._immovable)}")
        self.warnings.append(f"{first_few(list(self._immovable))} was dropped; the old files are in {copies}")

    def _end_half_loaded(self, server: Connection, record: dict[str, str]) -> None:
        """Close what an interrupted restore of release 1.3 or older has left open, in the binlog and its record."""
        if repaired := [name for name in self._databases if name in record]:
            there = server.databases()
            server.rows(";\n".join(loads.end(name, name in there) for name in repaired))
            unfinished.write(self._volume.path, {name: record[name] for name in record.keys() - repaired})

    def _contents(self, old: Sequence[kept.Record]) -> dict[str, census.Change]:
        schemas = {one.schema: one.database for one in old}
        counted = census.take(self._run_all, self._socket, schemas, may_be_damaged=True) if old else {}
        before = counted and {
            schemas[schema]: {name: rows for name, rows in tables.items() if name != kept.RECORD}
            for schema, tables in counted.items()
        }
        is_undo = self._new[0].schema.startswith(kept.PREFIX)
        after = census.take(self._run_all, self._socket, self._databases, may_be_damaged=is_undo)
        return census.compared(before, after)

    def _is_logged(self) -> bool:
        with Connection(self._socket) as server:
            return server.column("SELECT @@log_bin + 0") == ["1"]

    def _failure(self, error: Exception) -> HadbError:
        """Clear away or finish what has been done, and return what to tell."""
        found = error.err if isinstance(error, CommandFailed) else reason(error)
        remedy = error.remedy if isinstance(error, Refused) else ""
        try:
            swap.finish(self._socket)
            with Connection(self._socket) as server:
                old = self._old if self._old in kept.sets(server) else ""
        except (HadbError, OSError):
            return Refused(
                f"the restore of {self._names} was interrupted: {found}",
                "its tables are all old or all new, and hadb-log.service clears up as soon as the server lets it;"
                " `salt-run hadb.backup test=True` lists old tables that are kept",
            )
        if old or self._is_exchanged:
            return Refused(f"{self._names} is restored, but: {found}", old and unfinished.way_back(old))
        return Refused("; ".join([f"{self._names} is unchanged: {found}", *self.warnings]), remedy)
