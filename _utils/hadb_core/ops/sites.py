"""This site as one of two: its link and first role, its seed, and its promotion."""

from __future__ import annotations

import contextlib
import json
from pathlib import Path
from typing import TypedDict

from hadb_core import files
from hadb_core.backup.restore import exchange, preparation, staging, whole
from hadb_core.backup.routes.route import Route
from hadb_core.backup.servers import trial
from hadb_core.backup.store import manifest, settings, share
from hadb_core.backup.store.progress import Tell, teller
from hadb_core.database import db_config, db_pending, db_sites, db_tls
from hadb_core.database.db_roles import NO_TERM, Role, Term
from hadb_core.effects import db_client, journal, site_role, turn
from hadb_core.errors import CommandFailed, Refused
from hadb_core.host import Host, remote
from hadb_core.ops import server as server_ops
from hadb_core.pillar import document as documents
from hadb_core.pillar import other_site
from hadb_core.plan import Plan, Step
from hadb_core.sites import keeper, link, moving_in, promotion, seeding
from hadb_core.sites.servers import Servers
from hadb_core.sites.state import State


class Seeded(TypedDict, total=False):
    """The backup; where the data before it is kept, and as SQL the commits that only this site had."""

    name: str
    old: str
    unreplicated: str
    warnings: list[str]


def plan_link(host: Host) -> Plan:
    """Return whether the file of the link has to be written, without a word of what is in it."""
    present = files.read(link.FILE)
    if present == _link_text(host):
        return Plan()
    return Plan((Step("write", link.FILE, present and "not as in the pillar", "as in the pillar"),))


def write_link(host: Host) -> None:
    """Write it."""
    files.replace(link.FILE, _link_text(host), mode=0o600)


def _link_text(host: Host) -> str:
    document = host.document()
    other, database = document["other_site"], document["database"]
    usual = "ON" if database["flavour"] == "mysql" else "OFF"
    wanted = link.Link(
        address=other["address"],
        port=other.get("port", database["port"]),
        account=db_sites.ACCOUNT,
        password=documents.secret(host.pillar, f"{other_site.KEY}:password"),
        ca=db_tls.CA,
        flavour=database["flavour"],
        socket=database["socket"],
        datadir=database["datadir"],
        is_plain=other.get("without_hadb", False),
        is_moving_in="seed" in other,
        runs_events=db_pending.plain(db_config.wanted(document).get("event_scheduler", usual)) == "on",
    )
    return json.dumps(wanted._asdict()) + "\n"


def plan_first_role(host: Host) -> Plan:
    """Return the role to be stored, on a volume that has none. Raises Refused where that would stop a database."""
    document = host.document()
    database, begins_as = document["database"], document["other_site"]["begins_as"]
    if site_role.read(database["datadir"]):
        return Plan()
    is_running = db_client.ping(host.run_all, database["socket"])
    if begins_as == "standby" and is_running and (tables := trial.tables(host.run_all, database["socket"])):
        raise Refused(
            f"{other_site.KEY}:begins_as is standby, but this site has tables in {', '.join(sorted(tables))}",
            "write `begins_as: source`; or drop those databases, if this site is to get the other's",
        )
    return Plan((Step("store", "role", None, begins_as),))


def store_first_role(host: Host) -> None:
    """Store it. The monitor does the rest."""
    document = host.document()
    is_source = document["other_site"]["begins_as"] == "source"
    term = Term(1, other_site.server_id(document)) if is_source else NO_TERM
    site_role.write(document["database"]["datadir"], Role(term, is_source, is_announced_here=is_source))


def plan_seed(host: Host) -> Plan:
    """Return whether the server on this node is a standby that has never had the source's data."""
    database = host.document()["database"]
    is_due = site_role.is_standby(database["datadir"]) and db_client.ping(host.run_all, database["socket"])
    if not is_due or _servers(host).own().term.number:
        return Plan()
    return Plan((Step("seed", "data", "none", "the source's"),))


@remote("dbsite.seed")
@share.errors_as_messages()
@turn.scope()
def seed(host: Host, replace: bool = False, test: bool = False, progress: bool = False) -> Seeded:
    """Put the source's newest backup in the place of the standby's data, and follow from there."""
    document, servers = host.document(), _servers(host)
    database, role = document["database"], site_role.read(servers.link.datadir)
    if not role or role.is_writer:
        raise Refused("this site is not the standby", "run this at the site that is")
    source = servers.other()
    if source.is_closed or source.term.writer != source.server_id or source.term < role.term:
        raise Refused(f"the site at {servers.link.address} is not the source", "`salt-run hadb.status` there")
    if servers.link.is_moving_in:
        return _seed_plain(host, servers, source, replace, test, teller(host, progress))
    socket, directory = database["socket"], _of_other_site(host)
    server = exchange.Server(host.run_all, socket)
    server.refuse_held()
    is_running = bool(db_client.ping(host.run_all, socket))
    warnings = preparation.require_consent(
        trial.tables(host.run_all, socket) if is_running else None, replace, test
    )
    restorable = preparation.begin(host.run_all, document["backup"]["directory"], database["datadir"], test)
    job = whole.Restore(host.run_all, restorable, server, database["config_file"], teller(host, progress))
    if "offsite" in document["backup"] and not test:
        warnings += seeding.fetch(
            document["other_site"]["cluster_name"], Path(directory), teller(host, progress)
        )
    with contextlib.ExitStack() as staged:
        for backup in seeding.candidates(share.catalog(directory), source.server_id):
            route = Route.of_backup(backup)
            staging.refuse_unfit(backup, server_ops.versions(host)["server"])
            seeding.refuse_without_gtids(Path(directory, backup.name))
            try:
                if test:
                    manifest.verify(Path(directory, backup.name))
                    return {"name": backup.name, "warnings": warnings}
                staged.enter_context(job.staged_seed(route, Path(directory)))
                break
            except manifest.Damaged as damage:
                warnings.append(f"{backup.name} is skipped: {damage}")
        else:
            raise Refused("; ".join(warnings), "`salt-run hadb.backup` at the source")
        done: Seeded = {"name": backup.name}
        if lacking := is_running and keeper.look(servers, role).unreplicated:
            try:
                done["unreplicated"] = str(
                    seeding.save_unreplicated(restorable.volume, database["flavour"], lacking)
                )
            except CommandFailed as error:
                warnings.append(
                    f"commits that the source lacks are only in the old data and its binlogs: {error}"
                )
        # The backup may have rows of earlier terms in which this site wrote.
        site_role.write(database["datadir"], Role(source.term, is_writer=False))
        done["old"] = job.finish_seed(database["user"]["name"], source.commits)["old"]
    if db_client.ping(host.run_all, socket):
        keeper.keep(servers, teller(host, progress))
    return {**done, "warnings": [*warnings, *job.warnings]}


def _seed_plain(host: Host, servers: Servers, source: State, replace: bool, test: bool, tell: Tell) -> Seeded:
    document, here = host.document(), servers.link
    seed = Path(document["other_site"]["seed"])
    position = moving_in.position_of(host.run_all, servers, seed)
    # Its tables are the source's, or those of a load that was interrupted.
    warnings = preparation.require_consent(trial.tables(host.run_all, here.socket), replace, test)
    if not test:
        turn.take(Path(settings.LOCK), within=0)
        with site_role.changing():
            config = document["database"]["config_file"]
            moving_in.load(host.run_all, servers, seed, position, source, config, tell)
            site_role.write(here.datadir, Role(source.term, is_writer=False))
        keeper.keep(servers, tell)
    return {"name": str(seed), "warnings": warnings}


@remote("dbsite.promote")
def promote(
    host: Host, force: bool = False, test: bool = False, progress: bool = False
) -> promotion.Promoted:
    """Make this site the one that takes writes."""
    if not test:
        journal.note("hadb.promote", "this site is to take the writes")
    return promotion.promote(_servers(host), _of_other_site(host), force, test, teller(host, progress))


def _of_other_site(host: Host) -> str:
    document = host.document()
    return document["other_site"].get("backups", document["backup"]["directory"])


def _servers(host: Host) -> Servers:
    if not (other := link.read()):
        raise Refused(
            f"the pillar has no {other_site.KEY}, or it is not applied", "docs/howto/second-site.md"
        )
    return Servers(host.run_all, other)
