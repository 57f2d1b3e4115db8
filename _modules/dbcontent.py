"""What is in the database server: databases, accounts, grants.

Commands go to the server's local socket as root, which both flavours let in by operating system
account. SQL travels by standard input. Passwords never leave this process: what the server gets
is the form that it stores (see ``hadb_core.database.db_password``).
"""

from collections.abc import Sequence

from hadb_core import arguments
from hadb_core.database import db_accounts, db_audit, db_facts, db_rotation
from hadb_core.ops import accounts as accounts_ops
from hadb_core.ops import server
from hadb_minion import host

__virtualname__ = "dbcontent"


def __virtual__() -> str:
    return __virtualname__


def databases(flavour: str = "mariadb", socket: str = server.SOCKET) -> dict[str, db_facts.Encoding]:
    """Return the databases: ``{"nova": {"charset": ..., "collation": ...}}``.

    flavour, socket
        ``mariadb`` or ``mysql``, and the server's local socket.

    CLI Example:

    .. code-block:: bash

        salt db1 dbcontent.databases
    """
    return accounts_ops.databases(host(globals()), socket)


def accounts(flavour: str = "mariadb", socket: str = server.SOCKET) -> dict[str, db_accounts.Authentication]:
    """Return the accounts: ``{"nova@%": {"plugin": ..., "open": ...}}``; ``open`` needs no password.

    flavour, socket
        As in :func:`databases`.

    CLI Example:

    .. code-block:: bash

        salt db1 dbcontent.accounts
    """
    return accounts_ops.accounts(host(globals()), flavour, socket)


def grants(flavour: str = "mariadb", socket: str = server.SOCKET) -> dict[str, dict[str, list[str]]]:
    """Return the grants on whole databases: ``{"nova@%": {"nova": ["ALL PRIVILEGES"]}}``; ``*`` is every database.

    flavour, socket
        As in :func:`databases`.

    CLI Example:

    .. code-block:: bash

        salt db1 dbcontent.grants
    """
    return accounts_ops.grants(host(globals()), flavour, socket)


@arguments.checked
def access(apply: bool = False, close: str | Sequence[str] = ()) -> db_audit.Report:
    """Compare the running server with this minion's pillar. ``salt-run hadb.accounts`` calls it on the active node.

    apply
        Give the server the pillar's databases and access.
    close
        Accounts whose access may be closed although it is in use; several as a list, or with commas.

    Returns ``accounts``, with what each may do, and the ``changes`` that were or would be made. ``failures`` says what
    was or would be left undone. ``warnings`` has the access that no run closes.

    CLI Example:

    .. code-block:: bash

        salt db1 dbcontent.access
    """
    return accounts_ops.access(host(globals()), apply, close)


def rotations() -> dict[str, db_rotation.Rotation]:
    """Internal. Return the accounts whose password is being changed: ``{name: {"found", "is_applied"}}``.

    CLI Example:

    .. code-block:: bash

        salt db1 dbcontent.rotations
    """
    return accounts_ops.rotations(host(globals()))
