"""A working copy of a backup, checked and served, while the live database is left alone."""

from __future__ import annotations

import contextlib
import io
import math
import os
import shutil
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from hadb_core import files
from hadb_core.backup.routes.route import Route
from hadb_core.backup.servers import memory, trial
from hadb_core.backup.servers.replay import Replay
from hadb_core.backup.store import manifest, progress, room
from hadb_core.backup.store.timelines import Backup
from hadb_core.database import db_config, db_datadir, db_facts, db_pending
from hadb_core.errors import Refused
from hadb_core.process import RunAll

GROW_VOLUME = (
    "remove the old data that `salt-run hadb.backup test=True` lists, "
    "or `salt-run state.orchestrate hadb.orch.grow`"
)
GROW = f"{GROW_VOLUME}, or restore single databases"
FREE_SPACE = "free space there for a working copy"
_CHUNK = 8 << 20


def refuse_unfit(backup: Backup, installed: str) -> None:
    """Raise Refused where the server that says ``installed`` of its version cannot open a backup."""
    made = backup.about["server"]
    if db_facts.flavour(made) != db_facts.flavour(installed) or db_facts.series(made) > db_facts.series(
        installed
    ):
        raise Refused(
            f"backup {backup.name} is of server {made}, and this node has {installed}",
            "install that series on both nodes, or name an older backup",
        )


def refuse_scattered(config: str, datadir: Path) -> None:
    """Raise Refused where the data directory is not all of the instance."""
    said: Mapping[str, str] = db_config.of_server(files.text(config))
    for name in trial.PLACES:
        if (datadir / said.get(name, "")).resolve() != datadir.resolve():
            raise Refused(
                f"{name} is {said[name]}, and a restore replaces only {datadir}",
                f"take hadb:database:settings:{name} out for the restore, or restore single databases",
            )


def redo_size(config: str) -> int:
    """Return the bytes of the server's redo log."""
    said: Mapping[str, str] = db_config.of_server(files.text(config))
    return int(
        db_pending.plain(said.get("innodb_redo_log_capacity") or said.get("innodb_log_file_size", "100M"))
    )


def size_of(directory: Path, route: Route, config: str) -> int:
    """Return about how many bytes a copy has at the end of a route; the replay stops before a disk is full."""
    size = room.length(directory / route.backup.name)
    # Most of a busy day's binlogs changes rows in place.
    return size + min(sum(one.end - one.start for one in route.segments), size) + redo_size(config)


def discard(datadir: str | Path) -> None:
    """Remove what a killed restore has left: the trial server, and its copy on the volume."""
    trial.discard()
    shutil.rmtree(db_datadir.partial_of(str(datadir)), ignore_errors=True)


@contextlib.contextmanager
def opened(
    run_all: RunAll,
    backup: Path,
    copy: room.Disk,
    config: str,
    tell: progress.Tell,
    *,
    to_replay: bool = False,
    options: Sequence[str] = (),
) -> Iterator[None]:
    """Copy a backup into an empty directory, check the copy, and run the trial server from it.

    to_replay
        With the memory that the node can spare, and the real server's redo log.
    options
        Further ones for the server.

    Raises ``manifest.Damaged`` where the backup is.
    """
    meter = progress.Meter(tell, "Copying", room.length(backup))
    found = manifest.checksums(copy.path, _copied(str(backup), copy, meter))
    tell("Verifying the copy and starting a server from it")
    has_checksums = manifest.verify(copy.path, found)
    (copy.path / manifest.NAME).unlink()
    copy.require(redo_size(config) if to_replay else 0)
    with trial.serving(run_all, copy.path, config, memory.buffer_pool(config) if to_replay else 0, options):
        if not has_checksums:
            trial.check(run_all)
        yield


@contextlib.contextmanager
def replayed(
    run_all: RunAll,
    backup: Path,
    route: Route,
    copy: room.Disk,
    config: str,
    tell: progress.Tell,
    options: Sequence[str] = (),
    within: float = math.inf,
) -> Iterator[Replay]:
    """Do what :func:`opened` does, and bring the copy to the end of a route ``within`` so many seconds."""
    with opened(run_all, backup, copy, config, tell, to_replay=True, options=options):
        replay = Replay(run_all, copy, backup.parent / route.timeline, tell, route.backup)
        replay.apply(route.segments, within)
        yield replay


def _copied(backup: str, disk: room.Disk, meter: progress.Meter, below: str = "") -> Iterator[str]:
    """Copy a directory of a backup, and yield the name of each file as soon as it is whole."""
    with os.scandir(f"{backup}/{below}") as listing:
        entries = sorted((below + entry.name, entry.is_dir()) for entry in listing)
    for name, is_directory in entries:
        if is_directory:
            (disk.path / name).mkdir(mode=0o700)
            yield from _copied(backup, disk, meter, f"{name}/")
        else:
            _copy(f"{backup}/{name}", f"{disk.path}/{name}", disk, meter)
            yield name


def _copy(source: str, target: str, disk: room.Disk, meter: progress.Meter) -> None:
    with io.FileIO(source) as reader, io.FileIO(target, "w") as writer:
        os.fchmod(writer.fileno(), 0o660)
        while count := os.sendfile(writer.fileno(), reader.fileno(), None, _CHUNK):
            meter.add(count)
            disk.require()
