"""Who waits for whom, from the locks that the server lists. Pure."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from hadb_core.database.db_processes import DDL, GLOBAL_LOCKS, Process

ROW, TABLE, SERVER = "row", "table", "server"
"""What is waited for: a row, a table as a whole or its metadata, or a lock on all tables such as a backup's."""
EVERYTHING = ""
"""The object of a lock on all tables."""

_READ, _WRITE, _UPGRADABLE, _NO_WRITE, _EXCLUSIVE = _STRENGTHS = range(5)
_CONFLICTS = {
    _READ: {_EXCLUSIVE},
    _WRITE: {_NO_WRITE, _EXCLUSIVE},
    _UPGRADABLE: {_UPGRADABLE, _NO_WRITE, _EXCLUSIVE},
    _NO_WRITE: {_WRITE, _UPGRADABLE, _EXCLUSIVE},
    _EXCLUSIVE: set(_STRENGTHS),
}
# The modes of both servers' metadata locks, by the first pattern that fits.
_MODES = (
    ("BACKUP_START|UPGRADABLE", _UPGRADABLE),
    ("BACKUP_(FTWRL|WAIT|FLUSH|BLOCK)|NO_WRITE|READ_ONLY", _NO_WRITE),
    ("BACKUP|INTENTION|SHARED_WRITE", _WRITE),
    ("EXCLUSIVE|NO_READ_WRITE", _EXCLUSIVE),
)
# A wait for one of these two ends with another session's statement, not with its transaction.
_FOR_A_STATEMENT = ("Waiting for table flush", "Waiting for table level lock")
_FOR_METADATA = re.compile(r"Waiting for .* metadata lock")


class Lock(NamedTuple):
    """A metadata lock on something such as ``nova.instances``. MariaDB lists only those that are granted."""

    session: int
    on: str
    mode: str
    is_granted: bool = True

    @property
    def strength(self) -> int:
        """What it keeps others from."""
        if (self.on, self.mode) == (EVERYTHING, "SHARED"):
            return _NO_WRITE
        return next((strength for modes, strength in _MODES if re.search(modes, self.mode)), _READ)


class Wait(NamedTuple):
    """A session that waits, and the sessions that it waits for; none where the server does not tell."""

    process: Process
    kind: str
    on: str
    behind: frozenset[int]


def waits_for_a_table(process: Process) -> bool:
    """Return whether the process list shows a wait. One for a row it does not show."""
    return process.state in (*GLOBAL_LOCKS, *_FOR_A_STATEMENT) or bool(_FOR_METADATA.fullmatch(process.state))


def of_tables(processes: Mapping[int, Process], locks: Sequence[Lock]) -> Iterator[Wait]:
    """Yield the waits for tables and for the whole server."""
    granted: dict[str, list[tuple[int, int]]] = defaultdict(list)
    pending: dict[int, list[tuple[str, int]]] = defaultdict(list)
    for lock in locks:
        if lock.is_granted:
            granted[lock.on].append((lock.session, lock.strength))
        else:
            pending[lock.session].append((lock.on, lock.strength))
    waiting = [one for one in processes.values() if waits_for_a_table(one)]
    wanted = {one.session: pending[one.session] or _wanted(one, granted) for one in waiting}
    queued: dict[str, list[tuple[int, int]]] = defaultdict(list)
    for session, asked in wanted.items():
        for on, strength in asked:
            if strength >= _NO_WRITE:
                queued[on].append((session, strength))
    for one in waiting:
        asked = wanted[one.session]
        # A request that no granted lock is against stands in line behind a stronger one.
        found = list(_against(one, asked, granted)) or list(_against(one, asked, queued))
        if one.state in _FOR_A_STATEMENT:
            found = [(on, other) for on, other in found if _runs_longer(processes.get(other), one)]
        on = found[0][0] if found else EVERYTHING
        kind = SERVER if one.state in GLOBAL_LOCKS else TABLE
        yield Wait(one, kind, on, frozenset(other for _, other in found))


def _against(
    process: Process, asked: Iterable[tuple[str, int]], locks: Mapping[str, Sequence[tuple[int, int]]]
) -> Iterator[tuple[str, int]]:
    for on, strength in asked:
        for other, held in locks.get(on, ()):
            if other != process.session and held in _CONFLICTS[strength]:
                yield on, other


def _wanted(process: Process, granted: Mapping[str, Sequence[tuple[int, int]]]) -> list[tuple[str, int]]:
    """Return what a session waits for where the server does not list it: something locked that its statement names."""
    verb = process.verb
    if process.state in GLOBAL_LOCKS:
        return [(EVERYTHING, _NO_WRITE if verb in ("FLUSH", "BACKUP") else _WRITE)]
    words = set(re.findall(r"[\w$]+", process.text))

    def is_named(on: str) -> bool:
        database, _, name = on.partition(".")
        in_database = database == process.database or words.issuperset(re.findall(r"[\w$]+", database))
        return in_database and words.issuperset(re.findall(r"[\w$]+", name))

    keywords = {word.upper() for word in words}
    if process.state in _FOR_A_STATEMENT:
        strength = _EXCLUSIVE
    elif upgraded := [on for on, held in granted.items() if on and _may_upgrade(process, held)]:
        return [(on, _EXCLUSIVE) for on in upgraded]
    elif verb in ("SELECT", "CREATE") and "SELECT" in keywords:
        strength = _WRITE if "UPDATE" in keywords else _READ
    elif verb == "ALTER" and "TABLE" in keywords:
        strength = _UPGRADABLE
    else:
        strength = _EXCLUSIVE if verb in (*DDL, "LOCK", "FLUSH") else _WRITE
    # The schema's own lock is held by each schema change in it, and waited for by few.
    is_schema = "schema" in process.state
    objects = [on for on in granted if on != EVERYTHING and ("." not in on) == is_schema]
    return [(on, strength) for on in objects if is_named(on) or (verb == "FLUSH" and "TABLES" in keywords)]


def _may_upgrade(process: Process, held: Sequence[tuple[int, int]]) -> bool:
    """Return whether a schema change has the lock that it begins with, and so waits for the one that it ends with."""
    return process.verb in DDL and any((process.session, one) in held for one in (_UPGRADABLE, _NO_WRITE))


def _runs_longer(other: Process | None, than: Process) -> bool:
    return (
        other is not None
        and not other.is_idle
        and other.seconds >= than.seconds
        and not waits_for_a_table(other)
    )
