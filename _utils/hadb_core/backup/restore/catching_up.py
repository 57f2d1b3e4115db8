"""Following what clients commit while a restore to the present is being prepared."""

from __future__ import annotations

import math
import time
from collections.abc import Callable

from hadb_core.backup.routes.recovery import Recovery
from hadb_core.backup.routes.route import Route
from hadb_core.backup.save import archive
from hadb_core.backup.store import binlog, continuity, instance, progress, share, timelines
from hadb_core.errors import HadbError, Refused
from hadb_core.process import RunAll

_FUTILE_ROUNDS = 5
_STOP_EVENT, _MYSQL_HEADER = 23, 512  # bytes; the second stands before an encrypted binlog


def is_needed(able: Recovery, route: Route, until: float | str | None) -> bool:
    """Return whether clients may still add commits that belong to a route."""
    is_on_volume = bool(able.instance and able.instance.timeline.name == route.timeline)
    return is_on_volume and isinstance(until, float | int) and until > route.through and not route.stops_early


def further(run_all: RunAll, able: Recovery, route: Route, until: float, *, is_down: bool = False) -> Route:
    """Return a route that goes on from another to the last commit, with only the new segments.

    is_down
        The server is stopped. The share may hang, so it is then only used for a binlog that has just been purged.
    """
    here = instance.look(able.instance.volume, able.catalog, note=False) if able.instance else None
    if not here or here.timeline.name != route.timeline or not route.end:
        raise HadbError("the database has moved, or its binlog was reset; nothing was restored")
    directory = able.catalog.directory
    if is_encrypted(here):
        if is_down:
            return _unchanged(here, route)
        archive.Archiver(run_all, directory, able.site.socket).catch_up(here)
    is_on_volume = any(binlog.number(path.name) == route.end.number for path in here.logs)
    archived = share.Catalog(here.volume.datadir / "no archive" if is_down and is_on_volume else directory)
    leg = timelines.Leg(route.timeline, route.end, None)
    more = continuity.Logs(archived, here).follow(leg, until, resumes=True)
    if more.hole:
        raise Refused(f"the last commits cannot be replayed: {more.hole}", "restore again")
    route = route._replace(unrepeatable=tuple(more.unrepeatable))
    return route._replace(
        segments=more.segments, end=more.end, through=max(more.through, min(until, here.at))
    )


def is_encrypted(here: instance.Instance) -> bool:
    """Return whether only the running server can read an instance's last commits."""
    return bool(here.logs) and binlog.is_encrypted(here.logs[-1])


def close_in(one_round: Callable[[], object], short: float, tolerable: float, tell: progress.Tell) -> float:
    """Catch up in rounds, until one is ``short``, or ``tolerable`` and no shorter than the last; return 0 then.

    Where clients are faster, return the seconds of the last round.
    """
    shortest, futile = math.inf, 0
    while futile < _FUTILE_ROUNDS:
        began = time.monotonic()
        one_round()
        took = time.monotonic() - began
        futile = 0 if took < 0.9 * shortest else futile + 1
        if took <= (tolerable if futile else short):
            return 0
        shortest = min(shortest, took)
        tell(f"Replaying the commits of the last {took:.0f} s")
    return took


def _unchanged(here: instance.Instance, route: Route) -> Route:
    """Return a route to which a stopped server's encrypted binlog adds nothing, as only its length can show."""
    last = here.logs[-1]
    length = last.stat().st_size - (0 if binlog.head(last) else _MYSQL_HEADER)
    if not route.end or route.end < (binlog.number(last.name), length - _STOP_EVENT):
        raise Refused(
            f"{last} is encrypted and has grown since it was last read; nothing was restored",
            "restore again",
        )
    return route._replace(segments=[], unrepeatable=(), through=here.at)
