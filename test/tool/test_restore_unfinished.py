"""What an interrupted restore has left is never taken for the user's data, and a restore shows what came of it."""

from __future__ import annotations

import re

import pytest
from backup_site import PLACE, any_server, hand_over, mariadb, tick
from database_chroot import Failed

from hadb_core.backup.tables import census

RELEASE_1_2, RELEASE_1_3 = "93bbbd37", "e1c597b7"


def interrupt(site, databases="shop", **how):
    """Leave databases half loaded, as only an earlier release can: the one in use, or else 1.3."""
    is_today = site.formula == "/mnt"
    if is_today:
        site.use_release(RELEASE_1_3)
    site.interrupt("LOCK TABLES .sold", "dbbackup.restore_database", databases, replace=True, **how)
    if is_today:
        site.upgrade()


def offered(refusal):
    """Return databases and `until` of the command in a refusal."""
    return re.search(r"database=(\S+) until='?(.+?)'? replace=True`", str(refusal.value)).groups()


@any_server
def test_a_repeated_restore_to_now_does_not_replay_its_own_drop(site):
    site.query("CREATE DATABASE bar", "CREATE TABLE bar.t SELECT 7")
    site.backup()
    site.insert(3)
    for _ in range(2):
        interrupt(site, "bar,shop", until="now")
    assert site.rows() == []
    done = site.restore_databases("bar,shop", "now")
    assert (site.rows(), site.query("SELECT * FROM bar.t"), site.unfinished()) == ([1, 2, 3], ((7,),), "")
    assert (done["stops_early"], done["latest"]) == (True, False)
    site.insert(4)
    assert site.restore_databases("shop", "now")["latest"] and site.rows() == [1, 2, 3, 4]


@mariadb
def test_the_archive_alone_knows_of_an_unfinished_restore(site, sites):
    site.backup()
    site.insert(3)
    interrupt(site)
    site.archive()
    rebuilt = sites(site.suite)
    hand_over(site, rebuilt)
    # As after a fetch, which brings no safety dumps.
    next(rebuilt.share.glob("*.sql")).unlink()
    with pytest.raises(Failed, match="an earlier restore of shop has not finished") as refusal:
        rebuilt.restore_databases("shop", "now", test=True)
    rebuilt.restore_databases(*offered(refusal))
    assert rebuilt.rows() == [1, 2, 3]
    assert rebuilt.restore("now")["half_restored"] == ["shop"]
    assert "`salt-run hadb.restore database=shop until=now replace=True`" in rebuilt.unfinished()
    rebuilt.backup()
    done = rebuilt.restore_databases("shop", "now")
    assert (rebuilt.rows(), rebuilt.unfinished()) == ([1, 2, 3], "")
    with pytest.raises(Failed, match="has what an unfinished restore had left"):
        rebuilt.call("dbbackup.undo", PLACE, dump=done["old"])


def test_a_half_loaded_database_costs_no_good_backup_and_the_findings_command_ends_it(site):
    good = site.backup()
    site.insert(3)
    interrupt(site)
    finding, half = site.unfinished(), site.backup()
    with pytest.raises(Failed, match="was made while shop was half restored"):
        site.restore_databases("shop", name=half)
    assert site.restore("now")["warnings"][-1] == finding == site.unfinished()
    (dump,) = re.findall(r"hadb.restore (\S+) undo=True", finding)
    site.call("dbbackup.undo", PLACE, dump=dump)
    assert (site.rows(), site.unfinished()) == ([1, 2, 3], "")
    assert site.restore("now", name=good)["half_restored"] == [] and site.rows() == [1, 2, 3]


def test_a_restore_of_one_database_does_not_concern_another(site):
    site.query("CREATE DATABASE bar", "CREATE TABLE bar.t SELECT 7 AS id")
    site.backup()
    interrupt(site)
    site.query("INSERT INTO bar.t VALUES (8)")
    done = site.restore_databases("bar", "now")
    assert (done["half_restored"], site.query("SELECT * FROM bar.t")) == ([], ((7,), (8,)))
    with pytest.raises(Failed, match="an earlier restore of shop has not finished") as refusal:
        site.restore_databases("bar,shop", "now")
    assert offered(refusal)[0] == "shop"


def test_one_of_several_half_loaded_databases_is_restored_alone(site):
    site.query("CREATE DATABASE bar", "CREATE TABLE bar.t SELECT 7 AS id")
    site.backup()
    interrupt(site, "bar,shop")
    site.restore_databases("shop", "now")
    assert site.rows() == [1, 2] and "the restore of bar has" in site.unfinished()


def test_a_repeat_does_not_go_back_to_a_restore_that_was_repaired_by_hand(site):
    site.backup()
    interrupt(site)
    (site.datadir / ".hadb-unfinished").unlink()
    site.query("CREATE TABLE IF NOT EXISTS shop.sold (id INT PRIMARY KEY)")
    site.insert(4, 5)
    interrupt(site)
    with pytest.raises(Failed, match="if you have repaired it by hand") as refusal:
        site.restore_databases("shop", "now")
    (dump,) = re.findall(r"hadb.restore (\S+) undo=True", str(refusal.value))
    site.call("dbbackup.undo", PLACE, dump=dump)
    assert (site.rows(), site.unfinished()) == ([4, 5], "")


@pytest.mark.parametrize("who", ["archiver", "restore"])
def test_the_last_binlogs_before_a_killed_whole_restore_are_archived(site, who):
    site.backup()
    site.insert(3)
    site.interrupt("start", "dbbackup.restore", until="now", replace=True)
    if who == "archiver":
        site.start()
        site.wait_told('"ok"')
    done = site.restore("now")
    assert site.rows() == [1, 2, 3]
    assert site.call("dbbackup.undo", PLACE, test=True)["name"] == done["old"]


@pytest.mark.parametrize("has_half_backup", [False, True])
def test_an_unfinished_restore_of_release_1_2_is_finished(site, has_half_backup):
    site.use_release(RELEASE_1_2)
    site.backup()
    site.insert(3)
    for _ in range(2):
        interrupt(site, until="now" if not list(site.share.glob("*.sql")) else "")
    if has_half_backup:
        site.backup()
    site.upgrade()
    assert site.restore("now")["half_restored"] == ["shop"]
    site.restore_databases("shop", "now")
    assert (site.rows(), site.unfinished()) == ([1, 2, 3], "")


def test_a_restore_that_release_1_2_has_finished_is_finished(site):
    site.use_release(RELEASE_1_2)
    good = site.backup()
    interrupt(site)
    site.backup()
    during = tick()
    site.restore_databases("shop", name=good)
    site.insert(3)
    site.upgrade()
    assert site.restore(during, test=True)["half_restored"] == ["shop"]
    assert site.restore("now")["half_restored"] == [] and site.rows() == [1, 2, 3]


@any_server
def test_each_restore_and_undo_says_what_is_gone_or_empty(site):
    site.query("CREATE TABLE shop.carts (id INT)")
    backup = site.backup()
    site.query(
        "INSERT INTO shop.carts VALUES (1)", "CREATE TABLE shop.late SELECT 1", "CREATE DATABASE bar",
        "CREATE TABLE bar.t SELECT 1",
    )  # fmt: skip
    there = "before: 3 tables, 4 rows; after: 2 tables, 2 rows; gone: late; emptied: carts"
    back = "before: 2 tables, 2 rows; after: 3 tables, 4 rows"
    if site.flavour == "mysql":
        there, back = (
            "before: 3 tables; after: 2 tables, 2 rows; gone: late",
            "before: 2 tables; after: 3 tables",
        )

    def lines(done):
        return {name: census.line(change) for name, change in done["contents"].items()}

    assert lines(done := site.restore_databases("shop", name=backup)) == {"shop": there}
    assert lines(site.call("dbbackup.undo", PLACE, dump=done["old"])) == {"shop": back}
    whole = lines(site.restore(name=backup))
    assert whole["bar"].endswith("; after: no tables; gone: t") and whole["shop"] == there
    assert lines(site.call("dbbackup.undo", PLACE))["shop"] == back


def test_a_replay_shows_no_row_as_lost_and_a_locked_table_holds_nothing_up(site):
    site.query("CREATE TABLE shop.many (id INT PRIMARY KEY)", "CREATE DATABASE bar")
    site.query("CREATE TABLE bar.more ENGINE=MyISAM SELECT seq FROM shop.seq_1_to_1000001")
    site.backup()
    site.query("INSERT INTO shop.many SELECT seq FROM shop.seq_1_to_300000")
    with site.connect() as client:
        client.query("LOCK TABLES shop.sold WRITE")
        contents = site.restore("now")["contents"]
    assert {name: census.line(change) for name, change in contents.items()} == {
        "bar": "before: 1 table, at least 1,000,000 rows; after: 1 table, at least 1,000,000 rows",
        "shop": "before: 2 tables (1 unreadable), at least 300,000 rows; after: 2 tables, 300,002 rows",
    }
