"""Read and change what Corosync needs on this node: its file and its key.

The running Corosync (``running``, ``status``, ``pending``, ``reload``, ...) has the same name for Salt and is
in ``corosync_daemon.py``. Nothing in either starts or stops Corosync.
"""

from __future__ import annotations

import base64
import binascii
import hashlib
import os
import tempfile
from pathlib import Path
from typing import Any

import salt.utils.data

from hadb_core import MANAGED, files
from hadb_core.corosync import corosync_authkey, corosync_conf, corosync_plan, sealing
from hadb_core.errors import CommandFailed, Refused, Unreadable
from hadb_core.host import Host, remote
from hadb_core.ops import corosync
from hadb_core.process import run

CONFIGURATION = "/etc/corosync/corosync.conf"

# Written on the key's place in a copy that is only checked: the file is judged before the key was made.
_CHECK_KEY = b"\0" * corosync_authkey.LEAST_BYTES
# A repeated section adds to the first; to_stderr makes Corosync say what it does not like.
_CHECK_SECTIONS = (
    "totem {{\n\tkeyfile: {scratch}/authkey\n}}\nlogging {{\n\tto_stderr: yes\n}}\n"
    # Its own directory is there only once the service has been started (Debian's 3.1.10).
    "system {{\n\tstate_dir: {scratch}\n}}\n"
)


def configuration(host: Host, path: str = CONFIGURATION) -> str | None:
    """Return the text of corosync.conf, ``None`` when there is no such file.

    path
        The file.
    """
    return files.read(path)


def parse(host: Host, text: str | None = None) -> list[dict[str, Any]]:
    """Return a corosync.conf as plain data: every line in its order, comments and repeated sections too.

    text
        The file's text; default: this node's file.

    A line is ``{"key": "token", "value": "3000"}``, ``{"section": "totem", "items": [...]}`` or ``{"comment":
    "# words"}`` (``""`` is an empty line). ``render`` makes a file of it again. Raises an error with the line
    when it is not a corosync.conf, or there is none.
    """
    return corosync_conf.to_data(_tree(host, text))


def render(host: Host, items: list[dict[str, Any]]) -> str:
    """Return the text of a corosync.conf made from plain data; nothing is written.

    items
        As ``parse`` returns them.

    Raises an error with all lines that a file cannot hold.
    """
    return corosync_conf.render(corosync_conf.from_data(items))


def diff(host: Host, new: str, old: str | None = None) -> dict[str, Any]:
    """Return how two corosync.conf files differ, and what each change needs to take effect.

    new
        The text of the one.
    old
        The text of the other; default: this node's file.

    Returns ``changes`` (``{path: {"old": ..., "new": ..., "impact": ...}}``, ``None`` where it is not there),
    ``impact`` of all together and ``layout`` (only comments, order or spaces differ). An impact is ``none``,
    ``reload`` (``corosync.reload`` is enough) or ``restart``: hadb stops Corosync on all nodes for it, which takes the
    database down. Corosync itself can take some of these by a reload too, such as votes and added nodes
    (corosync.conf(5)). The order of nodes and links is no difference.
    """
    return corosync_plan.report(_tree(host, old), corosync_conf.parse(new))


def validate(host: Host, text: str | None = None) -> list[str]:
    """Return everything that is wrong with a corosync.conf, as sentences; nothing means that it is right.

    text
        The file's text; default: this node's file.

    Unknown keys and sections (Corosync ignores them without a word), keys and nodes given twice, and, where
    Corosync is installed, what ``corosync -t`` says of the values. Nothing is changed.
    """
    try:
        tree = _tree(host, text)
    except Unreadable as error:
        return [str(error)]
    found = corosync_plan.faults(tree)
    if corosync.installed(host):
        try:
            _judge(host, corosync_conf.render(tree))
        except CommandFailed as error:
            found.append(f"corosync -t: {error.err.strip() or error.out.strip()}")
    return found


def check(host: Host, text: str) -> None:
    """Raise an error unless this text is a file that this node's Corosync would start with.

    text
        A corosync.conf.

    ``corosync -t`` finds wrong values, our own table finds unknown keys, which it lets through.
    ``validate`` tells the same without raising.
    """
    found = corosync_plan.faults(corosync_conf.parse(text))
    if found:
        raise Refused(f"corosync.conf is wrong: {'; '.join(found)}", "correct these lines")
    _judge(host, text)


def _tree(host: Host, text: str | None) -> corosync_conf.Section:
    if text is None:
        text = configuration(host)
    if text is None:
        raise Unreadable(CONFIGURATION, "there is no such file")
    return corosync_conf.parse(text)


def _judge(host: Host, text: str) -> None:
    """Let Corosync itself judge a copy of the file."""
    with tempfile.TemporaryDirectory(prefix="hadb-corosync-") as scratch:
        key, file = Path(scratch, "authkey"), Path(scratch, "corosync.conf")
        key.write_bytes(_CHECK_KEY)
        file.write_text(text + _CHECK_SECTIONS.format(scratch=scratch), encoding="utf-8")
        run(host.run_all, ["corosync", "-t", "-c", str(file)])


def write_configuration(host: Host, text: str, path: str = CONFIGURATION) -> None:
    """Check a corosync.conf and put it in place; the running Corosync does not notice.

    text
        The whole file.
    path
        Where it goes.
    """
    if corosync.installed(host):
        check(host, text)
    files.keep(path, MANAGED)
    files.replace(path, text)


def authkey(host: Host) -> dict[str, Any] | None:
    """Return ``{"fingerprint": sha256, "mode": 256, "root": True}`` of this node's key, ``None`` without one."""
    path = Path(corosync_authkey.PATH)
    try:
        status = path.stat()
        digest = hashlib.sha256(path.read_bytes()).hexdigest()
    except FileNotFoundError:
        return None
    return {
        "fingerprint": digest,
        "mode": status.st_mode & 0o7777,
        "root": status.st_uid == status.st_gid == 0,
    }


@remote("corosync.authkey_fingerprint")
def authkey_fingerprint(host: Host) -> str | None:
    """Return the SHA-256 of this node's key in hexadecimal digits, ``None`` without a key."""
    found = authkey(host)
    return found["fingerprint"] if found else None


@remote("corosync.authkey_generate")
def authkey_generate(host: Host) -> str:
    """Make this node's key from the kernel's random numbers and return its fingerprint.

    Refused when there is a key.
    """
    if authkey(host):
        raise Refused(
            f"there is a key in {corosync_authkey.PATH}", "it is kept; give it to the other node instead"
        )
    return _write_key(os.urandom(corosync_authkey.NEW_BYTES))


@remote("corosync.authkey_new")
def authkey_new(host: Host, recipients: dict[str, str]) -> dict[str, str]:
    """Make a key for a whole cluster and return it sealed for each node. Nothing is written.

    recipients
        Node -> what :func:`minion_public_key` answered there.
    """
    key = os.urandom(corosync_authkey.NEW_BYTES)
    return {node: sealing.seal(key, recipient) for node, recipient in recipients.items()}


@remote("corosync.minion_public_key")
def minion_public_key(host: Host) -> str:
    """Return the public half of this minion's own key (PEM), for :func:`authkey_export` elsewhere."""
    return sealing.public_key(_minion_key(host))


@remote("corosync.authkey_export")
def authkey_export(host: Host, recipient_pem: str) -> str:
    """Return this node's key, sealed so that only the recipient can read it.

    recipient_pem
        What :func:`minion_public_key` answered on the recipient.
    """
    try:
        key = Path(corosync_authkey.PATH).read_bytes()
    except FileNotFoundError:
        raise Refused("there is no key on this node", "make one with corosync.authkey_generate") from None
    return sealing.seal(key, recipient_pem)


@remote("corosync.authkey_import")
def authkey_import(host: Host, sealed: str, replace: bool = False) -> str:
    """Take over the key that another node exported for this minion; refused when this node has another one.

    sealed
        What :func:`authkey_export` or :func:`authkey_new` answered on the other node.
    replace
        Also where this node has another one. A running Corosync goes on with that until all nodes have the new one and one is
        told to read its files again: :func:`reload`.
    """
    key = sealing.unseal(sealed, _minion_key(host))
    have = authkey_fingerprint(host)
    if have and not replace and have != hashlib.sha256(key).hexdigest():
        raise Refused(
            f"this node has another key ({corosync_authkey.short(have)})",
            f"if the other node's is right, stop pacemaker and corosync here and move {corosync_authkey.PATH} away",
        )
    return _write_key(key)


def authkey_pillar_fingerprint(host: Host, pillar_key: str) -> str | None:
    """Return the SHA-256 of the key in the pillar, ``None`` when the pillar has none.

    pillar_key
        Its place, such as ``hadb:corosync:authkey``; the value is base64.
    """
    key = _pillar_key(host, pillar_key)
    return hashlib.sha256(key).hexdigest() if key is not None else None


def authkey_from_pillar(host: Host, pillar_key: str) -> str:
    """Write the key from the pillar and return its fingerprint.

    pillar_key
        Its place, such as ``hadb:corosync:authkey``; the value is base64.

    Refused while Corosync runs with another key.
    """
    key = _pillar_key(host, pillar_key)
    if key is None:
        raise Refused(f"the pillar has no {pillar_key}", "add it, or let hadb.orch make a key")
    # The same question as the state's, asked again at the last moment.
    corosync_authkey.plan_node(
        authkey(host), hashlib.sha256(key).hexdigest(), pillar_key, running=corosync.running(host)
    )
    return _write_key(key)


def authkey_secure(host: Host) -> None:
    """Make this node's key readable by root only."""
    Path(corosync_authkey.PATH).chmod(corosync_authkey.MODE)
    os.chown(corosync_authkey.PATH, 0, 0)


def _pillar_key(host: Host, pillar_key: str) -> bytes | None:
    # Salt 3008 masks pillar.get; host.pillar itself is not masked.
    value = salt.utils.data.traverse_dict_and_list(host.pillar, pillar_key)
    if not value:
        return None
    try:
        return base64.b64decode("".join(str(value).split()), validate=True)
    except binascii.Error:
        raise Refused(
            f"{pillar_key} in the pillar is not base64", "write `base64 /etc/corosync/authkey`"
        ) from None


def _minion_key(host: Host) -> bytes:
    return Path(__opts__["pki_dir"], "minion.pem").read_bytes()


def _write_key(key: bytes) -> str:
    corosync_authkey.check_size(key)
    files.replace(corosync_authkey.PATH, key, mode=corosync_authkey.MODE)
    return hashlib.sha256(key).hexdigest()
