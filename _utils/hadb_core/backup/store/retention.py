"""Which backups and binlogs may go. Pure.

The kept range runs from the oldest backup that is to be kept until now. Whatever a restore to a moment in it
needs stays, also on a timeline that a restore has abandoned. Another volume's files are never touched.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterable, Sequence
from typing import NamedTuple

from hadb_core.backup.store import timelines
from hadb_core.backup.store.timelines import Backup, History


class Expired(NamedTuple):
    """The backups that may go, and for each timeline the number below which its binlogs may."""

    backups: list[str]
    logs: dict[str, float]


def expired(
    history: History,
    backups: Iterable[Backup],
    filesystem: str,
    keep: int,
    since: float,
    doubtful: Collection[str] = (),
) -> Expired:
    """Return what a volume does not need for its ``keep`` newest backups, nor for any moment from ``since`` on.

    doubtful
        The names of backups that cannot take the place of an older one.
    """
    every = sorted(backups, key=lambda one: one.copied)
    own = [one for one in every if one.filesystem == filesystem]
    good = [one for one in every if one.name not in doubtful]
    newest = [one for one in good if one.filesystem == filesystem][-keep:]
    start = min([since, *(one.copied for one in newest or own)])
    kept = {one.name for one in own if one.copied >= start}
    lines = timelines.seen(history, filesystem, math.inf)
    for timeline in lines:
        bases = timelines.bases(history, every, timeline, max(start, timeline.began))
        # Where no good backup leads to the first moment, a doubtful one still has most of the databases.
        kept.update(one.name for one in ([one for one in bases if one.name not in doubtful] or bases)[:1])
        if timeline.began <= start:
            break
    logs = {timeline.name: math.inf for timeline in lines}
    for timeline in lines:
        for leg in (
            leg for one in every if one.name in kept for leg in timelines.legs(history, one, timeline)
        ):
            if leg.timeline in logs:
                logs[leg.timeline] = min(logs[leg.timeline], leg.start.number)
    return Expired([one.name for one in own if one.name not in kept], logs)


def still_to_pile_up(
    keep: int, keep_days: int, made: Sequence[tuple[float, int]], archive: int, now: float
) -> int:
    """Return the bytes that a backup a day and the binlogs will add before as much expires as comes.

    made, archive
        Time and size of each backup, the oldest first; and the size of the archived binlogs.
    """
    kept = max(keep - 1, keep_days)
    if not made or (days := max(0, now - made[0][0]) / 86400) >= kept:
        return 0
    return (kept - int(days)) * made[-1][1] + int(archive * (kept / max(1, days) - 1))
