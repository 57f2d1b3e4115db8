"""Read, check and write this node's corosync.conf. A running Corosync notices none of it."""

from __future__ import annotations

import tempfile
from collections.abc import Sequence
from pathlib import Path

from hadb_core import MANAGED, files
from hadb_core.corosync import corosync_authkey, corosync_conf, corosync_plan
from hadb_core.errors import CommandFailed, Refused, Unreadable
from hadb_core.host import Host
from hadb_core.ops import corosync_program

PATH = "/etc/corosync/corosync.conf"

# Written on the key's place in a copy that is only checked: the file is judged before the key was made.
_CHECK_KEY = b"\0" * corosync_authkey.LEAST_BYTES
# A repeated section adds to the first; to_stderr makes Corosync say what it does not like.
_CHECK_SECTIONS = (
    "totem {{\n\tkeyfile: {scratch}/authkey\n}}\nlogging {{\n\tto_stderr: yes\n}}\n"
    # Its own directory is there only once the service has been started (Debian's 3.1.10).
    "system {{\n\tstate_dir: {scratch}\n}}\n"
)


def configuration(path: str = PATH) -> str | None:
    """Return the file's text, None where there is no such file."""
    return files.read(path)


def parse(text: str | None = None) -> list[corosync_conf.Line]:
    """Return a text, or else this node's file, as plain data."""
    return corosync_conf.to_data(_tree(text))


def render(items: Sequence[corosync_conf.Line]) -> str:
    """Return the text for what :func:`parse` has returned."""
    return corosync_conf.render(corosync_conf.from_data(items))


def diff(new: str, old: str | None = None) -> corosync_plan.Difference:
    """Return how a text differs from another, or else from this node's file."""
    return corosync_plan.report(_tree(old), corosync_conf.parse(new))


def validate(host: Host, text: str | None = None) -> list[str]:
    """Return a sentence for each fault of a text, or else of this node's file."""
    try:
        tree = _tree(text)
    except Unreadable as error:
        return [str(error)]
    faults = corosync_plan.faults(tree)
    if corosync_program.installed(host):
        try:
            _test_with_corosync(host, corosync_conf.render(tree))
        except CommandFailed as error:
            faults.append(f"corosync -t: {error.err.strip() or error.out.strip()}")
    return faults


def check(host: Host, text: str) -> None:
    """Raise unless this node's Corosync would start with this text. ``corosync -t`` alone lets unknown keys through."""
    faults = corosync_plan.faults(corosync_conf.parse(text))
    if faults:
        raise Refused(f"corosync.conf is wrong: {'; '.join(faults)}", "correct these lines")
    _test_with_corosync(host, text)


def write_configuration(host: Host, text: str, path: str = PATH) -> None:
    """Check a text and put it in the file's place."""
    if corosync_program.installed(host):
        check(host, text)
    files.keep(path, MANAGED)
    files.replace(path, text)


def _tree(text: str | None) -> corosync_conf.Section:
    if text is None:
        text = configuration()
    if text is None:
        raise Unreadable(PATH, "there is no such file")
    return corosync_conf.parse(text)


def _test_with_corosync(host: Host, text: str) -> None:
    with tempfile.TemporaryDirectory(prefix="hadb-corosync-") as scratch:
        key, file = Path(scratch, "authkey"), Path(scratch, "corosync.conf")
        key.write_bytes(_CHECK_KEY)
        file.write_text(text + _CHECK_SECTIONS.format(scratch=scratch), encoding="utf-8")
        host.run("corosync", "-t", "-c", str(file))
