"""The databases, accounts and grants of this node's running server, and how they differ from the pillar's.

Passwords never leave this process: the server gets the form that it stores (see ``database.db_password``).
"""

from __future__ import annotations

from collections.abc import Sequence

from hadb_core.database import db_accounts, db_audit, db_config, db_facts, db_rotation
from hadb_core.effects import db_client, db_contents, site_role
from hadb_core.errors import Refused
from hadb_core.findings import Finding
from hadb_core.host import Host, remote
from hadb_core.ops.server import SOCKET
from hadb_core.pillar import access as pillar_access
from hadb_core.settings import Document


def databases(host: Host, socket: str = SOCKET) -> dict[str, db_facts.Encoding]:
    """Return the databases by name."""
    return dict(db_facts.databases(db_client.query(host.run_all, db_facts.DATABASES, socket))["databases"])


def summaries(host: Host, flavour: str = "mariadb", socket: str = SOCKET) -> dict[str, db_accounts.Summary]:
    """Return the accounts by ``name@host``, without roles."""
    found = db_contents.accounts(host.run_all, socket, flavour)
    return {str(one): db_accounts.summary(one) for one in found if one.methods}


def accounts(
    host: Host, flavour: str = "mariadb", socket: str = SOCKET
) -> dict[str, db_accounts.Authentication]:
    """Return how each account logs in."""
    return {
        account: {"plugin": summary["plugin"], "open": summary["open"]}
        for account, summary in summaries(host, flavour, socket).items()
    }


def grants(host: Host, flavour: str = "mariadb", socket: str = SOCKET) -> dict[str, dict[str, list[str]]]:
    """Return each account's privileges on whole databases."""
    return {account: summary["grants"] for account, summary in summaries(host, flavour, socket).items()}


@remote("dbcontent.access")
def access(host: Host, apply: bool = False, close: str | Sequence[str] = ()) -> db_audit.Report:
    """Compare the server with the pillar; with ``apply``, give it the pillar's databases and access.

    close
        Accounts whose access may be closed although it is in use.
    """
    document, server = _valid_pillar_and_server(host)
    if apply:
        site_role.refuse_standby(document["database"]["datadir"])
    target = pillar_access.wanted(document["database"], host.pillar)
    warnings: list[Finding] = []
    if close:
        _, facts = server.read()
        target = pillar_access.closing(target, close, facts.accounts)
        warnings += db_audit.spared(facts, target)
    result = server.converge(document["database"]["datadir"], target, test=not apply)
    # Read again: where a change has failed half-way, the last survey is from before it.
    survey = server.survey(target)
    warnings += server.findings(survey, _vip_addresses(document))
    return {
        "accounts": db_audit.listing(survey.facts.accounts, target),
        "changes": result["changes"],
        "failures": result["comment"].split("\n") if result["result"] is False else [],
        "warnings": list(map(str, warnings)),
    }


@remote("dbcontent.rotations")
def rotations(host: Host) -> dict[str, db_rotation.Rotation]:
    """Return the accounts whose password is being changed, with what the server accepts."""
    document, server = _valid_pillar_and_server(host)
    held = db_contents.accounts(host.run_all, server.socket, server.flavour)
    return db_rotation.under_way(held, pillar_access.wanted(document["database"], host.pillar))


def findings(host: Host) -> list[db_audit.Fault]:
    """Return where access is not as the pillar says; nothing on a node without a running server.

    Where the pillar has an administrator, it also rehearses what a deployment tool does with that account.
    """
    document = host.document()
    server = _running_server(host, document)
    if not server:
        return []
    survey = server.survey(pillar_access.wanted(document["database"], host.pillar))
    found = [
        *survey.access.held_back,
        *db_audit.undone(survey.access.changes),
        *server.findings(survey, _vip_addresses(document)),
    ]
    may_rehearse = survey.target.has_admin and not site_role.is_standby(document["database"]["datadir"])
    rehearsed = list(server.rehearsal()) if may_rehearse else []
    return db_audit.faults(found, rehearsed, db_config.wanted(document))


def _valid_pillar_and_server(host: Host) -> tuple[Document, db_contents.Server]:
    faults = host.faults()
    if faults:
        raise Refused("\n".join(faults))
    document = host.document()
    server = _running_server(host, document)
    if not server:
        raise Refused("the database does not run on this node", "`salt-run hadb.status` shows where it runs")
    return document, server


def _running_server(host: Host, document: Document) -> db_contents.Server | None:
    socket, flavour = document["database"]["socket"], document["database"]["flavour"]
    return db_contents.Server(host.run_all, socket, flavour) if db_client.ping(host.run_all, socket) else None


def _vip_addresses(document: Document) -> list[str]:
    return [vip["address"] for vip in document["vips"].values()]
