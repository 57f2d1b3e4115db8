"""The daily chores in the restic repository, check and prune, and when each is due."""

from __future__ import annotations

import datetime
import re
import shutil
from collections.abc import Iterator, Sequence

from hadb_core.backup.remote import restic
from hadb_core.backup.remote.restic import Repository, Snapshot
from hadb_core.backup.remote.sending import Sender
from hadb_core.backup.store.health import Chore, Offsite
from hadb_core.errors import HadbError, reason

_DAY = 86400  # s
_RETRY = 6 * 3600  # s; each attempt reads much, and one that cannot delete adds to the repository
_SHARES = 30  # so many checks read all of the data
# restic says this of each file that it may not delete, and exits with 0 (cmd_forget.go, prune.go).
_NOT_REMOVED = "unable to remove"
# No snapshot can be made beside a prune, so it repacks in rounds, and binlogs leave between them.
_ROUND = 2 << 30  # bytes: six minutes down and up at 100 Mbit/s
_MOST_ROUNDS = 100
_REPACKED = re.compile(r"^to repack:.* / ([\d.]+) (B|KiB|MiB|GiB)$", re.MULTILINE)
_UNITS = {"B": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}


def is_due(chore: Chore, now: float) -> bool:
    """Return whether the timer's run does a chore."""
    is_retried = bool(chore.failure) and now - chore.tried >= _RETRY
    return chore.under_way or is_retried or chore.tried // _DAY != now // _DAY


def expired(snapshots: Sequence[Snapshot], keep_days: int) -> list[str]:
    """Return the ids of those of a volume's snapshots, given oldest first, that may go.

    The last one of the newest day stays, and of ``keep_days`` days before it that have any. Within these days so does
    one whose newest backup no later snapshot has: the backup directory has lost that, and perhaps its binlogs.
    """
    days: list[datetime.date] = []
    later_backups: set[str] = set()
    gone = []
    for one in reversed(snapshots):
        day = datetime.datetime.fromtimestamp(one.time).astimezone().date()
        is_last_of_day = day not in days
        if is_last_of_day:
            days.append(day)
        is_last_with_backup = bool(one.backups) and max(one.backups) not in later_backups
        if len(days) <= keep_days + 1 and (is_last_of_day or is_last_with_backup):
            later_backups |= one.backups
        else:
            gone.append(one.id)
    return gone


def states(
    repository: Repository, volume: str, state: Offsite, now: float, by_hand: bool, sender: Sender
) -> Iterator[Offsite]:
    """Do what is due, and yield the state to record before and after each chore.

    by_hand
        An operator has asked: check in any case, and try again what has failed.
    sender
        Keeps the binlogs leaving meanwhile.
    """
    if by_hand or is_due(state.check, now):
        yield state._replace(check=_begun(state.check))
        with sender.sending_binlogs():
            failure = _check(repository, state.check.passed)
        state = state._replace(check=_ended(state.check, now, failure))
        yield state
    if repository.remote.append_only:
        yield state._replace(prune=Chore())
    # In a damaged repository the old snapshots may be the whole ones.
    elif not state.check.failure and (is_due(state.prune, now) or (by_hand and state.prune.failure)):
        yield state._replace(prune=_begun(state.prune))
        yield state._replace(prune=_ended(state.prune, now, _prune(repository, volume, sender)))


def _begun(chore: Chore) -> Chore:
    return chore._replace(
        under_way=True, failure=chore.failure or ("it was interrupted" if chore.under_way else "")
    )


def _ended(chore: Chore, now: float, failure: str) -> Chore:
    return Chore(now, failure, chore.passed + (not failure))


def _check(repository: Repository, passed: int) -> str:
    """Return why a check fails. It reads the same share of the data until that has passed."""
    for left_by_a_killed_one in restic.CACHE.glob("restic-check-cache-*"):
        shutil.rmtree(left_by_a_killed_one)
    # A killed copy's lock stops no other copy, but would stop the prune of a host that may delete.
    repository.unlock()
    try:
        # Its lock would be exclusive, and stop the copies of other clusters.
        repository.run("check", "--no-lock", f"--read-data-subset={passed % _SHARES + 1}/{_SHARES}")
    except HadbError as error:
        return reason(error)
    return ""


def _prune(repository: Repository, volume: str, sender: Sender) -> str:
    """Return why expired snapshots, or their data, cannot be removed."""
    try:
        ours = [one for one in repository.snapshots() if one.volume == volume]
        if gone := expired(ours, repository.remote.keep_days):
            _delete(repository, "forget", *gone)
        for _ in range(_MOST_ROUNDS):
            with sender.sending_binlogs_afterwards():
                said = _delete(repository, "prune", f"--max-repack-size={_ROUND}")
            repacked = _REPACKED.search(said)
            # A round that meets its limit stays below that by less than one pack.
            if not repacked or float(repacked[1]) * _UNITS[repacked[2]] < _ROUND / 2:
                break
    except HadbError as error:
        return reason(error)
    return ""


def _delete(repository: Repository, *words: str) -> str:
    """Run a command that deletes, and return its output."""
    done = repository.run(*words)
    if _NOT_REMOVED in done.err:
        raise HadbError(
            f"restic {words[0]} cannot delete at {repository.remote.repository}: {restic.error_text(done.err)}"
        )
    return done.out
