"""When a missed backup is made up."""

import datetime
import time

import pytest

from hadb_core.backup.store import attempts, schedule
from hadb_core.backup.store.schedule import Attempt


@pytest.fixture(autouse=True)
def berlin(monkeypatch):
    monkeypatch.setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3")
    time.tzset()
    yield
    monkeypatch.undo()
    time.tzset()


def at(text):
    return datetime.datetime.fromisoformat(f"2026-{text}").timestamp()


@pytest.mark.parametrize(
    ("now", "made", "ended", "failures", "is_missed"),
    [
        ("06-02 02:39", "06-01 02:31", "06-01 02:31", 0, False),
        ("06-02 02:41", "06-01 02:31", "06-01 02:31", 0, True),
        ("06-02 02:41", "06-02 02:31", "06-01 02:31", 0, False),
        ("06-02 23:00", "06-01 02:31", "06-02 02:31", 0, False),
        ("06-02 02:50", "06-01 02:31", "06-02 02:40", 1, False),
        ("06-02 02:56", "06-01 02:31", "06-02 02:40", 1, True),
        ("06-02 04:59", "06-01 02:31", "06-02 04:00", 3, False),
        ("06-02 05:01", "06-01 02:31", "06-02 04:00", 3, True),
        ("06-02 12:01", "06-01 02:31", "06-02 04:00", 999, True),
        # The clock was wrong.
        ("06-02 02:41", "12-24 02:31", "12-24 02:31", 0, True),
        ("06-02 02:41", "06-01 02:31", "12-24 02:31", 5, True),
        # This day has no 02:30, and the next one has it twice.
        ("03-29 03:41", "03-28 02:31", "03-28 02:31", 0, True),
        ("10-25 04:00", "10-25 02:31+02:00", "10-25 02:31+02:00", 0, False),
    ],
)
def test_one_is_made_up_a_day_and_failures_back_off(now, made, ended, failures, is_missed):
    assert schedule.is_missed("02:30", at(now), [at(made)], Attempt(at(ended), failures)) is is_missed


def test_failures_in_a_row_are_counted_with_the_database(tmp_path, monkeypatch):
    monkeypatch.setattr(attempts, "OF_NODE", tmp_path / "node")
    for count in (1, 2):
        with pytest.raises(OSError, match="full"), attempts.recorded(tmp_path):
            raise OSError("full")
        assert attempts.counted(tmp_path).failures == count
    with attempts.recorded(tmp_path):
        # What a kill would leave.
        assert attempts.counted(tmp_path).failures == 3
    assert attempts.counted(tmp_path).failures == 0


@pytest.mark.parametrize("record", ["", "[]", '{"at": "soon"}', '{"at": "2026-01-01", "failures": "many"}'])
def test_a_planted_record_holds_no_backup_up(tmp_path, record):
    (tmp_path / ".hadb-backup").write_text(record)
    assert attempts.counted(tmp_path) == Attempt()
