"""The database server of this node: look into it, and give it what it takes without a restart.

Commands go to the server's local socket as root, which both flavours let in by operating system
account. SQL travels by standard input. No password is in an argument or a result.
"""

from hadb_core import arguments
from hadb_core.database import db_facts, db_overview, db_pending
from hadb_core.findings import Error
from hadb_core.host import Host
from hadb_core.ops import activity as activity_ops
from hadb_core.ops import server, server_online
from hadb_minion import host

__virtualname__ = "dbinstance"


def __virtual__() -> str:
    return __virtualname__


def ping(socket: str = server.SOCKET, datadir: str = "") -> bool:
    """Return whether a server answers on a local socket; raises if it answers with an error.

    socket
        The server's local socket.
    datadir
        If given, a server of another data directory is refused: contents would go to the wrong one.

    CLI Example:

    .. code-block:: bash

        salt 'db*' dbinstance.ping
    """
    return server.ping(host(globals()), socket, datadir)


def health(socket: str = server.SOCKET) -> db_facts.Health:
    """Return ``{"ok": bool, "error": text, "version": ..., "upgrade_due": bool, "full": text, ...}`` of the server.

    ``upgrade_due``: the system tables are of an older MariaDB; run ``dbinstance.upgrade`` on this node. ``full``: what
    the server's log says of a full disk in the last ten minutes, so that clients cannot write; ``""`` if nothing.

    socket
        The server's local socket. No replication is asked about: this database has none.

    CLI Example:

    .. code-block:: bash

        salt 'db*' dbinstance.health
    """
    return server.health(host(globals()), socket)


def activity() -> db_overview.Overview:
    """Return what ``salt-run hadb.activity`` shows, on the node that has the database.

    CLI Example:

    .. code-block:: bash

        salt-call dbinstance.activity
    """
    return activity_ops.activity(host(globals()))


def durability(socket: str = server.SOCKET) -> db_facts.Durability:
    """Return whether the running settings keep acknowledged commits: ``{"safe", "faults", "settings"}``.

    socket
        The server's local socket.

    CLI Example:

    .. code-block:: bash

        salt db1 dbinstance.durability
    """
    return server.durability(host(globals()), socket)


def pending(
    config: str = server.CONFIG, socket: str = server.SOCKET, flavour: str = "mariadb"
) -> dict[str, db_pending.Difference] | Error:
    """Return what the option file says and the running server does not do yet: ``{name: {"file", "in_force"}}``.

    A setting that was taken out of the file has ``(default)`` there.
    It takes effect when the server starts next, which is the operator's or the cluster's business.
    Where no server runs the answer is ``{"error": text}``.

    config, socket, flavour
        The option file, the server's local socket, ``mariadb`` or ``mysql``.

    CLI Example:

    .. code-block:: bash

        salt db1 dbinstance.pending
    """
    return server.pending(host(globals()), config, socket, flavour)


@arguments.checked
def reachable(
    host: str, port: int, account: str, password_key: str, timeout: int = 5, zone: str = ""
) -> db_facts.Login:
    """Log in from this node by TCP, as a client of the database would.

    host, port
        An address, usually a VIP, and the server's port.
    account
        The account's name.
    password_key
        Where in the pillar its password is.
    timeout
        Seconds to wait for the connection.
    zone
        A time zone by name, to learn as ``known`` whether the database has it.

    Returns ``{"ok": bool, "version": text, "error": text}``, and of a server that answers ``zone`` (its time zone)
    and ``offset`` (seconds from UTC).

    CLI Example:

    .. code-block:: bash

        salt db2 dbinstance.reachable 10.20.0.50 3306 nova hadb:database:accounts:nova:password
    """
    return server.reachable(_this_node(), host, port, account, password_key, timeout, zone)


def _this_node() -> Host:
    """In ``reachable`` the parameter ``host`` hides the function."""
    return host(globals())


def versions() -> db_facts.Versions:
    """Return what is installed: ``{"server": "mariadbd  Ver 11.8.6...", "client": ...}``.

    CLI Example:

    .. code-block:: bash

        salt 'db*' dbinstance.versions
    """
    return server.versions(host(globals()))


@arguments.checked
def settle(
    config: str = server.CONFIG, socket: str = server.SOCKET, flavour: str = "mariadb", test: bool = False
) -> db_pending.Settled:
    """Internal. Apply those settings of the option file that need no restart of the server.

    config, socket, flavour
        As for ``pending``.
    test
        Dry run: return ``{"would": {name: {"file", "in_force", "applies"}}}``.

    Returns ``{"done": {name: {"file", "in_force"}}, "left": {name: {"file", "in_force"}}}``: what is left waits for the
    server's next start. ``adjusted`` has those that the server has cut or rounded: no start changes that.
    Raises an error where no server runs.

    CLI Example:

    .. code-block:: bash

        salt db1 dbinstance.settle
    """
    return server_online.settle(host(globals()), config, socket, flavour, test)


@arguments.checked
def upgrade(socket: str = server.SOCKET, test: bool = False) -> bool:
    """Finish a major upgrade of MariaDB with ``mariadb-upgrade``, and return whether that was due.

    socket
        The server's local socket. MySQL upgrades its tables by itself.
    test
        Dry run: only return whether it is due.

    CLI Example:

    .. code-block:: bash

        salt db1 dbinstance.upgrade
    """
    return server_online.upgrade(host(globals()), socket, test)


@arguments.checked
def drain(socket: str = server.SOCKET, test: bool = False) -> None:
    """Prepare the server for a short stop: refuse while a long transaction runs, and flush its dirty pages.

    socket
        The server's local socket. Where no server answers there is nothing to do.
    test
        Dry run: only refuse.

    Clients work on meanwhile. ``salt-run hadb.switchover`` calls it.

    CLI Example:

    .. code-block:: bash

        salt db1 dbinstance.drain test=True
    """
    server_online.drain(host(globals()), socket, test)
