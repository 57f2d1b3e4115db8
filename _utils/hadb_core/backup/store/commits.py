"""Single commits in binlogs: finding one by its name, and telling whether their dates can be believed."""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import NamedTuple

from hadb_core.backup.store import binlog, timelines
from hadb_core.backup.store.binlog import Commit, Position, Segment
from hadb_core.backup.store.timelines import format_time

SLACK = 5
"""Seconds by which dates may disagree: clocks differ, and a commit has the date at which its statement began."""
_NUMBERED = re.compile(r"(.*[-:])(\d+)")
_SHOWN = 200  # characters of a statement
_SECRET = re.compile(r"\b(IDENTIFIED|PASSWORD)\b.*", re.IGNORECASE | re.DOTALL)


class Doubt(NamedTuple):
    """A commit of which it is not known whether it came before a moment; ``why`` completes "it is dated ..."."""

    commit: Commit
    why: str


def find(logs: Sequence[Path], name: str) -> tuple[Position, Commit] | None:
    """Return a commit in the binlogs of one timeline, and the position behind it."""
    source, wanted = _parts(name)
    file, _, offset = name.partition(":")
    for path in reversed(logs):
        if binlog.number(file) not in (0, binlog.number(path.name)):
            continue
        has_passed = False
        for commit in binlog.commits(path):
            if commit.name == name or (binlog.number(file) and str(commit.end) == offset):
                return Position(binlog.number(path.name), commit.end), commit
            its_source, number = _parts(commit.name)
            if its_source == source and number > wanted:
                break
            has_passed |= its_source == source
        if has_passed:
            break
    return None


def last(segments: Sequence[Segment], but: Commit | None = None) -> Commit | None:
    """Return the last commit in some binlogs, or the last but one."""
    for path, start, end in reversed(segments):
        inside = (one for one in binlog.commits(path, start) if one.end <= end and one != but)
        if found := deque(inside, maxlen=1):
            return found[0]
    return None


def described(commit: Commit, statements: str) -> str:
    """Return a commit for people, with the beginning of its statements up to any password."""
    shown = _SECRET.sub(r"\1 (hidden)", " ".join(statements.split()))[:_SHOWN]
    return f"commit {commit.name} of {format_time(commit.time)}{shown and f', `{shown}`'}"


def way_before(segments: Sequence[Segment], backup: str) -> str:
    """Return the argument of a restore that has a backup, these binlogs, and no more."""
    if found := last(segments):
        return f"until={found.name} has all before it, up to {format_time(found.time)}"
    return timelines.alone(backup)


def stopped_early(following: Iterable[Commit], stop: float, until: float, now: float) -> Doubt | None:
    """Return why a replay up to a moment may lack commits.

    following
        The commits from that on which has stopped it.
    stop
        The date of what has stopped it.
    """
    # On a busy server a statement that ran for long stands alone among later commits, and proves no wrong clock.
    tolerated = 1 if stop <= until + SLACK else 0
    first, earlier, in_a_row = None, None, 0
    for commit in following:
        first = first or commit
        in_a_row = in_a_row + 1 if commit.time < min(until, stop - SLACK) else 0
        if in_a_row > tolerated or (earlier and commit.time < until):
            earlier = commit
    if earlier:
        return Doubt(earlier, f"but follows one of {format_time(stop)}")
    return Doubt(first, "in the future") if first and first.time > now + SLACK else None


def _parts(name: str) -> tuple[str, int]:
    found = _NUMBERED.fullmatch(name)
    return (found[1], int(found[2])) if found else (name, 0)
