"""Running the table's functions at their intervals, each in a thread that may hang with what it checks."""

from __future__ import annotations

import itertools
import math
import threading
from dataclasses import dataclass

from hadb_core.checks import run, table
from hadb_core.checks.table import Check, Function
from hadb_core.findings import Finding
from hadb_core.monitor.node import Node

PATIENCE = 20  # s for which a check has not been able to tell when that is reported
_SOON = 5  # s until a check that has found something runs again, so that a repair shows
_RARER = 10  # times less often does a decisive check run on the active node, where it decides nothing
_SETTLED = 30  # s after a failover until the checks of the active node begin


@dataclass
class Job:
    """One function, its rows, and its last outcome.

    answer
        The findings of the last run that could tell.
    began, ended
        Of the last run; ``began`` is ``None`` unless it is under way.
    unanswered_since
        When the first run began that has not given an answer.
    """

    function: Function
    rows: list[Check]
    outcome: run.Outcome = run.Outcome()
    answer: tuple[Finding, ...] = ()
    began: float | None = None
    ended: float = -math.inf
    unanswered_since: float | None = None

    def __post_init__(self) -> None:
        self.is_decisive = any(row.code in table.DECISIVE for row in self.rows)
        # Seconds between two runs, by whether the node is active; a role that no row concerns is missing.
        self.intervals: dict[bool, float] = {}
        for is_active, row in itertools.product((True, False), self.rows):
            if row.concerns(is_active) and isinstance(row.every, int):
                every = row.every * (_RARER if is_active and row.code in table.DECISIVE else 1)
                self.intervals[is_active] = min(every, self.intervals.get(is_active, math.inf))

    def is_due(self, now: float, is_active: bool) -> bool:
        """Return whether it is time for the next run."""
        interval = self.intervals[is_active]
        if self.outcome.found or self.outcome.error:
            interval = min(interval, _SOON if self.outcome.error else max(_SOON, interval / 20))
        return self.began is None and now - self.ended >= interval

    def findings(self, now: float) -> list[Finding]:
        """Return the last answer, or that there has been none for too long."""
        if self.unanswered_since is None or now - self.unanswered_since < PATIENCE:
            return list(self.answer)
        # An old finding would keep a failover from being tried.
        known = self.outcome.found if self.outcome.error else ()
        return [*known, run.cannot_tell(self.rows, self.outcome.error or "it does not end")]


class Schedule:
    """The main loop calls :meth:`tick` once a second; ``is_measured`` once each decisive check has had its turn."""

    def __init__(self, node: Node) -> None:
        self.is_measured = False
        self._node = node
        timed = run.by_function(row for row in table.CHECKS if isinstance(row.every, int))
        self._jobs = [Job(function, rows) for function, rows in timed.items()]

    def tick(self, is_active: bool) -> list[Finding]:
        """Start the checks that are due, and return all findings."""
        # Not before the node is in the cluster: a new cluster's volume is still being made.
        if not self._node.in_cluster:
            return []
        now, found = self._node.now, []
        for job in self._jobs:
            if is_active in job.intervals:
                if job.is_due(now, is_active):
                    self._start(job, is_active)
                found += job.findings(now)
            elif job.began is None:
                job.outcome, job.answer, job.unanswered_since = run.Outcome(), (), None
                # After a failover the starting server gets the CPU first.
                job.ended = -math.inf if is_active else now - max(0, job.intervals[True] - _SETTLED)
        decisive = (job for job in self._jobs if job.is_decisive and is_active in job.intervals)
        self.is_measured = self.is_measured or all(job.ended >= 0 or job.findings(now) for job in decisive)
        return found

    def _start(self, job: Job, is_active: bool) -> None:
        job.began = self._node.now
        if job.unanswered_since is None:
            job.unanswered_since = job.began
        threading.Thread(target=self._run, args=(job, is_active), daemon=True).start()

    def _run(self, job: Job, was_active: bool) -> None:
        outcome = run.attempt(job.function, job.rows, self._node)
        # A failover during the check has mounted the volume and taken the port itself.
        if self._node.has_volume() != was_active:
            outcome = run.Outcome()
        if not outcome.error:
            job.answer, job.unanswered_since = outcome.found, None
        job.outcome, job.ended, job.began = outcome, self._node.now, None
