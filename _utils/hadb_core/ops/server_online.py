"""What a running server takes without a restart: settings, the upgrade of its system tables, and a drain before its stop."""

from __future__ import annotations

from typing import Any

from hadb_core import secret_values
from hadb_core.database import db_pending
from hadb_core.effects import db_client, db_drain
from hadb_core.errors import CommandFailed, NotProven, Refused
from hadb_core.host import Host, remote
from hadb_core.ops import server
from hadb_core.process import run

CONFIG = "/etc/hadb/my.cnf"
SOCKET = "/run/mysqld/mysqld.sock"


@remote("dbinstance.settle")
def settle(
    host: Host, config: str = CONFIG, socket: str = SOCKET, flavour: str = "mariadb", test: bool = False
) -> dict[str, Any]:
    """Apply those settings of the option file that need no restart of the server.

    config, socket, flavour
        As for ``pending``.
    test
        Dry run: only say what would be done.

    Returns ``{"done": {name: {"file", "in_force"}}, "left": {name: {"file", "in_force"}}}``: what is left waits for the
    server's next start. ``adjusted`` has those that the server has cut or rounded: no start changes that.
    Raises an error where no server runs.
    """
    waiting = server.pending(host, config, socket, flavour)
    if "error" in waiting:
        raise Refused(waiting["error"], "`salt-run hadb.pending` finds the node")
    if test:
        return {"would": waiting}
    taken = [name for name, value in waiting.items() if _taken(host, name, value["file"], socket)]
    gone = {name for name in taken if waiting[name]["file"] == db_pending.REMOVED}
    db_client.note_online(socket, sorted({*db_client.set_online(socket), *taken} - gone))
    after = server.pending(host, config, socket, flavour)
    # A variable may have two names: what went back to its default under one may be in the file under the other.
    if gone and after.keys() - waiting.keys():
        settle(host, config, socket, flavour)
    return {
        "done": {name: waiting[name] for name in taken if name not in after},
        "left": {name: value for name, value in waiting.items() if name not in taken},
        "adjusted": {name: after[name] for name in taken if name in after},
    }


@remote("dbinstance.upgrade")
def upgrade(host: Host, socket: str = SOCKET, test: bool = False) -> bool:
    """Finish a major upgrade of MariaDB with ``mariadb-upgrade``, and return whether that was due.

    socket
        The server's local socket. MySQL upgrades its tables by itself.
    test
        Dry run: only return whether it is due.
    """
    before = server.health(host, socket)
    if not before["ok"]:
        raise Refused(f"no server answers on this node: {before['error']}", "`salt-run hadb.status` finds it")
    if before["upgrade_due"] and not test:
        tool = ["mariadb-upgrade", "--no-defaults", "--user=root", f"--socket={socket}"]
        said = run(host.run_all, tool, timeout=None).out
        if server.health(host, socket).get("upgrade_due", True):
            raise NotProven(
                "mariadb-upgrade has run", said[-500:], "run `mariadb-upgrade --force` on this node"
            )
    return bool(before["upgrade_due"])


@remote("dbinstance.drain")
def drain(host: Host, socket: str = SOCKET, test: bool = False) -> None:
    """Prepare the server for a short stop: refuse while a long transaction runs, and flush its dirty pages.

    socket
        The server's local socket. Where no server answers there is nothing to do.
    test
        Dry run: only refuse.

    Clients work on meanwhile. ``salt-run hadb.switchover`` calls it.
    """
    run_all = host.run_all
    try:
        sessions = db_drain.long_running(run_all, socket)
    except (CommandFailed, Refused):
        # A server in trouble must still be movable.
        return
    db_drain.refuse_busy(sessions)
    if not test:
        db_drain.flush(run_all, socket)


def _taken(host: Host, name: str, value: str, socket: str) -> bool:
    # In a statement a secret would reach the server's logs, so it waits for the next start.
    if value == secret_values.HIDDEN:
        return False
    try:
        db_client.execute(host.run_all, db_pending.set_global(name, value), socket)
    except CommandFailed as error:
        # Whatever a running server does not take, its next start decides; only a lost connection is another matter.
        if db_pending.refuses(error.err):
            return False
        raise
    return True
