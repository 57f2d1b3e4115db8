"""The server's certificate, key and CA on this node: checked, installed, and reloaded without a restart.

The key is read from the pillar or from its file here, and is in no argument and no answer.
"""

from __future__ import annotations

import grp
from pathlib import Path
from typing import Any

from hadb_core import files
from hadb_core.database import db_tls, pem
from hadb_core.effects import db_client
from hadb_core.errors import Invalid
from hadb_core.host import Host
from hadb_core.ops import server
from hadb_core.pillar import document

# Touched when the running server has read the files.
_LOADED = Path("/run/hadb/tls-loaded")
_SOCKET = "/run/mysqld/mysqld.sock"


def status(host: Host, names: list[str], socket: str = _SOCKET) -> dict[str, Any]:
    """Return how this node's files differ from ``hadb:database:tls``, and what is wrong with what that says.

    names
        Host names or addresses by which clients connect.
    socket
        The server's local socket.

    ``{"faults": [sentence, ...], "outdated": [path, ...], "reload": whether a running server has older ones}``,
    ``warnings`` where only strict clients would refuse it,
    and ``exposed``, a file that everybody can read, where a release before 1.1 has copied a key there.
    """
    try:
        material = _material(host)
    except Invalid as error:
        return {
            "faults": list(error.faults),
            "outdated": list(dict.fromkeys(db_tls.SETTINGS.values())),
            "reload": False,
        }
    outdated = [path for path, text in material.files.items() if files.read(path) != text]
    read = max(files.changed(socket), files.changed(_LOADED))
    is_newer = bool(outdated) or max(map(files.changed, material.files)) > read
    faults = db_tls.faults(material, names)
    warnings = [] if faults else db_tls.warnings(material, names)
    return {
        "faults": faults,
        **({"warnings": warnings} if warnings else {}),
        "outdated": outdated,
        "reload": is_newer and _uses_them(host, socket),
        **({"exposed": db_tls.CA} if pem.keys(files.read(db_tls.CA) or "") else {}),
    }


def install(host: Host, group: str = "mysql") -> None:
    """Put what ``hadb:database:tls`` says into ``/etc/hadb/tls``, unchecked.

    group
        The server's, which alone may read the key besides root.
    """
    for path, text in _material(host).files.items():
        files.replace(
            path,
            text,
            mode=0o640 if path == db_tls.IDENTITY else 0o644,
            owner=(0, grp.getgrnam(group).gr_gid),
        )


def reload(host: Host, flavour: str = "mariadb", socket: str = _SOCKET) -> None:
    """Let the running server take the files for new connections; open ones continue.

    flavour, socket
        ``mariadb`` or ``mysql``, and the server's local socket.
    """
    db_client.execute(host.run_all, db_tls.RELOAD[flavour], socket)
    files.replace(_LOADED, "")


def _uses_them(host: Host, socket: str) -> bool:
    """Return whether a server runs here that was started with hadb's certificate."""
    if not server.ping(host, socket):
        return False
    (row,) = db_client.query(host.run_all, "SELECT JSON_OBJECT('file', @@ssl_cert);\n", socket)
    return bool(row["file"] == db_tls.IDENTITY)


def _material(host: Host) -> db_tls.Material:
    found, faults = {}, []
    for part in db_tls.Material._fields:
        key = f"{db_tls.WHERE}:{part}"
        given = document.secret(host.pillar, key).strip()
        try:
            found[part] = files.text(given) if given.startswith("/") else given
        except OSError as error:
            faults.append(
                f"{key}: {given} cannot be read on this node ({error.strerror}); put it there, or correct the path"
            )
    if faults:
        raise Invalid(faults)
    return db_tls.Material(**found)
