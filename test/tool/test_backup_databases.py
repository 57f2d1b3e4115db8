"""Restores of single databases on real servers: the old data is whole afterwards, or one command brings it back."""

from __future__ import annotations

import re

import pytest
from backup_site import PLACE, any_server, mariadb
from chroots import in_faults
from database_chroot import Failed

LARGE = 9_000_000
LIMITS = "SELECT @@max_allowed_packet, @@log_bin_trust_function_creators"


def spoil_the_load(site, again=False):
    """Have the live server's client stop at the first row of a load, and `again` of each later one."""
    spoil = "/^INSERT INTO/e " + ("" if again else "! mkdir /run/spoilt 2>/dev/null || ") + "echo SPOILT"
    site.wrap(
        "mariadb",
        f"""case "$*" in *mysqld/mysqld.sock*) sed '{spoil}' ;; *) cat ;; esac | /run/real/mariadb "$@" """,
    )


@any_server
def test_a_large_row_goes_both_ways(site):
    limits = site.query(LIMITS)
    site.query(f"UPDATE shop.sold SET note = REPEAT('a', {LARGE}) WHERE id = 1")
    site.backup()
    site.query(f"INSERT INTO shop.sold VALUES (3, REPEAT('b', {LARGE}))")
    done = site.restore_databases("shop")
    assert site.query("SELECT id, LENGTH(note) FROM shop.sold") == ((1, LARGE), (2, None))
    undone = site.call("dbbackup.undo", PLACE, dump=done["old"])
    assert site.query("SELECT id, LENGTH(note) FROM shop.sold") == ((1, LARGE), (2, None), (3, LARGE))
    site.call("dbbackup.undo", PLACE, dump=undone["old"])
    assert (site.rows(), site.query(LIMITS)) == ([1, 2], limits)
    with pytest.raises(Failed, match="has no dump /etc/passwd .* such as shop-before"):
        site.call("dbbackup.undo", PLACE, dump="/etc/passwd")


@any_server
def test_views_that_cannot_work_are_named_and_cost_no_rows(site):
    site.query(
        "CREATE DATABASE bar",
        "CREATE TABLE bar.gone_before (id INT)",
        "CREATE TABLE bar.gone_since (id INT)",
        "CREATE VIEW shop.stale AS SELECT * FROM bar.gone_before",
        "CREATE VIEW shop.needy AS SELECT * FROM bar.gone_since",
        "CREATE VIEW shop.well AS SELECT COUNT(*) FROM shop.sold",
        "CREATE VIEW shop.above AS SELECT * FROM shop.well",
        "DROP TABLE bar.gone_before",
    )
    site.backup()
    site.query("DROP TABLE bar.gone_since", "DELETE FROM shop.sold")
    (warning,) = site.restore_databases("shop")["warnings"]
    assert re.findall(r"`shop`\.`(\w+)`", warning) == ["needy", "stale"]
    assert site.query("SELECT * FROM shop.above") == ((2,),)


@any_server
def test_an_open_transaction_is_named_and_nothing_is_dropped(site):
    site.backup()
    with site.connect() as client, client.cursor() as cursor:
        cursor.execute("BEGIN")
        cursor.execute("INSERT INTO shop.sold (id) VALUES (3)")
        with pytest.raises(Failed, match=f"nothing was changed.*session {client.thread_id()} of root"):
            site.restore_databases("shop")
        cursor.execute("COMMIT")
    assert site.rows() == [1, 2, 3]


@mariadb
def test_a_load_that_fails_puts_the_old_data_back(site):
    site.backup()
    site.insert(3)
    spoil_the_load(site)
    with pytest.raises(Failed, match="shop was not restored: ERROR 1064.*The old data is back"):
        site.restore_databases("shop")
    assert site.rows() == [1, 2, 3]


@mariadb
def test_after_two_failures_the_first_dump_is_still_the_way_back(site):
    site.backup()
    site.insert(3)
    spoil_the_load(site, again=True)
    named = []
    for _ in range(2):
        with pytest.raises(Failed, match="half restored") as failure:
            site.restore_databases("shop")
        named += re.findall(r"hadb.restore (\S+) undo=True", str(failure.value))
    assert site.rows() == [] and len(named) == 2
    site.shadowed.clear()
    site.call("dbbackup.undo", PLACE, dump=named[-1])
    assert site.rows() == [1, 2, 3]


def test_a_half_loaded_database_costs_no_good_backup_and_stays_a_finding(site):
    site.query("CREATE DATABASE bar", "CREATE TABLE bar.t (id INT)")
    good = site.backup()
    spoil_the_load(site, again=True)
    with pytest.raises(Failed, match="half restored"):
        site.restore_databases("shop")
    site.shadowed.clear()
    finding = site.unfinished()
    assert "shop" in finding and site.call("dbbackup.make", PLACE, keep=1)["removed"] == []
    half = max(site.call("dbbackup.available", PLACE))
    with pytest.raises(Failed, match="was made while shop was half restored"):
        site.restore_databases("shop", name=half)
    with pytest.raises(Failed, match="an earlier restore of shop has not finished"):
        site.restore_databases("bar,shop", name=good)
    assert site.restore("now")["warnings"][-1] == finding == site.unfinished()
    assert site.restore_databases("shop")["name"] == good
    assert (site.rows(), site.unfinished()) == ([1, 2], "")
    assert good in site.call("dbbackup.make", PLACE, keep=1)["removed"]


@any_server
def test_a_comment_in_a_routine_names_no_database(site):
    body = "BEGIN\n-- Current Database: `bar`\nSELECT 1;\nEND"
    site.query("CREATE DATABASE bar", "CREATE TABLE bar.t SELECT 7", f"CREATE PROCEDURE shop.p() {body}")
    site.backup()
    site.call("dbbackup.undo", PLACE, dump=site.restore_databases("shop")["old"])
    assert (site.query("SELECT * FROM bar.t"), site.query("CALL shop.p()")) == (((7,),), ((1,),))


@pytest.mark.parametrize("release", ["aa3cc832", *in_faults("0859e13", "1c51678")])
def test_the_safety_dump_of_a_release_is_loaded_and_a_faulty_one_is_told(site, release):
    site.use_release(release)
    site.backup()
    site.insert(3)
    old = site.restore_databases("shop")["old"]
    site.upgrade()
    assert site.call("dbbackup.undo", PLACE, dump=old)["warnings"] == [] and site.rows() == [1, 2, 3]
    dump = site.outside(old)
    dump.write_text(dump.read_text().partition("INSERT INTO")[0])
    assert "is cut off" in site.call("dbbackup.undo", PLACE, dump=old, test=True)["warnings"][0]
    dump.with_suffix(".files").mkdir()
    with pytest.raises(Failed, match="only partly back.*lacks what could not be read"):
        site.call("dbbackup.undo", PLACE, dump=old)
