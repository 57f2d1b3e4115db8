"""The backup directory in a restic repository. ``hadb-offsite.service`` runs this file, without Salt.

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
from hadb_core.backup import health, records, recovery, restic, settings, share, timelines, upkeep
from hadb_core.backup.health import Chore, Offsite
from hadb_core.backup.restic import Repository, Snapshot
from hadb_core.effects import turn
from hadb_core.errors import HadbError, Refused, reason
from hadb_core.findings import runbook
from hadb_core.process import directly

LOCK = "/run/hadb-offsite.lock"
# restic reads in the order of names, and a timeline's record must not promise more than the binlogs that it has read.
# So the records go into the snapshot as copies that were made before, in a directory whose name begins so.
RECORDS = "offsite-"
_INCOMPLETE = 3  # restic's exit code: a snapshot was saved, without some files


class _Incomplete(HadbError):
    """A snapshot may lack files."""


def last(directory: Path, filesystem: str) -> Offsite:
    """Return how the copies of a volume's backups have gone."""
    with contextlib.suppress(FileNotFoundError, ValueError, KeyError):
        said = records.read(_state(directory, filesystem))
        return Offsite(
            said["copied"], said["failure"], Chore(*said.get("check", ())), Chore(*said.get("prune", ()))
        )
    return Offsite()


def send(repository: Repository, able: recovery.Recovery, *, by_hand: bool = False) -> str:
    """Make a snapshot of the cluster's backups and binlogs, do the chores of ``upkeep``, and return its id."""
    directory, filesystem = able.catalog.directory, able.volume.filesystem
    # A cluster that was rebuilt has nothing to send before its restore.
    if not able.current(filesystem):
        raise Refused(f"there is no backup of this database in {directory} yet", "`salt-run hadb.backup`")
    turn.take(Path(LOCK), within=0)
    began, state = time.time(), last(directory, filesystem)
    try:
        repository.create()
        # Only the locks of processes that have ended. If that fails and a lock matters, the snapshot says so.
        with contextlib.suppress(HadbError):
            repository.run("unlock")
        try:
            saved = _snapshot(repository, able)
        except _Incomplete:
            # restic reports the same for files that it has stored again after a repair (archiver.go).
            saved = _snapshot(repository, able)
    except (HadbError, OSError) as error:
        _record(directory, filesystem, state._replace(failure=reason(error)))
        raise
    copied = state = state._replace(copied=began, failure="")
    _record(directory, filesystem, copied)
    for state in upkeep.states(repository, filesystem, copied, began, by_hand):
        _record(directory, filesystem, state)
    if fault := health.of_chores(state):
        raise Refused(f"snapshot {saved} is saved, but {fault.found}", fault.remedy + runbook(fault.code))
    return saved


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


def line(snapshot: Snapshot) -> str:
    """Return a snapshot for people."""
    return f"{timelines.told(snapshot.time)}, volume {snapshot.volume[:8]}"


def _snapshot(repository: Repository, able: recovery.Recovery) -> str:
    directory, filesystem = able.catalog.directory, able.volume.filesystem
    # Other clusters may share the directory.
    ours = able.timelines_of(filesystem)
    backups = [name for name, one in able.catalog.backups.items() if one.timeline in ours]
    with files.scratch(directory / f"{RECORDS}{filesystem[:8]}-{network.gethostname()}") as copies:
        for name in ours & able.catalog.archived.keys():
            shutil.copy(share.record_of(directory, name), copies)
        done = repository.run(
            "backup",
            "--quiet",
            "--json",
            *repository.of_volume(filesystem),
            f"--exclude={directory.resolve()}/*",
            *(f"--exclude=!{directory.resolve()}/{name}" for name in sorted({*backups, *ours, copies.name})),
            ".",
            within=directory,
            answers=(0, _INCOMPLETE),
        )
    saved = str(json.loads(done.out.splitlines()[-1])["snapshot_id"])[:8]
    # Retention may have removed a backup meanwhile; a fetch must not take such a snapshot for the newest.
    if done.code or not all((directory / name).exists() for name in backups):
        if not repository.remote.append_only:
            repository.run("forget", saved)
        raise _Incomplete(f"the snapshot lacks files: {restic.said(done.err) or 'a backup has expired'}")
    return saved


def _record(directory: Path, filesystem: str, state: Offsite) -> None:
    records.write(_state(directory, filesystem), state._asdict())


def _state(directory: Path, filesystem: str) -> Path:
    return directory / f"{RECORDS}{filesystem}.json"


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
