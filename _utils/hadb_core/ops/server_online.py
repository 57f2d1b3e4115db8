"""What a running server takes without a restart: settings, the upgrade of its tables, a drain before its stop."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator

from hadb_core import secret_values
from hadb_core.database import db_pending
from hadb_core.effects import db_client, db_drain, site_role
from hadb_core.errors import CommandFailed, NotProven, Refused
from hadb_core.findings import is_error
from hadb_core.host import Host, remote
from hadb_core.ops import server


@remote("dbinstance.settle")
def settle(
    host: Host,
    config: str = server.CONFIG,
    socket: str = server.SOCKET,
    flavour: str = "mariadb",
    test: bool = False,
) -> db_pending.Settled:
    """Apply those settings of the option file that need no restart. Raises Refused where no server runs."""
    waiting = server.pending(host, config, socket, flavour)
    if is_error(waiting):
        raise Refused(waiting["error"], "`salt-run hadb.pending` finds the node")
    if test:
        return {
            "would": {
                name: {**one, "applies": _cost(host, name, one["file"], socket)}
                for name, one in waiting.items()
            }
        }
    accepted = [name for name, value in waiting.items() if _set_global(host, name, value["file"], socket)]
    reset = {name for name in accepted if waiting[name]["file"] == db_pending.REMOVED}
    db_client.note_online(socket, sorted({*db_client.set_online(socket), *accepted} - reset))
    after = server.pending(host, config, socket, flavour)
    # A variable may have two names: what went back to its default under one may be in the file under the other.
    if reset and after.keys() - waiting.keys():
        settle(host, config, socket, flavour)
    differing = {} if is_error(after) else after
    return {
        "done": {name: waiting[name] for name in accepted if name not in differing},
        "left": {name: value for name, value in waiting.items() if name not in accepted},
        "adjusted": {name: differing[name] for name in accepted if name in differing},
    }


@remote("dbinstance.upgrade")
def upgrade(host: Host, socket: str = server.SOCKET, test: bool = False) -> bool:
    """Run ``mariadb-upgrade`` if it is due, and return whether it was."""
    before = server.health(host, socket)
    if not before["ok"]:
        raise Refused(f"no server answers on this node: {before['error']}", "`salt-run hadb.status` finds it")
    if before["upgrade_due"] and not test:
        with _writable(host, before["datadir"], socket):
            output = host.run(
                "mariadb-upgrade", "--no-defaults", "--user=root", f"--socket={socket}", timeout=None
            ).out
        if server.health(host, socket).get("upgrade_due", True):
            raise NotProven(
                "mariadb-upgrade has run", output[-500:], "run `mariadb-upgrade --force` on this node"
            )
    return before["upgrade_due"]


@contextlib.contextmanager
def _writable(host: Host, datadir: str, socket: str) -> Iterator[None]:
    """Let root's new sessions write on a standby. ``read_only`` stays; if this is cut off, the monitor closes it."""
    if not site_role.is_standby(datadir):
        yield
        return
    with site_role.changing():
        db_client.execute(host.run_all, "SET GLOBAL TRANSACTION READ WRITE;\n", socket)
        try:
            yield
        finally:
            db_client.execute(host.run_all, "SET GLOBAL TRANSACTION READ ONLY;\n", socket)


@remote("dbinstance.drain")
def drain(host: Host, socket: str = server.SOCKET, test: bool = False) -> None:
    """Refuse while a long transaction runs; otherwise flush the dirty pages, so that a stop is short."""
    try:
        sessions = db_drain.long_running(host.run_all, socket)
    except (CommandFailed, Refused):
        # A server in trouble must still be movable.
        return
    db_drain.refuse_busy(sessions)
    if not test:
        db_drain.flush(host.run_all, socket)


def _cost(host: Host, name: str, value: str, socket: str) -> str:
    """Ask the running server whether :func:`_set_global` would succeed."""
    if value == secret_values.HIDDEN:
        return db_pending.BY_SWITCHOVER
    try:
        db_client.execute(host.run_all, db_pending.trial(name, value), socket)
    except CommandFailed as error:
        return db_pending.cost(error.err)
    raise NotProven(f"{name} was only tried", "the server has accepted the trial", "`salt-run hadb.pending`")


def _set_global(host: Host, name: str, value: str, socket: str) -> bool:
    """Give the running server a setting, and return whether it has accepted it."""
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
