"""One run at a time: a lock that a thread holds until its run ends, and that the kernel takes back when the process does.

Salt has no such thing. Its reactor starts runs as threads of one process, which lives on.
"""

from __future__ import annotations

import contextlib
import fcntl
import os
import pwd
import re
import threading
import time
from collections.abc import Iterable, Iterator
from pathlib import Path

from hadb_core.errors import Refused
from hadb_core.waiting import polls


class Taken(Refused):
    """Another has the turn. ``holder`` is what it says of itself, and ``pid`` its process, 0 if that is not known."""

    def __init__(self, holder: str, within: float) -> None:
        named = re.match(r"process (\d+) ", holder)
        self.holder, self.pid = holder, int(named[1]) if named else 0
        since = f" since {within:.0f} s or longer" if within else ""
        super().__init__(f"another run of hadb is under way{since}: {holder}",
                         "watch it with `salt-run hadb.watch`, or end that process, then run this again")


class _OfThread(threading.local):
    def __init__(self) -> None:
        self.handles: dict[Path, int] = {}


_held = _OfThread()


def path(cachedir: str, minions: Iterable[str]) -> Path:
    """Return the lock of a cluster, which both nodes' minion ids name."""
    return Path(cachedir, f"hadb-{'-'.join(sorted(minions))}.lock")


def take(path: Path, within: float, poll: float = 0.5, purpose: str = "") -> str:
    """Wait until no other thread holds the turn, and hold it until :func:`give_back` or the end of the process.

    path
        The lock's file; it stays, and tells who has held it last.
    within
        Seconds to wait at most.
    poll
        Seconds between two looks.
    purpose
        What this process does, for those who are refused meanwhile.

    Returns who was waited for, ``""`` when nobody was; a thread that has the turn already has it again.

    Raises :class:`Taken` when that goes on for longer, or :class:`~hadb_core.errors.Refused` with whose the file is.
    """
    if is_mine(path):
        return ""
    # Not a Python file object: that one would be closed, and the lock be lost, with the loader's next refresh.
    try:
        handle = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
    except PermissionError:
        # A master that ran as root before leaves it to root.
        raise Refused(*_not_ours(path)) from None
    waited_for = ""
    for _ in polls(within, poll):
        if _locked(handle):
            break
        waited_for = _holder(handle)
    else:
        os.close(handle)
        raise Taken(waited_for, within)
    _held.handles[path] = handle
    os.truncate(handle, 0)
    which = f", which {purpose}" if purpose else ""
    os.pwrite(handle, f"process {os.getpid()} since {time.strftime('%Y-%m-%d %H:%M:%S')}{which}\n".encode(), 0)
    return waited_for


def is_mine(path: Path) -> bool:
    """Return whether this thread has a turn."""
    return path in _held.handles


def give_back(path: Path) -> None:
    """End a turn, if this thread has it."""
    if (handle := _held.handles.pop(path, None)) is not None:
        # Closing is not enough: a process that was forked meanwhile has the file open too.
        fcntl.flock(handle, fcntl.LOCK_UN)
        os.close(handle)


@contextlib.contextmanager
def scope() -> Iterator[None]:
    """Give back at the end of a block, or of a function that this decorates, the turns that were taken in it."""
    before = set(_held.handles)
    try:
        yield
    finally:
        for taken in _held.handles.keys() - before:
            give_back(taken)


def _not_ours(path: Path) -> tuple[str, str]:
    user = pwd.getpwuid(os.geteuid()).pw_name
    found = path if path.exists() else path.parent
    return (f"the lock {path} cannot be opened by {user}: {found} belongs to {found.owner()}",
            f"`chown {user} {found}`, then run this again")


def _locked(handle: int) -> bool:
    try:
        fcntl.flock(handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


def _holder(handle: int) -> str:
    return os.pread(handle, 200, 0).decode(errors="replace").strip() or "a process that has not identified itself yet"
