"""The directory at which the volume is mounted."""

from __future__ import annotations

from pathlib import Path

from hadb_core.effects import places
from hadb_core.host import Host
from hadb_core.storage.storage_volume import MountPoint


def read(path: str) -> MountPoint:
    """Return what is at a path that shall be a mount point. Its entries are read only where nothing is mounted."""
    directory = Path(path)
    return {
        "exists": directory.exists(),
        "mounted": directory.is_mount(),
        "resolved": str(directory.resolve()),
        "entries": places.hidden(path),
    }


def make_directory(host: Host, path: str) -> None:
    """Make a directory, and those above it."""
    Path(path).mkdir(parents=True, exist_ok=True)
