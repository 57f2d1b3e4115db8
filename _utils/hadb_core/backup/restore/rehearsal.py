"""The rehearsal that follows a backup: a copy of the one before is brought up to it, by the archive alone.

A restore replays just these binlogs for a moment between the two, and night by night each one gets its turn. The new
backup would prove nothing: hardly a commit follows it yet.
"""

from __future__ import annotations

import time

from hadb_core import files
from hadb_core.backup.restore import staging
from hadb_core.backup.routes.recovery import Recovery
from hadb_core.backup.routes.route import Route
from hadb_core.backup.save import making
from hadb_core.backup.servers import replay, trial
from hadb_core.backup.store import binlog, health, instance, progress, rehearsals, room, share
from hadb_core.backup.store.rehearsals import Rehearsal
from hadb_core.backup.store.settings import Settings
from hadb_core.backup.store.timelines import Backup
from hadb_core.errors import HadbError, reason
from hadb_core.process import RunAll

LONGEST = 1800
"""Seconds of replay. A restore or a planned move is refused meanwhile, as during the backup."""


def rehearse(run_all: RunAll, site: Settings, volume: instance.Volume, name: str, tell: progress.Tell) -> str:
    """Replay the archive up to a new backup, record how that ended, and return it for people.

    Raises no error of its own, because the backup is good whatever comes of this.
    """
    try:
        # Without the instance: the archive is what is left when the volume is lost.
        return _rehearse(run_all, Recovery(share.catalog(site.directory), site, volume, None), name, tell)
    except (HadbError, OSError) as error:
        return f"not recorded: {reason(error)}"


def _rehearse(run_all: RunAll, able: Recovery, name: str, tell: progress.Tell) -> str:
    directory, filesystem = able.catalog.directory, able.volume.filesystem
    new, before = able.catalog.backups.get(name), rehearsals.last(directory, filesystem)
    if not new or not new.position:
        return "nothing replayed: the backup has no place in the binlog"
    # The status reports an archive that lags, and the next rehearsal makes up for this one.
    if able.catalog.archived.get(new.timeline, share.Archived()).position < new.position:
        return "nothing replayed: the archive has not reached this backup yet"
    bases = able.leading_to(new)
    # What has failed, or was interrupted, is tried again for as long as its backup is kept.
    base = next((one for one in bases if one.name == before.start), bases[0] if bases else None)
    outcome, said = Rehearsal(before.proven, name), "nothing replayed: no earlier backup leads to this one"
    if base:
        spare = room.Disk(directory).spare()
        try:
            is_proof, said = _try(run_all, able, base, new, tell)
        except room.Full as full:
            # That says nothing of the archive, for better or worse.
            failure = before.failure if before.start == base.name else ""
            outcome = Rehearsal(before.proven, base.name, failure, spare + full.lacking)
            said = f"given up: {full}"
        except (HadbError, OSError) as error:
            # The node that has the database now removes what this one has on the share.
            if not able.site.server():
                return "given up: the database has stopped or moved"
            why = error.without_values if isinstance(error, replay.Failed) else reason(error)
            outcome = Rehearsal(before.proven, base.name, why)
            said = str(health.of_rehearsal(outcome, rehearsals.path(directory, filesystem)))
        else:
            outcome = outcome._replace(proven=time.time()) if is_proof else outcome
    rehearsals.record(directory, filesystem, outcome)
    return said


def _try(run_all: RunAll, able: Recovery, base: Backup, new: Backup, tell: progress.Tell) -> tuple[bool, str]:
    """Return whether commits have replayed, and the same for people. Raises what a restore would."""
    tell(f"Rehearsing a recovery from backup {base.name}")
    began, route = time.monotonic(), able.between(base, new)
    first = _through_first_commit(route)
    if not first:
        return False, f"nothing replayed: no commit since backup {base.name}"
    size = sum(one.end - one.start for one in route.segments)
    try:
        _replay(run_all, able, route, tell)
        done = f"{size >> 20} MiB of archived binlogs"
    except replay.OutOfTime as stop:
        if stop.done < first:
            return False, f"nothing replayed within {LONGEST} s on backup {base.name}"
        done = f"at its time limit, {stop.done >> 20} of {size >> 20} MiB of archived binlogs"
    return True, f"replayed {done} on backup {base.name}, in {time.monotonic() - began:.0f} s"


def _replay(run_all: RunAll, able: Recovery, route: Route, tell: progress.Tell) -> None:
    directory, config = able.catalog.directory, able.site.config
    # In the place of a backup's draft, where the next backup removes what a killed run has left.
    with files.scratch(making.draft_in(directory, able.volume.filesystem)) as place:
        copy = room.Disk(place, health.MORE_ROOM)
        copy.require(staging.size_of(directory, route, config))
        backup = directory / route.backup.name
        with staging.replayed(run_all, backup, route, copy, config, tell, within=LONGEST):
            # Nobody needs the pages that a shutdown would write.
            trial.discard()


def _through_first_commit(route: Route) -> int:
    """Return how many bytes of a route's binlogs lead through its first commit; 0 where it has none."""
    passed = 0
    for path, start, end in route.segments:
        commit = next(binlog.commits(path, start), None)
        if commit and commit.end <= end:
            return passed + commit.end - start
        passed += end - start
    return 0
