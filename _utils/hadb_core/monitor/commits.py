"""What the server's counters and its process list say about commits. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import NamedTuple

from hadb_core.database import db_facts
from hadb_core.database.db_processes import GLOBAL_LOCKS, WRITES, Process
from hadb_core.findings import Finding, finding
from hadb_core.notices import TOLD

CROWDED = 50  # running queries for each CPU, from which a login takes seconds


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
    row_waits: int = 0


@dataclass
class Commits:
    """Follows for how long writers have been waiting while nothing was committed."""

    _last: Sample | None = None
    _looked_at: float | None = None
    unblocked_at: float = 0.0
    is_waiting: bool = False

    def needs_processes(self, sample: Sample) -> bool:
        """Return whether the counters leave it open that commits succeed. The process list costs more than they do."""
        return sample.running > 1 and (not self._has_advanced(sample) or self.is_waiting)

    def look(self, now: float, sample: Sample, processes: Iterable[Process]) -> Finding | None:
        """Take one look, and return that commits stall."""
        has_advanced, self._last = self._has_advanced(sample), sample
        self.is_waiting = any(_waits(one, has_advanced) for one in processes)
        if not self.is_waiting:
            # The last of the commits since the look before may have come right after it.
            self.unblocked_at = self._looked_at if has_advanced and self._looked_at is not None else now
        self._looked_at = now
        if not self.is_waiting or now - self.unblocked_at < TOLD:
            return None
        return finding(
            "commits-stalled", "commits are stalled", "`salt-run hadb.activity` shows what they wait for"
        )

    def _has_advanced(self, sample: Sample) -> bool:
        return not self._last or (sample.logged != self._last.logged and sample.changed != self._last.changed)


def _waits(process: Process, has_advanced: bool) -> bool:
    if process.state in GLOBAL_LOCKS:
        return process.verb in WRITES
    return not has_advanced and process.verb == "COMMIT"


def of_server(sample: Sample, tables_of: str, cpus: int) -> Iterator[Finding]:
    """Yield what else is wrong with a server that answers; ``tables_of`` is the version of its system tables."""
    if sample.running >= CROWDED * cpus:
        found = f"the server is overloaded: {CROWDED} or more queries are running per CPU"
        yield finding("overloaded", found, "`salt-run hadb.activity` shows whose they are")
    if sample.read_only:
        yield finding(
            "read-only", "the server is read-only", "`SET GLOBAL read_only = OFF` on the active node"
        )
    if db_facts.upgrade_due(tables_of, sample.version):
        found = "the system tables are of an older series than the server"
        yield finding("upgrade-due", found, "`salt-call dbinstance.upgrade` on the active node")
