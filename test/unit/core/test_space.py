"""The forecast of space, on seeded histories of a volume and a share that are sampled as the services do it."""

from __future__ import annotations

import itertools
import random
from collections.abc import Callable, Iterator

import pytest

from hadb_core import space
from hadb_core.backup.store import retention
from hadb_core.space import DAY, HOUR, Sample

GIB = 1 << 30
START = 1_800_000_000
seeded = pytest.mark.parametrize("seed", range(4))

Parts = Callable[[float], dict[str, float]]
"""The bytes of each kind of file, by the days since the start."""


def binlogs(dice: random.Random) -> Callable[[float], float]:
    """A saw-tooth: they are written all day, at some hours more, and expire once a day."""
    daily, phase = dice.uniform(5, 40) * GIB, dice.random()
    busy = [dice.uniform(0.8, 1.2) for _ in range(200)]
    return lambda day: daily * (2 + (day + phase) % 1 * busy[int(day + phase)])


def days_of(dice: random.Random, days: float) -> Iterator[float]:
    """Yield the moments of samples: an hour and the service's pause apart."""
    day = 0.0
    while day < days:
        yield day
        day += (HOUR + dice.uniform(0, 120)) / DAY


def sample(day: float, total: float, parts: dict[str, float], due: float = 0) -> Sample:
    used = int(sum(parts.values()))
    sizes = {name: int(size) for name, size in parts.items()}
    return Sample(START + day * DAY, used, int(total) - used, int(due), sizes, {})


def watched(samples: Iterator[Sample]) -> Iterator[tuple[float, str, space.Forecast | None]]:
    """Yield the day, the warning and the forecast, every seventh hour."""
    record: list[Sample] = []
    for count, one in enumerate(samples):
        record = space.extended(record, one)
        if count % 7 == 0:
            ahead = space.forecast(record)
            yield (one.at - START) / DAY, space.warning("/dbmnt", record, ahead), ahead


def volume(dice: random.Random, days: float, total: float, parts: Parts) -> Iterator[Sample]:
    return (sample(day, total, parts(day)) for day in days_of(dice, days))


def warnings(samples: Iterator[Sample]) -> list[tuple[float, str]]:
    return [(day, said) for day, said, _ in watched(samples) if said]


def first_full(total: float, parts: Parts) -> float:
    return next(hour / 24 for hour in itertools.count() if sum(parts(hour / 24).values()) >= total)


@seeded
def test_binlogs_that_expire_do_not_warn_on_a_volume_that_is_nine_tenths_full(seed: int) -> None:
    dice = random.Random(seed)
    logs = binlogs(dice)

    def parts(day: float) -> dict[str, float]:
        return {"tables": 200 * GIB, "binlogs": logs(day)}

    peak = max(sum(parts(hour / 24).values()) for hour in range(40 * 24))
    assert not warnings(volume(dice, 40, peak / 0.9, parts))


@seeded
def test_an_import_does_not_warn(seed: int) -> None:
    dice = random.Random(seed)
    logs, begins, lasts = binlogs(dice), dice.uniform(1, 30), dice.uniform(0.01, 1)

    def parts(day: float) -> dict[str, float]:
        return {"tables": (100 + 700 * min(1, max(0, day - begins) / lasts)) * GIB, "binlogs": logs(day)}

    assert not warnings(volume(dice, 40, 1000 * GIB, parts))


@seeded
def test_steady_growth_under_a_saw_tooth_warns_days_ahead_and_is_named(seed: int) -> None:
    dice = random.Random(seed)
    logs, rate, begins = binlogs(dice), dice.uniform(15, 40) * GIB, dice.choice((0, 10))

    def parts(day: float) -> dict[str, float]:
        return {"tables": 100 * GIB + rate * max(0, day - begins), "binlogs": logs(day)}

    total = sum(parts(dice.uniform(25, 40)).values())
    full = first_full(total, parts)
    seen = list(watched(volume(dice, full, total, parts)))
    assert all("What grows: tables" in said for day, said, _ in seen if full - day < 4)
    assert not any(said for day, said, _ in seen if full - day > 10)
    last = seen[-1][2]
    assert last and last.growth == pytest.approx(rate, rel=0.3)
    assert last.full_at == pytest.approx(START + full * DAY, abs=1.5 * DAY)


@seeded
def test_growth_that_pauses_at_weekends_warns_at_weekends_too(seed: int) -> None:
    dice = random.Random(seed)
    weekday = dice.uniform(0, 7)

    def parts(day: float) -> dict[str, float]:
        weeks, rest = divmod(day + weekday, 7)
        return {"tables": (5 * weeks + min(5, rest)) * 10 * GIB}

    total = parts(dice.uniform(40, 47))["tables"] + GIB
    full = first_full(total, parts)
    assert all(said for day, said, _ in watched(volume(dice, full, total, parts)) if full - day < 4)


def share(dice: random.Random, days: float, total: float, keep: int, growth: float = 0) -> Iterator[Sample]:
    """Yield a new share's samples until it is full. Each night adds a backup of about 100 GiB, then the old ones go."""
    made: list[tuple[float, int]] = []
    nights = (night + dice.uniform(0.08, 0.1) for night in itertools.count())
    begins, archived = next(nights), dice.uniform(0, 20) * GIB
    for day in days_of(dice, days):
        size, now = int((100 + growth * day) * GIB * dice.uniform(0.99, 1.01)), START + day * DAY
        if day > begins + 0.1:
            made, begins = [*made, (START + begins * DAY, size)], next(nights)
            old = [one for one in made if one[0] <= now - keep * DAY]
            made = made[max(0, len(old) - 1) :]
        archive = int(archived * (now - made[0][0]) / DAY) if made else 0
        parts = {"backups": sum(one[1] for one in made), "the binlog archive": archive}
        due = retention.still_to_pile_up(keep, keep, made, archive, now)
        if (one := sample(day, total, {**parts, "files of others": size * (day > begins)}, due)).free < 0:
            return
        yield one


def top_of_share(seed: int, days: float, keep: int, growth: float = 0) -> int:
    return max(one.used for one in share(random.Random(seed), days, 1 << 50, keep, growth))


@seeded
@pytest.mark.parametrize("keep", [2, 7, 14])
def test_backups_that_pile_up_and_are_pruned_do_not_warn_where_they_fit(seed: int, keep: int) -> None:
    total = top_of_share(seed, 35, keep) + 100 * GIB
    assert not warnings(share(random.Random(seed), 35, total, keep))


@seeded
@pytest.mark.parametrize(("keep", "growth", "days"), [(30, 0, 15), (7, 3, 30)], ids=["too many", "larger"])
def test_backups_that_will_not_fit_warn_days_ahead(seed: int, keep: int, growth: int, days: int) -> None:
    total = top_of_share(seed, days, keep, growth)
    seen = list(watched(share(random.Random(seed), 99, total, keep, growth)))
    assert all("What grows: backups" in said for day, said, _ in seen if seen[-1][0] - day < 3)


def steady(days: int) -> list[Sample]:
    """Return the record of 10 GiB a day, of which two tables have 7 and 3; 60 GiB are left."""
    record: list[Sample] = []
    for day in (hour / 24 for hour in range(days * 24 + 1)):
        tables = {"nova.events": int(7 * day * GIB), "nova.extra": int(3 * day * GIB), "nova.still": GIB}
        one = sample(day, (10 * days + 60) * GIB, {"tables": 10 * day * GIB, "logs": 0})
        record = space.extended(record, one._replace(tables=tables))
    return record


def said_of(record: list[Sample]) -> str:
    return space.warning("/dbmnt", record, space.forecast(record))


def test_the_warning_has_the_date_the_kinds_and_the_tables() -> None:
    assert said_of(steady(5)) == (
        "/dbmnt will be full in about 6 days: it has 60.0 GiB free and grows by 10.0 GiB a day. "
        "What grows: tables (10.0 GiB). Of the tables: nova.events (7.0 GiB), nova.extra (3.0 GiB)"
    )


def test_a_short_record_tells_nothing_and_no_growth_has_no_date() -> None:
    def values(record: list[Sample]) -> dict[str, float | None]:
        return {name: value for name, (value, _) in space.gauges("volume", space.forecast(record)).items()}

    assert set(values([]).values()) == set(values(steady(3)).values()) == {None}
    level = [one._replace(used=GIB, free=GIB) for one in steady(5)]
    assert values(level) == {"volume_full_timestamp_seconds": None, "volume_growth_bytes_per_day": 0}


@pytest.mark.parametrize(("used", "free"), [(0, 100), (-40, 40)], ids=["extended", "freed"])
def test_room_that_was_just_made_ends_the_warning(used: int, free: int) -> None:
    record = steady(5)
    last = record[-1]
    now = last._replace(at=last.at + 60, used=last.used + used * GIB, free=last.free + free * GIB)
    assert not said_of(space.extended(record, now))


@pytest.mark.parametrize("step", [-400 * DAY, -2 * HOUR, 3 * DAY, 400 * DAY])
def test_a_step_of_the_clock_keeps_the_forecast(step: int) -> None:
    record = steady(5)
    assert space.is_due(record, record[-1].at + step)
    assert "in about 6 days" in said_of(space.extended(record, record[-1]._replace(at=record[-1].at + step)))


def test_the_record_stays_short() -> None:
    assert len(steady(35)) == len(steady(50)) < 250


def test_a_tables_recent_growth_is_that_of_the_last_day_and_needs_an_hour() -> None:
    record = steady(5)
    now = record[-1].at
    assert space.recent_growth(record, "nova.events", 35 * GIB, now) == pytest.approx(7 * GIB)
    assert space.recent_growth(record, "nova.still", 5 * GIB, now) == 4 * GIB
    assert space.recent_growth(record, "nova.still", 0, now) == 0
    assert space.recent_growth(record[-2:], "nova.still", 2 * GIB, now) == 24 * GIB
    assert space.recent_growth(record[-1:], "nova.still", 2 * GIB, now + 60) is None
    assert space.recent_growth(record, "nova.new", GIB, now) is None
