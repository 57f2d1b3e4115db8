"""The kernel's table of mounts, from the text of ``/proc/self/mountinfo`` (proc(5)). Pure."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterable
from typing import NamedTuple

from hadb_core.errors import Unreadable

FILE = "/proc/self/mountinfo"
# With fewer bytes free on the volume, writes have stopped.
NO_ROOM = 1 << 20
_OCTAL = re.compile(r"\\([0-7]{3})")


class Mount(NamedTuple):
    """One mount. ``dev`` is the device number, ``"253:0"``; ``options`` include the filesystem's."""

    dev: str
    point: str
    type: str
    source: str
    options: tuple[str, ...]


def parse(text: str) -> list[Mount]:
    """Return all mounts, the oldest first."""
    found = []
    for line in text.splitlines():
        of_mount, _, of_filesystem = (part.split(" ") for part in line.partition(" - "))
        if len(of_mount) < 6 or len(of_filesystem) < 3:
            raise Unreadable(FILE, "a line has too few fields", line)
        point = unescaped(of_mount[4])
        options = (*of_mount[5].split(","), *of_filesystem[2].split(","))
        found.append(Mount(of_mount[2], point, of_filesystem[0], of_filesystem[1], options))
    return found


def unescaped(path: str) -> str:
    """Return a path from one of the kernel's tables, where blanks and backslashes are octal escapes."""
    return _OCTAL.sub(lambda match: chr(int(match[1], 8)), path)


def at(table: Iterable[Mount], point: str) -> Mount | None:
    """Return the mount that is visible at a directory, if any."""
    wanted = posixpath.normpath(point)
    return next((one for one in reversed(list(table)) if one.point == wanted), None)


def by_device(table: Iterable[Mount]) -> dict[str, list[str]]:
    """Return the mount points by device number."""
    found: dict[str, list[str]] = {}
    for one in table:
        found.setdefault(one.dev, []).append(one.point)
    return found
