"""Which timeline a data directory is on, and its binlogs. The record lies in it, so it follows a failover."""

from __future__ import annotations

import contextlib
import fcntl
import hashlib
import os
import re
import time
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, NamedTuple

from hadb_core import files, untrusted
from hadb_core.backup.store import binlog, records, share, timelines
from hadb_core.backup.store.timelines import History, Timeline
from hadb_core.database import db_datadir
from hadb_core.effects import db_client
from hadb_core.process import RunAll, run

RECORD = ".hadb-timeline"
# Left by whoever sees the server run without a binlog, the resource agent too: no log shows such writes.
UNLOGGED = ".hadb-unlogged"
LOCK = "/run/hadb-timeline.lock"
_BASENAME = re.compile(r"[^\0*?[]{0,1000}[^\0*?[/]")
_WHERE = "SELECT JSON_OBJECT('datadir', @@datadir, 'logs', IF(@@log_bin, @@log_bin_basename, ''));\n"


class Volume(NamedTuple):
    """A data directory, its filesystem's UUID, and how its binlogs' paths begin if the server has said so."""

    datadir: Path
    filesystem: str
    basename: str = ""


class Instance(NamedTuple):
    """A data directory at one moment; ``inode`` tells it from the one that a restore puts in its place."""

    volume: Volume
    inode: int
    at: float
    timeline: Timeline
    history: History
    logs: list[Path]


def stopped(run_all: RunAll, datadir: str | Path) -> Volume:
    """Return what is known of a data directory without its server."""
    there = files.nearest(datadir)
    uuid = run(run_all, ["findmnt", "--noheadings", "--output=UUID", f"--target={there}"]).out.strip()
    return Volume(Path(datadir), uuid)


def running(run_all: RunAll, socket: str) -> Volume:
    """Return where a server has its data and its binlogs; ``basename`` is empty where it writes none."""
    (said,) = db_client.query(run_all, _WHERE, socket)
    volume, logs = stopped(run_all, said["datadir"]), Path(said["logs"])
    if not said["logs"]:
        untrusted.touch(volume.datadir / UNLOGGED)
        return volume
    inside = logs.is_relative_to(volume.datadir)
    return volume._replace(basename=str(logs.relative_to(volume.datadir) if inside else logs))


@contextlib.contextmanager
def locked() -> Iterator[None]:
    """Keep others from the record. Never held while a share is used: that may hang."""
    with Path(LOCK).open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def look(volume: Volume, catalog: share.Catalog, *, note: bool = True) -> Instance | None:
    """Return the instance in a data directory, ``None`` where there is none.

    Where its binlogs do not continue what was recorded, it is on a new timeline.

    note
        Record what was found.
    """
    datadir = volume.datadir
    with locked():
        if not any((datadir / sign).exists() for sign in db_datadir.SIGNS.values()):
            return None
        now, said = time.time(), _recorded(datadir)
        volume = volume._replace(basename=volume.basename or said.get("basename", "binlog"))
        history = timelines.loaded(said.get("history", ()))
        current = history[said["timeline"]] if said else _unrecorded(volume)
        logs, known = logs_of(volume), {**catalog.history, **history, current.name: current}
        if (
            current.filesystem != volume.filesystem
            or (not said and current.name in catalog.archived)
            or timelines.seen(known, volume.filesystem, float("inf"))[0] != current
            or not _continues(said.get("anchor"), logs)
            or (os.path.lexists(datadir / UNLOGGED) and (logs or current.parent))
        ):
            first = binlog.number(logs[-1].name) if logs else 1
            current = timelines.following(known, volume.filesystem, now)._replace(first=first)
            said = {}
        history[current.name] = current
        logs = [path for path in logs if binlog.number(path.name) >= current.first]
        anchor = next(filter(None, map(_anchor, reversed(logs))), said.get("anchor"))
        if note:
            if not said or said["anchor"] != anchor:
                write(volume, current, history, anchor)
            (datadir / UNLOGGED).unlink(missing_ok=True)
        return Instance(volume, datadir.stat().st_ino, now, current, history, logs)


def write(volume: Volume, timeline: Timeline, history: History, anchor: object = None) -> None:
    """Put a data directory on a timeline; ``anchor`` identifies its newest binlog."""
    said = {"timeline": timeline.name, "basename": volume.basename or "binlog", "anchor": anchor}
    whole = timelines.dumped({**history, timeline.name: timeline})
    records.write(volume.datadir / RECORD, {**said, "history": whole})


def logs_of(volume: Volume) -> list[Path]:
    """Return the server's own binlogs, in order."""
    base = volume.datadir / (volume.basename or "binlog")
    found = (path for path in base.parent.glob(f"{base.name}.*[0-9]") if binlog.number(path.name))
    return sorted(found, key=lambda path: binlog.number(path.name))


def _recorded(datadir: Path) -> Mapping[str, Any]:
    """Return the record; nothing for a malformed one, which the server's account can write with a right checksum."""
    try:
        said = records.read(datadir / RECORD)
        history = timelines.loaded(said["history"])
        is_sound = (
            said["timeline"] in history
            and timelines.is_sound(history)
            and _BASENAME.fullmatch(said["basename"])
            and (said["anchor"] is None or [type(part) for part in said["anchor"]] == [str, str])
        )
    except (FileNotFoundError, ValueError, TypeError, KeyError):
        return {}
    return said if is_sound else {}


def _unrecorded(volume: Volume) -> Timeline:
    """Return the timeline of a new instance, or of one from the time of backup format 1."""
    restored = untrusted.strings(volume.datadir / db_datadir.MARKER).get("restored", "")
    with contextlib.suppress(ValueError):
        if timelines.STAMP.fullmatch(restored):
            return timelines.by_name(f"log-{volume.filesystem}-{restored}")
    return timelines.by_name(f"log-{volume.filesystem}-first")


def _anchor(log: Path) -> list[str] | None:
    first = binlog.head(log)
    return [log.name, hashlib.sha256(first).hexdigest()] if first else None


def _continues(anchor: list[str] | None, logs: list[Path]) -> bool:
    """Return whether the newest binlog of the last look is still the same, or has expired."""
    if not anchor or not logs or binlog.number(logs[0].name) > binlog.number(anchor[0]):
        return True
    return _anchor(logs[0].with_name(anchor[0])) == anchor
