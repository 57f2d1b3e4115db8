"""Frees block devices for an agent's stop: ``python3 -m hadb_core.effects.eviction SECONDS DIRECTORY DEVICE...``.

It unmounts them in every mount namespace, and ends the processes that still hold them. DIRECTORY is their mount point,
or empty. It prints what it does, and exits with 1 if a device is still held after SECONDS. See decision 0060.
"""

from __future__ import annotations

import contextlib
import errno
import os
import signal
import stat
import sys
import time
from collections.abc import Iterable
from pathlib import Path

from hadb_core.effects import namespaces, open_files, processes
from hadb_core.waiting import polls

_GRACE = 2  # s between TERM and KILL
_PAUSE = 0.05  # s between two rounds
# Without one of these the node is fenced, or loses its LUNs or its waiting clients. The kernel cuts names at 15 bytes.
_SPARED = {
    *("corosync", "corosync-qdevic", "sbd", "hadb-port", "pacemakerd", "pacemaker-attrd", "pacemaker-based"),
    *("pacemaker-contr", "pacemaker-execd", "pacemaker-fence", "pacemaker-sched"),
    *("multipathd", "iscsid", "dmeventd", "systemd-udevd", "(udev-worker)"),
}


class Eviction:
    """The state of one run. Namespaces are known by their inode numbers."""

    def __init__(self, directory: str, paths: Iterable[str]) -> None:
        self._directory = directory
        self._spaces = namespaces.Namespaces()
        self._devices = {Path(path).stat().st_rdev for path in paths if Path(path).is_block_device()}
        table = self._spaces.table()
        if not self._devices:
            # The agent has found that the mount is of a device which has lost its name.
            self._devices = set([one.device for one in table if one.point == directory][-1:])
        if Path("/").stat().st_dev in self._devices:
            raise SystemExit("it holds the root filesystem; give the database a volume group of its own")
        self._points = {one.point for one in table if one.device in self._devices} | ({directory} - {""})
        self._mount_ids: set[int] = set()
        self._has_progressed = False
        self._may_renew = bool(directory)
        self._terminated_at: dict[int, float] = {}
        self.holders: set[int] = set()

    def round(self) -> bool:
        """Unmount what can be unmounted, and signal what still holds a device. Return whether all are free."""
        opened = {pid: list(open_files.references(pid)) for pid in open_files.pids()}
        home = self._spaces.home
        spaces = [one for references in opened.values() for one in references if one.device == home.st_dev]
        links = {one.inode: one.link for one in spaces} | {home.st_ino: "/proc/self/ns/mnt"}
        self._has_progressed = False
        stuck, is_directory_shared = self._unmount(links)
        doomed: set[int] = set()
        # What is left then is locked by a user namespace, or covered. Ending its processes is the last resort.
        if stuck and home.st_ino not in stuck and not self._has_progressed:
            if self._may_renew and not is_directory_shared:
                self._may_renew = False
                _renew(self._directory)
            else:
                doomed = stuck - {one.inode for one in spaces if one.link.startswith("/proc/1/")}
        sockets = open_files.sockets_below(self._points)
        self.holders = {
            pid
            for pid, references in opened.items()
            if any(self._holds(one, doomed, sockets) for one in references)
            or open_files.mapped_devices(pid) & self._devices
        }
        for pid in self.holders:
            self._end(pid)
        return not (stuck or self.holders or any(map(_is_claimed, self._devices)))

    def _unmount(self, links: dict[int, str]) -> tuple[set[int], bool]:
        """Return the namespaces that keep a mount, and whether one has something else mounted on the directory."""
        stuck, seen, is_directory_shared = set(), set(), False
        for link in links.values():
            pending = _opened([link])
            while pending:
                descriptor = pending.pop()
                inode = os.fstat(descriptor).st_ino
                table = [] if inode in seen else self._visit(descriptor, inode, pending)
                os.close(descriptor)
                seen.add(inode)
                ours = namespaces.with_submounts(table, self._devices)
                if ours:
                    stuck.add(inode)
                is_directory_shared |= any(
                    one.point == self._directory and one.id not in ours for one in table
                )
        return stuck, is_directory_shared

    def _visit(self, descriptor: int, inode: int, pending: list[int]) -> list[namespaces.Mount]:
        """Unmount in one namespace, and return the mounts that remain. Adds those that it pins to ``pending``."""
        with self._spaces.entered(descriptor) as is_entered:
            if not is_entered:
                return []
            table = self._spaces.table()
            self._mount_ids |= {one.id for one in table if one.device in self._devices}
            pins = [one for one in table if one.root.startswith("mnt:[")]
            pending += _opened(one.point for one in pins if self._spaces.mount_id(one.point) == one.id)
            for point in self._spaces.unmount(self._devices, inode == self._spaces.home.st_ino):
                self._has_progressed = True
                _say(f"unmounted {point!a} in mount namespace {inode}")
            return self._spaces.table()

    def _holds(self, reference: open_files.Reference, doomed: set[int], sockets: set[int]) -> bool:
        if reference.device is None:
            # An XFS that was shut down fails every statx.
            return self._spaces.mount_id(reference.link) in self._mount_ids
        if reference.device == self._spaces.home.st_dev:
            return reference.inode in doomed
        return reference.device in self._devices or (reference.is_socket and reference.inode in sockets)

    def _end(self, pid: int) -> None:
        name = processes.name(pid)
        if pid == 1 or name in _SPARED:
            return
        with contextlib.suppress(ProcessLookupError):
            if pid not in self._terminated_at:
                self._terminated_at[pid] = time.monotonic()
                os.kill(pid, signal.SIGTERM)
                _say(f"TERM to process {pid} ({name})")
            elif time.monotonic() >= self._terminated_at[pid] + _GRACE:
                # The next KILL waits as long again, or a process that waits for a disk would flood the log.
                self._terminated_at[pid] = time.monotonic()
                os.kill(pid, signal.SIGKILL)
                _say(f"KILL to process {pid} ({name})")


def _opened(paths: Iterable[str]) -> list[int]:
    descriptors = []
    for path in paths:
        with contextlib.suppress(OSError):
            descriptors.append(os.open(path, os.O_RDONLY | os.O_NONBLOCK | os.O_NOCTTY))
    return descriptors


def _is_claimed(device: int) -> bool:
    """Return whether a filesystem or swap has the device, mounted or not. Stacked devices are left to LVM."""
    entry = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}").resolve()
    try:
        if not any((entry / "holders").iterdir()):
            os.close(os.open(f"/dev/{entry.name}", os.O_RDONLY | os.O_EXCL))
    except OSError as error:
        return error.errno == errno.EBUSY
    return False


def _renew(directory: str) -> None:
    """Remove an empty mount point and make it again: the kernel then detaches its mounts in all other namespaces."""
    path = Path(directory)
    with contextlib.suppress(OSError):
        before = path.lstat()
        path.rmdir()
        path.mkdir()
        os.chown(path, before.st_uid, before.st_gid)
        path.chmod(stat.S_IMODE(before.st_mode))
        _say(f"made {directory} anew, which detaches its copies in other mount namespaces")


def _say(line: str) -> None:
    os.write(1, f"{line}\n".encode(errors="replace"))


def main(seconds: str, directory: str, *devices: str) -> int:
    """Free the devices, and return the exit code. After a failure the last line names what holds them."""
    eviction = Eviction(directory, devices)
    if any(eviction.round() for _ in polls(int(seconds), _PAUSE)):
        return 0
    named = ", ".join(f"process {pid} ({processes.name(pid)})" for pid in sorted(eviction.holders))
    _say(f"held by {named or 'the kernel'} (docs/runbook.md#volume-held)")
    return 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
