"""Root's way to files in directories that the server's account can write: data, log and runtime directory.

What is there under a file's name may be a link to a file of root, a FIFO that blocks for ever, or endless.
:func:`hadb_core.files.replace` is safe there as it is: it renames a new file over whatever has the name.
"""

from __future__ import annotations

import contextlib
import errno
import json
import os
import stat
from pathlib import Path
from typing import Any, BinaryIO

_SMALL = 1 << 20  # bytes


class Unsafe(OSError):
    """A path is no regular file, or is larger than such a file can be."""


def opened(path: str | Path) -> BinaryIO:
    """Open a regular file for reading. Raises :class:`Unsafe` for a link and for any other kind of file."""
    try:
        handle = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_NOCTTY)
    except OSError as error:
        # ELOOP is the answer for a link, ENXIO for a socket.
        if error.errno in (errno.ELOOP, errno.ENXIO):
            raise Unsafe(f"{path} is not a regular file") from None
        raise
    if not stat.S_ISREG(os.fstat(handle).st_mode):
        os.close(handle)
        raise Unsafe(f"{path} is not a regular file")
    return os.fdopen(handle, "rb")


def content(path: str | Path, limit: int = _SMALL) -> bytes:
    """Return all of a regular file. Raises :class:`Unsafe` also where it has more than ``limit`` bytes."""
    with opened(path) as file:
        size = os.fstat(file.fileno()).st_size
        if size > limit:
            raise Unsafe(f"{path} has more than {limit} bytes")
        return file.read(size)


def text(path: str | Path, limit: int = _SMALL) -> str:
    """Return a file's text; ``""`` where it is absent or :class:`Unsafe`."""
    try:
        return content(path, limit).decode("utf-8", "replace")
    except (FileNotFoundError, NotADirectoryError, Unsafe):
        return ""


def strings(path: str | Path) -> dict[str, str]:
    """Return the text values of the JSON object in a file; nothing where it holds no such object."""
    try:
        found: Any = json.loads(text(path))
    except (ValueError, RecursionError):
        return {}
    pairs = found.items() if isinstance(found, dict) else ()
    return {key: value for key, value in pairs if isinstance(value, str)}


def touch(path: str | Path) -> None:
    """Create an empty file, unless anything has that name."""
    with contextlib.suppress(FileExistsError):
        os.close(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o644))


def share(directory: str | Path, gid: int) -> None:
    """Let a group create files in a directory. The sticky bit keeps it from replacing those of root."""
    os.chown(directory, os.geteuid(), gid)
    Path(directory).chmod(0o1770)
