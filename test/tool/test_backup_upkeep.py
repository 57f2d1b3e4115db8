"""What the node does by itself when volume or share run short, or a backup is missed."""

from __future__ import annotations

import contextlib
import datetime
import os
import shutil
import struct
import threading
import time

import pymysql
import pytest
from backup_site import NO_DAYS, PATIENCE, PLACE, any_server, tick
from chroots import EACH_SERVER
from database_chroot import Failed
from scenario.wait import until

from hadb_core import files
from hadb_core.backup.store import records
from hadb_core.effects import reserve_file

MIB, DAY = 1 << 20, 86400
RESERVE = 64 * MIB
each_server = pytest.mark.parametrize("small", EACH_SERVER, indirect=True)


@pytest.fixture
def small(request, sites):
    site = sites(getattr(request, "param", "trixie"), disks=(600, 1200))
    site.insert(1, 2)
    return site


def rewrite(site, megabytes):
    """Write so much binlog, and no more data."""
    for count in range(megabytes // 2):
        site.query(f"UPDATE shop.sold SET note = REPEAT('{count:04}', 250000) WHERE id = 1")


def on_volume(site):
    return sorted(path.name for path in site.datadir.glob("binlog.*[0-9]"))


def rotate(site, times):
    for _ in range(times):
        rewrite(site, 4)
        site.query("FLUSH BINARY LOGS")


def age_binlogs(site, names, days=2.1):
    for name in names:
        os.utime(site.datadir / name, (time.time() - days * DAY,) * 2)


def age_backup(site, name, days):
    path = site.share / name / "hadb-backup.json"
    then = datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(days)
    records.write(path, {**records.read(path), "copied": then.isoformat()})


def purge_once(site):
    """Do what the archiver's service does each second, without archiving."""
    script = (
        "from hadb_core.backup.save import purging; from hadb_core.backup.store import instance, settings;"
        "from hadb_core.process import directly;"
        "site = settings.read(); purging.purge(directly, instance.running(directly, site.socket), site)"
    )
    site.run(["env", "PYTHONPATH=/mnt/_utils", "python3", "-B", "-c", script])


@pytest.mark.parametrize(
    ("pillar", "argument"), [({}, {"keep": 1}), ({"keep": 2, "keep_days": 0}, {"keep": 2})]
)
def test_backups_by_hand_cost_no_moment_of_the_last_days(site, pillar, argument):
    site.set_backups(**pillar)
    site.backup()
    site.insert(3)
    moment = tick()
    site.query("DELETE FROM shop.sold")
    site.archive()
    site.purge()
    assert [site.call("dbbackup.make", PLACE, **argument)["removed"] for _ in range(3)] == [[], [], []]
    site.restore(moment)
    assert site.rows() == [1, 2, 3]


def test_backups_expire_by_age_and_a_full_share_does_not_shorten_that(small):
    names = [small.backup() for _ in range(3)]
    for name, days in zip(names, (9, 8, 6), strict=True):
        age_backup(small, name, days)
    small.fill(small.share.parent, 0)
    for _ in range(2):
        with pytest.raises(Failed, match="MiB free.*lower hadb:backup:keep or keep_days"):
            small.backup(keep=1)
        assert list(small.call("dbbackup.available", PLACE)) == names[1:]
    small.make_room()
    small.set_backups(keep=1)
    assert small.call("dbbackup.make", PLACE, keep=1)["removed"] == [names[1]]


@any_server
def test_an_old_binlog_leaves_the_volume_only_when_it_is_archived(site):
    site.backup()
    site.archive()
    site.stop_archiver()
    site.purge()
    rotate(site, 3)
    *old, young, newest = on_volume(site)
    age_binlogs(site, old, 40)
    age_binlogs(site, [young], 1.9)
    site.restart()
    site.query("FLUSH BINARY LOGS")
    purge_once(site)
    assert on_volume(site)[: len(old)] == old
    site.insert(3)
    site.archive()
    until(lambda: old[-1] not in on_volume(site), PATIENCE, "the old binlogs stay", 0.1)
    assert on_volume(site)[:2] == [young, newest]
    site.stop_archiver()
    site.lose_volume()
    site.restore("now")
    assert site.rows() == [1, 2, 3]


def test_a_site_with_an_expiry_of_its_own_keeps_its_binlogs_for_that_long(site):
    site.restart(binlog_expire_logs_seconds=14 * DAY)
    rotate(site, 2)
    site.archive()
    age_binlogs(site, logs := on_volume(site))
    purge_once(site)
    assert on_volume(site) == logs


@any_server
def test_old_binlogs_that_can_never_be_archived_do_not_hold_up_the_later_ones(site):
    rotate(site, 1)
    site.restart(logged=False)
    site.backup()
    site.restart()
    site.backup()
    rotate(site, 3)
    damaged = site.datadir / on_volume(site)[-3]
    with damaged.open("r+b") as log:
        log.seek(damaged.stat().st_size // 2)
        log.write(b"damage")
    site.archive()
    assert not list(site.share.glob(f"log-*/{on_volume(site)[0]}"))
    age_binlogs(site, on_volume(site))
    until(lambda: on_volume(site) == [site.log()], PATIENCE, lambda: f"{on_volume(site)} stay", 0.1)


@each_server
def test_archived_binlogs_give_way_and_the_restore_has_every_commit(small):
    small.backup()
    small.start_archiver()
    for _ in range(12):
        rewrite(small, 60)
        small.archive()
        until(lambda: files.room(small.datadir) > 100 * MIB, PATIENCE, "no binlog gives way", 0.1)
    small.insert(3)
    assert on_volume(small)[0] != "binlog.000001" and len(on_volume(small)) > 2
    small.archive()
    small.lose_volume()
    small.restore("now")
    assert small.rows() == [1, 2, 3]


def test_a_binlog_that_the_archive_lacks_is_not_purged(small):
    rotate(small, 4)
    small.archive()
    first, second, *later = on_volume(small)
    (small.share / small.timeline() / second).write_bytes(b"")
    small.fill(small.datadir.parent, 20 * MIB)
    until(lambda: first not in on_volume(small), PATIENCE, "no binlog gives way", 0.1)
    assert on_volume(small) == [second, *later]


def test_a_binlog_that_a_replica_reads_is_not_purged(small):
    rotate(small, 1)
    rewrite(small, 40)
    rotate(small, 2)
    small.archive()
    first, second, *later = on_volume(small)
    with small.connect() as replica:
        replica.query("SET @master_binlog_checksum = @@binlog_checksum, @mariadb_slave_capability = 4")
        # It asks for that binlog, and reads nothing.
        request = struct.pack("<IHI", 4, 0, 77) + second.encode()
        replica._execute_command(pymysql.constants.COMMAND.COM_BINLOG_DUMP, request)
        until(lambda: "Binlog Dump" in str(small.query("SHOW PROCESSLIST")), PATIENCE, "no replica", 0.1)
        small.fill(small.datadir.parent, 20 * MIB)
        until(lambda: first not in on_volume(small), PATIENCE, "no binlog gives way", 0.1)
        assert on_volume(small) == [second, *later]
    until(lambda: second not in on_volume(small), PATIENCE, "it stays when the replica has left", 0.1)


@pytest.mark.timed
@pytest.mark.parametrize("is_killed", [False, True])
def test_the_reserve_lets_the_server_of_a_full_volume_go_on_or_start(small, is_killed):
    reserve = small.datadir.parent / reserve_file.NAME
    small.backup()
    rewrite(small, 200)
    small.archive()
    until(reserve.exists, PATIENCE, "no reserve is made", 0.1)
    small.stop_archiver()
    small.fill(small.datadir.parent, 4096)

    def write():
        with contextlib.suppress(pymysql.Error):
            # A large transaction would fail at once, when its cache does not fit.
            for count in range(10):
                small.query(f"UPDATE shop.sold SET note = REPEAT({count}, 4000) WHERE id = 2")

    writer = threading.Thread(target=write)
    writer.start()
    log = small.work / "log/error.log"
    until(lambda: "Disk is full" in log.read_text(), PATIENCE, "the write does not stop", 0.1)
    if is_killed:
        small.kill()
        os.truncate(small.datadir / "ibtmp1", 0)
        (small.datadir.parent / "more").write_bytes(bytes(files.room(small.datadir)))
        reserve.unlink()
        small.start()
    small.start_archiver()
    writer.join(PATIENCE)
    small.insert(3)
    until(lambda: files.room(small.datadir) > 100 * MIB, PATIENCE, "no binlog gives way", 0.1)
    small.make_room()
    until(reserve.exists, PATIENCE, "the reserve does not return", 0.1)
    small.restore_databases("shop", "now")
    assert small.rows() == [1, 2, 3]


def test_a_restore_follows_binlogs_that_are_purged_while_it_is_prepared(site):
    site.backup()
    site.insert(3)
    site.archive()
    purge = "INSERT INTO shop.sold (id) VALUES (4); FLUSH BINARY LOGS; INSERT INTO shop.sold (id) VALUES (5);"
    (site.work / "run/progress").write_text(
        f"""[ "${{1%% *}}" = Verifying ] || exit 0; mysql -e '{purge}'
        until [ -s {PLACE}/{site.timeline()}/binlog.000002 ]; do sleep 0.1; done
        while [ -e /dbmnt/mysql/binlog.000001 ]; do mysql -e "PURGE BINARY LOGS TO 'binlog.000002'"; done"""
    )
    assert site.restore("now", progress=True)["latest"] and site.rows() == [1, 2, 3, 4, 5]


def test_what_clients_commit_during_a_long_catch_up_is_replayed_before_the_stop(site):
    site.backup()
    live, trial = (
        f"/run/real/mariadb --skip-ssl --socket=/run/{one}/mysqld.sock" for one in ("mysqld", "hadb/backup")
    )
    # Row 3 arrives while the copy is prepared, and row 4 while row 3 is replayed, which takes long.
    site.program(
        "commit", f'{live} -e "INSERT IGNORE INTO shop.sold (id) VALUES ($1); DO SLEEP(3 * ROW_COUNT())"'
    )
    site.wrap("mariadb", """sed '/SQL_THREAD UNTIL/e commit 4' | /run/real/mariadb "$@" """)
    (site.work / "run/progress").write_text('[ "${1%% *}" != Verifying ] || commit 3')
    (site.work / "run/before-stop").write_text(f"{trial} -Ne 'SELECT MAX(id) FROM shop.sold' >/run/replayed")
    site.restore("now", progress=True)
    assert ((site.work / "run/replayed").read_text(), site.rows()) == ("4\n", [1, 2, 3, 4])


def test_a_full_share_gives_up_what_would_expire_but_never_the_last_good_backup(small):
    small.set_backups(keep_days=NO_DAYS)
    first, second, third = (small.backup() for _ in range(3))
    size = small.call("dbbackup.available", PLACE)[third]["bytes"]
    volume = small.timeline().split("-")[1]
    shutil.copytree(small.share / first, draft := small.share / f"partial-{volume}-db2")
    small.fill(small.share.parent, RESERVE - size // 2)
    assert small.call("dbbackup.make", PLACE, keep=3)["removed"] == [first] and not draft.exists()

    newest = max(small.call("dbbackup.available", PLACE))
    (small.share / newest / "shop/sold.ibd").write_bytes(b"")
    small.make_room()
    small.fill(small.share.parent, 0)
    with pytest.raises(Failed, match="MiB free.*keep fewer"):
        small.backup(keep=1)
    assert list(small.call("dbbackup.available", PLACE)) == [third, newest] and second < third


def test_the_status_warns_while_one_more_backup_fits_and_the_archive_leaves_a_reserve(small):
    name = small.backup()
    small.wait_told('"ok"')
    small.fill(small.share.parent, RESERVE + small.call("dbbackup.available", PLACE)[name]["bytes"] * 8 // 5)
    assert "has room for only one more backup" in small.wait_told("[share-filling]")
    assert small.call("dbbackup.make", PLACE)["removed"] == []
    rewrite(small, 100)
    assert "MiB free" in small.wait_told("[archive-lag]")
    assert files.room(small.share) >= RESERVE // 2 - MIB
    small.make_room()
    small.wait_told('"ok"')


def test_binlogs_stay_in_the_archive_for_as_long_as_the_volume_has_them(site):
    site.set_backups(keep_days=NO_DAYS)
    site.backup(keep=1)
    rotate(site, 2)
    site.archive()
    archived = site.share / site.timeline()
    site.backup(keep=1)
    assert sorted(path.name for path in archived.iterdir()) == on_volume(site)
    site.purge()
    site.backup(keep=1)
    assert sorted(path.name for path in archived.iterdir()) == on_volume(site) != []


def test_an_emptied_directory_is_reported_as_that(site):
    site.backup()
    site.wait_told('"ok"')
    site.share.rename(site.share.with_name("gone"))
    assert "there is no backup of this database" in site.wait_told("[backup-missing]")
