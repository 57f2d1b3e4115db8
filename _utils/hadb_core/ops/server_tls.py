"""The server's certificate, key and CA on this node: checked, installed, and reloaded without a restart.

The key is read from the pillar or from its file here, and is in no argument and no answer.
"""

from __future__ import annotations

import grp
import hashlib
from pathlib import Path

from hadb_core import files
from hadb_core.database import db_tls, pem
from hadb_core.effects import db_client, expiry, server_paths
from hadb_core.errors import Invalid
from hadb_core.host import Host
from hadb_core.ops import server
from hadb_core.pillar import document

# Touched when the running server has read the files.
_LOADED = Path("/run/hadb/tls-loaded")


def status(host: Host, names: list[str], socket: str = server.SOCKET) -> db_tls.Status:
    """Return how this node's files differ from the pillar's, and why clients that use ``names`` would refuse those."""
    try:
        material = _material(host)
    except Invalid as error:
        return {
            "faults": list(error.faults),
            "outdated": list(dict.fromkeys(db_tls.SETTINGS.values())),
            "reload": False,
        }
    outdated = [path for path, text in material.files.items() if files.read(path) != text]
    loaded_at = max(files.changed(socket), files.changed(_LOADED))
    is_newer = bool(outdated) or max(map(files.changed, material.files)) > loaded_at
    faults = db_tls.faults(material, names)
    warnings = [] if faults else db_tls.warnings(material, names)
    result: db_tls.Status = {
        "faults": faults,
        "outdated": outdated,
        "reload": is_newer and _is_in_use(host, socket),
    }
    if warnings:
        result["warnings"] = warnings
    # Releases before 1.1 could copy a key into this file, which everybody can read.
    if pem.keys(files.read(db_tls.CA) or ""):
        result["exposed"] = db_tls.CA
    return result


def install(host: Host, group: str = "mysql") -> None:
    """Write the pillar's certificate, key and CA, unchecked. Besides root, only ``group`` may read the key."""
    for path, text in _material(host).files.items():
        files.replace(
            path,
            text,
            mode=0o640 if path == db_tls.IDENTITY else 0o644,
            owner=(0, grp.getgrnam(group).gr_gid),
        )


def reload(host: Host, flavour: str = "mariadb", socket: str = server.SOCKET) -> None:
    """Let the running server take the files for new connections."""
    db_client.execute(host.run_all, db_tls.RELOAD[flavour], socket)
    files.replace(_LOADED, "")


def certificates(config: str) -> dict[str, str]:
    """Return whom an option file makes clients trust: its certificate's issuer, and a digest of its authorities."""
    return {
        name: _issuer(path) if name == "ssl_cert" else hashlib.sha256(path.read_bytes()).hexdigest()
        for name, path in expiry.files_of(server_paths.configured(config)).items()
        if path.is_file()
    }


def _issuer(path: Path) -> str:
    """Return the issuer of the first certificate in a file."""
    from cryptography import x509  # comes with Salt; loaded only where the site has certificates

    return x509.load_pem_x509_certificate(path.read_bytes()).issuer.rfc4514_string()


def _is_in_use(host: Host, socket: str) -> bool:
    """Return whether a server runs here that was started with hadb's certificate."""
    if not server.ping(host, socket):
        return False
    (row,) = db_client.query(host.run_all, "SELECT JSON_OBJECT('file', @@ssl_cert);\n", socket)
    return bool(row["file"] == db_tls.IDENTITY)


def _material(host: Host) -> db_tls.Material:
    """Return the pillar's certificate, key and CA. Each is given as PEM text, or as the path of a file."""
    found, faults = {}, []
    for part in db_tls.Material._fields:
        key = f"{db_tls.WHERE}:{part}"
        given = document.secret(host.pillar, key).strip()
        try:
            found[part] = files.text(given) if given.startswith("/") else given
        except OSError as error:
            faults.append(
                f"{key}: {given} cannot be read on this node ({error.strerror}); "
                "put it there, or correct the path"
            )
    if faults:
        raise Invalid(faults)
    return db_tls.Material(**found)
