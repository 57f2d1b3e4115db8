"""What is in the database server: databases, accounts, grants.

Commands go to the server's local socket as root, which both flavours let in by operating system
account. SQL travels by standard input. Passwords never leave this process: what the server gets
is the form that it stores (see ``hadb_core.database.db_password``).
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from hadb_core.database import db_accounts, db_audit, db_facts
from hadb_core.effects import db_client, db_contents
from hadb_core.errors import Refused
from hadb_core.findings import Finding
from hadb_core.host import Host, remote
from hadb_core.pillar import access as pillar_access

SOCKET = "/run/mysqld/mysqld.sock"


def databases(host: Host, flavour: str = "mariadb", socket: str = SOCKET) -> dict[str, Any]:
    """Return the databases: ``{"nova": {"charset": ..., "collation": ...}}``.

    flavour, socket
        ``mariadb`` or ``mysql``, and the server's local socket.
    """
    return dict(db_facts.databases(db_client.query(host.run_all, db_facts.DATABASES, socket))["databases"])


def accounts(host: Host, flavour: str = "mariadb", socket: str = SOCKET) -> dict[str, Any]:
    """Return the accounts: ``{"nova@%": {"plugin": ..., "open": ...}}``; ``open`` needs no password.

    flavour, socket
        As in :func:`databases`.
    """
    return {
        who: {"plugin": one["plugin"], "open": one["open"]}
        for who, one in _summaries(host, flavour, socket).items()
    }


def grants(host: Host, flavour: str = "mariadb", socket: str = SOCKET) -> dict[str, Any]:
    """Return the grants on whole databases: ``{"nova@%": {"nova": ["ALL PRIVILEGES"]}}``; ``*`` is every database.

    flavour, socket
        As in :func:`databases`.
    """
    return {who: one["grants"] for who, one in _summaries(host, flavour, socket).items()}


@remote("dbcontent.access")
def access(host: Host, apply: bool = False, close: str | Sequence[str] = ()) -> dict[str, Any]:
    """Compare the running server with this minion's pillar. ``salt-run hadb.accounts`` calls it on the active node.

    apply
        Give the server the pillar's databases and access.
    close
        Accounts whose access may be closed although it is in use; several as a list, or with commas.

    Returns ``accounts``, with what each may do, and the ``changes`` that were or would be made. ``failures`` says what
    was or would be left undone. ``warnings`` has the access that no run closes.
    """
    faults = host.faults()
    if faults:
        raise Refused("\n".join(faults))
    document = host.document()
    database, run_all = document["database"], host.run_all
    server = db_contents.Server(run_all, database["socket"], database["flavour"])
    if not db_client.ping(run_all, server.socket):
        raise Refused("the database does not run on this node", "`salt-run hadb.status` shows where it runs")
    target = pillar_access.wanted(database, host.pillar)
    found: list[Finding] = []
    if close:
        facts = server.read()[1]
        target = pillar_access.closing(target, close, facts.accounts)
        found += db_audit.spared(facts, target)
    done = server.converge(database["datadir"], target, test=not apply)
    survey = server.survey(target)
    found += server.findings(survey, [vip["address"] for vip in document["vips"].values()])
    return {
        "accounts": db_audit.listing(survey.facts.accounts, target),
        "changes": done["changes"],
        "failures": [] if done["result"] is not False else done["comment"].split("\n"),
        "warnings": list(map(str, found)),
    }


def _summaries(host: Host, flavour: str, socket: str) -> dict[str, dict[str, Any]]:
    found = db_contents.accounts(host.run_all, socket, flavour)
    return {str(one): db_accounts.summary(one) for one in found if one.methods}
