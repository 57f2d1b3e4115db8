"""Following binlogs from a position on, as far as their contents prove that nothing is missing."""

from __future__ import annotations

import functools
import math
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from pathlib import Path

from hadb_core.backup.store import binlog, commits, share
from hadb_core.backup.store.binlog import Commit, Position, Scan, Segment, Statement, Unrepeatable
from hadb_core.backup.store.instance import Instance
from hadb_core.backup.store.timelines import Leg


@dataclass
class Stretch:
    """How far a leg could be followed.

    through
        All commits before this time are in ``segments``.
    hole
        Why it ends before binlogs that are known to have been written.
    doubt
        Why the dates of commits do not show where the time is that it was to end at.
    on_databases
        The statements in ``segments`` that create or drop a database.
    unrepeatable
        Of each binlog the first ones that give other values when they are run again.
    """

    end: Position
    through: float = 0.0
    hole: str = ""
    segments: list[Segment] = field(default_factory=list)
    doubt: commits.Doubt | None = None
    on_databases: list[Statement] = field(default_factory=list)
    unrepeatable: list[Unrepeatable] = field(default_factory=list)


class Logs:
    """The binlogs that a node can read: the archive, and those of the instance on its volume.

    quick
        Believe a closed binlog without reading it whole.
    """

    def __init__(self, catalog: share.Catalog, instance: Instance | None, quick: bool = False) -> None:
        self._catalog, self._instance = catalog, instance
        self._glance = functools.cache(binlog.glance) if quick else None

    def follow(
        self, leg: Leg, until: float = math.inf, *, sealed: bool = True, resumes: bool = False
    ) -> Stretch:
        """Follow a leg to its end, or to the first transaction of a time or later.

        sealed
            The archiver has closed the copies of binlogs that a crash left open. That of format 1 did not.
        resumes
            The leg begins where an earlier stretch has ended, so what lies before is not read again.
        """
        own, now = self._own(leg.timeline), time.time()
        copies = self._copies(leg.timeline, own)
        archived = self._catalog.archived.get(leg.timeline, share.Archived())
        goal = leg.stop or max(archived.position, Position(max(copies, default=0), 0))
        found, previous, behind = Stretch(leg.start), None, 0
        for number in range(leg.start.number, goal.number + 1) if leg.stop != leg.start else ():
            start = leg.start.offset if number == leg.start.number else 0
            scan = functools.partial(binlog.scan, resume=start if resumes else 0, since=start, until=until)
            log = _best(copies[number], self._glance or scan)
            # The server's own may have been archived and purged since they were listed.
            if purged := [path for path in copies[number] if path in own and not path.exists()]:
                log = _best([self._catalog.directory / leg.timeline / purged[0].name], self._glance or scan)
            if not log:
                found.hole = f"binlog {number} of {leg.timeline} is missing"
                return found
            if previous and (hole := _between(previous, log, previous.path in own or not sealed)):
                found.hole = hole
                return found
            end = min(log.end, goal.offset) if leg.stop and number == goal.number else log.end
            if end > start:
                found.segments.append(Segment(log.path, start, end))
                found.on_databases += (one for one in log.on_databases if start < one.commit.end <= end)
                found.unrepeatable += (one for one in log.unrepeatable.values() if one.commit.end <= end)
                found.end = Position(number, end)
                found.through = max(found.through, log.time if log.time <= now else 0)
            behind = behind if log.behind is None else log.behind
            if log.stopped:
                following = self._following(leg.timeline, log, until)
                found.through, found.doubt = until, commits.stopped_early(following, log.stopped, until, now)
                break
            if found.end >= archived.position:
                found.through = max(found.through, archived.through)
            previous = log
        if (
            until < math.inf
            and not found.doubt
            and behind > commits.SLACK
            and (last := commits.last(found.segments))
        ):
            found.doubt = commits.Doubt(last, "before the commits that it follows")
        if found.through == until:
            return found
        if previous and (found.end < goal or (previous.fault and not leg.stop)):
            found.hole = f"{previous.path} {previous.fault or f'ends at offset {previous.end}, too early'}"
        elif own and self._instance and binlog.number(own[-1].name) == goal.number:
            found.through = max(found.through, self._instance.at)
        return found

    def has_commits(self, leg: Leg) -> bool:
        """Return whether any binlog of a leg has a commit, also behind one that is missing."""
        for path in self.paths(leg.timeline):
            number = binlog.number(path.name)
            if number >= leg.start.number:
                for commit in binlog.commits(path, leg.start.offset if number == leg.start.number else 0):
                    return not leg.stop or Position(number, commit.end) <= leg.stop
        return False

    def paths(self, timeline: str) -> list[Path]:
        """Return the longest copy of each binlog of a timeline, in order."""
        copies = self._copies(timeline, self._own(timeline))
        return [
            max(reversed(copies[number]), key=lambda path: path.stat().st_size) for number in sorted(copies)
        ]

    def _following(self, timeline: str, log: Scan, until: float) -> Iterator[Commit]:
        """Yield the commits behind a scan's end, through the first later binlog that ends after a time."""
        yield from binlog.commits(log.path, log.end)
        for path in self.paths(timeline):
            if binlog.number(path.name) > binlog.number(log.path.name):
                yield from binlog.commits(path)
                if binlog.glance(path).time >= until:
                    return

    def _own(self, timeline: str) -> list[Path]:
        own = self._instance.logs if self._instance and self._instance.timeline.name == timeline else []
        return [path for path in own if path.exists() and not binlog.is_encrypted(path)]

    def _copies(self, timeline: str, own: list[Path]) -> dict[int, list[Path]]:
        copies: dict[int, list[Path]] = defaultdict(list)
        for path in (*self._catalog.logs(timeline), *own):
            copies[binlog.number(path.name)].append(path)
        return copies


def _best(copies: Iterable[Path], read: Callable[[Path], Scan]) -> Scan | None:
    """Return the copy that has most of a binlog; of two alike the later, which is the server's own."""
    best = None
    for path in copies:
        try:
            log = read(path)
        except OSError as error:
            log = Scan(path, fault=f"cannot be read: {error.strerror}")
        if log.closed or log.stopped:
            return log
        if not best or log.end >= best.end:
            best = log
    return best


def _between(previous: Scan, log: Scan, is_whole: bool) -> str:
    """Return why a binlog does not go on where the one before ends, ``""`` where it does."""
    if previous.after is not None and log.before is not None:
        # FLUSH BINARY LOGS DELETE_DOMAIN_ID closes a binlog, and the next one lacks those domains.
        domains = {domain for domain, _ in log.before}
        left = {key: last for key, last in previous.after.items() if key[0] in domains or not previous.closed}
        if left == log.before:
            return ""
    elif previous.closed or (is_whole and not previous.fault):
        return ""
    if previous.closed:
        return f"the GTIDs of {log.path} do not follow those of {previous.path.name}"
    return f"{previous.path} {previous.fault or f'ends at offset {previous.end}, too early'}"
