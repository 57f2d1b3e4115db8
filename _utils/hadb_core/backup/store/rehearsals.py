"""How the last rehearsal of a recovery ended. Kept beside the archive, so it outlasts a failover or restore."""

from __future__ import annotations

import contextlib
from pathlib import Path
from typing import NamedTuple

from hadb_core.backup.store import records


class Rehearsal(NamedTuple):
    """What rehearsals have shown.

    proven
        When binlogs last replayed, in seconds since 1970; 0: never.
    start
        The backup that the next one begins with: the binlogs from there on have not replayed yet.
    failure
        Why the last one failed.
    needed
        Where it was given up for lack of room: the bytes that the backup directory must have to spare, at least.
    """

    proven: float = 0.0
    start: str = ""
    failure: str = ""
    needed: int = 0


def path(directory: Path, filesystem: str) -> Path:
    """Return the file of a volume's :class:`Rehearsal`."""
    return directory / f"rehearsal-{filesystem}.json"


def last(directory: Path, filesystem: str) -> Rehearsal:
    """Return what :func:`record` has written; nothing where it is gone or damaged."""
    with contextlib.suppress(FileNotFoundError, ValueError, KeyError):
        said = records.read(path(directory, filesystem))
        return Rehearsal(*(said[name] for name in Rehearsal._fields))
    return Rehearsal()


def record(directory: Path, filesystem: str, rehearsal: Rehearsal) -> None:
    """Replace the record."""
    records.write(path(directory, filesystem), rehearsal._asdict())
