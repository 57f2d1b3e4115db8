"""A way to a moment: a backup, and the binlogs to replay on it."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from hadb_core.backup.store import commits, loads
from hadb_core.backup.store.binlog import Position, Segment, Statement, Unrepeatable
from hadb_core.backup.store.timelines import Backup


class Route(NamedTuple):
    """A backup, the binlogs to replay on it, and where and when they end; the rest as of a stretch.

    on_databases
        Each with its timeline.
    half_loaded
        The databases that a restore was loading at its end.
    stops_early
        It ends before such a restore, although the last commit was asked for.
    """

    backup: Backup
    segments: list[Segment]
    timeline: str
    end: Position | None
    through: float
    hole: str = ""
    doubt: commits.Doubt | None = None
    on_databases: tuple[tuple[str, Statement], ...] = ()
    half_loaded: Mapping[str, loads.Load] = {}
    stops_early: bool = False
    unrepeatable: tuple[Unrepeatable, ...] = ()

    @classmethod
    def of_backup(cls, backup: Backup) -> Route:
        """Return the route that replays nothing."""
        return cls(backup, [], backup.timeline, backup.position, backup.copied)
