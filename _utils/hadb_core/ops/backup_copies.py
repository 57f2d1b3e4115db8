"""A read-only copy of an earlier state of the database, beside the live server."""

from __future__ import annotations

from pathlib import Path

from hadb_core.backup.restore import side_copy, staging
from hadb_core.backup.routes import recovery
from hadb_core.backup.routes.route import Route
from hadb_core.backup.servers import trial
from hadb_core.backup.store import manifest, settings, share, timelines
from hadb_core.backup.store.progress import teller
from hadb_core.backup.store.settings import CONFIG, DATADIR
from hadb_core.effects import db_client, turn
from hadb_core.host import Host, remote
from hadb_core.ops import server


class Copied(recovery.Report, total=False):
    """Where the copy's files are, and the command that logs in; or only whether there was one to be ``removed``."""

    place: str
    client: str
    removed: bool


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
) -> Copied:
    """Start the copy's server from a backup and its binlogs, or ``remove`` it."""
    tell, goal = teller(host, progress), timelines.goal(until)
    if remove and (test or not side_copy.exists()):
        return {"removed": side_copy.exists()}
    # A copy that runs is whole; any other may just be in the making.
    if not test and not (remove and side_copy.SERVER.pids()):
        turn.take(Path(settings.LOCK), within=0)
        trial.discard()
    if remove:
        side_copy.remove()
        return {"removed": True}
    restorable = recovery.of(host.run_all, directory, datadir, note=False)
    place, warnings = side_copy.ON_NODE, []

    def accept(route: Route) -> None:
        nonlocal place, warnings
        backup = restorable.catalog.directory / route.backup.name
        staging.refuse_unfit(route.backup, server.versions(host)["server"])
        place = side_copy.place_for(restorable, route, config)
        if test:
            manifest.verify(backup)
            return
        tell(f"Copying backup {backup.name} ({route.backup.origin}) to {place}")
        warnings = side_copy.make(host.run_all, backup, route, place, config, tell)

    route = restorable.choose(str(name), goal, accept, is_copy=True)
    client = f"{Path(db_client.program()).name} --socket={side_copy.SOCKET}"
    return {**restorable.report(route, goal, warnings), "place": str(place), "client": client}
