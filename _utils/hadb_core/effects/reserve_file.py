"""A file that holds space of the volume back. On a full one even ``PURGE BINARY LOGS`` hangs, until it is removed."""

from __future__ import annotations

import os
import shutil
from pathlib import Path

NAME = ".hadb-reserve"
# A fiftieth of the volume, within these bytes. A server that starts needs 12 MiB for its temporary tables.
_SMALLEST, _LARGEST = 32 << 20, 1 << 30
# It is made only where so many times its size are free, so it never takes back the room that its removal has made.
_HEADROOM = 4


def path_of(datadir: Path) -> Path:
    """Return its place: beside the data directory, which a restore exchanges, unless that is the mount point."""
    return (datadir if datadir.is_mount() else datadir.parent) / NAME


def keep(datadir: Path) -> None:
    """Make it, unless it is there or the volume is short of space."""
    total, _, free = shutil.disk_usage(datadir)
    size, path = max(_SMALLEST, min(total // 50, _LARGEST)), path_of(datadir)
    if free < _HEADROOM * size or (os.path.lexists(path) and path.lstat().st_size >= size):
        return
    path.unlink(missing_ok=True)
    # Exclusive, because the server's account may be able to put a link there.
    with path.open("xb") as file:
        os.posix_fallocate(file.fileno(), 0, size)
