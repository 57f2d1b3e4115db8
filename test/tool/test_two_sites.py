"""The roles of two sites, on real servers: who takes writes, and that no acknowledged row is lost."""

from __future__ import annotations

import contextlib
import itertools
import shutil
import socket
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest
from chroots import in_faults
from database_agent import Database
from database_chroot import Failed
from scenario.wait import until
from test_backup_offsite import connect
from two_sites import OF_PILLAR, PATIENCE, Side, identity, passing, writing

ENDED = "gone away|Lost connection|killed"
PURGING_AFTER_THE_COPY = """/run/real/mariadb-backup "$@" || exit
case $* in *--stream*) ;; *) exit ;; esac
mariadb -e 'FLUSH BINARY LOGS'
while [ "$(mariadb -Ne 'SHOW BINARY LOGS' | wc -l)" -gt 1 ]; do
    mariadb -e "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY"
    sleep 0.2
done"""


@pytest.fixture(params=["trixie", *in_faults("bookworm", "mysql-8.4")])
def pair(request, sites, tmp_path):
    pem = identity(tmp_path)
    north, south = (Side(sites(request.param), number, pem) for number in (7, 9))
    begin(north, south)
    south.seed_from(north)
    with following(north, south):
        yield north, south


def begin(source, standby):
    source.link_to(standby.site.port)
    standby.link_to(source.site.port)
    source.call("site_role.write('/dbmnt/mysql', Role(Term(1, 7), True, True)) or keeper.keep(both, print)")
    standby.call("site_role.write('/dbmnt/mysql', Role(Term(0, 0), False))")


@contextlib.contextmanager
def following(source, standby):
    try:
        source.keep()
        standby.keep()
        standby.wait_for()
        yield
    finally:
        source.stop_keeping()
        standby.stop_keeping()


def wait_taking(side, row, or_else):
    # A site that opens ends all sessions, so an earlier try may have stored the row without an acknowledgement.
    until(lambda: side.takes(row, "REPLACE"), PATIENCE, or_else, 0.2)


def wait_equal(one, other):
    until(lambda: one.site.rows() == other.site.rows(), PATIENCE, "their rows differ", 0.2)
    return set(one.site.rows())


@pytest.mark.parametrize(
    "last",
    [("SET server_id = 1", "INSERT INTO shop.sold (id) VALUES (1)"), ("RESET MASTER",)],
    ids=("of id 1", "none"),
)
def test_a_source_without_a_commit_under_its_new_server_id_seeds_a_standby(sites, tmp_path, last):
    pem = identity(tmp_path)
    north, south = (Side(sites(), number, pem) for number in (7, 9))
    begin(north, south)
    north.site.query(*last)
    south.seed_from(north)
    with following(north, south):
        assert north.takes(2) and 2 in wait_equal(north, south)


@pytest.mark.parametrize("why", ["purged", *in_faults("large event")])
def test_a_backup_whose_gtids_are_unknown_seeds_no_standby(sites, tmp_path, why):
    pem = identity(tmp_path)
    north, south = (Side(sites("trixie" if why == "purged" else "bookworm"), one, pem) for one in (7, 9))
    begin(north, south)
    # As on a source that has been a replica. The tool then names this old position in the place of none.
    north.site.query("DELETE FROM shop.sold", "SET GLOBAL gtid_slave_pos = @@gtid_binlog_pos")
    if why == "purged":
        north.site.query("SET server_id = 1", "INSERT INTO shop.sold (id) VALUES (1)")
        north.site.wrap("mariadb-backup", PURGING_AFTER_THE_COPY)
    else:
        north.site.query(
            "SET server_id = 1",
            "CREATE TABLE shop.large (id INT PRIMARY KEY, text LONGTEXT) SELECT 1 id, REPEAT('x', 9e6) text",
            "UPDATE shop.large SET text = REPEAT('y', 9e6)",
        )
    with pytest.raises(Failed, match="could not tell the GTIDs.*FLUSH BINARY LOGS.*hadb.backup"):
        south.seed_from(north)
    north.site.shadowed.clear()
    north.site.query("FLUSH BINARY LOGS")
    south.seed_from(north)
    with following(north, south):
        assert north.takes(2) and 2 in wait_equal(north, south)


def test_planned_promotions_under_a_writer_lose_nothing_and_never_leave_two_writers(pair):
    north, south = pair
    with writing(north, south) as taken:
        for side in (north, south, north, south):
            side.promote()
            for one in pair:
                one.wait_for()
            until(lambda side=side: taken and taken[-1][1] == side.id, PATIENCE, "it takes no write", 0.1)
    assert [site for site, _ in itertools.groupby(site for _, site in taken)] == [7, 9, 7, 9]
    assert wait_equal(north, south) >= {row for row, _ in taken}


@pytest.mark.parametrize("flavour", ["trixie", *in_faults("mysql-8.4")])
def test_a_login_under_way_at_a_closing_is_ended_unless_it_is_roots(sites, tmp_path, monkeypatch, flavour):
    side = Side(sites(flavour), 7, identity(tmp_path), connect_timeout=PATIENCE)
    side.link_to(side.site.port)
    # The whole path is too long for a socket's address.
    monkeypatch.chdir(side.site.outside("/run/mysqld"))
    with (
        socket.socket(socket.AF_UNIX) as of_root,
        socket.socket(socket.AF_UNIX) as of_client,
        socket.create_connection(("127.0.0.1", side.site.port), PATIENCE) as silent,
        ThreadPoolExecutor() as beside,
    ):
        of_root.connect("mysqld.sock")
        of_client.connect("mysqld.sock")
        closing = beside.submit(side.call, "both.close()")
        while silent.recv(4096):
            pass
        root, client = (
            pymysql.connect(user=user, defer_connect=True, ssl_disabled=True) for user in ("root", "nova")
        )
        root.connect(of_root)
        # It may be ended before it has the answer to its login.
        with pytest.raises(pymysql.OperationalError, match=ENDED):
            client.connect(of_client)
            closing.result()
            client.cursor().execute("SELECT 1")
        closing.result()
        assert root.cursor().execute("SELECT 1") == 1


@pytest.mark.parametrize("flavour", ["trixie", *in_faults("mysql-8.4")])
def test_a_client_in_a_routine_of_roots_is_ended_at_a_closing(sites, tmp_path, flavour):
    side = Side(sites(flavour), 7, identity(tmp_path))
    side.link_to(side.site.port)
    side.site.query(
        "CREATE DEFINER = root@localhost PROCEDURE shop.sell() "
        f"BEGIN DO SLEEP({PATIENCE}); INSERT INTO shop.sold (id) VALUES (1000); END"
    )
    with (
        pymysql.connect(host="127.0.0.1", port=side.site.port, user="nova", autocommit=True) as client,
        ThreadPoolExecutor() as beside,
    ):
        selling = beside.submit(client.cursor().execute, "CALL shop.sell()")
        until(lambda: "User sleep" in str(side.site.query("SHOW PROCESSLIST")), PATIENCE, "no call", 0.1)
        side.call("both.close()")
        with pytest.raises(pymysql.OperationalError, match=ENDED):
            selling.result()
    assert 1000 not in side.site.rows()


def test_a_standby_takes_no_write_after_a_crash_and_goes_on(pair):
    north, south = pair
    with writing(north, south) as taken:
        for side in pair:
            side.cut_power()
            side.boot()
            side.keep()
            south.wait_for()
    assert {site for _, site in taken} == {7}
    assert wait_equal(north, south) >= {row for row, _ in taken}


def test_a_hand_over_that_is_cut_off_after_its_decision_ends_by_itself(pair):
    north, south = pair
    north.stop_keeping()
    assert north.takes(1)
    north.call("site_role.write('/dbmnt/mysql', Role(Term(2, 9), False, True))")
    north.cut_power()
    north.boot()
    assert not north.takes(2) and not south.takes(2)
    north.keep()
    wait_taking(south, 3, "the standby does not take over")
    assert wait_equal(north, south) == {1, 3}


def test_a_lost_source_needs_the_operators_word_and_returns_as_the_standby(pair):
    north, south = pair
    assert north.takes(1) and wait_equal(north, south)
    north.cut_power()
    assert "the source does not answer" in south.wait_for("site-silent")["site-silent"]
    with pytest.raises(Failed, match="force=True"):
        south.promote()
    assert south.promote(force=True)["is_forced"] and south.takes(2)
    north.boot()
    assert not north.takes(3)
    north.keep()
    assert wait_equal(north, south) == {1, 2}
    north.promote()
    assert north.takes(4) and not south.takes(5) and wait_equal(north, south) == {1, 2, 4}


def test_a_promotion_without_the_source_has_what_only_its_archive_got(pair):
    north, south = pair
    assert north.takes(1) and wait_equal(north, south)
    south.site.query("STOP REPLICA IO_THREAD")
    assert north.takes(2) and north.takes(3)
    north.site.archive()
    ((last,),) = north.site.query(
        f"SELECT @@GLOBAL.gtid_{'executed' if north.site.flavour == 'mysql' else 'binlog_pos'}"
    )
    north.cut_power()
    shutil.copytree(north.site.share, south.site.outside(OF_PILLAR["backups"]), dirs_exist_ok=True)
    done = south.promote(force=True)
    assert done["commits"].endswith(last.replace("\n", "")) and not done["warnings"]
    assert south.takes(4)
    north.boot()
    north.keep()
    assert wait_equal(north, south) == {1, 2, 3, 4}


def test_an_old_source_with_commits_of_its_own_keeps_them_until_it_is_seeded_again(pair):
    north, south = pair
    south.site.query("STOP REPLICA")
    assert "a thread was stopped" in north.wait_for("standby-stopped")["standby-stopped"]
    assert north.takes(1)
    north.cut_power()
    south.promote(force=True)
    assert south.takes(2) and south.takes(3)
    north.boot()
    north.keep()
    north.wait_for("standby-diverged")
    assert not north.takes(4) and (north.site.rows(), south.site.rows()) == ([1], [2, 3])
    with pytest.raises(Failed, match="commits that the other lacks"):
        north.promote()
    seeded = north.seed_from(south)
    kept = north.site.outside(seeded["unreplicated"]).read_text()
    assert kept.count("### INSERT") == 1 and "@1=1" in kept
    assert south.takes(5) and not north.takes(6) and wait_equal(north, south) == {2, 3, 5}
    north.promote()
    assert north.takes(7) and wait_equal(north, south) == {2, 3, 5, 7}


def test_a_standby_is_seeded_again_under_a_writer_makes_backups_and_refuses_a_restore(pair):
    north, south = pair
    with writing(north) as taken:
        south.seed_from(north)
        south.wait_for()
        south.site.backup()
    assert wait_equal(north, south) >= {row for row, _ in taken}
    south.site.archive()
    with pytest.raises(Failed, match="this site is the standby"):
        south.site.restore(until="now")
    south.promote()
    assert south.takes(1) and 1 in wait_equal(north, south)
    south.site.archive()
    south.site.restore(until="now")
    assert set(south.site.rows()) >= {1, *(row for row, _ in taken)}


def test_both_sites_tell_of_an_error_without_its_values(pair):
    north, south = pair
    south.site.query(
        *["SET GLOBAL super_read_only = OFF"] * (south.site.flavour == "mysql"),
        "SET SESSION TRANSACTION READ WRITE",
        "SET sql_log_bin = 0",
        "INSERT INTO shop.sold VALUES (4711, 0)",
    )
    assert north.takes(4711)
    for side in pair:
        assert "4711" not in side.wait_for("standby-stopped")["standby-stopped"].replace(
            "end_log_pos 4711", ""
        )


def test_a_source_with_another_certificate_is_not_believed(pair, tmp_path):
    north, south = pair
    (south.site.work / "etc/foreign.pem").write_text(identity(tmp_path))
    south.link_to(north.site.port, ca="/etc/hadb/foreign.pem")
    assert "SSL" in south.wait_for("site-silent")["site-silent"]


def test_the_resource_agent_starts_a_standby_closed_and_a_source_open(pair):
    for side, takes in zip(pair, (True, False), strict=True):
        side.cut_power()
        shutil.rmtree(side.site.work / "run/bin")
        agent = Database(side.site)
        agent.environment = {"HADB_CODE": "/mnt/_utils", "PYTHONDONTWRITEBYTECODE": "1"}
        agent.started()
        assert side.takes(1) == takes
    assert wait_equal(*pair) == {1}


def test_a_standby_follows_by_a_new_password_and_runs_no_event_until_it_is_promoted(pair):
    north, south = pair
    north.site.query(
        "CREATE EVENT shop.later ON SCHEDULE EVERY 1 DAY DO DO 0",
        "ALTER USER hadb_site IDENTIFIED BY 'another one'",
    )
    south.site.query("SET GLOBAL event_scheduler = OFF", "STOP REPLICA", "START REPLICA")
    for side, other in (pair, reversed(pair)):
        side.link_to(other.site.port, password="another one", runs_events=True)
    assert north.takes(1) and wait_equal(north, south) == {1}
    assert "disabled: shop.later" in south.promote()["warnings"][0]
    assert [side.site.query("SELECT @@event_scheduler")[0][0] for side in pair] == ["OFF", "ON"]


def test_the_source_warns_before_and_after_it_purges_what_the_standby_needs(pair):
    north, south = pair

    def warned(hours):
        sight = "keeper.look(both, site_role.read('/dbmnt/mysql'))"
        found = f"needs.endangered(directly, both.link, {sight}, time.time() + {hours} * 3600, True)"
        return north.call(f"' '.join(one.found for one in {found})")

    assert north.takes(1) and wait_equal(north, south) and not warned(23)
    needed = north.site.log()
    south.cut_power()
    assert warned(25).startswith(f"the standby needs {needed}, which may be purged at ")
    north.site.query("FLUSH BINARY LOGS")
    north.site.purge()
    assert warned(0) == f"{needed}, which the standby needs, is purged"


@pytest.mark.parametrize("pair", ["trixie"], indirect=True)
def test_a_standby_upgrades_its_system_tables_and_stays_closed(pair):
    north, south = pair
    (south.site.datadir / "mariadb_upgrade_info").write_text("10.11.9-MariaDB")
    assert south.site.call("dbinstance.upgrade") is True
    assert not south.takes(1) and north.takes(2) and wait_equal(north, south) == {2}
    assert south.wait_for()


@pytest.mark.parametrize("pair", ["trixie"], indirect=True)
def test_the_seed_comes_from_the_repository_off_the_site(pair):
    north, south = pair
    pillar = south.site.pillar
    connect(north.site)
    name = north.site.backup()
    north.site.call("dbbackup.offsite")
    shutil.copytree(north.site.work / "run/vault", south.site.work / "run/vault")
    connect(south.site)
    pillar["hadb"]["backup"] |= south.site.pillar["hadb"]["backup"]
    pillar["hadb"]["other_site"]["cluster_name"] = north.site.backups["cluster"]
    south.site.pillar = pillar
    assert south.seed()["name"] == name
    assert north.takes(1) and wait_equal(north, south) == {1}


def lose_with_archive(lost, standby):
    lost.site.archive()
    lost.cut_power()
    shutil.copytree(lost.site.share, standby.site.outside(OF_PILLAR["backups"]), dirs_exist_ok=True)


def test_half_a_transaction_in_the_relay_log_does_not_keep_the_archive_from_being_applied(pair):
    north, south = pair
    with passing(north.site.port, most=300_000) as port:
        south.link_to(port)
        until(lambda: str(port) in str(south.site.query("SHOW REPLICA STATUS")), PATIENCE, "no new port", 0.3)
        south.stop_keeping()
        assert north.takes(1) and wait_equal(north, south)
        rows = (f"INSERT INTO shop.sold VALUES ({row}, REPEAT('x', 10000))" for row in range(2, 100))
        north.site.query("BEGIN", *rows, "COMMIT")
        lose_with_archive(north, south)
    assert not south.promote(force=True)["warnings"] and south.site.rows() == list(range(1, 100))


def test_what_an_applier_that_was_stopped_has_left_is_applied_in_a_promotion(pair):
    north, south = pair
    south.site.query("STOP REPLICA SQL_THREAD")
    assert north.takes(1)
    until(lambda: not south.call("both.own().channel.has_applied_all"), PATIENCE, "nothing arrives", 0.2)
    north.cut_power()
    south.promote(force=True)
    assert south.site.rows() == [1]


def test_a_hand_over_that_the_standby_cannot_take_is_taken_back_by_force(pair):
    north, south = pair
    south.site.query("STOP REPLICA SQL_THREAD")
    north.call("site_role.write('/dbmnt/mysql', Role(Term(2, 9), False, True))")
    north.wait_for("no-writer")
    with pytest.raises(Failed, match="neither site takes writes"):
        north.promote()
    north.promote(force=True)
    south.site.query("START REPLICA")
    assert north.takes(1) and wait_equal(north, south) == {1} and not south.takes(2)


def test_a_source_that_dies_in_its_hand_over_follows_the_site_that_was_forced(pair):
    north, south = pair
    north.cut_power()
    north.call("site_role.write('/dbmnt/mysql', Role(Term(2, 9), False, True))")
    south.promote(force=True)
    north.boot()
    north.keep()
    assert south.takes(1) and wait_equal(north, south) == {1} and north.wait_for()


def test_a_closing_that_was_cut_off_is_finished(pair):
    north, _ = pair
    north.stop_keeping()
    with pymysql.connect(host="127.0.0.1", port=north.site.port, user="nova", autocommit=True) as before:
        north.site.query("SET GLOBAL TRANSACTION READ ONLY")
        north.call("site_role.write('/dbmnt/mysql', Role(Term(2, 9), False)) or keeper.keep(both, repr)")
        with pytest.raises(pymysql.Error):
            before.cursor().execute("INSERT INTO shop.sold (id) VALUES (1)")


def test_after_a_whole_restore_at_the_source_the_standby_is_seeded_again(pair):
    north, south = pair
    for side in (south, north):
        side.promote()
        assert side.takes(side.id) and wait_equal(north, south)
    north.site.archive()
    north.site.restore(until="now")
    until(lambda: set(south.findings()) - {"site-silent"}, PATIENCE, "the standby does not notice", 0.3)
    south.seed_from(north)
    assert north.takes(1) and wait_equal(north, south) == {1, 7, 9}


def test_a_site_whose_stored_role_is_damaged_starts_closed_and_learns_it_again(pair):
    north, south = pair
    for side in pair:
        side.cut_power()
        (side.site.work / "dbmnt/.hadb-role").write_text("{")
        side.boot()
        assert not side.takes(1)
        side.keep()
        wait_taking(north, side.id, "the source stays closed")
    assert wait_equal(north, south) == {7, 9} and not south.takes(2)
