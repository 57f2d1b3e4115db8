"""This node's Corosync key. It leaves the node only as a fingerprint, or sealed for one minion."""

from __future__ import annotations

import base64
import binascii
import hashlib
import os
from pathlib import Path

from hadb_core import files
from hadb_core.corosync import corosync_authkey, sealing
from hadb_core.errors import Refused
from hadb_core.host import Host, remote
from hadb_core.ops import corosync_program
from hadb_core.pillar import document


def authkey() -> corosync_authkey.KeyFile | None:
    """Return the fingerprint and the permissions of this node's key, None without a key."""
    path = Path(corosync_authkey.PATH)
    try:
        status = path.stat()
        key = path.read_bytes()
    except FileNotFoundError:
        return None
    return {
        "fingerprint": _fingerprint(key),
        "mode": status.st_mode & 0o7777,
        "root": status.st_uid == status.st_gid == 0,
    }


@remote("corosync.authkey_fingerprint")
def authkey_fingerprint(host: Host) -> str | None:
    """Return the SHA-256 of this node's key, None without a key."""
    file = authkey()
    return file["fingerprint"] if file else None


@remote("corosync.authkey_generate")
def authkey_generate(host: Host) -> str:
    """Make this node's first key and return its fingerprint."""
    if authkey():
        raise Refused(
            f"there is a key in {corosync_authkey.PATH}", "it is kept; give it to the other node instead"
        )
    return _write(os.urandom(corosync_authkey.NEW_BYTES))


@remote("corosync.authkey_new")
def authkey_new(host: Host, recipients: dict[str, str]) -> dict[str, str]:
    """Return one new key, sealed for each node with its :func:`minion_public_key`. Nothing is written."""
    key = os.urandom(corosync_authkey.NEW_BYTES)
    return {node: sealing.seal(key, recipient) for node, recipient in recipients.items()}


@remote("corosync.minion_public_key")
def minion_public_key(host: Host) -> str:
    """Return the public half of this minion's own key, as PEM."""
    return sealing.public_key(_minion_private_key(host))


@remote("corosync.authkey_export")
def authkey_export(host: Host, recipient_pem: str) -> str:
    """Return this node's key, sealed with the recipient's :func:`minion_public_key`."""
    try:
        key = Path(corosync_authkey.PATH).read_bytes()
    except FileNotFoundError:
        raise Refused("there is no key on this node", "make one with corosync.authkey_generate") from None
    return sealing.seal(key, recipient_pem)


@remote("corosync.authkey_import")
def authkey_import(host: Host, sealed: str, replace: bool = False) -> str:
    """Write a key that was sealed for this minion and return its fingerprint. Another key goes only by ``replace``."""
    key = sealing.unseal(sealed, _minion_private_key(host))
    current = authkey_fingerprint(host)
    if current and not replace and current != _fingerprint(key):
        raise Refused(
            f"this node has another key ({corosync_authkey.short(current)})",
            "if the other node's is right, stop pacemaker and corosync here and "
            f"move {corosync_authkey.PATH} away",
        )
    return _write(key)


def authkey_pillar_fingerprint(host: Host, pillar_key: str) -> str | None:
    """Return the SHA-256 of the key at this place of the pillar, None where it has none."""
    key = _key_in_pillar(host, pillar_key)
    return _fingerprint(key) if key is not None else None


def authkey_from_pillar(host: Host, pillar_key: str) -> str:
    """Write the pillar's key and return its fingerprint. Refused while Corosync runs with another."""
    key = _key_in_pillar(host, pillar_key)
    if key is None:
        raise Refused(f"the pillar has no {pillar_key}", "add it, or let hadb.orch make a key")
    # The same question as the state's, asked again at the last moment.
    corosync_authkey.plan_node(
        authkey(), _fingerprint(key), pillar_key, running=corosync_program.running(host)
    )
    return _write(key)


def authkey_secure(host: Host) -> None:
    """Make this node's key readable by root only."""
    Path(corosync_authkey.PATH).chmod(corosync_authkey.MODE)
    os.chown(corosync_authkey.PATH, 0, 0)


def _key_in_pillar(host: Host, pillar_key: str) -> bytes | None:
    encoded = document.value_at(host.pillar, pillar_key)
    if not encoded:
        return None
    try:
        return base64.b64decode("".join(str(encoded).split()), validate=True)
    except binascii.Error:
        raise Refused(
            f"{pillar_key} in the pillar is not base64", "write `base64 /etc/corosync/authkey`"
        ) from None


def _minion_private_key(host: Host) -> bytes:
    return Path(host.pki_dir, "minion.pem").read_bytes()


def _fingerprint(key: bytes) -> str:
    return hashlib.sha256(key).hexdigest()


def _write(key: bytes) -> str:
    corosync_authkey.check_size(key)
    files.replace(corosync_authkey.PATH, key, mode=corosync_authkey.MODE)
    return _fingerprint(key)
