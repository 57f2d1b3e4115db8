"""What the server's counters and its process list say about commits. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import NamedTuple

from hadb_core.database import db_facts
from hadb_core.database.db_processes import BACKUP_LOCK, DDL, TABLE_LOCK, Process
from hadb_core.findings import Finding, finding
from hadb_core.notices import TOLD

CROWDED = 50  # running queries for each CPU, from which a login takes seconds
_GLOBAL_LOCKS = (BACKUP_LOCK, "Waiting for global read lock", "Waiting for commit lock")
# They wait for a backup, or for a table, while all other commits continue.
_NO_WRITE = {"BACKUP", "FLUSH", "LOCK", *DDL}
_WRITE = {"INSERT", "UPDATE", "DELETE", "REPLACE"}
_HOLDER = "`SHOW PROCESSLIST` on the active node shows who holds them"


class Sample(NamedTuple):
    """One answer of the server.

    logged, changed
        Bytes of redo log, and rows that statements have changed. Commits advance while both grow: purge writes the
        log for seconds under a global lock, and rows may be those of temporary tables.
    """

    version: str
    read_only: bool
    max_connections: int
    connections: int
    running: int
    logged: int
    changed: int


@dataclass
class Commits:
    """Follows for how long writers have been waiting while nothing was committed."""

    _last: Sample | None = None
    _looked_at: float | None = None
    _unblocked_at: float = 0.0
    _waiting: str = ""

    @property
    def is_waiting(self) -> bool:
        """Whether a writer was waiting at the last look."""
        return bool(self._waiting)

    def needs_processes(self, sample: Sample) -> bool:
        """Return whether the counters leave it open that commits succeed. The process list costs more than they do."""
        return sample.running > 1 and (not self._has_advanced(sample) or self.is_waiting)

    def look(self, now: float, sample: Sample, processes: Iterable[Process]) -> Finding | None:
        """Take one look, and return that commits stall."""
        has_advanced, self._last = self._has_advanced(sample), sample
        waits = {_wait(one, has_advanced) for one in processes}
        self._waiting = next((code for code in ("commits-stalled", "writes-blocked") if code in waits), "")
        if not self._waiting:
            # The last of the commits since the look before may have come right after it.
            self._unblocked_at = self._looked_at if has_advanced and self._looked_at is not None else now
        self._looked_at = now
        if not self._waiting or now - self._unblocked_at < TOLD:
            return None
        if self._waiting == "writes-blocked":
            return finding(
                self._waiting, "writes wait for a table's metadata lock, and nothing commits", _HOLDER
            )
        return finding(self._waiting, "commits are stalled, as under a global read lock", _HOLDER)

    def _has_advanced(self, sample: Sample) -> bool:
        return not self._last or (sample.logged != self._last.logged and sample.changed != self._last.changed)


def _wait(process: Process, has_advanced: bool) -> str:
    verb = process.verb
    if process.state in _GLOBAL_LOCKS and verb not in _NO_WRITE:
        return "commits-stalled"
    if has_advanced:
        return ""
    if verb == "COMMIT":
        return "commits-stalled"
    return "writes-blocked" if process.state == TABLE_LOCK and verb in _WRITE else ""


def of_server(sample: Sample, tables_of: str, cpus: int) -> Iterator[Finding]:
    """Yield what else is wrong with a server that answers; ``tables_of`` is the version of its system tables."""
    if sample.connections >= sample.max_connections:
        yield finding("connections-full", f"all {sample.max_connections} connections are in use", _HOLDER)
    if sample.running >= CROWDED * cpus:
        found = f"the server is overloaded: {CROWDED} or more queries are running per CPU"
        yield finding("overloaded", found, "`SHOW PROCESSLIST` on the active node shows whose they are")
    if sample.read_only:
        yield finding(
            "read-only", "the server is read-only", "`SET GLOBAL read_only = OFF` on the active node"
        )
    if db_facts.upgrade_due(tables_of, sample.version):
        found = "the system tables are of an older series than the server"
        yield finding("upgrade-due", found, "`salt-call dbinstance.upgrade` on the active node")
