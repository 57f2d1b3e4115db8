"""Copies of the database and of its backups: one beside the live server, and those off the site."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from hadb_core.backup import offsite as offsite_job
from hadb_core.backup.remote import fetching, known_repository, restic
from hadb_core.backup.restore import side, staging
from hadb_core.backup.routes import recovery
from hadb_core.backup.routes.route import Route
from hadb_core.backup.servers import trial
from hadb_core.backup.store import manifest, settings, share, timelines
from hadb_core.backup.store.progress import teller
from hadb_core.backup.store.settings import CONFIG, DATADIR
from hadb_core.effects import db_client, turn
from hadb_core.host import Host, remote
from hadb_core.ops import server


@remote("dbbackup.copy")
@share.errors_as_messages()
@turn.scope()
def copy(
    host: Host,
    directory: str,
    name: str = "",
    until: str = "",
    remove: bool = False,
    datadir: str = DATADIR,
    config: str = CONFIG,
    test: bool = False,
    progress: bool = False,
) -> dict[str, Any]:
    """Start a read-only server without network from a backup, beside the live one. It ends after a day.

    directory, name, until, datadir, config, test, progress
        As for ``dbbackup.restore``.
    remove
        Instead end that server and remove its files.

    Returns what ``dbbackup.restore`` does, and ``place`` and ``client``: where the files are, and the command
    that logs in. With ``remove``, ``{"removed": whether there was a copy}``.
    """
    run_all, tell, goal = host.run_all, teller(__salt__, progress), timelines.goal(until)
    if remove and (test or not side.exists()):
        return {"removed": side.exists()}
    # A copy that runs is whole; any other may just be in the making.
    if not test and not (remove and side.SERVER.pids()):
        turn.take(Path(settings.LOCK), within=0)
        trial.discard()
    if remove:
        side.remove()
        return {"removed": True}
    able = recovery.of(run_all, directory, datadir, note=False)
    place, warnings = side.ON_NODE, []

    def accept(route: Route) -> None:
        nonlocal place, warnings
        backup = able.catalog.directory / route.backup.name
        staging.refuse_unfit(route.backup, server.versions(host)["server"])
        place = side.place_for(able, route, config)
        if test:
            manifest.verify(backup)
            return
        tell(f"Copying backup {backup.name} ({route.backup.origin}) to {place}")
        warnings = side.make(run_all, backup, route, place, config, tell)

    route = able.choose(str(name), goal, accept, is_copy=True)
    client = f"{Path(db_client.program()).name} --socket={side.SOCKET}"
    return {**able.report(route, goal, warnings), "place": str(place), "client": client}


@remote("dbbackup.offsite")
@share.errors_as_messages()
@turn.scope()
def offsite(host: Host, test: bool = False, new_repository: bool = False) -> dict[str, Any]:
    """Copy this cluster's backups and binlogs to its restic repository. Call it on the node that has the volume.

    test
        Only list the snapshots.
    new_repository
        If the earlier copies are not in the repository, go on without them. Where there is none, initialise one.

    Returns ``snapshots``, a line for each by its id, and the id of the new one as ``saved``, or with ``test``
    ``warnings``.
    """
    site = settings.read()
    with restic.opened(site.cluster) as repository:
        done: dict[str, Any]
        if test:
            _, snapshots, warnings = offsite_job.listed(repository, site)
            done = {"warnings": warnings}
        else:
            able = recovery.of(host.run_all, site.directory, site.datadir, note=False)
            done = {"saved": offsite_job.send(repository, able, by_hand=True, is_new=new_repository)}
            snapshots = repository.snapshots()
        return {**done, "snapshots": {one.id: offsite_job.line(one) for one in snapshots}}


@remote("dbbackup.fetch")
@share.errors_as_messages()
@turn.scope()
def fetch(host: Host, snapshot: str = "", test: bool = False, progress: bool = False) -> dict[str, Any]:
    """Add to the backup directory what a snapshot in the restic repository has and it lacks.

    snapshot
        Its id; default: the cluster's newest.
    test, progress
        As for ``dbbackup.restore``.

    Returns the ``snapshot`` in words, ``warnings``, and ``backups``: those that were fetched.
    A dry run has ``bytes`` too.
    """
    site = settings.read()
    with restic.opened(site.cluster) as repository:
        directory = share.catalog(site.directory).directory
        found, snapshots, warnings = offsite_job.listed(repository, site)
        chosen = offsite_job.chosen(snapshots, str(snapshot), found.url)
        job, named = fetching.Fetch(repository, chosen, directory), f"{chosen.id} ({offsite_job.line(chosen)})"
        if test:
            return {
                "snapshot": named,
                "backups": [],
                "bytes": job.size(),
                "warnings": warnings + job.shortage(),
            }
        turn.take(Path(fetching.LOCK), within=0)
        fetched = job.carry_out(teller(__salt__, progress))
        # A rebuilt cluster knows from here on that it has a repository.
        if not known_repository.read(site):
            known_repository.record(site, found)
        return {"snapshot": named, "backups": fetched, "warnings": warnings}
