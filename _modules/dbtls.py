"""The server's certificate, key and CA on this node: checked, installed, and reloaded without a restart.

The key is read from the pillar or from its file here, and is in no argument and no answer.
"""

from hadb_core.database import db_tls
from hadb_core.ops import server, server_tls
from hadb_minion import host

__virtualname__ = "dbtls"


def __virtual__() -> str:
    return __virtualname__


def status(names: list[str], socket: str = server.SOCKET) -> db_tls.Status:
    """Return how this node's files differ from ``hadb:database:tls``, and what is wrong with what that says.

    names
        Host names or addresses by which clients connect.
    socket
        The server's local socket.

    ``{"faults": [sentence, ...], "outdated": [path, ...], "reload": whether a running server has older ones}``,
    ``warnings`` where only strict clients would refuse it,
    and ``exposed``, a file that everybody can read, where a release before 1.1 has copied a key there.

    CLI Example:

    .. code-block:: bash

        salt 'db*' dbtls.status '[db.example.org]'
    """
    return server_tls.status(host(globals()), names, socket)


def reload(flavour: str = "mariadb", socket: str = server.SOCKET) -> None:
    """Let the running server take the files for new connections; open ones continue.

    flavour, socket
        ``mariadb`` or ``mysql``, and the server's local socket.

    CLI Example:

    .. code-block:: bash

        salt db1 dbtls.reload
    """
    server_tls.reload(host(globals()), flavour, socket)
