"""Restores of the whole database, to any moment, and the undo of any restore. What was there before is kept."""

from __future__ import annotations

import contextlib
from pathlib import Path

from hadb_core.backup.restore import admission, exchange, preparation, staging, whole
from hadb_core.backup.restore.results import Exchanged, Restored, Undone
from hadb_core.backup.routes import recovery
from hadb_core.backup.routes.route import Route
from hadb_core.backup.servers import trial
from hadb_core.backup.store import instance, manifest, settings, share, timelines
from hadb_core.backup.store.progress import silent, teller
from hadb_core.backup.store.settings import CONFIG, DATADIR, SOCKET
from hadb_core.database import db_datadir
from hadb_core.effects import db_client, places, site_role, turn
from hadb_core.errors import Refused
from hadb_core.host import Host, remote
from hadb_core.ops import database_restores
from hadb_core.ops import server as server_ops
from hadb_core.pillar import access


@remote("dbbackup.restore")
@share.errors_as_messages()
@turn.scope()
def restore(
    host: Host,
    directory: str,
    name: str = "",
    replace: bool = False,
    datadir: str = DATADIR,
    mount_point: str = "/dbmnt",
    user: str = "mysql",
    config: str = CONFIG,
    socket: str = SOCKET,
    until: str = "",
    test: bool = False,
    progress: bool = False,
    allow_damaged: bool = False,
) -> Restored:
    """Stage a backup and its binlogs beside the live data directory, and exchange the two."""
    site_role.refuse_standby(datadir)
    goal = timelines.goal(until)
    server = _managed_server(host, datadir, mount_point, socket)
    live_tables = trial.tables(host.run_all, socket) if db_client.ping(host.run_all, socket) else None
    warnings: list[str] = []
    restorable = preparation.begin(host.run_all, directory, datadir, test)
    job = whole.Restore(host.run_all, restorable, server, config, teller(host, progress))
    pillar_access = _admission(host, socket, allow_damaged)
    with contextlib.ExitStack() as staged:

        def accept(route: Route) -> None:
            staging.refuse_unfit(route.backup, server_ops.versions(host)["server"])
            warnings[:] = preparation.require_consent(live_tables, replace, test)
            job.refuse_full(route)
            if test:
                manifest.verify(restorable.catalog.directory / route.backup.name)
            else:
                staged.enter_context(job.staged(route))

        route = restorable.choose(str(name), goal, accept, allow_damaged=allow_damaged)
        exchanged, through = Exchanged(), route.through
        if not test:
            exchanged, through = job.finish(
                route, None if isinstance(goal, str) else goal, user, pillar_access
            )
    return {**restorable.report(route, goal, [*warnings, *job.warnings]), **exchanged, "through": through}


@remote("dbbackup.undo")
@share.errors_as_messages()
@turn.scope()
def undo(
    host: Host,
    directory: str,
    datadir: str = DATADIR,
    mount_point: str = "/dbmnt",
    socket: str = SOCKET,
    test: bool = False,
    dump: str = "",
    allow_damaged: bool = False,
    remove: bool = False,
) -> Undone:
    """Bring back the data directory that the last restore has replaced, or the databases that ``dump`` names."""
    site_role.refuse_standby(datadir)
    turn.take(Path(settings.LOCK), within=0)
    if remove:
        return database_restores.remove_kept(host, str(dump), socket, test)
    if str(dump).endswith(".sql"):
        return database_restores.load_safety_dump(host, directory, str(dump), socket, allow_damaged, test)
    if dump:
        return database_restores.bring_back_kept(host, directory, str(dump), socket, allow_damaged, test)
    server = _managed_server(host, datadir, mount_point, socket)
    # The way back does not depend on the share.
    restorable = recovery.Recovery(
        share.Catalog(Path(directory)), settings.read(), instance.stopped(host.run_all, datadir), None
    )
    job = whole.Restore(host.run_all, restorable, server, restorable.site.config, silent)
    if job.is_undoing():
        exchanged = Exchanged() if test else job.finish_undo()
        return {"name": datadir, **exchanged, "warnings": job.warnings}
    name = str(job.put_aside().volume.datadir)
    pillar_access = _admission(host, socket, allow_damaged)
    exchanged = Exchanged() if test else job.undo(pillar_access)
    return {"name": name, **exchanged, "warnings": job.warnings}


def _admission(host: Host, socket: str, allow_damaged: bool) -> admission.Admission:
    document = host.document()
    wanted = access.wanted(document["database"], host.pillar)
    addresses = [vip["address"] for vip in document["vips"].values()]
    return admission.Admission(host.run_all, socket, wanted, addresses, allow_damaged)


def _managed_server(host: Host, datadir: str, mount_point: str, socket: str) -> exchange.Server:
    """Return the server whose data directory is to be exchanged. Raises Refused where this node cannot do that."""
    if db_datadir.is_mount_point(datadir, mount_point):
        raise Refused(
            f"the data directory {datadir} is the mount point, which cannot be exchanged in one step",
            "restore its databases one by one: `salt-run hadb.restore database=nova`",
        )
    if not places.mounted(mount_point):
        raise Refused(
            f"{mount_point} is not mounted on this node", "call this on the node that has the volume"
        )
    server = exchange.Server(host.run_all, socket)
    server.refuse_held()
    return server
