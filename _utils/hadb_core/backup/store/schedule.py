"""When a backup that the timer has missed is made up. Pure."""

from __future__ import annotations

import datetime
from collections.abc import Iterable
from typing import NamedTuple

GRACE = 600
"""Seconds that the timer gets for its own backup, and a server that has just started for its clients."""
_FIRST_PAUSE, _LONGEST_PAUSE = 900, 8 * 3600  # s after a failure


class Attempt(NamedTuple):
    """When the last backup ended, and how many have failed in a row."""

    ended: float = 0.0
    failures: int = 0


def last_planned(at: str, now: float) -> float:
    """Return when it last was ``02:30`` on this node. On the day that lacks this time, that is an hour later."""
    today, time = datetime.datetime.fromtimestamp(now).date(), datetime.time.fromisoformat(at)
    moments = (datetime.datetime.combine(today - datetime.timedelta(days), time) for days in range(3))
    return next(moment.timestamp() for moment in moments if moment.timestamp() <= now)


def is_missed(at: str, now: float, made: Iterable[float], attempt: Attempt) -> bool:
    """Return whether it is time to make up for the last planned backup.

    made
        The times of the volume's backups.

    Times in the future are of a clock that was wrong, and count for nothing.
    """
    planned = last_planned(at, now)
    # One success a day is enough, also if its backup has vanished: more would only fill the share.
    successes = [*made, *([] if attempt.failures else [attempt.ended])]
    if now < planned + GRACE or any(planned <= moment <= now for moment in successes):
        return False
    pause = min(_FIRST_PAUSE << max(0, attempt.failures - 1), _LONGEST_PAUSE)
    return not (attempt.failures and attempt.ended <= now < attempt.ended + pause)
