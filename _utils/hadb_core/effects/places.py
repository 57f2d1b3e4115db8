"""What a node's directories say: of the data directory, the mount point, free space and AppArmor."""

from __future__ import annotations

import functools
import os
import re
import stat
from pathlib import Path
from typing import Any

from hadb_core import files, mounts, process
from hadb_core.database import db_apparmor
from hadb_core.storage import storage_ready, storage_volume
from hadb_core.storage.storage_volume import PACKAGE_DATADIR

KERNEL = Path("/sys/kernel/security/apparmor")
# What AppArmor does not load.
_IGNORED = re.compile(r"^\.|\.dpkg-\w+$|\.(orig|rej)$|~$")


def mount_table() -> list[mounts.Mount]:
    """Return this node's mounts."""
    return mounts.parse(files.text(mounts.FILE))


def mounted(point: str) -> mounts.Mount | None:
    """Return what is mounted at a directory, if anything."""
    return mounts.at(mount_table(), point)


def is_on_volume(datadir: Path) -> bool:
    """Return whether a data directory is the volume's.

    A mount point is there on both nodes, and may hold the package's own instance.
    """
    return datadir.is_dir() and (
        datadir.is_mount() or (str(datadir) != PACKAGE_DATADIR and any(datadir.iterdir()))
    )


def has_instance(datadir: Path) -> bool:
    """Return whether this node has the volume's instance in a data directory."""
    return (datadir / "mysql").is_dir() and is_on_volume(datadir)


def socket_made(path: str) -> int:
    """Return when a server made its Unix socket, in nanoseconds; 0 where the path is absent or no socket."""
    try:
        found = os.lstat(path)
    except (FileNotFoundError, NotADirectoryError):
        return 0
    return found.st_mtime_ns if stat.S_ISSOCK(found.st_mode) else 0


def hidden(point: str) -> list[str]:
    """Return the files that a mount at a directory would hide; none while something is mounted there."""
    place = Path(point)
    entries = place.iterdir() if place.exists() and not place.is_mount() else ()
    return storage_volume.hidden(point, {entry.name: entry.is_dir() for entry in entries})


def link(point: str) -> str:
    """Return where a symbolic link leads a mount point, ``""`` where none does."""
    return "" if str(Path(point).resolve()) == point else str(Path(point).resolve())


def space(paths: list[str]) -> list[dict[str, Any]]:
    """Return the percent of space and inodes in use, once for each filesystem of these paths."""
    found: dict[int, dict[str, Any]] = {}
    for path in paths:
        room = os.statvfs(path)
        # As df(1): what is kept for root is not there for the others.
        taken = room.f_blocks - room.f_bfree
        found.setdefault(
            Path(path).stat().st_dev,
            {
                "path": path,
                "space": storage_ready.used(taken + room.f_bavail, room.f_bavail),
                "inodes": storage_ready.used(room.f_files, room.f_favail),
            },
        )
    return list(found.values())


def server_program(binary: str) -> str:
    """Return the program that the agent starts for ``hadb:database:binary``, or ``""`` if it is not installed."""
    # MariaDB's own packages install the program under the name mariadbd alone.
    names = (binary, f"{binary.removesuffix('mysqld')}mariadbd")
    return next((name for name in names if process.find(name)), "")


def apparmor(
    flavour: str, kernel: Path = KERNEL, binary: str = "/usr/sbin/mysqld"
) -> db_apparmor.Confinement:
    """Return what AppArmor has for the server's program."""
    program = Path(server_program(binary) or binary).resolve()
    directory = Path(db_apparmor.DIRECTORY)
    profile = _confining(directory, str(program), files.changed(directory))
    profiles = {profile.name: files.text(profile)} if profile else {}
    local = db_apparmor.local_file(flavour, profiles)
    return {
        "enabled": (kernel / "profiles").exists(),
        "profiles": profiles,
        "local": (local and files.read(local)) or "",
    }


# The monitor asks every few seconds, and a node has a hundred profiles.
@functools.lru_cache(maxsize=1)
def _confining(directory: Path, program: str, _changed: int) -> Path | None:
    profiles = (one for one in sorted(directory.glob("*")) if one.is_file() and not _IGNORED.search(one.name))
    return next((one for one in profiles if db_apparmor.confines(files.text(one), program)), None)
