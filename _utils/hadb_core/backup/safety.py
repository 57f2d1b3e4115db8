"""The safety dump: what some databases were before a restore replaced them."""

from __future__ import annotations

import itertools
import time
import urllib.parse
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

from hadb_core.backup import dumps, room, timelines
from hadb_core.effects.unfinished import INCOMPLETE
from hadb_core.errors import Refused
from hadb_core.findings import first_few
from hadb_core.process import RunAll, run

_DRAFT = "before.sql"
_FILES = ".files"


def draft(socket: str, databases: Sequence[str], folders: Mapping[str, Path], scratch: Path) -> dumps.Dump:
    """Dump databases into a scratch directory. The dump drops those that have no folder, since they do not exist."""
    file = scratch / _DRAFT
    faults = dumps.write(socket, list(folders), file) if folders else []
    absent = [name for name in databases if name not in folders]
    dumps.finish(file, databases, absent, sum(map(room.length, folders.values())), first_few(faults))
    return dumps.read(file)


def refuse_incomplete(dump: dumps.Dump) -> None:
    """Raise Refused where a dump is no whole way back."""
    if dump.faults:
        raise Refused(
            f"the old data cannot be saved in full, so nothing was changed: {dump.faults}",
            "allow_damaged=True goes on, and keeps the rows that can be read and the tables' files",
        )


def keep(run_all: RunAll, dump: dumps.Dump, directory: Path, folders: Iterable[Path], is_whole: bool) -> Path:
    """Give a draft its name beside the backups. Of damaged tables the files stay too: a specialist may read them."""
    first = urllib.parse.quote(dump.databases[0], safe="")
    ending = ".sql" if is_whole else INCOMPLETE
    names = (f"{first}-before-{timelines.stamp(moment)}{ending}" for moment in itertools.count(time.time()))
    target = next(directory / name for name in names if not (directory / name).exists())
    if dump.faults:
        copies = dump.path.with_suffix(_FILES)
        copies.mkdir(mode=0o700)
        for folder in filter(Path.exists, folders):
            run(room.guarded(room.Disk(directory)), ["cp", "--recursive", str(folder), str(copies)])
        copies.rename(target.with_suffix(_FILES))
    run(run_all, ["sync", "--file-system", str(dump.path)], timeout=None)
    dump.path.rename(target)
    run(run_all, ["sync", "--file-system", str(directory)], timeout=None)
    return target


def is_half_loaded(dump: dumps.Dump) -> bool:
    """Return whether a safety dump has what an unfinished restore had left."""
    return dump.path.name.endswith(INCOMPLETE) and not dump.faults


def shortcoming(dump: dumps.Dump) -> str:
    """Return why a safety dump lacks data, ``""`` where it is whole."""
    # Up to release 1.1 only this directory told of faults.
    if (copies := dump.path.with_suffix(_FILES)).exists():
        unread = dump.faults or "damaged tables, or a lost connection"
        return f"{dump.path} lacks what could not be read ({unread}); the old files are in {copies}"
    if dump.faults:
        return f"{dump.path} lacks what could not be read ({dump.faults})"
    if is_half_loaded(dump):
        return f"{dump.path} has what an unfinished restore had left"
    return "" if dump.has_end else f"{dump.path} is cut off"


def named(directory: Path, name: str) -> dumps.Dump:
    """Return the safety dump of a name. Raises Refused for any other name."""
    saved = sorted(directory.glob("*-before-*.sql"), key=lambda path: path.name.rpartition("-before-")[2])
    for path in saved:
        if name in (path.name, str(path)):
            if not (dump := dumps.read(path)).databases:
                raise Refused(f"{path} holds no database", "name another dump, or restore a backup")
            return dump
    raise Refused(
        f"{directory} has no dump {name} of replaced databases",
        (f"name one, such as {saved[-1].name}" if saved else "leave the name out to undo a whole restore")
        + "; if each node has its own backup directory, copy the dump from the other node",
    )
