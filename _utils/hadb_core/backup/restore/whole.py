"""Restoring the whole database: staged beside the live data, exchanged with it, and exchanged back on failure."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any

from hadb_core import files, untrusted
from hadb_core.backup.restore import catching_up, exchange, replaced, staging
from hadb_core.backup.restore.admission import Admission
from hadb_core.backup.restore.results import Exchanged
from hadb_core.backup.routes.recovery import LATEST, Recovery
from hadb_core.backup.routes.route import Route
from hadb_core.backup.save import archive
from hadb_core.backup.servers import events, gtids, trial
from hadb_core.backup.servers.connection import Connection
from hadb_core.backup.servers.replay import Replay
from hadb_core.backup.store import binlog, commits, instance, progress, room, share
from hadb_core.backup.store.instance import Instance
from hadb_core.backup.store.timelines import Backup, Timeline
from hadb_core.backup.tables import census, swap
from hadb_core.database import db_datadir, db_facts
from hadb_core.effects import db_client, unfinished
from hadb_core.errors import HadbError, Refused
from hadb_core.process import RunAll, run

UNDO = "`salt-run hadb.restore undo=True`"
# In the data that an undo brings back, until that command has ended. Run again, it would undo itself.
_UNDOING = ".hadb-undoing"
# Seconds that a round of catching up may take for the next one to be in the downtime; the second where rounds
# have stopped getting shorter.
_SHORT_ROUND, _TOLERABLE_ROUND = 2, 20


class Restore:
    """One restore on the node that has the volume; ``warnings`` says what failed without failing it."""

    _replay: Replay
    _seed: Backup

    def __init__(
        self, run_all: RunAll, able: Recovery, server: exchange.Server, config: str, tell: progress.Tell
    ) -> None:
        self._run_all, self._able, self._server, self._tell = run_all, able, server, tell
        self._volume = able.instance.volume if able.instance else able.volume
        self._directory = able.catalog.directory
        self._draft = Path(db_datadir.partial_of(str(able.volume.datadir)))
        self._config = config
        self._domains: set[str] = set()
        self._kept_gtids: list[str] | None = None
        self.warnings: list[str] = []

    def refuse_full(self, route: Route) -> None:
        """Raise Refused where backup, redo log and what the binlogs add do not fit beside the live data."""
        staging.refuse_scattered(self._config, self._volume.datadir)
        needed = staging.size_of(self._directory, route, self._config)
        room.Disk(self._draft.parent, staging.GROW).require(needed - room.occupied(self._draft))

    @contextlib.contextmanager
    def staged(self, route: Route) -> Iterator[None]:
        """Have the trial server run from a copy that has come to the end of a route."""
        backup = self._directory / route.backup.name
        self._tell(f"Restoring backup {backup.name} ({route.backup.origin}) beside the live data")
        with (
            files.scratch(self._draft),
            staging.replayed(
                self._run_all, backup, route, room.Disk(self._draft, staging.GROW), self._config, self._tell
            ) as self._replay,
        ):
            yield

    def finish(
        self, route: Route, until: float | None, user: str, access: Admission
    ) -> tuple[Exchanged, float]:
        """Put the staged copy in the place of the live data.

        Returns ``old``, ``downtime`` and ``contents``, and the moment that the data is of.
        """
        is_encrypted = bool((here := self._look()) and catching_up.is_encrypted(here))
        is_readable = not is_encrypted or bool(db_client.ping(self._run_all, self._server.socket))
        follows = is_readable and catching_up.is_needed(self._able, route, until)
        about = route.backup.about
        # No copy off the site has the safety dumps.
        paths = {name: self._directory / load.dump for name, load in route.half_loaded.items()}
        dumps = {name: str(path) if path.is_file() else "" for name, path in paths.items()}

        def complete() -> Timeline:
            nonlocal route
            route = self._caught_up(route, until or LATEST, is_down=True) if follows else route
            self._domains = gtids.domains(self._run_all, self._draft)
            self.warnings += [
                *self._replay.finish(),
                *events.disable_overdue(self._run_all),
                *access.to_copy(),
            ]
            self._pass_on_unfinished(dumps)
            if db_facts.flavour(about["server"]) == "mysql":
                gtids.renew_mysql(self._run_all, self._draft)
            self._seal(about, user)
            return Timeline("", parent=route.timeline, fork=route.end, backup=route.backup.name)

        def one_round() -> None:
            nonlocal route
            route = self._caught_up(route, until or LATEST)
            trial.write_back(self._run_all)
            run(self._run_all, ["sync", "--file-system", str(self._draft)], timeout=None)

        early = None if follows else complete()
        before = self._census()
        if follows and (
            behind := catching_up.close_in(one_round, _SHORT_ROUND, _TOLERABLE_ROUND, self._tell)
        ):
            raise Refused(
                f"clients commit faster than the replay catches up, which is {behind:.0f} s behind; "
                "nothing was restored",
                "stop the busiest clients, then restore again",
            )
        try:
            with Connection(self._server.socket) as holder:
                # Only the running server can read such a binlog, so its last commit has to come before the stop.
                if follows and is_encrypted:
                    holder.rows("FLUSH NO_WRITE_TO_BINLOG TABLES WITH READ LOCK")
                    route = self._caught_up(route, until or LATEST)
                done = self._exchange(self._volume._replace(datadir=self._draft), lambda: early or complete())
        except exchange.NoStart as error:
            raise HadbError(f"{error}. {self._rolled_back()}") from None
        contents = census.compared(before, self._census(bool(route.backup.damaged())))
        return {**done, "old": self._way_back(done["old"]), "contents": contents}, route.through

    @contextlib.contextmanager
    def staged_seed(self, route: Route, directory: Path) -> Iterator[None]:
        """Have the trial server run from a copy of another site's backup, which is in ``directory``."""
        staging.refuse_scattered(self._config, self._volume.datadir)
        room.Disk(self._draft.parent, staging.GROW).require(staging.size_of(directory, route, self._config))
        self._tell(f"Restoring backup {route.backup.name} ({route.backup.origin}) beside the live data")
        copy, self._seed = room.Disk(self._draft, staging.GROW), route.backup
        with (
            files.scratch(self._draft),
            staging.opened(
                self._run_all, directory / route.backup.name, copy, self._config, self._tell, to_replay=True
            ),
        ):
            yield

    def finish_seed(self, user: str, of_source: str) -> Exchanged:
        """Put that copy in place as it is, with the accounts and GTIDs of the source, which now has ``of_source``."""
        self._kept_gtids = gtids.for_a_standby(self._run_all, self._draft, of_source)
        self._seal(self._seed.about, user)
        return self._exchange(self._volume._replace(datadir=self._draft), lambda: Timeline(""))

    def _seal(self, about: Mapping[str, Any], user: str) -> None:
        """End the trial server, and make its directory one that the real server can start from."""
        trial.end()
        if db_facts.flavour(about["server"]) == "mariadb":
            made = about.get("system_tables", about["server"])
            files.replace(self._draft / db_facts.upgrade_file(made), made)
        run(self._run_all, ["chown", "--recursive", f"{user}:", str(self._draft)], timeout=None)
        run(self._run_all, ["sync", "--file-system", str(self._draft)], timeout=None)

    def put_aside(self) -> Instance:
        """Return the instance that the last restore has replaced. Raises Refused where it is gone."""
        return replaced.way_back(self._volume, self._look())

    def is_undoing(self) -> bool:
        """Return whether the data in place is that of an undo which was interrupted."""
        return os.path.lexists(self._volume.datadir / _UNDOING)

    def undo(self, access: Admission) -> Exchanged:
        """Put what :meth:`put_aside` finds back in place; return ``old``, ``downtime`` and ``contents``."""
        self.warnings += access.to_old_data(self.put_aside().volume, self._config)
        # Only now: a crash recovery begins a binlog.
        before, counted = self.put_aside(), self._census()
        untrusted.touch(before.volume.datadir / _UNDOING)
        with self._ending_undo():
            done = self._put_back(before)
            return {**done, "contents": census.compared(counted, self._census())}

    def finish_undo(self) -> Exchanged:
        """Start the server on the data that an interrupted undo has put in place; return ``old`` and ``contents``."""
        with self._ending_undo():
            self._server.start()
            self.warnings.append(
                f"this has finished an undo that was interrupted; {UNDO} again would undo it"
            )
            old = str(replaced.place(self._volume.datadir, self._look()))
            return {"old": old, "contents": census.compared(None, self._census())}

    @contextlib.contextmanager
    def _ending_undo(self) -> Iterator[None]:
        """After an undo whose data does not start, the next one has to go back."""
        try:
            yield
        except HadbError:
            (self._volume.datadir / _UNDOING).unlink(missing_ok=True)
            raise
        (self._volume.datadir / _UNDOING).unlink(missing_ok=True)

    def _put_back(self, before: Instance) -> Exchanged:
        own = [path for path in before.logs if path.is_relative_to(before.volume.datadir)]
        end = binlog.Position(binlog.number(own[-1].name), binlog.glance(own[-1]).end) if own else None
        datadir, here = self._volume.datadir, self._look()
        done = self._exchange(before.volume, lambda: Timeline("", parent=before.timeline.name, fork=end))
        # A restore that failed has not come to archive its last binlogs.
        self._archive(_moved(before, datadir, here.timeline.began if here else before.at))
        return done

    def _pass_on_unfinished(self, dumps: dict[str, str]) -> None:
        """Have the restored data say so if it is of a time when databases were half loaded."""
        unfinished.write(self._draft, dumps)
        self.warnings += map(str, unfinished.findings(dumps))

    def _way_back(self, old: str) -> str:
        """Return where the data is that an undo would bring back, given what this restore has put aside."""
        with contextlib.suppress(Refused):
            if (served := str(self.put_aside().volume.datadir)) != old:
                self.warnings.append(
                    f"{old} is what an interrupted restore left; remove it with the old data"
                )
                return served
        return old

    def _rolled_back(self) -> str:
        here = self._look()
        if here and self._able.instance and here.inode == self._able.instance.inode:
            return "Its data is unchanged"
        if not self._able.instance:
            return "There is no old data to go back to"
        with contextlib.suppress(HadbError, OSError):
            self._server.settle()
            undone = self._put_back(self.put_aside())
            return f"The old data is serving again; the restored data is in {undone['old']}"
        return f"What to do: {UNDO} brings the old data back"

    def _exchange(self, new: instance.Volume, ready: Callable[[], Timeline]) -> Exchanged:
        """Stop, exchange, start. The share is not used in between: it may hang."""
        self._tell("Stopping the database to exchange its data")
        datadir = self._volume.datadir
        with self._server.stopped():
            fork, last = ready(), self._look()
            history = {**self._able.history, **(last.history if last else {})}
            self.warnings += gtids.renew_mariadb(new, datadir, self._config, self._domains, self._kept_gtids)
            old, timeline = exchange.put_in_place(new, datadir, fork, history)
        if last:
            self._archive(_moved(last, old, timeline.began))
        self._archive(self._look())
        # The data may be of a moment inside a restore of some databases. On the other node the archiver does this.
        if (datadir / unfinished.WORK).exists():
            with contextlib.suppress(HadbError):
                self.warnings += swap.finish(self._server.socket)
        return {"old": str(old), "downtime": self._server.downtime}

    def _caught_up(self, route: Route, until: float, is_down: bool = False) -> Route:
        """Replay what clients have committed since a route was found."""
        route = catching_up.further(self._run_all, self._able, route, until, is_down=is_down)
        if route.unrepeatable:
            found = commits.described(route.unrepeatable[0].commit, route.unrepeatable[0].text)
            raise Refused(f"a replay gives other values than clients saw for {found}", "restore again")
        self._replay.apply(route.segments)
        return route

    def _archive(self, what: Instance | None) -> None:
        site = self._able.site
        try:
            if what:
                known = share.catalog(self._directory)
                archiver = archive.Archiver(self._run_all, known.directory, site.socket)
                archiver.catch_up(what if site.log else what._replace(logs=[]))
        except (HadbError, OSError) as error:
            self.warnings.append(f"the last binlogs are not archived: {error}")

    def _census(self, may_be_damaged: bool = True) -> census.Census | None:
        return census.take(self._run_all, self._server.socket, may_be_damaged=may_be_damaged)

    def _look(self) -> Instance | None:
        return instance.look(self._volume, self._able.catalog, note=False)


def _moved(what: Instance, to: Path, ended: float) -> Instance:
    """Return an instance whose timeline has ended, and whose directory has another name."""
    was = what.volume.datadir
    logs = [to / path.relative_to(was) if path.is_relative_to(was) else path for path in what.logs]
    return what._replace(volume=what.volume._replace(datadir=to), logs=logs, at=ended)
