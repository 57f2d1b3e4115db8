"""Copying the server's binlogs to the archive: only whole transactions, and only what is on the disk.

No file of the volume is open while the share is used, so a hung share cannot keep the volume from moving.
Each byte has its fixed place in the copy, so it does no harm that two copy at once.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from hadb_core import files, untrusted
from hadb_core.backup.store import binlog, room, share
from hadb_core.backup.store.instance import Instance
from hadb_core.database import db_binlog
from hadb_core.effects import db_client
from hadb_core.errors import HadbError
from hadb_core.process import RunAll, run

_CHUNK = 1 << 20
_IDLE = 5  # s between two records that nothing was written


class Archiver:
    """Brings the archive in a backup directory up to date, again and again.

    socket
        Of the server, which alone can read an encrypted binlog.
    """

    def __init__(self, run_all: RunAll, directory: Path, socket: str) -> None:
        self._run_all, self._directory, self._socket = run_all, directory, socket
        self._copies: dict[Path, binlog.Scan] = {}
        self._recorded = ("", share.Archived())

    def catch_up(self, instance: Instance, omissions: Sequence[str] = ()) -> None:
        """Archive all that an instance had written when it was looked at, and record that.

        omissions
            The settings by which its server leaves commits out.

        Raises OSError or HadbError where that fails; a later call goes on.
        """
        name = instance.timeline.name
        (self._directory / name).mkdir(mode=0o700, parents=True, exist_ok=True)
        archived = share.Archived()
        for source in instance.logs:
            is_newest = source == instance.logs[-1]
            copy = self._copy(instance, source, self._directory / name / source.name, not is_newest)
            if is_newest and copy.fault:
                raise HadbError(f"{source} {copy.fault}")
            archived = share.Archived(instance.at, binlog.Position(binlog.number(source.name), copy.end))
        timeline, before = self._recorded
        if not instance.logs and share.record_of(self._directory, name).exists():
            return
        if (name, archived.position) != (timeline, before.position) or abs(
            archived.through - before.through
        ) >= _IDLE:
            earlier = before if name == timeline else share.recorded(self._directory, name)
            omitted = dict(earlier.omitted) | dict.fromkeys(omissions, instance.at)
            archived = archived._replace(omitted=tuple(omitted.items()))
            share.record(self._directory, name, instance.history, archived)
            self._recorded = name, archived

    def _copy(self, instance: Instance, source: Path, target: Path, is_over: bool) -> binlog.Scan:
        have = self._copies.get(target)
        if not have or not have.closed:
            size = target.stat().st_size if target.exists() else 0
            if not have or have.end != size:
                have = binlog.glance(target) if size else binlog.Scan(target)
            if not have.closed and (is_over or source.stat().st_size > have.end):
                with self._readable(source) as readable:
                    have = _extend(instance, readable, have, is_over)
            self._copies[target] = have
        return have

    @contextmanager
    def _readable(self, source: Path) -> Iterator[Path]:
        if not binlog.is_encrypted(source):
            yield source
            return
        with files.scratch(f"/var/lib/hadb/binlog-{os.getpid()}") as scratch:
            reader = [
                db_client.which(db_binlog.PROGRAMS),
                "--no-defaults",
                "--read-from-remote-server",
                "--raw",
            ]
            where = ["--user=root", f"--socket={self._socket}", f"--result-file={scratch}/"]
            said = run(self._run_all, [*reader, *where, source.name], answers=(0, 1))
            if said.code and "truncated in the middle of event" not in said.err:
                raise HadbError(f"the server does not send the encrypted {source}: {said.err}")
            yield scratch / source.name


def _extend(instance: Instance, source: Path, have: binlog.Scan, is_over: bool) -> binlog.Scan:
    """Append to a copy what it lacks, and return how far it is then."""
    first, found = binlog.head(source), binlog.scan(source, resume=have.end)
    if not first:
        return binlog.Scan(have.path, have.end, fault=found.fault)
    found.time = max(found.time, have.time)
    # A crash left it open. Closed, the copy proves that it lacks nothing, also without GTIDs.
    seal = is_over and not found.closed and not found.fault
    # The last byte only when all others are safe: a closed copy is not looked at again.
    body = found.end - found.closed
    last = _read(instance, source, first, body, found.end - body)
    last += binlog.stop_event(first, found.end, found.time) if seal else b""
    # Urgent, so that a backup which fills the share is stopped before the archive is.
    room.Disk(have.path.parent.parent).require(found.end - have.end, is_urgent=True)
    with os.fdopen(os.open(have.path, os.O_WRONLY | os.O_CREAT, 0o600), "wb") as copy:
        copy.seek(have.end)
        copy.write(first[have.end :])
        for offset in range(copy.tell(), body, _CHUNK):
            copy.write(_read(instance, source, first, offset, min(_CHUNK, body - offset)))
        copy.flush()
        os.fsync(copy.fileno())
        if last:
            copy.write(last)
            copy.truncate()
            os.fsync(copy.fileno())
    return binlog.Scan(have.path, body + len(last), found.time, closed=bool(last), fault=found.fault)


def _read(instance: Instance, source: Path, first: bytes, offset: int, size: int) -> bytes:
    with untrusted.opened(source) as file:
        data = os.pread(file.fileno(), size, offset)
        same = binlog.head_of(file) == first and instance.volume.datadir.stat().st_ino == instance.inode
        if not same or len(data) != size:
            raise HadbError(f"{source} was replaced while it was archived")
        # What a power cut could still take from the server must not be in the archive.
        os.fdatasync(file.fileno())
    return data
