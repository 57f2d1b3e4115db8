"""What each process keeps open, by device number, for ``eviction``. Paths mean nothing in another mount namespace."""

from __future__ import annotations

import contextlib
import ctypes
import errno
import os
import stat
import struct
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import NamedTuple

from hadb_core.effects.namespaces import device_number

_LIBC = ctypes.CDLL(None, use_errno=True)
_AT_FDCWD, _AT_STATX_DONT_SYNC, _STATX_TYPE_AND_INO = -100, 0x4000, 0x101
# Of struct statx: mode, inode, major and minor of a device node, major and minor of the filesystem.
_STATX = struct.Struct("=28xH2xQ88x4I112x")
# The C library has no function for kcmp(2), and its number depends on the machine.
_SYS_KCMP = {"x86_64": 312, "aarch64": 272, "riscv64": 272, "ppc64le": 354, "s390x": 343}.get(
    os.uname().machine
)
_KCMP_FILES = 2


class Reference(NamedTuple):
    """A link in ``/proc``. ``device`` is the filesystem's, a block device's own, or ``None`` after an I/O error."""

    link: str
    device: int | None
    inode: int = 0
    is_socket: bool = False


def pids() -> list[int]:
    """Return all processes but this one."""
    return [int(name) for name in _listed("/proc") if name.isdigit() and int(name) != os.getpid()]


def references(pid: int) -> Iterator[Reference]:
    """Yield the mount namespaces, directories, program and open files of all threads of a process."""
    # One thread for each table of descriptors. Most threads share one, and a server has thousands of both.
    listed: list[str] = []
    for thread in _threads(pid):
        names = ["ns/mnt", "cwd", "root", "exe"]
        if not any(_share_descriptors(thread, other) for other in listed):
            listed.append(thread)
            names += [f"fd/{number}" for number in _listed(f"{thread}/fd")]
        yield from filter(None, (_reference(f"{thread}/{name}") for name in names))


def mapped_devices(pid: int) -> set[int]:
    """Return the devices of the files that a process has mapped."""
    # A first thread that has ended shows no memory.
    lines = next(filter(None, (_lines(f"{thread}/maps") for thread in _threads(pid))), [])
    return {device_number(number, 16) for number in {line.split()[3] for line in lines}}


def sockets_below(directories: Collection[str]) -> set[int]:
    """Return the inodes of the Unix sockets that were bound below these directories: each keeps its mount busy."""
    prefixes = tuple(f"{directory}/" for directory in directories)
    rows = (line.split(maxsplit=7) for line in _lines("/proc/net/unix"))
    return {int(row[6]) for row in rows if row[7:] and row[7].startswith(prefixes) and row[6].isdigit()}


def _share_descriptors(thread: str, other: str) -> bool:
    """Return whether two threads have one table of descriptors. Without kcmp(2), equal numbers have to do."""
    if _SYS_KCMP:
        ids = (int(one.rpartition("/")[2]) for one in (thread, other))
        order: int = _LIBC.syscall(*map(ctypes.c_long, (_SYS_KCMP, *ids, _KCMP_FILES, 0, 0)))
        if order >= 0 or ctypes.get_errno() == errno.ESRCH:
            return order == 0
    return _listed(f"{thread}/fd") == _listed(f"{other}/fd")


def _reference(link: str) -> Reference | None:
    """Ask for cached attributes only, because stat(2) would wait for a dead NFS server."""
    result = ctypes.create_string_buffer(_STATX.size)
    if _LIBC.statx(_AT_FDCWD, link.encode(), _AT_STATX_DONT_SYNC, _STATX_TYPE_AND_INO, result):
        return Reference(link, None) if ctypes.get_errno() == errno.EIO else None
    mode, inode, *numbers = _STATX.unpack(result.raw)
    major, minor = numbers[:2] if stat.S_ISBLK(mode) else numbers[2:]
    return Reference(link, os.makedev(major, minor), inode, stat.S_ISSOCK(mode))


def _threads(pid: int) -> list[str]:
    return [f"/proc/{pid}/task/{number}" for number in _listed(f"/proc/{pid}/task")]


def _listed(directory: str) -> list[str]:
    with contextlib.suppress(OSError):
        return [entry.name for entry in Path(directory).iterdir()]
    return []


def _lines(file: str) -> list[str]:
    with contextlib.suppress(OSError):
        return os.fsdecode(Path(file).read_bytes()).split("\n")[:-1]
    return []
