"""What a binlog file proves about itself: where its whole transactions end, when, and what came before.

Only event headers and transaction boundaries are read, which MariaDB and MySQL share (format 4). Their own
tools decode the rest, but cannot tell a transaction that a crash tore from a copy that was cut short.
"""

from __future__ import annotations

import contextlib
import math
import os
import re
import struct
import uuid
import zlib
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import BinaryIO, NamedTuple

from hadb_core import untrusted
from hadb_core.backup.store import volatile

_MAGIC = b"\xfebin"
_HEADER = struct.Struct("<IBIIIH")  # time, type, server id, size, end position, flags
_IN_USE = 21  # offset of the flag that the server clears when it closes the file
# What a binlog's first event has between its header and its checksum, but for the time of the server's start.
_DESCRIPTION = slice(23, 75), slice(79, -4)
_QUERY, _STOP, _ROTATE, _FORMAT, _LOAD_DATA, _INCIDENT = 2, 3, 4, 15, 18, 26
_GTID, _GTID_LIST, _ENCRYPTION, _COMPRESSED_QUERY = 162, 163, 164, 165
_MYSQL_GTID, _MYSQL_GTIDS = 33, (33, 34, 42)
_ANNOTATION, _MYSQL_ANNOTATION = 160, 29  # the statement that has changed the rows which follow
_COMMITS = (16, 38, 40)  # XID, XA PREPARE, a compressed transaction
_CHUNK = 1 << 20
_ON_A_DATABASE = (b"DROP DATABASE ", b"CREATE DATABASE ")
# A `~` marks the second copy that backup format 1 kept of a log while it was fetched again.
_NAME = re.compile(r"(.+)\.(\d{6,})~?")

Gtids = dict[tuple[int, int], int]
"""MariaDB's last sequence number by domain and server."""


class Position(NamedTuple):
    """A place in the binlogs of one timeline."""

    number: int
    offset: int


class Segment(NamedTuple):
    """Whole transactions of one binlog, from an offset to another."""

    path: Path
    start: int
    end: int


class Commit(NamedTuple):
    """A transaction; ``name`` is its GTID, or without one its file and the offset behind it."""

    name: str
    start: int
    end: int
    time: int


class Statement(NamedTuple):
    """A statement that is a commit of its own, in the binlog of this ``number``."""

    number: int
    commit: Commit
    text: str


class Unrepeatable(NamedTuple):
    """A statement that writes other values to these ``databases`` when it is run again."""

    path: Path
    commit: Commit
    text: str
    databases: frozenset[str]


@dataclass
class Scan:
    """What was read of a file.

    end, time
        The offset behind the last whole transaction, and the latest time up to there.
    closed
        The file says that nothing follows in it.
    stopped
        The date of what follows ``end``, where that is at or after the time that was asked for; else 0.
    behind
        How many seconds its last transaction is dated before what precedes it; ``None`` without one.
    fault
        Why nothing behind ``end`` can be trusted. A torn end is no fault.
    before, after
        The GTID state at its beginning and at ``end``; ``None`` where that is not known.
    on_databases
        Its statements that create or drop a database.
    unrepeatable
        The first such statement for each set of databases.
    """

    path: Path
    end: int = 0
    time: int = 0
    closed: bool = False
    stopped: int = 0
    behind: int | None = None
    fault: str = ""
    before: Gtids | None = None
    after: Gtids | None = None
    on_databases: list[Statement] = field(default_factory=list)
    unrepeatable: dict[frozenset[str], Unrepeatable] = field(default_factory=dict)


class Event(NamedTuple):
    """One event of a binlog; ``end`` is the offset behind it."""

    time: int
    kind: int
    server: int
    end: int
    body: bytes  # of a large one only the beginning, unless all was asked for

    @property
    def opens_transaction(self) -> bool:
        """Whether it is the GTID, real or anonymous, with which each commit begins."""
        return self.kind == _GTID or self.kind in _MYSQL_GTIDS

    @property
    def opens_change_of_schema(self) -> bool:
        """Whether it is the GTID of a commit that MariaDB has flagged as DDL."""
        return self.kind == _GTID and bool(self.body[12] & 0x20)

    @property
    def query(self) -> tuple[str, str] | None:
        """The database of a statement's session and its text; ``None`` for any other event."""
        if self.kind not in (_QUERY, _COMPRESSED_QUERY, _LOAD_DATA):
            return None
        length, variables = struct.unpack_from("<8xB2xH", self.body)
        start = variables + (26 if self.kind == _LOAD_DATA else 13)
        text = self.body[start + length + 1 :] if self.kind == _LOAD_DATA else _statement(self)
        return self.body[start : start + length].decode(errors="replace"), text.decode(errors="replace")


class _Damaged(Exception):
    pass


def number(name: str) -> int:
    """Return the number of a binlog by its name, 0 for any other file."""
    found = _NAME.fullmatch(name)
    return int(found[2]) if found else 0


def head(path: Path) -> bytes:
    """Return a binlog's first event, which tells it from others of its name; nothing where it has none."""
    try:
        with untrusted.opened(path) as file:
            return head_of(file)
    except FileNotFoundError:
        return b""


def head_of(file: BinaryIO) -> bytes:
    """Read :func:`head` from the beginning of an open file."""
    data = bytearray(file.read(len(_MAGIC) + _HEADER.size))
    if len(data) < len(_MAGIC) + _HEADER.size or not data.startswith(_MAGIC):
        return b""
    _, kind, _, size, _, _ = _HEADER.unpack_from(data, len(_MAGIC))
    if kind != _FORMAT or not _HEADER.size < size < _CHUNK:
        return b""
    data += file.read(size - _HEADER.size)
    data[_IN_USE] &= ~1
    whole = len(data) == len(_MAGIC) + size
    return bytes(data) if whole and (not _summed(data) or _sum(data[4:-4]) == data[-4:]) else b""


def is_alike(first: bytes, other: bytes) -> bool:
    """Return whether the binlogs with these two :func:`head` have the same version, format and kind of checksum."""
    return all(first[part] == other[part] for part in _DESCRIPTION)


def is_in_use(path: Path) -> bool:
    """Return whether no server has closed a binlog."""
    with untrusted.opened(path) as file:
        return any(byte & 1 for byte in os.pread(file.fileno(), 1, _IN_USE))


def is_encrypted(path: Path) -> bool:
    """Return whether only the server can read a binlog."""
    with untrusted.opened(path) as file:
        if head_of(file):
            second = file.read(_HEADER.size)
            # In a copy that the server has decrypted, this event is flagged as one to ignore.
            return len(second) == _HEADER.size and second[4] == _ENCRYPTION and not second[17] & 0x80
        return os.pread(file.fileno(), 4, 0) == b"\xfdbin"


def packed(first: bytes, time: int, kind: int, server: int, body: bytes, at: int = 0) -> bytes:
    """Return an event as it stands at an offset of a binlog; ``first`` is the :func:`head` of that."""
    size = _HEADER.size + len(body) + 4 * _summed(first)
    event = _HEADER.pack(time, kind, server, size, (at + size) & 0xFFFFFFFF, 0) + body
    return event + _sum(event) if _summed(first) else event


def stop_event(first: bytes, at: int, time: int) -> bytes:
    """Return the event that closes a binlog of ``at`` bytes; ``first`` is its :func:`head`."""
    return packed(first, time, _STOP, _HEADER.unpack_from(first, len(_MAGIC))[2], b"", at)


def rotate_event(first: bytes, name: str) -> bytes:
    """Return the event that announces the binlog of this name in a relay log; ``first`` is its :func:`head`."""
    time, _, server, *_ = _HEADER.unpack_from(first, len(_MAGIC))
    return packed(first, time, _ROTATE, server, struct.pack("<Q", len(_MAGIC)) + name.encode())


def glance(path: Path) -> Scan:
    """Return what :func:`scan` does; of a closed file only both ends are read."""
    with untrusted.opened(path) as file:
        first = head_of(file)
        length = file.seek(0, os.SEEK_END)
        file.seek(max(0, length - 512))
        tail = file.read(512)
    for at in range(len(tail) - _HEADER.size, -1, -1) if first else ():
        time, kind, _, size, end, _ = _HEADER.unpack_from(tail, at)
        if kind in (_STOP, _ROTATE) and (size, end) == (len(tail) - at, length & 0xFFFFFFFF):
            return Scan(path, length, time, closed=True)
    return scan(path)


def scan(path: Path, *, resume: int = 0, since: int = 0, until: float = math.inf) -> Scan:
    """Read a binlog, checking each event's checksum.

    resume
        An earlier scan's ``end``: what lies before is not read again.
    since, until
        Stop before the first transaction behind this offset that is of this time or later.
    """
    found = Scan(path)
    with untrusted.opened(path) as file:
        first = head_of(file)
        if not first:
            found.fault = "has no valid header"
            return found
        found.end = file.seek(max(resume, len(first)))
        noted: dict[frozenset[str], str] = {}
        try:
            for opening, last, time in _units(_noting_unrepeatable(_events(file, _summed(first)), noted)):
                if time >= until and last.end > since:
                    found.stopped = time
                    break
                _take(found, opening)
                if opening is not last and last.end > since:
                    found.behind = max(found.time, _HEADER.unpack_from(first, len(_MAGIC))[0]) - time
                if (text := _statement(last)).startswith(_ON_A_DATABASE) and opening is not last:
                    commit = _commit(path, found.end, opening, last, time)
                    found.on_databases.append(
                        Statement(number(path.name), commit, text.decode(errors="replace"))
                    )
                while noted:
                    databases, said = noted.popitem()
                    if last.end > since:
                        one = Unrepeatable(
                            path, _commit(path, found.end, opening, last, time), said, databases
                        )
                        found.unrepeatable.setdefault(databases, one)
                found.end, found.time = last.end, max(found.time, time)
        except _Damaged as damage:
            found.fault = f"{damage} behind offset {found.end}"
    return found


def commits(path: Path, start: int = 0) -> Iterator[Commit]:
    """Yield the transactions of a binlog from an offset on, as far as it is intact."""
    with contextlib.suppress(_Damaged, FileNotFoundError), untrusted.opened(path) as file:
        first = head_of(file)
        at = file.seek(max(start, len(first)))
        for opening, last, time in _units(_events(file, _summed(first))) if first else ():
            if opening is not last:
                yield _commit(path, at, opening, last, time)
            at = last.end


def events(segment: Segment, *, whole: bool = False) -> Iterator[Event]:
    """Yield the events of a segment; unless ``whole``, of a large one the beginning."""
    with untrusted.opened(segment.path) as file:
        first = head_of(file)
        file.seek(max(segment.start, len(first)))
        for event in _events(file, _summed(first), whole=whole):
            yield event
            if event.end >= segment.end:
                return


def statements(segment: Segment) -> Iterator[str]:
    """Yield the statements in a segment; of a large one the beginning."""
    for event in events(segment):
        if (text := _statement(event)) not in (b"", b"BEGIN", b"COMMIT"):
            yield text.decode(errors="replace")


def pieces(segment: Segment) -> Iterator[tuple[Segment, bool]]:
    """Yield a segment in pieces of transactions, with True, and of lone statements, with False."""
    with untrusted.opened(segment.path) as file:
        first = head_of(file)
        at = file.seek(max(segment.start, len(first)))
        start, has_transactions = segment.start, True
        for opening, last, _ in _units(_events(file, _summed(first))):
            if last.end > segment.end:
                break
            if opening is not last and has_transactions != (
                _statement(last) in (b"", b"COMMIT", b"ROLLBACK")
            ):
                if at > start:
                    yield Segment(segment.path, start, at), has_transactions
                start, has_transactions = at, not has_transactions
            at = last.end
    yield segment._replace(start=start), has_transactions


def _noting_unrepeatable(events: Iterator[Event], noted: dict[frozenset[str], str]) -> Iterator[Event]:
    """Yield events, and note by their databases the statements among them that cannot be repeated."""
    for event in events:
        if (query := event.query) and (databases := volatile.databases(query[1], query[0])):
            noted.setdefault(databases, query[1])
        yield event


def _commit(path: Path, start: int, opening: Event, last: Event, time: int) -> Commit:
    return Commit(_gtid(opening) or f"{path.name.rstrip('~')}:{last.end}", start, last.end, time)


def _gtid(event: Event) -> str:
    if event.kind == _GTID:
        sequence, domain = struct.unpack_from("<QI", event.body)
        return f"{domain}-{event.server}-{sequence}"
    if event.kind == _MYSQL_GTID:
        source, sequence = struct.unpack_from("<x16sQ", event.body)
        return f"{uuid.UUID(bytes=source)}:{sequence}"
    return ""


def _statement(event: Event) -> bytes:
    if event.kind in (_ANNOTATION, _MYSQL_ANNOTATION):
        return event.body[event.kind == _MYSQL_ANNOTATION :]
    if event.kind not in (_QUERY, _COMPRESSED_QUERY):
        return b""
    _, text = _query(event)
    # A compressed one begins with how many bytes its length has, and that length.
    return (
        text if event.kind == _QUERY else zlib.decompressobj().decompress(text[1 + (text[0] & 7) :], _CHUNK)
    )


def _query(event: Event) -> tuple[int, bytes]:
    """Return the seconds that the statement of a query event took, and the statement as it is stored."""
    _, took, database, _, variables = struct.unpack_from("<IiBHH", event.body)
    return took, event.body[14 + variables + database :]


def _take(found: Scan, event: Event) -> None:
    found.closed = event.kind in (_STOP, _ROTATE)
    if event.kind == _GTID_LIST:
        count = struct.unpack_from("<I", event.body)[0] & 0x0FFFFFFF
        listed = struct.iter_unpack("<IIQ", event.body[4 : 4 + 16 * count])
        found.before = {(domain, server): sequence for domain, server, sequence in listed}
        found.after = dict(found.before)
    elif event.kind == _GTID and found.after is not None:
        sequence, domain = struct.unpack_from("<QI", event.body)
        found.after[domain, event.server] = sequence


def _units(events: Iterator[Event]) -> Iterator[tuple[Event, Event, int]]:
    """Yield first event, last event and commit time of each whole transaction, and of each event between."""
    opening, several, time = None, False, 0
    for event in events:
        if event.kind == _INCIDENT:
            raise _Damaged("says that the server lost events")
        if event.opens_transaction:
            if opening:
                raise _Damaged("has a transaction without an end")
            # MariaDB flags a statement that stands alone; MySQL writes a BEGIN where more follow.
            opening, several, time = event, event.kind == _GTID and not event.body[12] & 1, event.time
            continue
        if not opening:
            yield event, event, event.time
            continue
        ends, took = event.kind in _COMMITS, 0
        if event.kind in (_QUERY, _COMPRESSED_QUERY):
            took, text = _query(event)
            several |= text == b"BEGIN" or text.startswith(b"XA START")
            ends = not several or text in (b"COMMIT", b"ROLLBACK")
        time = max(time, event.time + max(0, took))
        if ends:
            yield opening, event, time
            opening = None


def _events(file: BinaryIO, summed: bool, *, whole: bool = False) -> Iterator[Event]:
    at, length = file.tell(), os.fstat(file.fileno()).st_size
    while len(header := file.read(_HEADER.size)) == _HEADER.size:
        time, kind, server, size, _, _ = _HEADER.unpack(header)
        left = size - _HEADER.size - 4 * summed
        if left < 0:
            raise _Damaged("is damaged")
        at += size
        if at > length:
            return
        body = file.read(left if whole else min(left, _CHUNK))
        crc = zlib.crc32(body, zlib.crc32(header))
        for done in range(len(body), left, _CHUNK):
            crc = zlib.crc32(file.read(min(left - done, _CHUNK)), crc)
        if summed and file.read(4) != struct.pack("<I", crc):
            raise _Damaged("has a wrong checksum")
        yield Event(time, kind, server, at, body)


def _summed(first: bytes | bytearray) -> bool:
    return first[-5] != 0


def _sum(data: bytes | bytearray) -> bytes:
    return struct.pack("<I", zlib.crc32(data))
