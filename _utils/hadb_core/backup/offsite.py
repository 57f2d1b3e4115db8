"""The backup directory in a restic repository, and back. ``hadb-offsite.service`` runs this file, without Salt.

It only reads finished files on the share and takes no lock of backups, so a slow repository holds nothing up.
"""

from __future__ import annotations

import contextlib
import json
import shutil
import socket as network
import sys
import time
from collections.abc import Sequence
from pathlib import Path

from hadb_core import files
from hadb_core.backup import progress, records, recovery, restic, settings, share, timelines
from hadb_core.backup.health import Offsite
from hadb_core.backup.restic import Repository, Snapshot
from hadb_core.effects import turn
from hadb_core.errors import HadbError, Refused
from hadb_core.process import directly

LOCK = "/run/hadb-offsite.lock"
# restic reads in the order of names, and a timeline's record must not promise more than the binlogs that it has read.
# So the records go into the snapshot as copies that were made before, in a directory whose name begins so.
_RECORDS = "offsite-"
_INCOMPLETE = 3  # restic's exit code: a snapshot was saved, without some files
_DAY = 86400  # s


def last(directory: Path, filesystem: str) -> Offsite:
    """Return how the copies of a volume's backups have gone."""
    with contextlib.suppress(FileNotFoundError, ValueError, KeyError):
        said = records.read(_state(directory, filesystem))
        return Offsite(said["copied"], said["failure"])
    return Offsite()


def send(repository: Repository, able: recovery.Recovery) -> str:
    """Make a snapshot of the cluster's backups and binlogs, forget old ones, and return its id."""
    directory, filesystem = able.catalog.directory, able.volume.filesystem
    # A cluster that was rebuilt has nothing to send before its restore.
    if not able.current(filesystem):
        raise Refused(f"there is no backup of this database in {directory} yet", "`salt-run hadb.backup`")
    turn.take(Path(LOCK), within=0)
    began, state = time.time(), last(directory, filesystem)
    try:
        before = [one for one in repository.snapshots(create=True) if one.volume == filesystem]
        saved, state = _snapshot(repository, able), Offsite(began)
        # Pruning reads the repository's whole index, so once a day is enough.
        if before and before[-1].time // _DAY != began // _DAY:
            _expire(repository, filesystem)
        return saved
    except (HadbError, OSError) as error:
        state = state._replace(failure=error.reason if isinstance(error, Refused) else str(error))
        raise
    finally:
        records.write(_state(directory, filesystem), state._asdict())


def chosen(snapshots: Sequence[Snapshot], name: str, where: str) -> Snapshot:
    """Return the snapshot of an id, or the newest. Raises Refused where several volumes could be meant."""
    newest = list({one.volume: one for one in snapshots}.values())
    # Salt reads an id that has only digits as a number.
    found = [one for one in snapshots if name.zfill(len(one.id)).startswith(one.id)] if name else newest
    if len(found) == 1:
        return found[0]
    what = "snapshots of several volumes" if found else f"no snapshot {name or 'of this cluster'}"
    listed = " or ".join(f"snapshot={one.id} ({line(one)})" for one in newest)
    raise Refused(
        f"{where} has {what}",
        f"name one, such as {listed}"
        if newest
        else "check hadb:backup:offsite:repository and hadb:cluster_name",
    )


def fetch(repository: Repository, snapshot: Snapshot, directory: Path, tell: progress.Tell) -> list[str]:
    """Add to a backup directory what a snapshot has and it lacks; return the backups among that."""
    directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    there = [path.name for path in directory.iterdir() if timelines.STAMP.fullmatch(path.name)]
    tell(f"Fetching snapshot {snapshot.id} ({line(snapshot)}) to {directory}")
    with files.scratch(
        directory / f"{share.PARTIAL}fetch-{repository.cluster}-{network.gethostname()}"
    ) as draft:
        excluded = (f"--exclude=/{name}" for name in there)
        repository.run("restore", "--no-lock", snapshot.id, f"--target={draft}", *excluded)
        backups = [path for path in sorted(draft.iterdir()) if timelines.STAMP.fullmatch(path.name)]
        for path in backups:
            path.rename(directory / path.name)
        # Each byte of a binlog has its fixed place, so of two copies the longer has all.
        for path in sorted(draft.glob("log-*/*")):
            target = directory / path.relative_to(draft)
            target.parent.mkdir(mode=0o700, exist_ok=True)
            if not target.exists() or target.stat().st_size < path.stat().st_size:
                path.rename(target)
        for path in draft.glob(f"{_RECORDS}*/*"):
            if not (directory / path.name).exists():
                path.rename(directory / path.name)
    return [path.name for path in backups]


def line(snapshot: Snapshot) -> str:
    """Return a snapshot for people."""
    return f"{timelines.told(snapshot.time)}, volume {snapshot.volume[:8]}"


def _snapshot(repository: Repository, able: recovery.Recovery) -> str:
    directory, filesystem = able.catalog.directory, able.volume.filesystem
    # Other clusters may share the directory.
    ours = able.timelines_of(filesystem)
    backups = [name for name, one in able.catalog.backups.items() if one.timeline in ours]
    with files.scratch(directory / f"{_RECORDS}{filesystem[:8]}-{network.gethostname()}") as copies:
        for name in ours & able.catalog.archived.keys():
            shutil.copy(share.record_of(directory, name), copies)
        done = repository.run(
            "backup",
            "--quiet",
            "--json",
            f"--host={repository.cluster}",
            f"--tag={restic.TAG},{restic.VOLUME}{filesystem}",
            f"--exclude={directory.resolve()}/*",
            *(f"--exclude=!{directory.resolve()}/{name}" for name in sorted({*backups, *ours, copies.name})),
            ".",
            within=directory,
            answers=(0, _INCOMPLETE),
        )
    saved = str(json.loads(done.out.splitlines()[-1])["snapshot_id"])[:8]
    # Retention may have removed a backup meanwhile; a fetch must not take such a snapshot for the newest.
    if done.code or not all((directory / name).exists() for name in backups):
        repository.run("forget", saved)
        raise HadbError(
            f"the snapshot lacks files and was discarded: {restic.said(done.err) or 'a backup has expired'}"
        )
    return saved


def _expire(repository: Repository, filesystem: str) -> None:
    # Only the locks of processes that have ended.
    repository.run("unlock")
    repository.run(
        "forget",
        "--prune",
        f"--host={repository.cluster}",
        f"--tag={restic.TAG},{restic.VOLUME}{filesystem}",
        "--group-by=host",
        f"--keep-daily={repository.remote.keep_days + 1}",
    )


def _state(directory: Path, filesystem: str) -> Path:
    return directory / f"{_RECORDS}{filesystem}.json"


def main() -> None:
    """Copy the backups off the site if the database runs on this node."""
    site = settings.read()
    if not site.server():
        print("skipped: the database does not run on this node")
        return
    try:
        with restic.opened(site.cluster) as repository:
            saved = send(repository, recovery.of(directly, site.directory, site.datadir, note=False))
    except (HadbError, OSError) as error:
        sys.exit(str(error))
    print(f"snapshot {saved} is saved")


if __name__ == "__main__":
    main()
