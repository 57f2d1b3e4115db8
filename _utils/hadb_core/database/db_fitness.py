"""Could this node run the database if the other one were lost now? What is read on the node, and what it means."""

from __future__ import annotations

import datetime
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from hadb_core.database import db_apparmor, db_facts, db_tls, pem
from hadb_core.findings import Finding, finding

# In the kernel's table of sockets: the column, and what it says of one that listens.
_CONDITION, _LISTENS = 3, "0A"
_DAYS_BEFORE = 14  # a certificate is told so long before it expires
_DAY = 86400  # s


def login(document: Mapping[str, Any]) -> tuple[str, int, str, str] | None:
    """Return address, port, account and password key with which any node can ask the running database."""
    database = document["database"]
    for name, account in database["accounts"].items():
        if "%" in (account.get("hosts") or ["%"]):
            address = next(iter(document["vips"].values()))["address"]
            return address, database["port"], name, f"hadb:database:accounts:{name}:password"
    return None


def other_release(installed: str, running: str) -> Iterator[Finding]:
    """Yield what a takeover between two releases of the server leads to.

    installed, running
        What ``mariadb --version`` prints here, and what ``VERSION()`` answers where the database runs.
    """
    old, new = db_facts.series(installed), db_facts.series(running)
    if not old or not new:
        return
    names = f"{old[0]}.{old[1]}", f"{new[0]}.{new[1]}"
    if old < new:
        yield finding(
            "server-older",
            f"the database server is {names[0]}, but the data is of {names[1]}",
            "upgrade the server's package here",
        )
    elif old > new:
        yield finding(
            "server-newer",
            f"the standby's server is {names[0]}, the running one {names[1]}, so a failover has no way back",
            "finish the upgrade, see docs/howto/upgrade-debian.md; `salt-run hadb.switchover major=True` moves the data",
        )


def confined(
    database: Mapping[str, Any],
    backups: str,
    facts: Mapping[str, Any],
    settings: Mapping[str, str] | None = None,
) -> Iterator[Finding]:
    """Yield that AppArmor lacks hadb's rules.

    facts, settings
        As of :func:`hadb_core.effects.places.apparmor`, and those of ``[mysqld]``.
    """
    places = [database["socket"], database["pid_file"], database["error_log"]]
    rules = db_apparmor.rules(
        database["datadir"], places, database["config_file"], backups, "tls" in database, settings
    )
    # Rules for a setting that is gone do no harm.
    lacking = [rule for rule in rules if rule not in facts["local"].splitlines()]
    if facts["enabled"] and facts["profiles"] and lacking:
        path = lacking[0].strip().rpartition(" ")[0].strip('"').rstrip("/*")
        yield finding(
            "apparmor",
            f"AppArmor does not let the server use {path}",
            "run `state.apply hadb.database.apparmor` on this node",
        )


def taken(port: int, tables: Sequence[str]) -> Iterator[Finding]:
    """Yield that a program listens on the database's port.

    tables
        ``/proc/net/tcp`` and its relative for IPv6.
    """
    listening = {
        fields[1].rpartition(":")[2]
        for table in tables
        for fields in map(str.split, table.splitlines())
        if len(fields) > _CONDITION and fields[_CONDITION] == _LISTENS
    }
    if f"{port:04X}" in listening:
        yield finding(
            "port-taken",
            f"another program listens on port {port}",
            "`ss -ltnp` on this node names it; stop and disable it",
        )


def other_clock(offset: int, running: Mapping[str, Any]) -> Iterator[Finding]:
    """Yield by how much ``NOW()`` would jump. Both in seconds from UTC; a server with a zone of its own takes it along."""
    jump = offset - int(running["offset"])
    if running["zone"] == "SYSTEM" and jump:
        yield finding(
            "time-zone",
            f"the time zone is not that of the running database: NOW() would jump by {jump // 60} minutes",
            "compare `timedatectl` on both nodes, then `timedatectl set-timezone ZONE`",
        )


def certificate(node: str, name: str, path: str, first: pem.Certificate, now: float) -> Iterator[Finding]:
    """Yield that the certificate ``first`` in the file of a setting has expired, or should have been renewed."""
    left = first.end - now
    if left <= 0:
        day = datetime.date.fromtimestamp(first.end)
        found = f"the certificate {path} on {node} expired on {day}, so clients that verify it fail"
        yield finding("certificate-expired", found, "renew it, see docs/howto/tls.md")
    # A site with short-lived certificates renews them after two thirds of their time.
    elif left < min(_DAYS_BEFORE * _DAY, (first.end - first.start) / 4):
        renew = f"put a new certificate there, on both nodes: {path}"
        if path in db_tls.SETTINGS.values():
            renew = f"renew {db_tls.WHERE}, then `salt-run hadb.deploy`"
        days = int(left // _DAY)
        when = {0: "within a day", 1: "in 1 day"}.get(days, f"in {days} days")
        yield finding("certificate-expiring", f"{name} {path} expires {when}", renew)
