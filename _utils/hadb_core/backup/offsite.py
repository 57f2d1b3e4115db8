"""The backup directory in a restic repository. ``hadb-offsite.service`` runs this file, without Salt.

It only reads finished files on the share and takes no lock of backups, so a slow repository holds nothing up.
"""

from __future__ import annotations

import contextlib
import sys
import time
from collections.abc import Sequence
from pathlib import Path

from hadb_core.backup import contents, health, records, recovery, restic, sending, settings, timelines, upkeep
from hadb_core.backup.health import Chore, Offsite
from hadb_core.backup.restic import Repository, Snapshot
from hadb_core.effects import turn
from hadb_core.errors import HadbError, Refused, reason
from hadb_core.findings import runbook
from hadb_core.process import directly

LOCK = "/run/hadb-offsite.lock"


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
    # A cluster that was rebuilt has nothing to send before its restore, and no failure to record.
    contents.backups(able)
    turn.take(Path(LOCK), within=0)
    began, state = time.time(), last(directory, filesystem)

    def report(copied: float, failure: str) -> None:
        nonlocal state
        state = state._replace(copied=copied or state.copied, failure=failure)
        _record(directory, filesystem, state)

    try:
        snapshots = repository.create(is_expected=bool(state.copied) and not state.failure and not by_hand)
        sender = sending.Sender(repository, able, snapshots, report)
        saved = sender.send()
    except (HadbError, OSError) as error:
        report(0, reason(error))
        raise
    for chores in upkeep.states(repository, filesystem, state, began, by_hand, sender):
        state = state._replace(check=chores.check, prune=chores.prune)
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


def _record(directory: Path, filesystem: str, state: Offsite) -> None:
    records.write(_state(directory, filesystem), state._asdict())


def _state(directory: Path, filesystem: str) -> Path:
    return directory / f"{contents.RECORDS}{filesystem}.json"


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
