"""How fast mariadb-backup may copy, and when it must give way to the server's sessions. Pure.

Towards its end the tool blocks DDL, and copies again each table that was created or rebuilt meanwhile. That can take
minutes. DDL that arrives then waits without holding its table, so it delays only itself. An ``ALTER TABLE`` that was
running already waits before its last step, with its table locked: all clients of that table queue behind it.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from typing import NamedTuple

from hadb_core.database.db_processes import BACKUP_LOCK, DDL, TABLE_LOCK, Process

BLOCKED = 7  # s that a client may wait because of the backup
STALLED = 60  # s that the copy may make no progress while something waits for it
DDL_BLOCKED = 3600  # s that DDL may wait for a copy that makes progress
_BUSY = 10  # statements a second; the cluster's monitors make far fewer
# The tool sends the redo log through the same stream as the tables, and fails if the server overwrites it first.
_REDO_LASTS = 60  # s; a redo log that is overwritten sooner leaves no time for a slow stream
_REDO_SHARE = 0.25  # of a slow stream; the tables get the larger part
_HURRY = 10  # s at full speed after a burst of redo, to catch up with it
_AFTER_MIGRATION = "run `salt-run hadb.backup` when the migration has ended"


class Sample(NamedTuple):
    """One look at the server and the copy.

    questions, logged, copied
        Counters: the server's statements, the bytes of its redo log, and the bytes that the share has taken.
    lock_wait_timeout
        The global one, in seconds. A session's own is not visible to others.
    waiting
        The sessions that wait for a lock.
    """

    time: float
    questions: int
    logged: int
    redo_size: int
    lock_wait_timeout: int
    copied: int
    waiting: Sequence[Process]


class Verdict(NamedTuple):
    """Whether to throttle the copy, and why to give it up; ``""`` lets it continue."""

    go_slow: bool
    why: str


@dataclass
class Guard:
    """Follows one copy, which is throttled to ``pace`` bytes a second while clients are busy."""

    pace: float
    _samples: deque[Sample] = field(default_factory=lambda: deque(maxlen=3))
    _clients_free_at: float = 0.0
    _ddl_free_at: float = 0.0
    _progress_at: float = 0.0
    _hurry_until: float = 0.0

    def look(self, sample: Sample) -> Verdict:
        """Take the next sample, and return what to do until the one after it."""
        verbs = {one.verb for one in sample.waiting if one.state == BACKUP_LOCK}
        backup_waits = "BACKUP" in verbs
        ddl_waits = bool(verbs & DDL)
        commits_wait = bool(verbs - DDL - {"BACKUP"})
        # The process list does not say who holds a table, so any queue counts while DDL waits for the backup.
        clients_queue = ddl_waits and any(
            one.state == TABLE_LOCK and one.verb not in DDL for one in sample.waiting
        )

        last = self._samples[-1] if self._samples else None
        self._samples.append(sample)
        if not last or not (commits_wait or clients_queue):
            self._clients_free_at = sample.time
        if not last or not ddl_waits:
            self._ddl_free_at = sample.time
        # A backup that waits for its lock still streams the redo log, which brings it no nearer to its end.
        if not last or (sample.copied != last.copied and not backup_waits):
            self._progress_at = sample.time
        if last and self._redo_is_at_risk(last, sample):
            self._hurry_until = sample.time + _HURRY

        if sample.time - self._clients_free_at > BLOCKED:
            return Verdict(False, self._why_clients_wait(sample, backup_waits, commits_wait))
        if ddl_waits:
            return Verdict(False, self._why_ddl_cannot_wait(sample, backup_waits))
        return Verdict(self._is_busy() and not commits_wait and sample.time >= self._hurry_until, "")

    def _is_busy(self) -> bool:
        # Twice in a row: the tool itself asks a few dozen things when it begins.
        return len(self._samples) == 3 and all(
            new.questions - old.questions > _BUSY * (new.time - old.time)
            for old, new in pairwise(self._samples)
        )

    def _redo_is_at_risk(self, last: Sample, sample: Sample) -> bool:
        safe_rate = min(sample.redo_size / _REDO_LASTS, self.pace * _REDO_SHARE)
        return sample.logged - last.logged > safe_rate * (sample.time - last.time)

    def _why_clients_wait(self, sample: Sample, backup_waits: bool, commits_wait: bool) -> str:
        waited = f"clients have waited {BLOCKED} s"
        if backup_waits:
            return (
                f"{waited} behind it, while it waited for another session's statement or lock; "
                "`SHOW PROCESSLIST` on the active node shows whose"
            )
        if sample.time - self._progress_at > BLOCKED / 2:
            return f"{waited} for its lock, while the copy made no progress, as when the share hangs"
        if commits_wait:
            return (
                f"{waited} for its lock, while it was still copying: the share is too slow for "
                "the MyISAM and Aria tables, or for the tables that a migration has rebuilt"
            )
        return f"{waited} for a table whose schema change waited for the backup's lock; {_AFTER_MIGRATION}"

    def _why_ddl_cannot_wait(self, sample: Sample, backup_waits: bool) -> str:
        waited = sample.time - self._ddl_free_at
        # A failed backup can simply be repeated, and a migration that has timed out halfway often cannot.
        if waited > sample.lock_wait_timeout / 2:
            return (
                f"a schema change has waited for its lock for half of lock_wait_timeout, "
                f"which is {sample.lock_wait_timeout} s; {_AFTER_MIGRATION}"
            )
        if waited > DDL_BLOCKED:
            return f"a schema change has waited {DDL_BLOCKED} s for its lock; {_AFTER_MIGRATION}"
        if min(waited, sample.time - self._progress_at) <= STALLED:
            return ""
        if backup_waits:
            return (
                f"a schema change has waited {STALLED} s behind it, while it waited for another session's "
                f"statement or lock; {_AFTER_MIGRATION}"
            )
        return (
            f"a schema change has waited {STALLED} s for its lock, while the copy made no progress, "
            "as when the share hangs"
        )
