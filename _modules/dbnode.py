"""What a database needs of its node: account, units, AppArmor, option file.

Everything here is about one node and safe on any node at any time. The database itself is
:mod:`dbinstance`'s.
"""

from hadb_core.ops import server_node
from hadb_minion import host

__virtualname__ = "dbnode"


def __virtual__() -> str:
    return __virtualname__


def units(names: list[str] | None = None) -> dict[str, dict[str, bool]]:
    """Internal. Return ``{unit: {"masked": bool, "active": bool}}`` of the units that can start a server.

    names
        Units; all that hadb knows of unless given. A unit need not exist.

    CLI Example:

    .. code-block:: bash

        salt 'db*' dbnode.units
    """
    return server_node.units(host(globals()), names)
