"""Whether the node's own disk takes writes. Only a write can tell: Linux 6.1 and 6.12 list a failed ext4 as ``rw``."""

from __future__ import annotations

import errno
import os
import tempfile
from collections.abc import Iterator
from pathlib import Path

from hadb_core.checks.node import Node
from hadb_core.findings import Finding, finding

DIRECTORIES = ("/", "/var/lib", "/var/log")
"""Where Pacemaker, Salt and the server write. Each may be a filesystem of its own."""


def takes_writes(node: Node) -> Iterator[Finding]:
    """Each filesystem of the system stores a block. This hangs with the disk."""
    written: set[int] = set()
    for directory in DIRECTORIES:
        try:
            if (device := Path(directory).stat().st_dev) not in written:
                written.add(device)
                _write_block(directory)
        except OSError as error:
            # A full one has not failed, and has a finding of its own.
            if error.errno not in (errno.ENOSPC, errno.EDQUOT):
                yield failed(node.name, f" ({directory}: {error.strerror})")
                return


def failed(name: str, detail: str = "") -> Finding:
    """Return that the system disk of a node refuses writes."""
    return finding("root-read-only", f"the system disk of {name} takes no writes{detail}", _remedy(name))


def hung(name: str) -> Finding:
    """Return that writes to the system disk of a node do not end."""
    return finding("system-disk-hung", f"the system disk of {name} hangs", _remedy(name))


def _remedy(name: str) -> str:
    return f"`dmesg` on {name}, or its console, has the kernel's words"


def _write_block(directory: str) -> None:
    # A file without a name, so that nothing is left behind.
    with tempfile.TemporaryFile(dir=directory, buffering=0) as file:
        file.write(bytes(4096))
        os.fdatasync(file.fileno())
