"""Whether the server's clients wait: for a commit, a lock or a connection."""

from __future__ import annotations

import functools
import math
from collections.abc import Callable

from hadb_core.database import db_facts
from hadb_core.database.db_blockers import Activity
from hadb_core.database.db_processes import Process
from hadb_core.effects import db_activity
from hadb_core.findings import finding
from hadb_core.monitor import waits
from hadb_core.monitor.commits import Commits, Sample
from hadb_core.monitor.waits import Episode

# With 1,000 sessions in line for one row, a look holds up all that lock rows for a second.
_CROWD, _IN_A_CROWD = 200, 120  # sessions, and s between two looks once the finding stands
_NO_CONNECTION = finding(
    "connections-full",
    "all connections are in use, also the one that the server keeps for an administrator",
    "stop the client that has them: `ss -tn` on the active node lists their addresses",
)
_NOTHING = Activity(0, {}, {}, ())


class WaitingClients:
    """Asks no more than the answer before leaves open: counters, then the process list, then the locks."""

    def __init__(self, ask: db_activity.Ask) -> None:
        self.commits = Commits()
        self.seconds: list[int] = []
        """For each session that waits for a lock, how long its statement has been running."""
        self._ask, self._waits = ask, waits.Waits()
        self._of_locks: list[Episode] = []
        self._full: Episode | None = None
        self._looked_at = -math.inf
        self._was_stalled = False

    def look(self, now: float, sample: Sample) -> list[Episode]:
        """Take one look, and return for what clients have been waiting."""
        listed = functools.cache(lambda: db_activity.processes(self._ask))
        stall = self.commits.look(
            now, sample, listed().values() if self.commits.needs_processes(sample) else ()
        )
        interval = _IN_A_CROWD if sample.row_waits > _CROWD and self._of_locks else waits.INTERVAL
        is_due = now - self._looked_at >= interval or bool(stall) != self._was_stalled
        if is_due:
            may_wait = sample.running > 1 and any(one.seconds and one.statement for one in listed().values())
            needs_locks = may_wait or self._waits.is_following
            activity = db_activity.read(self._ask, sample.version, listed()) if needs_locks else _NOTHING
            self._of_locks = self._waits.look(now, activity, bool(stall))
            self.seconds = [wait.process.seconds for wait in activity.waits]
            self._looked_at, self._was_stalled = now, bool(stall)
        found = [*self._of_locks, *self._of_connections(now, sample, listed, is_due)]
        is_named = any(one.finding.code == "commits-stalled" for one in found)
        return [Episode(stall, self.commits.unblocked_at, now), *found] if stall and not is_named else found

    def shut_out(self, now: float) -> list[Episode]:
        """Return the same where the monitor gets no connection. What it has found before names who has them."""
        self._full = (self._full or Episode(_NO_CONNECTION, now, now))._replace(last=now)
        return [*self._of_locks, self._full]

    def _of_connections(
        self, now: float, sample: Sample, listed: Callable[[], dict[int, Process]], is_due: bool
    ) -> list[Episode]:
        if sample.connections < sample.max_connections:
            self._full = None
            return []
        if is_due or not self._full:
            new = waits.connections_full(
                sample.max_connections, listed().values(), db_facts.flavour(sample.version) == "mariadb"
            )
            if not self._full or new.remedy != self._full.finding.remedy:
                self._full = Episode(new, self._full.first if self._full else now, now)
        return [self._full._replace(last=now)]
