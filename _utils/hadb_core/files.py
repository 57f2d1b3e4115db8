"""The one way in which hadb's execution modules write a file on a node.

Whoever reads the file sees the old or the new one, whole: also after a power cut, and also when writing fails.
"""

from __future__ import annotations

import contextlib
import itertools
import os
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path

from hadb_core import untrusted


def read(path: str | Path) -> str | None:
    """Return a file's text, ``None`` when there is no such file. Any other trouble raises: unknown is never absent."""
    try:
        return text(path)
    except (FileNotFoundError, NotADirectoryError):
        return None


def stripped(path: str | Path) -> str:
    """Return the value in a file, as sysfs has them, without its newline; ``""`` when there is no such file."""
    return (read(path) or "").strip()


def text(path: str | Path) -> str:
    """Return the text of a file that is there. One that is not UTF-8, as an old comment may make it, is read as Latin-1."""
    try:
        return Path(path).read_text(encoding="utf-8")
    except UnicodeDecodeError:
        return Path(path).read_text(encoding="latin-1")


def replace(
    path: str | Path,
    content: str | bytes,
    *,
    mode: int = 0o644,
    owner: tuple[int, int] | None = None,
) -> None:
    """Replace a file at once; directories above it that are missing are made (0755).

    path, content
        The file and all that it shall hold.
    mode, owner
        Its permissions, and user and group id; by default the process's own. They hold before the first byte is written.
    """
    place = Path(path)
    make_directory(place.parent)
    # 0600 from the first byte, whatever the umask; in the same directory, so that it can be renamed.
    handle, draft = tempfile.mkstemp(dir=place.parent, prefix=f".{place.name}.")
    try:
        with os.fdopen(handle, "wb") as file:
            if owner:
                os.fchown(handle, *owner)
            os.fchmod(handle, mode)
            file.write(content.encode() if isinstance(content, str) else content)
            file.flush()
            os.fsync(handle)
        Path(draft).replace(place)
    except BaseException:
        Path(draft).unlink(missing_ok=True)
        raise
    sync(place.parent)


def keep(path: str | Path, ours: str) -> None:
    """Copy a file that is about to be replaced to ``PATH.before-hadb``, unless it has the words that mark it as ``ours``.

    An earlier copy with another text stays, and this one gets a number.
    """
    found = read(path)
    if not found or ours.strip() in found:
        return
    names = (f"{path}.before-hadb{f'.{number}' if number else ''}" for number in itertools.count())
    copy = next(name for name in names if read(name) in (None, found))
    replace(copy, Path(path).read_bytes(), mode=Path(path).stat().st_mode & 0o777)


def end(path: str | Path, size: int) -> str:
    """Return the last ``size`` bytes of a log as text, ``""`` where there is none, or no regular file."""
    try:
        with untrusted.opened(path) as file:
            file.seek(max(0, file.seek(0, os.SEEK_END) - size))
            return file.read(size).decode("utf-8", "replace")
    except (FileNotFoundError, untrusted.Unsafe):
        return ""


def changed(path: str | Path) -> int:
    """Return when a file was last changed, in nanoseconds; 0 where there is none."""
    try:
        return Path(path).stat().st_mtime_ns
    except FileNotFoundError:
        return 0


def nearest(path: str | Path) -> Path:
    """Return a path, or the nearest directory above it that exists."""
    return next(one for one in (Path(path), *Path(path).parents) if one.exists())


def room(path: str | Path) -> int:
    """Return how many bytes fit into the filesystem of a path, without what is kept for root."""
    found = os.statvfs(nearest(path))
    return found.f_bavail * found.f_frsize


@contextlib.contextmanager
def scratch(path: str | Path) -> Iterator[Path]:
    """Give an empty directory that only this account can enter, and remove it afterwards; also what an earlier run left there."""
    folder = Path(path)
    shutil.rmtree(folder, ignore_errors=True)
    make_directory(folder.parent)
    folder.mkdir(mode=0o700)
    try:
        yield folder
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def make_directory(folder: Path) -> None:
    """Make a directory and those above it that are missing, 0755 whatever the umask."""
    missing = [one for one in (folder, *folder.parents) if not one.is_dir()]
    for one in reversed(missing):
        one.mkdir(exist_ok=True)
        one.chmod(0o755)  # a umask of 077 would lock out the server that reads the file
        sync(one.parent)


def sync(folder: Path) -> None:
    """Put a directory on the disk: the new name in it, not only the file."""
    handle = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(handle)
    finally:
        os.close(handle)
