"""The backup directory: whether it can be used, and the backups, timelines and binlogs in it."""

from __future__ import annotations

import contextlib
import os
import threading
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

from hadb_core import files, mounts
from hadb_core.backup.store import binlog, manifest, records, timelines
from hadb_core.backup.store.timelines import Backup, Timeline
from hadb_core.errors import Refused

# How a directory begins that is being made or removed. MySQL finds its files in no hidden one.
PARTIAL = "partial-"
PATIENCE = 30  # s


class Archived(NamedTuple):
    """The archiver's word: all commits before ``through`` are in the archive, which ends at ``position``.

    omitted
        But for those that these settings kept out of the binlog; with each, when it was last in force.
    """

    through: float = 0.0
    position: binlog.Position = binlog.Position(0, 0)
    omitted: tuple[tuple[str, float], ...] = ()


@dataclass
class Catalog:
    """What a backup directory holds, of all clusters; ``unreadable`` says by name why something is skipped."""

    directory: Path
    backups: dict[str, Backup] = field(default_factory=dict)
    history: dict[str, Timeline] = field(default_factory=dict)
    archived: dict[str, Archived] = field(default_factory=dict)
    unreadable: dict[str, str] = field(default_factory=dict)

    def logs(self, timeline: str) -> list[Path]:
        """Return the archived binlogs of a timeline."""
        return [path for path in _entries(self.directory / timeline) if binlog.number(path.name)]


def catalog(directory: str | Path) -> Catalog:
    """Read a backup directory. Raises Refused where its share is not mounted, or hangs."""
    refuse_unmounted(str(directory))
    if not in_time(lambda: os.statvfs(directory), PATIENCE):
        raise Refused(
            f"{directory} has not answered for {PATIENCE} s", "check its file server and the network"
        )
    found = Catalog(Path(directory))
    for path in _entries(found.directory):
        try:
            _add(found, path)
        except (OSError, ValueError, KeyError) as error:
            found.unreadable[path.name] = str(error)
    return found


def backup_names(directory: Path) -> set[str]:
    """Return the names of the backups in a directory, without reading them."""
    return {path.name for path in _entries(directory) if timelines.STAMP.fullmatch(path.name)}


def record_of(directory: Path, timeline: str) -> Path:
    """Return the file of a timeline's history and :class:`Archived`."""
    # Beside its directory: the release of format 1 takes all that is in there for a binlog.
    return directory / f"timeline-{timeline}.json"


def record(directory: Path, timeline: str, history: timelines.History, archived: Archived) -> None:
    """Record how far a timeline is archived."""
    said = {"timeline": timeline, **archived._asdict(), "history": timelines.dumped(history)}
    records.write(record_of(directory, timeline), said)


def recorded(directory: Path, timeline: str) -> Archived:
    """Return what :func:`record` has written; nothing where it cannot be read."""
    with contextlib.suppress(FileNotFoundError, ValueError, KeyError):
        return _archived(records.read(record_of(directory, timeline)))
    return Archived()


def refuse_unmounted(directory: str) -> None:
    """Raise Refused where a share that belongs above a directory is not mounted."""
    fstab, mountinfo = files.read("/etc/fstab") or "", files.read(mounts.FILE) or ""
    if point := not_mounted(fstab, mountinfo, directory):
        raise Refused(
            f"{point} is not mounted, so the backup would fill this node's own disk", f"`mount {point}`"
        )


@contextlib.contextmanager
def errors_as_messages() -> Iterator[None]:
    """Raise the error of a full or failing disk as hadb's own, for which Salt prints no traceback."""
    try:
        yield
    except OSError as error:
        raise Refused(str(error), "check that filesystem with `df`, then run this again") from None


def in_time(act: Callable[[], object], seconds: float) -> bool:
    """Return whether something ends in time, even with an error. Nothing interrupts a call to a hung share."""

    def attempt() -> None:
        with contextlib.suppress(OSError):
            act()

    thread = threading.Thread(target=attempt, daemon=True)
    thread.start()
    thread.join(seconds)
    return not thread.is_alive()


def not_mounted(fstab: str, mountinfo: str, directory: str) -> str:
    """Return the first mount point that belongs above a directory and is not mounted, else ``""``.

    fstab, mountinfo
        The texts of ``/etc/fstab`` and ``/proc/self/mountinfo``.
    """
    fields = (line.split() for line in fstab.splitlines() if not line.lstrip().startswith("#"))
    points = {
        one[1].rstrip("/") for one in fields if len(one) > 1 and one[1] != "/" and one[1].startswith("/")
    }
    above = [point for point in points if f"{directory}/".startswith(f"{point}/")]
    table = mounts.parse(mountinfo)
    return next((point for point in sorted(above, key=len) if not mounts.at(table, point)), "")


def _add(found: Catalog, path: Path) -> None:
    if timelines.STAMP.fullmatch(path.name):
        backup = found.backups[path.name] = manifest.read(path)
        found.history.setdefault(backup.timeline, timelines.by_name(backup.timeline))
        found.history.update(timelines.loaded(backup.about.get("history", ())))
    elif timelines.NAME.fullmatch(path.name):
        found.history.setdefault(path.name, timelines.by_name(path.name))
    elif path.match("timeline-*.json"):
        said = records.read(path)
        found.history.update(timelines.loaded(said["history"]))
        found.archived[said["timeline"]] = _archived(said)


def _archived(said: dict[str, Any]) -> Archived:
    omitted = tuple((setting, seen) for setting, seen in said.get("omitted", ()))
    return Archived(said["through"], binlog.Position(*said["position"]), omitted)


def _entries(folder: Path) -> list[Path]:
    try:
        return sorted(folder.iterdir())
    except FileNotFoundError:
        return []
