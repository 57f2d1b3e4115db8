"""The daily chores in the restic repository, check and prune, and when each is due."""

from __future__ import annotations

import shutil
from collections.abc import Iterator

from hadb_core.backup import restic
from hadb_core.backup.health import Chore, Offsite
from hadb_core.backup.restic import Repository
from hadb_core.errors import HadbError, reason

_DAY = 86400  # s
_RETRY = 6 * 3600  # s; each attempt reads much, and one that cannot delete adds to the repository
_SHARES = 30  # so many checks read all of the data
# restic says this of each file that it may not delete, and exits with 0 (cmd_forget.go, prune.go).
_NOT_REMOVED = "unable to remove"


def is_due(chore: Chore, now: float) -> bool:
    """Return whether the timer's run does a chore."""
    is_retried = bool(chore.failure) and now - chore.tried >= _RETRY
    return chore.under_way or is_retried or chore.tried // _DAY != now // _DAY


def states(
    repository: Repository, volume: str, state: Offsite, now: float, by_hand: bool
) -> Iterator[Offsite]:
    """Do what is due, and yield the state to record before and after each chore.

    by_hand
        An operator has asked: check in any case, and try again what has failed.
    """
    if by_hand or is_due(state.check, now):
        yield state._replace(check=_begun(state.check))
        state = state._replace(check=_ended(state.check, now, _check(repository, state.check.passed)))
        yield state
    if repository.remote.append_only:
        yield state._replace(prune=Chore())
    # In a damaged repository the old snapshots may be the whole ones.
    elif not state.check.failure and (is_due(state.prune, now) or (by_hand and state.prune.failure)):
        yield state._replace(prune=_begun(state.prune))
        yield state._replace(prune=_ended(state.prune, now, _prune(repository, volume)))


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
    try:
        # Its lock would be exclusive, and stop the copies of other clusters.
        repository.run("check", "--no-lock", f"--read-data-subset={passed % _SHARES + 1}/{_SHARES}")
    except HadbError as error:
        return reason(error)
    return ""


def _prune(repository: Repository, volume: str) -> str:
    """Return why expired snapshots, or their data, cannot be removed."""
    keep = ("--group-by=host", f"--keep-daily={repository.remote.keep_days + 1}")
    try:
        # Not `forget --prune`, which prunes only if it has forgotten something itself.
        for words in (("forget", *repository.of_volume(volume), *keep), ("prune",)):
            if _NOT_REMOVED in (complaints := repository.run(*words).err):
                return f"restic {words[0]} cannot delete at {repository.remote.repository}: {restic.said(complaints)}"
    except HadbError as error:
        return reason(error)
    return ""
