"""One run of hadb.orch at a time: a lock that the kernel takes back when the run's process ends, however it ends.

Salt has no such thing: steps of two runs that reach a minion of Salt 3008.3 at once wait for each other without end
(``state.apply`` with ``queue: N``), and with ``queue: True`` the master misses what the parked one returns.
"""

from __future__ import annotations

import fcntl
import os
import pwd
import time
from collections.abc import Iterable
from pathlib import Path

from hadb_core.errors import Refused


def path(cachedir: str, minions: Iterable[str]) -> Path:
    """Return the lock of a cluster, which both nodes' minion ids name."""
    return Path(cachedir, f"hadb-{'-'.join(sorted(minions))}.lock")



def take(path: Path, within: float, poll: float = 0.5) -> str:
    """Wait until no other process holds the turn, and hold it until this process ends.

    path
        The lock's file; it stays, and tells who has held it last.
    within
        Seconds to wait at most.
    poll
        Seconds between two looks.

    Returns who was waited for, ``""`` when nobody was; a process that has the turn already has it again.

    Raises :class:`~hadb_core.errors.Refused` with who holds it, when that goes on for longer, or with whose the file is.
    """
    # Not a Python file object: that one would be closed, and the lock be lost, with the loader's next refresh.
    try:
        handle = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
    except PermissionError:
        # A master that ran as root before leaves it to root.
        raise Refused(*_not_ours(path)) from None
    deadline, waited_for = time.monotonic() + within, ""
    while not _locked(handle):
        waited_for = _holder(handle)
        if waited_for.startswith(f"process {os.getpid()} "):
            os.close(handle)
            return ""
        if time.monotonic() > deadline:
            os.close(handle)
            since = f" since {within:.0f} s or longer" if within else ""
            raise Refused(f"another run of hadb is under way{since}: {waited_for}",
                          "watch it with `salt-run hadb.watch`, or end that process, then run this again")
        time.sleep(poll)
    os.truncate(handle, 0)
    os.pwrite(handle, f"process {os.getpid()} since {time.strftime('%Y-%m-%d %H:%M:%S')}\n".encode(), 0)
    return waited_for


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
