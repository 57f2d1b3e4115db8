"""Which backup leads where, what retention keeps, what is reported, and how a moment may be written."""

import math
import random
import re
import time

import pytest

from documents import ROOT
from hadb_core import notices
from hadb_core.backup import offsite
from hadb_core.backup.remote import restic
from hadb_core.backup.store import commits, health, records, rehearsals, retention, share, timelines
from hadb_core.backup.store.binlog import Commit, Position
from hadb_core.backup.store.timelines import Backup
from hadb_core.database import db_binlog
from hadb_core.effects import daemon
from hadb_core.errors import Refused

FSTAB = """
# /old /backup
  # nas:/s /srv nfs
UUID=1 / ext4
UUID=2 none swap sw 0 0
nas:/b /backup nfs defaults 0 0
nas:/c /backup/deep nfs
nas:/d /share/ nfs
"""
FIRST = timelines.by_name("log-a-first")


def backup(at, timeline=FIRST):
    return Backup(f"b{at}", timeline.name, Position(at, 4), at, {"filesystem": timeline.filesystem})


def test_backups_by_hand_do_not_push_the_kept_days_out_nor_another_clusters():
    made = [backup(at) for at in (10, 20, 30, 40, 41, 42)] + [backup(5, timelines.by_name("log-b-first"))]
    assert retention.expired({FIRST.name: FIRST}, made, "a", 2, 50) == (
        ["b10", "b20", "b30", "b40"],
        {FIRST.name: 41},
    )
    assert retention.expired({FIRST.name: FIRST}, made, "a", 2, 25) == (["b10"], {FIRST.name: 20})


def test_a_doubtful_backup_stays_while_no_other_leads_to_the_first_kept_moment():
    made = [backup(at) for at in (10, 20, 30, 40)]
    assert retention.expired({FIRST.name: FIRST}, made, "a", 1, 25, {"b10", "b20"}).backups == ["b10"]
    assert retention.expired({FIRST.name: FIRST}, made, "a", 1, 25, {"b20"}).backups == ["b20"]


@pytest.mark.parametrize("seed", range(50))
def test_retention_leaves_every_moment_of_the_kept_range_reachable(seed):
    dice, history, made = random.Random(seed), {FIRST.name: FIRST}, [backup(1)]
    for now in range(2, 30):
        if dice.random() < 0.7:
            made.append(backup(now, timelines.seen(history, "a", now)[0]))
        else:
            to = dice.randint(1, now - 1)
            fork = {"parent": timelines.seen(history, "a", to)[0].name, "fork": Position(to, 9)}
            new = timelines.following(history, "a", now)._replace(**fork)
            history[new.name] = new
    since = dice.randint(1, 30)
    gone = retention.expired(history, made, "a", dice.randint(1, 4), since)
    for moment in range(since, 31):
        live = timelines.seen(history, "a", moment)[0]
        base = timelines.bases(history, [one for one in made if one.name not in gone.backups], live, moment)[
            0
        ]
        assert all(leg.start.number >= gone.logs[leg.timeline] for leg in timelines.legs(history, base, live))


def test_a_new_timeline_is_the_latest_also_where_the_clock_was_put_back():
    second = timelines.following({}, "a", 100)
    third = timelines.following({second.name: second}, "a", 50)
    assert third.began > second.began and third.name != second.name


@pytest.mark.parametrize(
    ("seen", "code"),
    [
        ({}, None),
        ({"made": None}, None),
        ({"through": 1e6 - 29, "error": "no room"}, None),
        ({"through": 1e6 - 31}, "archive-lag"),
        ({"failure": 'disk "b"; full\nmore'}, "backup-failed"),
        ({"made": 0}, "backup-missing"),
        ({"made": 1e6 - 37 * 3600}, "backup-late"),
        ({"hole": "binlog 3 is missing"}, "archive-hole"),
        ({"omissions": ("binlog_do_db=nova",)}, "binlog-filtered"),
        ({"offsite": health.Offsite(1e6 - 3600)}, None),
        ({"offsite": health.Offsite(1e6 - 7 * 3600)}, "offsite-late"),
        ({"offsite": health.Offsite(1e6 - 29 * 3600), "offsite_every": 86400}, None),
        ({"offsite": health.Offsite()}, "offsite-late"),
        ({"offsite": health.Offsite(1e6, "wrong password")}, "offsite-failed"),
    ],
)
def test_status_and_metrics_tell_the_same(seen, code):
    known = health.Health(**{"through": 1e6, "made": 1e6 - 35 * 3600} | seen)
    fault = health.verdict(known, "/backup", 1e6)
    metrics = daemon.exposition(health.gauges(known, 1e6), {"cluster": "nova-db"})
    assert f'\nhadb_backup_ok{{cluster="nova-db"}} {int(not code)}\n' in metrics
    assert (fault and fault.code) == code
    if fault:
        (read,) = notices.read(notices.value(f'value="{notices.written(fault)}"'))
        assert (read.code, read.remedy) == (fault.code, fault.remedy)


def test_a_failed_rehearsal_is_told_beside_another_fault_and_keeps_the_last_proof(tmp_path):
    file = rehearsals.path(tmp_path, "a")
    assert health.gauges(health.Health(1e6), 1e6)["replay_timestamp_seconds"][0] is None
    rehearsals.record(tmp_path, "a", rehearsals.Rehearsal(9e5, "older", "binlog 3 is missing"))
    known = health.Health(1e6, made=1e6, rehearsal=rehearsals.last(tmp_path, "a"), rehearsal_file=file)
    metrics = health.gauges(known, 1e6)
    values = [metrics[name][0] for name in ("backup_ok", "backup_failed", "replay_timestamp_seconds")]
    assert values == [False, False, 9e5]
    known.failure = "disk full"
    other, found = notices.read(notices.written(*health.faults(known, "/backup", 1e6)))
    assert (other.code, found.code) == ("backup-failed", "replay-failed")
    assert found.found.endswith("older failed: binlog 3 is missing") and f"`rm {file}`" in found.remedy


@pytest.mark.parametrize(("spare", "lacking"), [(300, ["200"]), (499, ["1"]), (500, [])])
def test_a_share_is_filling_until_it_has_what_the_last_rehearsal_needed(spare, lacking):
    rehearsal = rehearsals.Rehearsal(needed=500 << 20)
    known = health.Health(1e6, made=1e6, spare=spare << 20, needed=100 << 20, rehearsal=rehearsal)
    found = [(one.code, one.found.split()[9]) for one in health.faults(known, "/backup", 1e6)]
    assert found == [("share-filling", megabytes) for megabytes in lacking]


def test_a_record_with_any_byte_changed_is_not_believed(tmp_path):
    path = tmp_path / "record"
    records.write(path, {"position": 1234})
    whole = path.read_bytes().strip()
    assert records.read(path)["position"] == 1234
    for at in range(len(whole)):
        path.write_bytes(whole[:at] + bytes([whole[at] ^ 1]) + whole[at + 1 :])
        with pytest.raises(ValueError):
            records.read(path)


@pytest.fixture
def berlin(monkeypatch):
    with monkeypatch.context() as patch:
        patch.setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3")
        time.tzset()
        yield
    time.tzset()


def test_a_moment_is_read_as_people_write_it_unless_the_clocks_changed(berlin):
    written = (
        "2026-12-20 14:05",
        "2026-12-20T13:05:00.7Z",
        " 2026-12-20 13:05:00 UTC",
        timelines.format_time(1797771900),
        "261220 14:05:00",
        "#261220 14:05:00",
    )
    assert {timelines.moment(one) for one in written} == {1797771900}
    assert timelines.moment("Now") == math.inf
    with pytest.raises(Refused, match="until='2026-10-25 02:30:00.02:00'"):
        timelines.moment("2026-10-25 02:30")


def test_a_commit_is_told_from_a_date(berlin):
    names = ("0-1-7", "3e11fa47-71ca-11e1-9e33-c80aa9429562:23", "binlog.000012:4711")
    assert tuple(map(timelines.goal, names)) == names
    assert timelines.goal(" GTID 0-1-7") == "0-1-7"
    assert timelines.goal("2026-12-20") == timelines.goal("261220  0:00:00") == 1797721200


@pytest.mark.parametrize(
    ("dates", "doubted"),
    [
        ((100, 99, 100, 101), None),
        ((500, 600), None),
        # A statement that began long before its commit.
        ((100, 101, 40, 102), None),
        ((500, 90), 1),
        ((500, 90, 95, 120), 2),
        # The clock is put back.
        ((100, 101, 40, 41, 99, 100), 4),
        ((2000,), 0),
    ],
)
def test_dates_behind_a_stop_are_believed_unless_clearly_earlier_ones_follow(dates, doubted):
    following = [Commit(f"0-1-{number}", 0, 0, date) for number, date in enumerate(dates)]
    doubt = commits.stopped_early(following, stop=dates[0], until=100, now=1000)
    assert (doubt and following.index(doubt.commit)) == doubted


def test_settings_that_spoil_a_recovery_are_named_in_any_spelling():
    settings = {
        "binlog-do-db": ["a", "b"],
        "loose_binlog_format": "mixed",
        "init-connect": "SET SQL_LOG_BIN=0",
    }
    said = "\n".join(db_binlog.remarks(settings))
    assert all(words in said for words in ("binlog_do_db=a,b", "is mixed", "sql_log_bin in init_connect"))
    assert not list(db_binlog.remarks(db_binlog.SETTINGS))


def test_the_agent_gives_a_crashed_binlog_the_limits_of_the_option_file():
    agent = (ROOT / "hadb/files/agents/server").read_text()
    for key, value in db_binlog.unarchived("mariadb", {"log_bin": "binlog"}, False).items():
        option = key.removeprefix("loose_").replace("_", "-")
        assert re.findall(rf"--loose-{option}=(\d+)", agent) == [str(value)]


def test_a_fetch_takes_the_newest_snapshot_unless_it_may_be_of_another_volume():
    old, new, other = (restic.Snapshot(*one) for one in (("a1", 1, "a"), ("a2", 2, "a"), ("b3", 3, "b")))
    assert offsite.chosen([old, new], "", "there") == new
    assert offsite.chosen([old, new, other], "a1", "there") == old
    for snapshots, name, why in (
        ([old, new, other], "", "several"),
        ([old], "zz", "no snapshot zz"),
        ([], "", "cluster_name"),
    ):
        with pytest.raises(Refused, match=why):
            offsite.chosen(snapshots, name, "there")


@pytest.mark.parametrize(
    ("mounted", "directory", "missing"),
    [
        ("/", "/backup/db", "/backup"),
        ("/backup", "/backup/db", ""),
        ("/backup", "/backup/deep/db", "/backup/deep"),
        # The inner one would be mounted where the outer one hides it.
        ("/", "/backup/deep/db", "/backup"),
        ("/", "/share/db", "/share"),
        ("/", "/backups", ""),
        ("/", "/srv", ""),
    ],
)
def test_a_share_that_is_not_mounted_is_named(mounted: str, directory: str, missing: str) -> None:
    mountinfo = f"21 1 8:1 / {mounted} rw - ext4 /dev/sda1 rw\n"
    assert share.not_mounted(FSTAB, mountinfo, directory) == missing
