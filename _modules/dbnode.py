"""The systemd units that could start a database server on this node, for SLS files."""

from hadb_core.database import db_node
from hadb_core.ops import server_node
from hadb_minion import host

__virtualname__ = "dbnode"


def __virtual__() -> str:
    return __virtualname__


def units(names: list[str] | None = None) -> dict[str, db_node.Unit]:
    """Internal. Return ``{unit: {"masked": bool, "active": bool}}`` of the units that can start a server.

    names
        Units; all that hadb knows of unless given. A unit need not exist.

    CLI Example:

    .. code-block:: bash

        salt 'db*' dbnode.units
    """
    return server_node.units(host(globals()), names)
