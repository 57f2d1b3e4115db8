"""Backups of real servers: restored with the old data kept, and refused where the result would be wrong."""

from __future__ import annotations

import json
import os
import signal
import subprocess

import pytest
from backup_site import FORMAT_1, NO_DAYS, PATIENCE, PLACE, any_server, hand_over, mariadb, tick
from chroots import in_faults
from database_chroot import Failed
from scenario.wait import until

# The other tests restore with the newer MariaDB, so `make test-all` gives this one the older.
every_server = pytest.mark.parametrize(
    "site", ["bookworm", *in_faults("sid", "mysql-8.0", "trixie")], indirect=True
)


def contents(folder):
    return {path: path.stat().st_mtime_ns for path in folder.rglob("*")}


@every_server
def test_the_whole_database_or_one_is_restored_and_the_old_data_kept(site):
    site.query("CREATE PROCEDURE shop.close() BEGIN DO 1; DO 2; END")
    backup = site.share / site.backup()
    written = contents(backup)
    assert (
        list(site.call("dbbackup.available", PLACE))
        == [backup.name]
        == [one.name for one in site.share.iterdir()]
    )
    assert backup.stat().st_mode & 0o077 == 0, "others can read the database"
    assert site.call("dbbackup.last")["error"] == ""
    site.query("INSERT INTO shop.sold (id) VALUES (3)", "CREATE DATABASE bar", "CREATE TABLE bar.t (id INT)")

    with pytest.raises(Failed, match=r"shop with 1 tables.*replace=True"):
        site.call("dbbackup.restore_database", PLACE, "shop", name=backup.name)
    with pytest.raises(Failed, match="no tables of a database bar.*it has: shop"):
        site.call("dbbackup.restore_database", PLACE, "bar", name=backup.name, test=True)
    one = site.call("dbbackup.restore_database", PLACE, "shop", name=backup.name, replace=True)
    assert (site.rows(), site.sql("CALL shop.close(); SHOW TABLES FROM bar"), one["warnings"]) == (
        [1, 2],
        "t",
        [],
    )
    assert site.call("dbbackup.catalog", PLACE)["kept"][0].startswith(f"{one['old']}: 0 MiB on the volume")

    with pytest.raises(Failed, match="the database holds bar with 1 tables"):
        site.restore(name=backup.name, replace="false")
    whole = site.restore(name=backup.name)
    assert (site.rows(), site.sql("SHOW DATABASES LIKE 'bar'")) == ([1, 2], "")
    assert (site.outside(whole["old"]) / "bar").is_dir()
    assert [line.split(":")[0] for line in site.call("dbbackup.catalog", PLACE)["kept"]] == [whole["old"]]
    assert (site.datadir / "shop").stat().st_uid == site.uid
    assert contents(backup) == written


@any_server
def test_a_second_restore_follows_what_clients_saw_through_a_torn_commit(site):
    site.backup()
    before = tick()
    site.query("DELETE FROM shop.sold")
    site.restore(before)
    site.insert(4)
    site.crash_in_commit(9)
    site.query("DELETE FROM shop.sold WHERE id = 9")
    site.insert(5)
    site.archive()
    site.lose_volume()
    with pytest.raises(Failed, match="archive ends before.*the latest recovery point is until="):
        site.restore(tick() + 1)
    assert site.restore("now")["latest"] is False
    assert site.rows() == [1, 2, 4, 5]


@any_server
def test_commits_during_a_restore_to_now_are_kept_and_undo_goes_both_ways(site):
    site.backup()
    last = site.work / "run/before-stop"
    last.write_text("mysql -e 'INSERT INTO shop.sold (id) VALUES (3)'; rm $0")
    assert site.restore("now")["latest"] is True
    site.insert(4)
    site.call("dbbackup.undo", PLACE)
    assert site.rows() == [1, 2, 3]
    site.call("dbbackup.undo", PLACE)
    site.insert(5)
    site.restore("now")
    assert site.rows() == [1, 2, 3, 4, 5]


@any_server
def test_a_hole_is_reported_and_refused_but_not_before_it_is_needed(site):
    site.wait_told("[backup-missing]")
    site.backup()
    site.wait_told('"ok"')
    before = tick()
    site.insert(10)
    site.archive()
    site.stop_archiver()
    site.insert(11)
    site.query("FLUSH BINARY LOGS")
    site.insert(13)
    site.purge()
    site.wait_told("[archive-hole]")
    assert "too early" in site.operation("backups.unsaved")[0]
    ((window,),) = site.call("dbbackup.catalog", PLACE)["windows"].values()
    assert window[0] < before <= window[1] and "too early" in window[2]
    with pytest.raises(Failed, match="too early.*the latest recovery point"):
        site.restore("now")
    site.restore(before)
    assert site.rows() == [1, 2]


@any_server
@pytest.mark.parametrize("how", ["reset", "unlogged"])
def test_writes_that_no_binlog_has_end_a_timeline(site, how):
    site.backup()
    site.archive()
    tick()
    if how == "reset":
        site.stop_archiver()
        site.insert(3)
        site.query("RESET BINARY LOGS AND GTIDS" if site.suite == "sid" else "RESET MASTER")
    else:
        site.restart(logged=False)
        site.wait_told("[binlog-off]")
        site.insert(3)
        site.restart()
    site.insert(4)
    with pytest.raises(Failed, match="no binlogs lead from any backup"):
        site.restore("now")
    site.wait_told("[archive-hole]")
    site.backup()
    site.insert(5)
    site.restore("now")
    assert site.rows() == [1, 2, 3, 4, 5]


@any_server
def test_backup_and_binlogs_of_format_1_are_restored_to_a_moment(site):
    site.use_release(FORMAT_1)
    name = site.backup()
    site.insert(3)
    site.archive()
    site.restart(signal.SIGKILL)
    site.insert(4)
    moment = tick()
    site.insert(5)
    site.archive()
    site.lose_volume()
    site.upgrade()
    assert site.call("dbbackup.available", PLACE)[name]["log"]
    site.restore(moment)
    assert site.rows() == [1, 2, 3, 4]
    (site.share / name / "shop/sold.ibd").unlink()
    with pytest.raises(Failed, match="damaged.*shop.sold"):
        site.restore(name=name)


def test_without_a_backup_nobody_is_told_to_replace_their_data(site):
    with pytest.raises(Failed, match="has no backup of this cluster"):
        site.restore(replace="false")
    with pytest.raises(Failed, match="has no backup of this cluster"):
        site.call("dbbackup.restore_database", PLACE, "shop")


def test_another_clusters_backup_is_only_taken_by_name(site, sites):
    name, other = site.backup(), sites(cluster="north")
    hand_over(site, other)
    with pytest.raises(Failed, match=f"no backup of this cluster.*{name} .cluster nova-db"):
        other.restore()
    other.set_backups(keep_days=NO_DAYS)
    other.backup(keep=1)
    hand_over(other, site)
    assert site.restore("now", test=True)["name"] == name
    assert other.restore(name=name)["origin"].startswith("cluster nova-db, node ")


def test_a_rebuilt_cluster_finds_its_backups_and_asks_once_it_has_new_ones(site, sites):
    name, rebuilt = site.backup(), sites()
    site.insert(3)
    site.archive()
    hand_over(site, rebuilt)
    assert rebuilt.restore("now", test=True)["name"] == name
    rebuilt.backup()
    with pytest.raises(Failed, match="backups of several volumes"):
        rebuilt.restore("now")
    rebuilt.restore("now", name=name)
    rebuilt.insert(4)
    rebuilt.restore("now")
    assert rebuilt.rows() == [1, 2, 3, 4]


def test_what_is_damaged_is_named_and_skipped_and_a_failure_is_told(site):
    first, second, third = (site.backup() for _ in range(3))
    site.archive()
    assert site.call("dbbackup.prove", f"{PLACE}/{second}") is True
    (site.share / third / "hadb-backup.json").write_text("")
    (site.share / second / "shop/sold.ibd").write_bytes(b"\0" * 4096)
    (site.share / site.timeline() / "binlog.000001.gz").touch()
    for call in (site.restore, lambda: site.call("dbbackup.prove", f"{PLACE}/{second}")):
        with pytest.raises(Failed, match="shop/sold.ibd has a wrong checksum"):
            call()
    done = site.restore("now")
    assert (done["name"], [line.split()[0] for line in done["warnings"]]) == (first, [third, second])
    site.set_backups(keep_days=NO_DAYS)
    assert site.call("dbbackup.make", PLACE, keep=1)["removed"] == [first, second]

    site.wrap("mariadb-backup", "echo FATAL ERROR: out of luck >&2; exit 1")
    with pytest.raises(Failed, match="mariadb-backup has failed: FATAL ERROR: out of luck"):
        site.backup(keep=1)
    assert len(site.call("dbbackup.available", PLACE)) == 1
    assert "out of luck" in site.wait_told("[backup-failed]")


@mariadb
def test_a_broken_database_is_restored_with_its_functions_views_and_history(site):
    site.query(
        "USE shop",
        "CREATE FUNCTION two() RETURNS INT RETURN 2",
        "CREATE TABLE price (value FLOAT) WITH SYSTEM VERSIONING",
        "INSERT INTO price VALUES (1)",
        "UPDATE price SET value = 1234567",
        "CREATE VIEW seen AS SELECT two() FROM price",
    )
    name = site.backup()
    site.query("DROP TABLE shop.price")
    site.stop()
    with (site.datadir / "shop/sold.ibd").open("r+b") as table:
        table.seek(3 * 16384 + 100)
        table.write(b"x" * 100)
    site.start()
    done = site.restore_databases("shop", name=name, allow_damaged=True)
    asked = "SELECT * FROM seen; SELECT COUNT(*) FROM price FOR SYSTEM_TIME ALL"
    assert (site.rows(), site.sql(f"USE shop; {asked}").split()) == ([1, 2], ["2", "2"])
    (kept,) = [
        *site.datadir.glob("hadb_kept_*/sold.ibd"),
        *site.share.glob(f"{done['old']}.files/shop/sold.ibd"),
    ]
    assert b"x" * 100 in kept.read_bytes()
    assert site.call("dbbackup.make", PLACE)["damaged"] == []


@mariadb
@pytest.mark.timed
def test_a_share_that_hangs_under_the_backups_lock_lets_commits_go_on(site):
    # Tables of this engine are copied under the lock.
    site.query("USE shop", "CREATE TABLE old ENGINE=MyISAM SELECT seq, REPEAT('x', 1000) FROM seq_1_to_40000")
    hang = "grep -qa old.MYD; touch /run/hangs; exec tail -f /dev/null"
    site.program("setpriv", f'case $3 in *mbstream) {hang} ;; esac; exec /usr/bin/setpriv "$@"')
    backup = site.begin(site.order("dbbackup.make", "_modules", PLACE))
    until((site.work / "run/hangs").exists, PATIENCE, "the backup does not come to its lock", 0.1)
    site.query("SET lock_wait_timeout = 30", "INSERT INTO shop.old VALUES (0, '')")
    assert "clients have waited 7 s" in json.loads(backup.communicate(timeout=PATIENCE)[0])["text"]
    assert "clients have waited" in site.call("dbbackup.last")["error"]
    assert list(site.share.iterdir()) == []


@pytest.mark.timed
def test_a_restore_that_fails_or_is_killed_leaves_the_old_data_serving(site):
    name = site.backup()
    site.insert(3)
    site.set(innodb_log_file_size="100T")
    with pytest.raises(Failed, match="MiB free, and .* are needed"):
        site.restore(name=name)
    site.set()
    killed = site.begin(site.order("dbbackup.restore", "_modules", PLACE, name, replace=True))
    until((site.work / "run/hadb/backup/error.log").exists, PATIENCE, "no trial server starts", 0.01)
    os.killpg(killed.pid, signal.SIGKILL)
    killed.communicate()
    (site.work / "run/before-start").write_text("rm $0; exit 1")
    with pytest.raises(Failed, match="does not start.*The old data is serving again"):
        site.restore(name=name)
    assert site.rows() == [1, 2, 3]
    site.restore("now")
    assert site.rows() == [1, 2, 3]


@mariadb
@pytest.mark.parametrize("kind", ["absolute paths", *in_faults("binlogs elsewhere", "encrypted")])
def test_sites_with_other_settings_are_restored_twice(site, kind):
    (site.work / "etc/keys").write_text(f"1;{'ab' * 32}\n")
    subprocess.run(["install", "-d", "-o", str(site.uid), site.work / "dbmnt/logs"], check=True)
    settings = {
        "absolute paths": {
            "innodb_data_home_dir": "/dbmnt/mysql",
            "log_bin": "/dbmnt/mysql/bin",
            "binlog_checksum": "NONE",
        },
        "binlogs elsewhere": {
            "log_bin": "/dbmnt/logs/bin",
            "log_bin_compress": 1,
            "log_bin_compress_min_len": 10,
        },
        "encrypted": {
            "plugin_load_add": "file_key_management",
            "file_key_management_filename": "/etc/hadb/keys",
            "encrypt_binlog": 1,
        },
    }
    site.restart(**settings[kind])
    site.backup()
    for row in (3, 4):
        site.insert(row)
        site.query("FLUSH BINARY LOGS")
        site.insert(row + 2)
        site.archive()
        site.restore("now")
    assert site.rows() == [1, 2, 3, 4, 5, 6]


def test_a_backup_of_an_older_series_is_upgraded_and_one_of_a_later_refused(site, sites):
    older = sites("bookworm")
    old = older.backup()
    hand_over(older, site)
    site.restore(name=old)
    assert site.call("dbinstance.health")["upgrade_due"] is True
    assert [site.call("dbinstance.upgrade") for _ in range(2)] == [True, False]
    new = site.backup()
    hand_over(site, older)
    with pytest.raises(Failed, match="is of server 11.8"):
        older.restore(name=new)


@any_server
def test_settings_are_read_back_and_removed_ones_end(site):
    usual = {"default_time_zone": "+01:00", "transaction_isolation": "READ-COMMITTED", "long_query_time": 3}
    site.restart(**usual, wait_timeout=77)
    assert site.call("dbinstance.pending", flavour=site.flavour) == {}
    site.set(**usual | {"long_query_time": 1}, slow_query_log=1, max_allowed_packet="2G")
    settled = site.call("dbinstance.settle", flavour=site.flavour)
    assert (sorted(settled["done"]), settled["left"]) == (
        ["long_query_time", "slow_query_log", "wait_timeout"],
        {},
    )
    assert settled["adjusted"] == {"max_allowed_packet": {"file": "2G", "in_force": "1G"}}
    site.set(**usual)
    assert len(site.call("dbinstance.settle", flavour=site.flavour)["done"]) == 3
    assert site.query("SELECT @@slow_query_log, @@wait_timeout, @@long_query_time") == ((0, 28800, 3),)
    assert site.call("dbinstance.pending", flavour=site.flavour) == {}


def test_the_node_without_the_database_does_nothing(site):
    site.stop()
    assert site.call("dbbackup.make", PLACE) == {"skipped": "the database does not run on this node"}
    assert not site.share.exists()
