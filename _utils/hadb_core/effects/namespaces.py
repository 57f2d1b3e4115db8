"""Removes the mounts of block devices from a mount namespace, for ``eviction``. Needs root, and a single thread."""

from __future__ import annotations

import contextlib
import ctypes
import os
import re
from collections.abc import Collection, Iterator
from typing import NamedTuple

from hadb_core import mounts

_LIBC = ctypes.CDLL(None, use_errno=True)
_CLONE_NEWNS = 0x20000
_MS_REC, _MS_PRIVATE = 0x4000, 0x40000
_MNT_DETACH, _UMOUNT_NOFOLLOW = 2, 8


class Mount(NamedTuple):
    """A line of mountinfo. ``root`` is ``mnt:[NUMBER]`` where the mount pins a mount namespace."""

    id: int
    parent: int
    device: int
    root: str
    point: str


class Namespaces:
    """Visits mount namespaces. It keeps this node's ``/proc`` open, because a container has another one or none."""

    def __init__(self) -> None:
        self._proc = os.open("/proc/self", os.O_PATH)
        self._root = os.open("/", os.O_PATH)
        self._home = os.open("/proc/self/ns/mnt", os.O_RDONLY)
        self.home = os.fstat(self._home)

    @contextlib.contextmanager
    def entered(self, descriptor: int) -> Iterator[bool]:
        """Be at the root of a namespace, whatever chroot its processes have. Yields false for any other descriptor."""
        try:
            yield _LIBC.setns(descriptor, _CLONE_NEWNS) == 0
        finally:
            if _LIBC.setns(self._home, _CLONE_NEWNS):
                raise SystemExit(f"cannot return from a mount namespace: {os.strerror(ctypes.get_errno())}")
            os.fchdir(self._root)
            os.chroot(".")

    def table(self) -> list[Mount]:
        """Return the mounts of the current namespace."""
        rows = (line.split(" ") for line in self._read("mountinfo").split("\n") if line)
        return [
            Mount(int(row[0]), int(row[1]), device_number(row[2]), row[3], mounts.unescaped(row[4]))
            for row in rows
        ]

    def mount_id(self, path: str, flags: int = 0) -> int | None:
        """Return the mount that a path leads to, without a request to its filesystem."""
        try:
            descriptor = os.open(path, os.O_PATH | flags)
        except OSError:
            return None
        try:
            return int(re.findall(r"mnt_id:\s*(\d+)", self._read(f"fdinfo/{descriptor}"))[0])
        finally:
            os.close(descriptor)

    def unmount(self, devices: Collection[int], is_home: bool) -> Iterator[str]:
        """Unmount the devices and what is mounted on them in the current namespace. Yields the mount points."""
        table = self.table()
        ours = {one.id for one in table if one.device in devices}
        removable = with_submounts(table, devices)
        # Deeper submounts go with their parents. One by one, their unmounts would propagate to the originals of a bind.
        points = [one.point for one in table if one.id in ours or one.parent in ours]
        for point in sorted(points, key=len, reverse=True):
            visible = self.mount_id(point, os.O_NOFOLLOW)
            if visible not in removable:
                continue
            # The node's own mount stays while it is busy, so that a failed stop leaves the resource visibly running.
            flags = _UMOUNT_NOFOLLOW | (0 if is_home and visible in ours else _MNT_DETACH)
            path = os.fsencode(point)
            is_private = _LIBC.mount(None, path, None, ctypes.c_ulong(_MS_REC | _MS_PRIVATE), None) == 0
            if is_private and _LIBC.umount2(path, flags) == 0:
                yield point

    def _read(self, name: str) -> str:
        with os.fdopen(os.open(name, os.O_RDONLY, dir_fd=self._proc), "rb") as file:
            return os.fsdecode(file.read())


def device_number(text: str, base: int = 10) -> int:
    """Parse ``MAJOR:MINOR``."""
    major, minor = text.split(":")
    return os.makedev(int(major, base), int(minor, base))


def with_submounts(table: Collection[Mount], devices: Collection[int]) -> set[int]:
    """Return the ids of the devices' mounts, and of all mounts below them."""
    found = {one.id for one in table if one.device in devices}
    while more := {one.id for one in table if one.parent in found} - found:
        found |= more
    return found
