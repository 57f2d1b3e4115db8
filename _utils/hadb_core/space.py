"""When a filesystem will be full, from a record of its sizes. Pure.

Growth counts only if it has shown three times in a row, from day to day or from week to week. That leaves out what
happens once, such as an import or a restore, and what comes and goes, such as binlogs and backups.
"""

from __future__ import annotations

import itertools
import statistics
from collections.abc import Mapping, Sequence
from typing import NamedTuple

HOUR, DAY = 3600, 86400
_WARNED = 7  # days ahead
# Weeks see the growth that pauses at weekends.
_PERIODS = (DAY, 7 * DAY)
_COMPARED = 4  # periods
# Samples that only the weeks need are thinned out.
_HOURLY, _THINNED, _KEPT = (_COMPARED + 1) * DAY, 6 * HOUR, _COMPARED * max(_PERIODS) + DAY
_LONGEST_GAP = 6 * HOUR
_NOTABLE = 5  # a part is named if it has a fifth of the growth of the fastest

Series = Sequence[tuple[float, float]]
"""Times and bytes, the oldest first."""


class Sample(NamedTuple):
    """A filesystem at one moment, in bytes.

    due
        What retention will still let pile up; if negative, what gives way when room is short.
    parts, tables
        What uses the space, by kind; and the largest tables by name.
    """

    at: float
    used: int
    free: int
    due: int
    parts: Mapping[str, int]
    tables: Mapping[str, int]


class Forecast(NamedTuple):
    """Bytes a day, and when nothing will be free; ``None`` where nothing grows."""

    growth: float
    full_at: float | None


def is_due(record: Sequence[Sample], now: float) -> bool:
    """Return whether it is time for the next sample."""
    return not record or not 0 <= now - record[-1].at < HOUR


def extended(record: Sequence[Sample], new: Sample) -> list[Sample]:
    """Return a record with one more sample, and without those that no forecast needs any more.

    After a step of the clock or a pause, the record is moved up to the new sample. What has grown meanwhile is then
    one jump.
    """
    gap = new.at - record[-1].at if record else 0
    moved = record if 0 <= gap <= _LONGEST_GAP else [one._replace(at=one.at + gap - HOUR) for one in record]
    old = {one.at // _THINNED: one for one in reversed(moved) if _HOURLY < new.at - one.at <= _KEPT}
    return [*reversed(old.values()), *(one for one in moved if new.at - one.at <= _HOURLY), new]


def with_present(record: Sequence[Sample], now: float, used: int, free: int) -> list[Sample]:
    """Return a record that is not empty with the space of this moment, which costs no walk over the files."""
    return extended(record, record[-1]._replace(at=now, used=used, free=free))


def forecast(record: Sequence[Sample]) -> Forecast | None:
    """Return the forecast as of the last sample; ``None`` where the record is too short."""
    if not record:
        return None
    last = record[-1]
    # Where the backups that are to be kept do not fit, their piling up is what fills the share.
    fits = last.due < last.free
    series = [(one.at, one.used + one.due * fits) for one in record]
    if (rate := _growth(series)) is None:
        return None
    if not rate:
        return Forecast(0, None)
    room = max(0, last.used + last.free - _peak(series))
    return Forecast(rate, last.at + room / rate * DAY)


def recent_growth(record: Sequence[Sample], table: str, size: int, now: float) -> float | None:
    """Return the bytes a day by which a table has come to its size in about the last day, also in a burst.

    It is ``None`` unless the table was among the largest an hour ago or earlier.
    """
    earlier = [(now - at, before) for at, before in _of_table(record, table) if now - at >= HOUR]
    if not earlier:
        return None
    age, before = min(earlier, key=lambda one: abs(one[0] - DAY))
    return max(0, size - before) / age * DAY


def warning(place: str, record: Sequence[Sample], ahead: Forecast | None) -> str:
    """Return when a filesystem will be full, and what grows; ``""`` unless that is within a week."""
    if not ahead or ahead.full_at is None or (days := (ahead.full_at - record[-1].at) / DAY) > _WARNED:
        return ""
    when = f"in about {days:.0f} days" if days >= 2 else "within two days"
    found = f"{place} will be full {when}: it has {amount(record[-1].free)} free"
    found += f" and grows by {amount(ahead.growth)} a day"
    for words, fastest in (("What grows", _growing(record)), ("Of the tables", _growing_tables(record))):
        if fastest:
            found += f". {words}: " + ", ".join(f"{name} ({amount(rate)})" for name, rate in fastest[:3])
    return found


def gauges(place: str, ahead: Forecast | None) -> dict[str, tuple[float | None, str]]:
    """Return the metrics of the ``volume`` or the ``share``."""
    return {
        f"{place}_full_timestamp_seconds": (
            ahead.full_at if ahead else None,
            f"When the {place} will be full; absent while it does not grow.",
        ),
        f"{place}_growth_bytes_per_day": (
            ahead.growth if ahead else None,
            f"The lasting growth of the {place}; absent during the first four days.",
        ),
    }


def amount(size: float) -> str:
    """Return bytes for a message."""
    unit, name = next((one for one in ((1 << 30, "GiB"), (1 << 20, "MiB")) if size >= one[0]), (1024, "KiB"))
    return f"{size / unit:.1f} {name}"


def _growth(series: Series) -> float | None:
    """Return the bytes a day by which something keeps growing; ``None`` where the series is too short to tell."""
    rates = []
    for period in _PERIODS:
        if periods := _last_periods(series, period):
            middles = [[statistics.median(column) for column in zip(*one, strict=True)] for one in periods]
            steps = itertools.pairwise(middles)
            rates.append(min((size - before) / (at - then) for (at, size), (then, before) in steps))
    return max(0.0, *rates) * DAY if rates else None


def _growing(record: Sequence[Sample]) -> list[tuple[str, float]]:
    """Return the kinds of files that grow notably, with their bytes a day, the fastest first."""
    return _fastest(
        {name: _growth([(one.at, one.parts.get(name, 0)) for one in record]) for name in record[-1].parts}
    )


def _growing_tables(record: Sequence[Sample]) -> list[tuple[str, float]]:
    """Return the same for tables."""
    return _fastest({name: _growth(_of_table(record, name)) for name in record[-1].tables})


def _of_table(record: Sequence[Sample], name: str) -> Series:
    return [(one.at, one.tables[name]) for one in record if name in one.tables]


def _last_periods(series: Series, period: int) -> list[Series]:
    """Return the samples of each period that is compared, the newest first; nothing unless all are covered."""
    if not series or series[-1][0] - series[0][0] < _COMPARED * period - HOUR:
        return []
    periods: list[list[tuple[float, float]]] = [[] for _ in range(_COMPARED)]
    for at, size in series:
        if 0 <= (age := int((series[-1][0] - at) // period)) < _COMPARED:
            periods[age].append((at, size))
    return [*periods] if all(periods) else []


def _peak(series: Series) -> float:
    """Return the top of today's saw-tooth, which is what has to fit. Room that was just made counts at once."""
    days = [[size for _, size in day] for day in _last_periods(series, DAY)] or [[series[-1][1]]]
    tooth = statistics.median_low(max(day) - min(day) for day in days)
    return min(max(days[0]), series[-1][1] + tooth)


def _fastest(rates: Mapping[str, float | None]) -> list[tuple[str, float]]:
    ranked = sorted(((name, rate) for name, rate in rates.items() if rate), key=lambda one: -one[1])
    return [one for one in ranked if one[1] * _NOTABLE >= ranked[0][1]]
