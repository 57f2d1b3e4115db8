"""Restores of some databases while the server serves the others, and the ways back from them."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from pathlib import Path

from hadb_core import files
from hadb_core.backup.restore import catching_up, preparation, staging
from hadb_core.backup.restore.replacement import Replacement
from hadb_core.backup.restore.results import Exchanged, Restored, Undone
from hadb_core.backup.routes.recovery import Recovery
from hadb_core.backup.routes.route import Route
from hadb_core.backup.save import making
from hadb_core.backup.servers import events, trial
from hadb_core.backup.servers.connection import Connection
from hadb_core.backup.servers.replay import Replay
from hadb_core.backup.store import manifest, room, settings, share, timelines
from hadb_core.backup.store.progress import Tell, silent, teller
from hadb_core.backup.store.settings import CONFIG, SOCKET
from hadb_core.backup.tables import kept, safety_dumps, selection, swap, transfer
from hadb_core.database import db_datadir
from hadb_core.effects import db_client, db_contents, site_role, turn, unfinished
from hadb_core.errors import Refused
from hadb_core.host import Host, remote
from hadb_core.ops import server as server_ops


@remote("dbbackup.restore_database")
@share.errors_as_messages()
@turn.scope()
def restore_database(
    host: Host,
    directory: str,
    database: str | list[str],
    name: str = "",
    replace: bool = False,
    config: str = CONFIG,
    socket: str = SOCKET,
    test: bool = False,
    progress: bool = False,
    until: str = "",
    allow_damaged: bool = False,
) -> Restored:
    """Load some databases from a working copy of a backup beside the live tables, and exchange the two sets."""
    run_all, tell, goal = host.run_all, teller(host, progress), timelines.goal(until)
    _begin(host, socket, test)
    live_tables = trial.tables(run_all, socket)
    warnings: list[str] = []
    server = server_ops.health(host, socket)
    site_role.refuse_standby(server["datadir"])
    restorable = preparation.begin(run_all, directory, server["datadir"], test)
    catalog = restorable.catalog
    backed_up = {name for one in catalog.backups.values() for name in one.about.get("databases", ())}
    databases = selection.names(database, {*live_tables, *backed_up})
    replaced_tables = {name: live_tables[name] for name in databases if name in live_tables}
    job = Replacement(run_all, socket, databases, catalog.directory, allow_damaged)
    with contextlib.ExitStack() as exchanging:

        def accept(route: Route) -> None:
            backup = route.backup
            staging.refuse_unfit(backup, server["version"])
            # Binlogs may make a database that the backup lacks.
            in_backup = backup.about.get("databases", databases)
            if not route.segments:
                selection.refuse_absent(backup.name, databases, in_backup)
            warnings[:] = preparation.require_consent(replaced_tables, replace, test)
            job.check()
            copy = _room_for_copy(restorable, route, config)
            if test:
                manifest.verify(catalog.directory / backup.name)
                job.estimate(selection.size(catalog.directory / backup.name, databases))
                absent = (one for one in databases if one not in in_backup)
                warnings.extend(f"the backup lacks {one}; the binlogs may have it" for one in absent)
                return
            with _working_copy(host, restorable, route, copy, config, tell) as replay:
                warnings.extend([*replay.finish(), *swap.finish(trial.SOCKET)])
                warnings.extend(events.disable_overdue(run_all, databases))
                source = f"{backup.name} with its binlogs" if goal else backup.name
                selection.refuse_absent(source, databases, trial.tables(run_all, trial.SOCKET))
                exchanging.enter_context(job.begun())
                job.load(copy, tell, backup.damaged(databases))

        route = restorable.choose(str(name), goal, accept, intact=databases, allow_damaged=allow_damaged)
        if not test and catching_up.is_needed(restorable, route, goal):
            job.follow(restorable, route, float(goal or 0), tell)
        exchanged = Exchanged() if test else job.exchange(tell)
    if job.followed_through is not None:
        route = route._replace(through=job.followed_through)
    return {**restorable.report(route, goal, warnings + job.warnings, databases), **exchanged}


def bring_back_kept(
    host: Host, directory: str, name: str, socket: str, allow_damaged: bool, test: bool
) -> Undone:
    """Exchange the live tables for those that a restore has kept under a name."""
    _begin(host, socket, test)
    with Connection(socket) as server:
        records = kept.named(server, name)
        shortcoming = kept.shortcoming(server, records)
    if shortcoming and not allow_damaged:
        raise Refused(shortcoming, "restore a backup, or bring back what is there: allow_damaged=True")
    job = Replacement(host.run_all, socket, [one.database for one in records], Path(directory), allow_damaged)
    job.check()
    exchanged = Exchanged()
    if not test:
        with job.begun():
            accounts = db_contents.accounts(host.run_all, socket, trial.flavour())
            job.take(kept.without_grants_to(records, [one.sql for one in accounts if one.is_marked]))
            exchanged = job.exchange(silent)
    return {"name": name, **exchanged, "warnings": [*filter(None, [shortcoming]), *job.warnings]}


def remove_kept(host: Host, name: str, socket: str, test: bool) -> Undone:
    """Drop the tables that a restore has kept under a name."""
    _begin(host, socket, test)
    with Connection(socket) as server:
        records = kept.named(server, name)
        size = kept.size(Path(db_client.datadir(host.run_all, socket)), records)
        kept.remove(server, [] if test else records)
    return {"name": name, "bytes": size, "warnings": []}


def load_safety_dump(
    host: Host, directory: str, name: str, socket: str, allow_damaged: bool, test: bool
) -> Undone:
    """Restore databases from the dump of a release up to 1.3, by way of a working copy of the newest backup."""
    _begin(host, socket, test)
    restorable = preparation.begin(host.run_all, directory, db_client.datadir(host.run_all, socket), test)
    dump, config = safety_dumps.named(restorable.catalog.directory, name), restorable.site.config
    job = Replacement(host.run_all, socket, dump.databases, restorable.catalog.directory, allow_damaged)
    job.check()
    newest = next(iter(restorable.current(restorable.volume.filesystem)), None)
    if not newest:
        raise Refused(
            "a dump is tried in a copy of a backup first, and there is none", "`salt-run hadb.backup`"
        )
    route = Route.of_backup(newest)
    copy = _room_for_copy(restorable, route, config)
    if test:
        job.estimate(dump.path.stat().st_size)
        return {"name": str(dump.path), "warnings": [*filter(None, [dump.shortcoming]), *job.warnings]}
    with job.begun():
        with _working_copy(host, restorable, route, copy, config, silent):
            warnings = [*swap.finish(trial.SOCKET), *safety_dumps.load(dump, copy)]
            job.load(copy, silent)
        exchanged = job.exchange(silent)
    if dump.shortcoming:
        way_back = exchanged["old"] and f", or {unfinished.undo_command(exchanged['old'])} undoes this"
        raise Refused(
            f"{', '.join(dump.databases)} is only partly back: {dump.shortcoming}",
            f"restore it from a backup{way_back}",
        )
    return {"name": str(dump.path), **exchanged, "warnings": warnings + job.warnings}


def _begin(host: Host, socket: str, test: bool) -> None:
    """Refuse where the server does not run; take the lock, and finish what an interrupted restore has left."""
    if not db_client.ping(host.run_all, socket):
        raise Refused("the database does not run on this node", "`salt-run hadb.status` shows where it runs")
    if not test:
        turn.take(Path(settings.LOCK), within=0)
        swap.finish(socket)


def _room_for_copy(restorable: Recovery, route: Route, config: str) -> room.Disk:
    """Return the place of a working copy, on the share or on the volume: where there is more room."""
    directory, volume = restorable.catalog.directory, restorable.volume
    places = making.draft_in(directory, volume.filesystem), Path(db_datadir.partial_of(str(volume.datadir)))
    disk = room.Disk(max(places, key=files.room), staging.FREE_SPACE)
    disk.require(staging.size_of(directory, route, config))
    return disk


@contextlib.contextmanager
def _working_copy(
    host: Host, restorable: Recovery, route: Route, copy: room.Disk, config: str, tell: Tell
) -> Iterator[Replay]:
    """Have the trial server run from a copy that has come to the end of a route, and remove it afterwards."""
    backup = restorable.catalog.directory / route.backup.name
    tell(f"Opening a working copy of backup {backup.name} ({route.backup.origin})")
    replaying = staging.replayed(host.run_all, backup, route, copy, config, tell, transfer.OPTIONS)
    with files.scratch(copy.path), replaying as replay:
        yield replay
        # Its data is of no further use, and a clean shutdown takes time.
        trial.discard()
