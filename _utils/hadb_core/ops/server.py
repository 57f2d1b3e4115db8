"""Asking this node's database server. Nothing here changes it.

Commands go to its local socket as root, which both flavours let in by operating system account.
"""

from __future__ import annotations

import datetime
from pathlib import Path
from typing import cast

from hadb_core import files, untrusted
from hadb_core.database import db_facts, db_pending
from hadb_core.effects import db_client
from hadb_core.errors import CommandFailed, Refused
from hadb_core.findings import Error
from hadb_core.host import Host, remote
from hadb_core.pillar import document

SOCKET = "/run/mysqld/mysqld.sock"
PID_FILE = "/run/mysqld/mysqld.pid"
CONFIG = "/etc/hadb/my.cnf"
BINARY = "/usr/sbin/mysqld"
_LOG_TAIL = 65536  # bytes of the server's log that tell whether its disk is full


def ping(host: Host, socket: str = SOCKET, datadir: str = "") -> bool:
    """Return whether a server answers. Raises where it answers with an error, or serves another ``datadir``."""
    served = db_client.ping(host.run_all, socket)
    if served and datadir and served.rstrip("/") != datadir.rstrip("/"):
        raise Refused(
            f"the server on {socket} has its data in {served}, not in {datadir}",
            "find out who started it; only the cluster may start a server here",
        )
    return bool(served)


@remote("dbinstance.health")
def health(host: Host, socket: str = SOCKET) -> db_facts.Health:
    """Return how the server is. One that does not answer is a result too, not an error."""
    try:
        row = db_client.query(host.run_all, db_facts.HEALTH, socket)[0]
    except CommandFailed as error:
        return {"ok": False, "error": error.err or error.out}
    except Refused as error:
        return {"ok": False, "error": str(error)}
    result = cast(db_facts.Health, {"ok": True, "error": "", **row})
    upgrade_files = [Path(result["datadir"], name) for name in db_facts.UPGRADE_FILES]
    version_of_tables = next(filter(None, map(untrusted.text, upgrade_files)), "")
    result["upgrade_due"] = db_facts.upgrade_due(version_of_tables, result["version"])
    log = files.end(result.get("log") or "", _LOG_TAIL)
    result["full"] = db_facts.full(log, datetime.datetime.now().astimezone())
    return result


def durability(host: Host, socket: str = SOCKET) -> db_facts.Durability:
    """Return whether the settings in force keep acknowledged commits."""
    return db_facts.durability(db_client.query(host.run_all, db_facts.DURABILITY, socket)[0])


@remote("dbinstance.pending")
def pending(
    host: Host, config: str = CONFIG, socket: str = SOCKET, flavour: str = "mariadb"
) -> dict[str, db_pending.Difference] | Error:
    """Return the settings in which option file and running server differ, or an error where none runs."""
    if not ping(host, socket):
        return Error(
            error="The database does not run on this node. `crm_mon -1` shows where it runs: ask there."
        )
    rows = db_client.query(host.run_all, db_facts.VARIABLES[flavour], socket)
    in_force = {row["name"].lower(): row["value"] for row in rows}
    given = [row["name"].lower() for row in rows if row.get("given")] + db_client.set_online(socket)
    text = files.text(config)
    return db_pending.shown(db_pending.removed(text, in_force, given) | db_pending.pending(text, in_force))


def reachable(
    host: Host, address: str, port: int, account: str, password_key: str, timeout: int = 5, zone: str = ""
) -> db_facts.Login:
    """Log in by TCP as a client would, with the password that the pillar has at ``password_key``."""
    password = document.secret(host.pillar, password_key)
    return db_client.reachable(host.run_all, address, int(port), account, password, int(timeout), zone)


@remote("dbinstance.versions")
def versions(host: Host) -> db_facts.Versions:
    """Return the versions of the server and the client that are installed."""
    found: db_facts.Versions = {}
    if server := db_client.which(("mariadbd", "mysqld")):
        found["server"] = host.run(server, "--version").out.strip()
    if client := db_client.which(("mariadb", "mysql")):
        found["client"] = host.run(client, "--version").out.strip()
    return found
