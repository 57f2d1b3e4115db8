"""The backup directory in a restic repository. ``hadb-offsite.service`` runs this file, without Salt.

It only reads finished files on the share and takes no lock of backups, so a slow repository holds nothing up.
"""

from __future__ import annotations

import contextlib
import sys
import time
from collections.abc import Sequence
from pathlib import Path

from hadb_core.backup.remote import contents, known_repository, restic, sending, upkeep
from hadb_core.backup.remote.known_repository import Identity
from hadb_core.backup.remote.restic import Repository, Snapshot
from hadb_core.backup.routes import recovery
from hadb_core.backup.store import health, records, settings, timelines
from hadb_core.backup.store.health import Chore, Offsite
from hadb_core.effects import turn
from hadb_core.errors import HadbError, Refused, reason
from hadb_core.findings import Finding, runbook
from hadb_core.process import directly

LOCK = "/run/hadb-offsite.lock"


def last(directory: Path, filesystem: str) -> Offsite:
    """Return how the copies of a volume's backups have gone."""
    with contextlib.suppress(FileNotFoundError, ValueError, KeyError):
        said = records.read(_state(directory, filesystem))
        check, prune = Chore(*said.get("check", ())), Chore(*said.get("prune", ()))
        return Offsite(said["copied"], said["failure"], check, prune, said.get("lost", ""))
    return Offsite()


def send(
    repository: Repository, able: recovery.Recovery, *, by_hand: bool = False, is_new: bool = False
) -> str:
    """Make a snapshot of the cluster's backups and binlogs, do the chores of ``upkeep``, and return its id.

    is_new
        The operator gives up the earlier copies, if the repository does not have them.
    """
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
        found = repository.identity()
        snapshots = repository.snapshots() if found.id else []
        lost = loss(known_repository.read(able.site), found, state.copied, snapshots, filesystem)
        state = Offsite() if lost and is_new else state._replace(lost=lost)
        if state.lost:
            raise _refusal(health.of_loss(lost))
        known_repository.record(able.site, found if found.id else repository.create())
        # Before an upload that may take hours, or be killed.
        report(0, state.failure)
        sender = sending.Sender(repository, able, snapshots, report)
        saved = sender.send()
    except (HadbError, OSError) as error:
        report(0, reason(error))
        raise
    for chores in upkeep.states(repository, filesystem, state, began, by_hand, sender):
        state = state._replace(check=chores.check, prune=chores.prune)
        _record(directory, filesystem, state)
    if fault := health.of_chores(state):
        raise _refusal(fault, f"snapshot {saved} is saved, but ")
    return saved


def loss(
    known: Identity | None, found: Identity, copied: float, snapshots: Sequence[Snapshot], volume: str
) -> str:
    """Return why a volume's earlier copies are not in what was found; ``""`` where they are, or none is on record.

    copied
        When the last of them began. Up to release 1.3 nothing else was recorded.
    """
    if difference := known_repository.difference(known, found):
        return difference
    if not copied or any(one.volume == volume for one in snapshots):
        return ""
    there = f"no snapshot of volume {volume[:8]}" if found.id else "no repository"
    return f"{found.url} has {there}, but a copy was made at {timelines.format_time(copied)}"


def listed(repository: Repository, site: settings.Settings) -> tuple[Identity, list[Snapshot], list[str]]:
    """Return the repository, the cluster's snapshots, and a warning if it is not the one on record. Changes nothing."""
    found = repository.identity()
    difference = known_repository.difference(known_repository.read(site), found)
    if not found.id:
        if difference:
            raise _refusal(health.of_loss(difference))
        raise Refused(
            f"{found.url} has no repository",
            "check hadb:backup:offsite:repository. The first `salt-run hadb.offsite` makes one",
        )
    return found, repository.snapshots(), [difference] if difference else []


def chosen(snapshots: Sequence[Snapshot], name: str, where: str) -> Snapshot:
    """Return the snapshot of an id, or the newest. Raises Refused where several volumes could be meant."""
    newest = list({one.volume: one for one in snapshots}.values())
    # Salt reads an id that has only digits as a number.
    found = [one for one in snapshots if name.zfill(len(one.id)).startswith(one.id)] if name else newest
    if len(found) == 1:
        return found[0]
    what = "snapshots of several volumes" if found else f"no snapshot {name or 'of this cluster'}"
    choices = " or ".join(f"snapshot={one.id} ({line(one)})" for one in newest)
    raise Refused(
        f"{where} has {what}",
        f"name one, such as {choices}"
        if newest
        else "check hadb:backup:offsite:repository and hadb:cluster_name",
    )


def line(snapshot: Snapshot) -> str:
    """Return a snapshot for people."""
    return f"{timelines.format_time(snapshot.time)}, volume {snapshot.volume[:8]}"


def _refusal(fault: Finding, preface: str = "") -> Refused:
    return Refused(preface + fault.found, fault.remedy + runbook(fault.code))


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
