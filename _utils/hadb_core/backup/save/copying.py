"""A copy of the running instance in which all tables are of one moment. The part of a backup that needs the server."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any, NamedTuple

from hadb_core import files, waiting
from hadb_core.backup.save import strays, table_files
from hadb_core.backup.servers import hot_copy, trial
from hadb_core.backup.servers.connection import Table
from hadb_core.backup.servers.replay import Replay
from hadb_core.backup.store import binlog, continuity, instance, progress, room, share, timelines
from hadb_core.backup.store.settings import Settings
from hadb_core.database import db_server, db_sql
from hadb_core.effects import db_client, places
from hadb_core.errors import CommandFailed, HadbError, reason
from hadb_core.findings import first_few
from hadb_core.process import RunAll

# In MySQL's clone a table of another engine has no rows, or no file. Its files are replaced after the replay.
_DESPITE_EMPTY_TABLES = ("--replica-skip-errors=13,1017,1032",)
_ARCHIVING = 30  # s; an encrypted binlog can be read only from the archive
_NOT_REPLAYED = "the commits that were made during the copy cannot be added to it"


class Copy(NamedTuple):
    """What is known of a copy.

    instance
        The original, just after the copy's moment.
    end
        The ``file`` and ``position`` of that moment in the binlog, if there is one.
    expected
        The tables that the server had both before and after.
    bad_files
        What mariadb-backup has found wrong, by the names of files: ``shop/sold``.
    """

    instance: instance.Instance
    end: Mapping[str, Any]
    expected: Collection[Table]
    bad_files: Mapping[str, str]


class Copying:
    """Makes one copy, in the directory ``target``."""

    def __init__(
        self,
        run_all: RunAll,
        site: Settings,
        volume: instance.Volume,
        target: room.Disk,
        config: str,
        tell: progress.Tell,
    ) -> None:
        self._run_all, self._site, self._volume = run_all, site, volume
        self._target, self._config, self._tell = target, config, tell
        self._catalog = share.catalog(site.directory)
        self._before = instance.look(volume, self._catalog)

    def make(self, flavour: str, size: int) -> Copy:
        """Copy an instance of about ``size`` bytes."""
        with _telling_of_a_stop(self._run_all, self._site.socket):
            tables = set(trial.listed(self._run_all, self._site.socket))
            return self._of_mysql(tables) if flavour == "mysql" else self._of_mariadb(tables, size)

    def _of_mysql(self, tables: set[Table]) -> Copy:
        run_all, draft = self._run_all, self._target.path
        hot_copy.refuse_outside(run_all, self._site.socket)
        hot_copy.clone(run_all, self._site.socket, self._target)
        copy = self._seen(tables)
        source = table_files.Source(self._site.socket, self._volume.datadir)
        if any("@0060" in name for name in source.files()):
            hot_copy.skip_fixup(source.datadir, draft)
        with self._scratch() as taken:
            with trial.serving(run_all, draft, self._config, more=_DESPITE_EMPTY_TABLES):
                copy = copy._replace(end=hot_copy.position(run_all, "mysql", draft))
                if not (lacking := table_files.Source(trial.SOCKET, draft).tables(run_all)):
                    return copy
                copy, _ = self._complete(copy, source, lacking, taken)
            table_files.put(run_all, taken.path, draft)
        return copy

    def _of_mariadb(self, tables: set[Table], size: int) -> Copy:
        run_all, socket, datadir, draft = (
            self._run_all,
            self._site.socket,
            self._volume.datadir,
            self._target.path,
        )
        strays.rename(run_all, socket, datadir, self._tell)
        left_out = table_files.beyond_mariadb_backup(datadir)
        source = table_files.Source(socket, datadir, left_out)
        lacking = source.tables(run_all)
        bad_files = hot_copy.stream(self._config, socket, self._target, size, self._tell, left_out)
        copy = self._seen(tables)._replace(
            bad_files=bad_files, end=hot_copy.position(run_all, "mariadb", draft)
        )
        # Before the preparation, which takes long and can do without the server.
        self._record_position(copy.end)
        hot_copy.prepare(self._target)
        if lacking:
            ignored = [f"--replicate-ignore-table={one.database}.{one.name}" for one in lacking]
            with self._scratch() as taken:
                with trial.serving(run_all, draft, self._config, more=ignored):
                    copy, locked = self._complete(copy, source, lacking, taken)
                _refuse_changed(lacking ^ locked)
                table_files.put(run_all, taken.path, draft)
            self._record_position(copy.end)
        return copy

    def _record_position(self, end: Mapping[str, Any]) -> None:
        """Write into a copy of MariaDB its place in the binlog, and the GTIDs that the server has for that place.

        The tool names no GTID, or an old one, if the last commit had another server id. So only the server is trusted.
        """
        if not end:
            return
        name, offset, draft = end["file"], end["position"], self._target.path
        asked = f"SELECT JSON_OBJECT('at', BINLOG_GTID_POS({db_sql.text(name)}, {offset}));\n"
        gtids = db_client.query(self._run_all, asked, self._site.socket)[0]["at"]
        # NULL: that binlog was purged meanwhile, or MariaDB 10.11 has met an event above `max_allowed_packet` in it.
        # The tool's GTIDs then stay behind that word: a restore takes the domains from them.
        unknown = [hot_copy.UNKNOWN_GTIDS, *hot_copy.binlog_info(draft).split()[2:]]
        hot_copy.move_position(draft, [name, str(offset), *(unknown if gtids is None else [gtids])])

    def _complete(
        self, copy: Copy, source: table_files.Source, lacking: set[Table], taken: room.Disk
    ) -> tuple[Copy, set[Table]]:
        """Take the files that a copy lacks, and bring the trial server to their moment; return their tables too."""
        self._tell("Copying the tables that are not InnoDB's")
        locked, position = table_files.take(self._run_all, source, taken)
        later = self._seen(copy.expected)._replace(bad_files=copy.bad_files)
        if not copy.end:
            # Nothing can be replayed, so the copy has to have these very tables.
            _refuse_changed(lacking ^ locked)
            return later, locked
        end = {"file": position[0], "position": int(position[1])}
        segments = self._binlogs(timelines.Leg(later.instance.timeline.name, _place(copy.end), _place(end)))
        # Such a statement would be replayed without the table's rows.
        _refuse_changed(named_in(segments, "ALTER|RENAME", lacking))
        archive = self._catalog.directory / later.instance.timeline.name
        replay = Replay(self._run_all, self._target, archive, self._tell)
        try:
            replay.apply(segments)
        except HadbError as error:
            # Without its remedy, which is for a restore.
            raise HadbError(f"{_NOT_REPLAYED}: {reason(error)}") from None
        replay.finish()
        return later._replace(end=end), locked

    def _binlogs(self, leg: timelines.Leg) -> list[binlog.Segment]:
        for _ in waiting.polls(_ARCHIVING, pause=1):
            found = continuity.Logs(share.catalog(self._site.directory), self._look()).follow(
                leg, resumes=True
            )
            if found.end == leg.stop and not found.hole:
                return found.segments
        why = found.hole or "the binlog cannot be read up to the last of them"
        raise HadbError(f"{_NOT_REPLAYED}: {why}")

    def _seen(self, tables: Collection[Table]) -> Copy:
        """Return what the server says now, after the copy's moment; ``tables`` are those that it had before."""
        return Copy(self._look(), {}, {*tables} & {*trial.listed(self._run_all, self._site.socket)}, {})

    def _look(self) -> instance.Instance:
        here = instance.look(self._volume, self._catalog)
        if not here or not self._before or here.timeline != self._before.timeline:
            raise HadbError("the database has moved, or its binlog was reset, while it was copied")
        return here

    @contextlib.contextmanager
    def _scratch(self) -> Iterator[room.Disk]:
        with files.scratch(f"{self._target.path}.tables") as folder:
            yield self._target._replace(path=folder)


def made_since(copy: Copy, tables: Collection[Table]) -> set[Table]:
    """Return the tables that a statement after the copy's moment may have made, or given their name."""
    if not copy.end or not tables:
        return set()
    start = _place(copy.end)
    try:
        segments = [
            binlog.Segment(log, start.offset if number == start.number else 0, log.stat().st_size)
            for log in copy.instance.logs
            if (number := binlog.number(log.name)) >= start.number and not binlog.is_encrypted(log)
        ]
        return named_in(segments, "CREATE|ALTER|RENAME", tables)
    except FileNotFoundError:
        return set()


def named_in(segments: Iterable[binlog.Segment], verbs: str, tables: Collection[Table]) -> set[Table]:
    """Return the tables whose name is in a statement of binlogs that begins with one of some verbs."""
    begins = re.compile(rf"\s*(/\*.*?\*/\s*)*({verbs})\b", re.IGNORECASE | re.DOTALL)
    said = "\n".join(text for one in segments for text in binlog.statements(one) if begins.match(text))
    return {
        one for one in tables if re.search(rf"(?<!\w){re.escape(one.name).replace('`', '`+')}(?!\w)", said)
    }


def _place(end: Mapping[str, Any]) -> binlog.Position:
    return binlog.Position(binlog.number(Path(end["file"]).name), end["position"])


def _refuse_changed(tables: Collection[Table]) -> None:
    if names := sorted(f"{one.database}.{one.name}" for one in tables):
        raise HadbError(
            f"a schema change of {first_few(names)} has met the end of the copy; run `salt-run hadb.backup` again"
        )


@contextlib.contextmanager
def _telling_of_a_stop(run_all: RunAll, socket: str) -> Iterator[None]:
    """Where a block fails and its server is gone, say that instead of what some program has made of it."""
    server = places.socket_made(socket)
    try:
        yield
    except (HadbError, OSError):
        try:
            is_gone = not db_client.ping(run_all, socket)
        except CommandFailed as error:
            # The client's words for a connection that the server has cut, and the server's for its shutdown.
            is_gone = bool(re.search(r"ERROR (2006|2013|1053|1927) ", db_server.said(error.err)))
        if is_gone or places.socket_made(socket) != server:
            raise HadbError("the database has stopped or moved while it was copied") from None
        raise
