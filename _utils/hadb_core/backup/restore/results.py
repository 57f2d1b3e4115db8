"""What restores and undos answer."""

from __future__ import annotations

from typing import TypedDict

from hadb_core.backup.routes.recovery import Report
from hadb_core.backup.tables.census import Change


class Exchanged(TypedDict, total=False):
    """What an exchange of data has done; a dry run has none of it.

    old, old_bytes
        Where the replaced data is: a directory, or the name of kept databases, which have a size.
    downtime
        In seconds.
    contents
        By database.
    """

    old: str
    old_bytes: int
    downtime: float
    contents: dict[str, Change]


class Restored(Report, Exchanged):
    """A restore: the route that it took, and the exchange."""


class Undone(Exchanged, total=False):
    """An undo; ``name`` is what it has brought back. Where that was removed instead, ``bytes`` is its size."""

    name: str
    warnings: list[str]
    bytes: int
