"""Point-in-time recovery on real servers, through what real databases contain."""

from __future__ import annotations

import contextlib
import re
import shlex
import signal
import time

import pymysql
import pytest
from backup_site import FORMAT_2, NO_DAYS, PATIENCE, PLACE, any_server, hand_over, mariadb, tick
from chroots import in_faults
from database_chroot import Failed
from scenario.wait import until

from hadb_core.backup.store import binlog, manifest, records

FLUSH = "FLUSH NO_WRITE_TO_BINLOG BINARY LOGS"
HALF_FAILING = (
    "DROP TABLE a, nope",
    "DROP USER u, nobody",
    "CREATE USER fresh, v",
    "INSERT INTO old VALUES (1), (2), (1), (3)",
    "REVOKE ALL, GRANT OPTION FROM nobody",
    "DROP VIEW seen, nope",
)
OUTCOME = (
    "SELECT table_name FROM information_schema.tables WHERE table_schema = 'shop'"
    " UNION ALL SELECT user FROM mysql.user UNION ALL SELECT CONCAT(id) FROM shop.old ORDER BY 1"
)


def offered(failure):
    return re.findall(r"until=([^'\s;,]+)", str(failure.value))


def commands(failure):
    return re.findall(r"`salt-run hadb.restore (.*?)`", str(failure.value))


def carry_out(site, command):
    """Run a printed command as the runner does."""
    how = dict(word.split("=", 1) if "=" in word else ("name", word) for word in shlex.split(command))
    function = "dbbackup.restore_database" if "database" in how else "dbbackup.restore"
    return site.call(function, PLACE, **how | {"replace": how["replace"] == "True"})


def damage(site, name, database, table):
    """Make a backup one that has a table which no server can read."""
    folder = site.share / name
    (folder / database / f"{table}.ibd").unlink()
    listed = [{"database": database, "table": table, "why": "its file is missing"}]
    manifest.write(folder, {**records.read(folder / manifest.NAME), "damaged": listed})


@any_server
@pytest.mark.parametrize("some", ["", " database=shop"])
def test_a_restore_leaves_out_later_commits_only_when_it_is_told_to(site, some):
    def restore(**how):
        return site.restore_databases("shop", **how) if some else site.restore(**how)

    name = site.backup()
    site.query(FLUSH)
    assert restore(test=True)["name"] == name
    site.insert(3)
    for how in ({"test": True}, {}):
        with pytest.raises(Failed, match="the binlogs have later commits") as failure:
            restore(**how)
        assert commands(failure) == [f"{some} until=now replace=True".strip(), f"{name}{some} replace=True"]
    assert site.call("dbbackup.copy", PLACE, test=True)["name"] == name
    for command, rows in zip(commands(failure), ([1, 2, 3], [1, 2]), strict=True):
        carry_out(site, command)
        assert site.rows() == rows
    if not some:
        assert restore()["name"] == name


def test_a_rebuilt_cluster_is_told_of_later_commits_also_behind_a_missing_binlog(site, sites):
    name = site.backup()
    for row in (3, 4, 5):
        site.insert(row)
        site.query("FLUSH BINARY LOGS")
    site.archive()
    site.stop_archiver()
    rebuilt = sites()
    rebuilt.query("DROP DATABASE shop")
    hand_over(site, rebuilt)
    with pytest.raises(Failed, match="later commits.*until=now replace=True"):
        rebuilt.restore(replace=False)
    sorted(rebuilt.share.glob("log-*/*"))[-3].unlink()
    with pytest.raises(Failed, match=f"later commits.*break off.*{name} replace=True") as failure:
        rebuilt.restore(replace=False)
    carry_out(rebuilt, commands(failure)[0])
    assert rebuilt.rows() == [1, 2, 3]


def test_commits_behind_a_reset_of_the_binlog_are_not_left_out_in_silence(site):
    name = site.backup()
    site.query("RESET MASTER")
    site.insert(3)
    with pytest.raises(Failed, match="later commits") as failure:
        site.restore()
    assert commands(failure) == [f"{name} replace=True"]


@mariadb
def test_a_deleted_gtid_domain_is_no_hole(site):
    site.backup()
    site.query("SET gtid_domain_id = 5", "INSERT INTO shop.sold (id) VALUES (3)", "FLUSH BINARY LOGS")
    site.archive()
    site.purge()
    site.query("FLUSH BINARY LOGS DELETE_DOMAIN_ID = (5)")
    site.insert(4)
    assert site.restore("now")["latest"] and site.rows() == [1, 2, 3, 4]


@any_server
def test_an_account_of_a_service_may_create_a_trigger(site):
    site.query("CREATE USER glance", "GRANT ALL ON shop.* TO glance")
    trigger = "CREATE TRIGGER shop.noted BEFORE INSERT ON shop.sold FOR EACH ROW SET NEW.note = 'x'"
    site.run([site.flavour, "--user=glance"], trigger)


@mariadb
def test_a_replay_that_gives_other_values_is_refused_for_the_databases_that_it_concerns(site):
    site.query("CREATE DATABASE bar", "CREATE TABLE bar.t (id INT)")
    site.backup()
    site.insert(3)
    before = site.last_commit()
    site.query("USE bar", "ALTER TABLE shop.sold ADD u CHAR(36) DEFAULT (UUID())")
    altered, seen = site.last_commit(), site.query("SELECT u FROM shop.sold")
    for restore in (
        lambda: site.restore("now", test=True),
        lambda: site.restore("now"),
        lambda: site.restore_databases("bar,shop", "now"),
    ):
        with pytest.raises(
            Failed, match=f"other values .* commit {altered} of .*`ALTER TABLE shop"
        ) as failure:
            restore()
        assert offered(failure) == [before] and site.query("SELECT u FROM shop.sold") == seen
    assert site.restore_databases("bar", "now")["warnings"] == []
    assert "other values" in site.call("dbbackup.copy", PLACE, until="now", test=True)["warnings"][0]
    later = site.backup()
    with pytest.raises(Failed, match=f"name={later} in place of `until`"):
        site.restore(altered, name=min(site.call("dbbackup.available", PLACE)))
    site.restore("now")
    assert site.query("SELECT u FROM shop.sold") == seen
    site.restore(before)
    site.query("ALTER TABLE shop.sold ADD u DOUBLE DEFAULT (RAND())")
    assert "other values" in site.restore("now", allow_damaged=True)["warnings"][0]


@mariadb
def test_such_a_statement_during_the_restore_is_refused_too(site):
    name = site.backup()
    alter = "ALTER TABLE shop.sold ADD u CHAR(36) DEFAULT (UUID())"
    (site.work / "run/progress").write_text(f"""[ "${{1%% *}}" != Verifying ] || mariadb -e '{alter}'""")
    with pytest.raises(Failed, match="other values.*restore again"):
        site.restore("now", progress=True)
    with pytest.raises(Failed, match=f"other values.*name={name} in place of `until`"):
        site.restore("now")


@any_server
def test_exactly_the_statements_whose_replay_differs_are_named(site):
    values = (
        *("UUID()", "UUID_SHORT()", "SYS_GUID()", "RAND()", "RAND(3)", "SYSDATE(6)", "NOW(6)", "USER()"),
        *("CURRENT_USER", "CONNECTION_ID()", "HEX(RANDOM_BYTES(8))", "@mine", "@@port", "'UUID()'"),
    )
    cases = [("ROW", f"ALTER TABLE t ADD u VARCHAR(99) DEFAULT ({value})") for value in values]
    cases += [(logged, f"UPDATE t SET n = {value}") for value in values for logged in ("STATEMENT", "MIXED")]
    cases += [("ROW", "ALTER TABLE t ADD u INT DEFAULT 1, MODIFY n VARCHAR(77) DEFAULT (UUID())")]
    cases += [(logged, "CREATE TABLE u SELECT UUID() AS n") for logged in ("ROW", "STATEMENT")]
    for at in range(len(cases)):
        site.query(f"CREATE DATABASE d{at}", f"CREATE TABLE d{at}.t (n VARCHAR(99)) SELECT 'a' AS n")
    site.backup()
    for at, (logged, statement) in enumerate(cases):
        # MySQL refuses such an ALTER, and lacks some functions.
        with contextlib.suppress(pymysql.Error):
            site.query(f"USE d{at}", f"SET @mine = 5, binlog_format = {logged}", statement)

    def contents():
        tables = site.query("SELECT table_schema, table_name FROM information_schema.tables")
        return {(one, site.query(f"SELECT * FROM {one}.{name}")) for one, name in tables if one[0] == "d"}

    seen, logs = contents(), site.datadir.glob("binlog.*[0-9]")
    named = {name for log in logs for names in binlog.scan(log).unrepeatable for name in names}
    site.restore("now", allow_damaged=True)
    differing = {name for name, _ in seen - contents()}
    assert named and [cases[int(name[1:])] for name in named ^ differing] == []


@any_server
def test_a_damaged_table_costs_only_its_own_database_a_backup(site):
    site.set_backups(keep_days=NO_DAYS)
    site.query(
        "CREATE DATABASE bar", "CREATE TABLE bar.t (id INT PRIMARY KEY)", "CREATE TABLE bar.u (id INT)"
    )
    sound, spoilt = site.backup(), site.backup()
    damage(site, spoilt, "bar", "t")
    site.query("BEGIN", "INSERT INTO bar.t VALUES (1)", "INSERT INTO shop.sold (id) VALUES (3)", "COMMIT")
    site.query(
        "CREATE TABLE shop.more (id INT)", "INSERT INTO bar.t VALUES (2)", "INSERT INTO bar.u VALUES (7)"
    )
    site.insert(4)
    assert site.call("dbbackup.catalog", PLACE)["backups"][spoilt].endswith("; damaged: bar.t")
    for until_ in ("now", site.last_commit()):
        assert site.restore(until_, test=True)["name"] == sound
        assert site.restore_databases("bar", until_, test=True)["name"] == sound
    with pytest.raises(Failed, match=f"damaged tables: bar.t.*name={sound} in place of"):
        site.restore(name=spoilt)

    done = site.restore_databases("shop", "now")
    assert (done["name"], done["damaged"], site.rows()) == (spoilt, [], [1, 2, 3, 4])
    (site.share / sound / "shop/sold.ibd").write_bytes(b"")
    for restore in (lambda: site.restore("now"), lambda: site.restore_databases("bar", "now", test=True)):
        with pytest.raises(Failed, match="has damaged tables.*bar.t.*allow_damaged=True"):
            restore()
    done = site.restore("now", allow_damaged=True)
    assert (done["damaged"], site.rows(), site.query("SELECT * FROM bar.u")) == (
        ["bar.t"],
        [1, 2, 3, 4],
        ((7,),),
    )


def test_a_backup_with_a_damaged_table_takes_the_place_of_no_other(site):
    site.set_backups(keep_days=NO_DAYS)
    sound, spoilt = site.backup(), site.backup()
    damage(site, spoilt, "shop", "sold")
    assert site.call("dbbackup.make", PLACE, keep=2)["removed"] == []
    assert site.call("dbbackup.make", PLACE, keep=2)["removed"] == [sound, spoilt]


@any_server
def test_statements_that_half_fail_are_replayed_as_they_went(site):
    site.backup()
    site.query(
        "USE shop",
        "CREATE TABLE a (id INT)",
        "CREATE TABLE old (id INT PRIMARY KEY) ENGINE=MyISAM",
        "CREATE VIEW seen AS SELECT 1",
        "CREATE USER u, v",
        "CREATE PROCEDURE p() BEGIN /* why */ DO 1; END",
        "SET innodb_strict_mode = 0",
        "CREATE TABLE odd (id INT) ROW_FORMAT=DYNAMIC KEY_BLOCK_SIZE=8",
    )
    for statement in HALF_FAILING:
        site.fail("USE shop", "SET binlog_format = MIXED", statement)
    site.query("INSERT INTO shop.sold VALUES (3, REPEAT('x', 15000000))")
    outcome = site.query(OUTCOME)
    assert site.restore("now")["warnings"] == []
    assert (site.rows(), site.query(OUTCOME)) == ([1, 2, 3], outcome)
    assert "/* why */" in site.query("SHOW CREATE PROCEDURE shop.p")[0][2]
    assert site.query("SHOW REPLICA STATUS") == ()
    assert not [path.name for path in site.datadir.iterdir() if "relay" in path.name]


@mariadb
@pytest.mark.parametrize(
    "drop",
    [
        "DROP TABLE family.single, family.parent",
        "-- anew\nCREATE OR REPLACE TABLE family.parent (id INT PRIMARY KEY)",
        "SET STATEMENT lock_wait_timeout = 5 FOR DROP DATABASE family; CREATE DATABASE family",
        "DROP TABLE family.parent; CREATE TABLE family.parent (id BIGINT PRIMARY KEY)",
        "DROP TABLE family.parent; CREATE TABLE family.parent (id BIGINT PRIMARY KEY); TRUNCATE family.parent",
        "/* anew */ create or replace database family",
        "CREATE OR REPLACE TABLE family.parent (id INT PRIMARY KEY) SELECT 7 AS id",
    ],
)
def test_a_parent_that_was_dropped_after_a_failover_is_dropped_in_the_replay(site, drop):
    site.backup()
    site.query(
        "CREATE DATABASE family",
        "USE family",
        "CREATE TABLE single (id INT)",
        "CREATE TABLE parent (id INT PRIMARY KEY)",
        # A database's tables are dropped in the order of its directory, which must not be children first.
        *(
            f"CREATE TABLE child_{at} (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES {parent} (id))"
            for at, parent in enumerate(["parent", *(f"child_{at}" for at in range(9))])
        ),
    )
    site.restart()
    site.query(*drop.split("; "))
    site.insert(3)
    tables = site.query("SHOW TABLES FROM family")
    site.restore("now")
    assert (site.query("SHOW TABLES FROM family"), site.rows()) == (tables, [1, 2, 3])


@any_server
def test_a_restore_follows_another_without_a_commit_between_them(site):
    site.backup()
    site.query(FLUSH)
    site.insert(3)
    site.restore("now")
    site.restore("now")
    assert site.rows() == [1, 2, 3]


@any_server
def test_rows_do_not_depend_on_what_no_backup_has(site):
    site.query(
        "USE shop",
        "CREATE TABLE cache (id INT PRIMARY KEY) ENGINE=MEMORY",
        "INSERT INTO cache VALUES (3), (9)",
    )
    with site.connect() as client, client.cursor() as cursor:
        cursor.execute("CREATE TEMPORARY TABLE shop.batch AS SELECT 4 AS id")
        site.backup()
        cursor.execute("DELETE FROM shop.cache WHERE id = 9")
        cursor.execute("INSERT INTO shop.sold (id) SELECT id FROM shop.cache")
        cursor.execute("INSERT INTO shop.sold (id) SELECT id FROM shop.batch")
    site.restore("now")
    assert site.rows() == [1, 2, 3, 4]


@any_server
def test_a_temporary_table_in_statements_outlives_a_rotation_and_the_last_catch_up(site):
    site.backup()
    with site.connect() as client, client.cursor() as cursor:
        cursor.execute("SET binlog_format = STATEMENT")
        cursor.execute("CREATE TEMPORARY TABLE shop.batch AS SELECT 3 AS id")
        site.query("FLUSH BINARY LOGS")
        cursor.execute("INSERT INTO shop.sold (id) SELECT id FROM shop.batch")
        site.restore("now")
    assert site.rows() == [1, 2, 3]


@mariadb
def test_a_temporary_table_in_statements_ends_with_a_crash(site):
    site.backup()
    for row in (3, 4):
        with site.connect() as client, client.cursor() as cursor:
            cursor.execute("SET binlog_format = STATEMENT, pseudo_thread_id = 77")
            cursor.execute("CREATE TEMPORARY TABLE IF NOT EXISTS shop.batch (id INT)")
            cursor.execute(f"INSERT INTO shop.batch VALUES ({row})")
            cursor.execute("INSERT INTO shop.sold (id) SELECT id FROM shop.batch")
            site.restart(signal.SIGKILL)
    site.restore("now")
    assert site.rows() == [1, 2, 3, 4]


@any_server
def test_backup_and_statements_that_1_0_0_has_archived_are_restored(site):
    site.use_release(FORMAT_2)
    site.restart(binlog_format="STATEMENT")
    site.backup()
    site.insert(3)
    moment = tick()
    site.query("DELETE FROM shop.sold")
    site.restore(moment)
    site.insert(4)
    site.archive()
    site.upgrade()
    site.lose_volume()
    site.restore("now")
    assert site.rows() == [1, 2, 3, 4]


@any_server
@pytest.mark.parametrize("between", ["DO 0", FLUSH])
def test_a_replay_that_fails_names_the_commit_and_the_last_one_before_it(site, between):
    site.backup()
    site.query(between)
    site.insert(3)
    before = site.last_commit()
    site.query(between)
    site.query("SET sql_log_bin = 0", "CREATE TABLE shop.ghost (id INT)")
    # A replay passes over a missing account, so the password is in a statement on a table.
    site.query("ALTER TABLE shop.ghost COMMENT 'IDENTIFIED BY very-secret'")
    failing = site.last_commit()
    site.query(between)
    site.insert(4)
    with pytest.raises(
        Failed, match=f"fails at commit {failing} of .*`.*ALTER TABLE .*ghost.*: .*doesn't exist"
    ) as failure:
        site.restore("now")
    assert "very-secret" not in str(failure.value) and site.rows() == [1, 2, 3, 4]
    assert offered(failure) == [before]
    site.restore(before)
    assert site.rows() == [1, 2, 3]


@any_server
def test_small_binlogs_share_a_start_of_the_replay_unless_their_format_differs(site):
    # Without a key, a row that is replayed twice shows.
    site.query("CREATE TABLE shop.seen (id INT)")
    site.backup()
    for row in range(30):
        site.query(f"INSERT INTO shop.seen VALUES ({row})", *[FLUSH] * (1 + row % 2))
        if row == 5:
            site.restart()
        elif row == 10:
            site.restart(signal.SIGKILL)
        elif row == 20:
            site.query("SET GLOBAL binlog_checksum = NONE")
    site.query("INSERT INTO shop.seen VALUES (30)")
    site.filter_sql("/SQL_THREAD UNTIL/e echo >>/run/starts", "backup")
    site.restore(site.last_commit())
    assert [row for (row,) in site.query("SELECT id FROM shop.seen ORDER BY id")] == list(range(31))
    assert (site.work / "run/starts").read_text().count("\n") == 2


@any_server
def test_a_missing_row_of_a_memory_table_excuses_none_in_a_later_binlog(site):
    if site.flavour == "mysql":
        site.restart(gtid_mode="ON", enforce_gtid_consistency="ON")
    site.query(
        "USE shop",
        "CREATE TABLE seen (id INT)",
        "CREATE TABLE cache (id INT PRIMARY KEY) ENGINE=MEMORY",
        "INSERT INTO cache VALUES (1), (2)",
    )
    site.backup()
    for statement in ("DO 0", "DELETE FROM cache WHERE id = 1", "DO 0", "DELETE FROM cache WHERE id = 2"):
        site.query("USE shop", "INSERT INTO seen VALUES (1)", statement, "INSERT INTO seen VALUES (2)")
        before = site.last_commit()
        site.query(FLUSH)
    site.query("SET sql_log_bin = 0", "INSERT INTO shop.sold (id) VALUES (3)")
    site.query("DELETE FROM shop.sold WHERE id = 3")
    failing = site.last_commit()
    site.query(FLUSH, "INSERT INTO shop.seen VALUES (3)")
    with pytest.raises(Failed, match=f"fails at commit {failing} of .*shop.sold") as failure:
        site.restore("now")
    assert offered(failure) == [before]
    site.restore(before)
    assert site.query("SELECT id, COUNT(*) FROM shop.seen GROUP BY id ORDER BY id") == ((1, 4), (2, 4))


@any_server
def test_events_stay_enabled_and_a_disabled_one_is_not_started(site):
    site.backup()
    every = "ON SCHEDULE EVERY 1 DAY"
    site.query("USE shop", f"CREATE EVENT tidy {every} DO DO 1", f"CREATE EVENT wipe {every} DISABLE DO DO 1")
    (warning,) = site.restore("now")["warnings"]
    enabled = site.query("SELECT event_name FROM information_schema.events WHERE status = 'ENABLED'")
    assert enabled == (("tidy",),) and "`wipe`" in warning and "tidy" not in warning


@any_server
@pytest.mark.parametrize("databases", ["", *in_faults("shop")])
def test_a_one_time_event_does_not_run_twice(site, databases):
    once = "ON SCHEDULE AT NOW() + INTERVAL {} ON COMPLETION PRESERVE DO INSERT INTO runs VALUES (1)"
    enabled = "SELECT event_name FROM information_schema.events WHERE status = 'ENABLED'"
    site.query("SET GLOBAL event_scheduler = OFF", "CREATE TABLE shop.runs (id INT)")
    site.query("SET time_zone = '+09:00'", f"CREATE EVENT shop.early {once.format('2 SECOND')}")
    site.query("SET time_zone = '-09:00'", f"CREATE EVENT shop.future {once.format('1 HOUR')}")
    site.backup()
    site.restart(event_scheduler="ON")
    site.query(f"CREATE EVENT shop.late {once.format('2 SECOND')}")
    until(lambda: site.query("SELECT COUNT(*) FROM shop.runs") == ((2,),), PATIENCE, "no event runs", 0.1)
    done = site.restore_databases(databases, "now") if databases else site.restore("now")
    assert re.findall(r"`shop`.`(\w+)`", str(done["warnings"])) == ["early", "late"]
    assert (site.query(enabled), site.query("SELECT COUNT(*) FROM shop.runs")) == ((("future",),), ((2,),))


@any_server
def test_some_databases_go_back_to_a_commit_and_the_others_go_on(site):
    site.query("CREATE DATABASE bar", "CREATE TABLE bar.t (id INT)")
    site.backup()
    site.query(
        "CREATE DATABASE `new`", "CREATE TABLE `new`.t (id INT PRIMARY KEY)", "INSERT INTO `new`.t VALUES (1)"
    )
    site.insert(3, 4)
    before = site.last_commit()
    site.query("DROP TABLE shop.sold", "DELETE FROM `new`.t", "INSERT INTO bar.t VALUES (7)")
    with pytest.raises(Failed, match="with its binlogs holds no tables of a database shpo"):
        site.restore_databases("shpo", before)
    site.restore_databases("shop, new", before)
    both = "SELECT id FROM `new`.t UNION ALL SELECT id FROM bar.t"
    assert (site.rows(), site.query(both)) == ([1, 2, 3, 4], ((1,), (7,)))
    site.restore("now")
    assert (site.rows(), site.query(both)) == ([1, 2, 3, 4], ((1,), (7,)))


@any_server
def test_a_moment_in_the_future_or_behind_a_wrong_date_is_refused(site):
    site.backup()
    with pytest.raises(Failed, match="is in the future"):
        site.restore(int(time.time()) + 3600)
    with pytest.raises(Failed, match="no binlog has a commit 0-1-999"):
        site.restore("0-1-999")
    site.insert(3)
    before = site.last_commit()
    site.query(f"SET timestamp = {int(time.time()) + 86400}", "INSERT INTO shop.sold (id) VALUES (4)")
    site.query("FLUSH BINARY LOGS")
    site.insert(5, 6)
    through, moment = site.last_commit(), tick()
    site.insert(7)
    with pytest.raises(Failed, match="does not show where") as failure:
        site.restore(moment)
    assert offered(failure) == [through, before]
    site.restore(through)
    assert site.rows() == [1, 2, 3, 4, 5, 6]


def test_a_commit_that_is_dated_back_is_not_taken_for_one_before_the_moment(site):
    site.backup()
    site.insert(3)
    before, moment = site.last_commit(), tick()
    site.query(f"SET timestamp = {moment - 3600}", "DELETE FROM shop.sold")
    with pytest.raises(Failed, match="before the commits that it follows") as failure:
        site.restore(moment)
    assert offered(failure) == [site.last_commit(), before]


@mariadb
def test_an_archive_that_is_shorter_than_its_record_offers_all_that_is_there(site):
    site.backup()
    site.insert(3)
    site.archive()
    log = site.share / site.timeline() / site.log()
    copied = log.read_bytes()
    site.insert(4)
    site.archive()
    site.stop_archiver()
    site.lose_volume()
    log.write_bytes(copied)
    with pytest.raises(Failed, match="too early.*has all that is there") as failure:
        site.restore("now")
    site.restore(offered(failure)[-1])
    assert site.rows() == [1, 2, 3]


@any_server
def test_a_filtered_binlog_is_reported_and_no_restore_claims_the_last_commit(site):
    site.restart(binlog_do_db="bar")
    site.backup()
    site.insert(3)
    assert "binlog_do_db=bar" in site.wait_told("[binlog-filtered]")
    site.restart()
    site.wait_told('"ok"')
    done = site.restore("now", test=True)
    assert (done["latest"], done["incomplete"]) == (False, True) and "binlog_do_db=bar" in done["warnings"][0]
    site.backup()
    done = site.restore("now", test=True)
    assert (done["latest"], done["warnings"]) == (True, [])


@any_server
def test_clients_get_in_with_the_pillars_password_at_once(site):
    site.query("CREATE USER nova IDENTIFIED BY 'the-one-before'")
    name = site.backup()
    site.pillar = {"hadb": {"database": {"accounts": {"nova": {"password": "the-rotated-one"}}}}}
    assert site.restore(name=name)["warnings"] == []
    login = {"host": "127.0.0.1", "port": site.port, "user": "nova"}
    pymysql.connect(**login, password="the-rotated-one").close()
    with pytest.raises(pymysql.OperationalError, match="1045"):
        pymysql.connect(**login, password="the-one-before")


@any_server
@pytest.mark.parametrize("between", ["DO 0", FLUSH])
def test_a_replay_passes_edits_of_the_grant_rows_that_an_earlier_restore_has_made(site, between):
    name = site.backup()
    nova = {"password": "the-pillars-one", "grants": {"shop": "SELECT"}}
    site.pillar = {"hadb": {"database": {"accounts": {"nova": nova}}}}
    site.restore(name=name)
    site.insert(3)
    site.query(between, "UPDATE mysql.db SET Insert_priv = 'Y' WHERE User = 'nova'")
    site.insert(4)
    site.query(between, "DELETE FROM mysql.db WHERE User = 'nova'", between)
    site.insert(5)
    site.restore("now")
    assert site.rows() == [1, 2, 3, 4, 5]
    assert site.call("dbcontent.grants", site.flavour)["nova@%"] == {"shop": ["SELECT"]}


@mariadb
def test_an_undo_sets_a_password_of_ed25519(site):
    site.restart(plugin_load_add=["auth_ed25519"])
    site.restore(name=site.backup())
    nova = {"password": "the-pillars-one", "plugin": "ed25519"}
    site.pillar = {"hadb": {"database": {"accounts": {"nova": nova}}}}
    site.call("dbbackup.undo", PLACE)
    assert site.call("dbcontent.accounts")["nova@%"]["plugin"] == "ed25519"


@any_server
def test_a_restore_does_not_unlock_an_account_of_the_administrator(site):
    site.query("CREATE USER old IDENTIFIED BY 'a-leaked-one'")
    name = site.backup()
    site.query("ALTER USER old ACCOUNT LOCK")
    admin = {"password": "the-pillars-one", "admin": True, "hosts": ["10.0.0.1"]}
    site.pillar = {"hadb": {"database": {"accounts": {"deployer": admin}}}}
    assert "old@%" in site.restore(name=name)["warnings"][0]
    with pytest.raises(pymysql.OperationalError, match="locked"):
        pymysql.connect(host="127.0.0.1", port=site.port, user="old", password="a-leaked-one")


@any_server
def test_a_copy_is_read_only_off_the_volume_and_outlives_backups_until_it_is_removed(site):
    site.backup()
    site.insert(3)
    moment = site.last_commit()
    site.query("DROP TABLE shop.sold")
    client = site.call("dbbackup.copy", PLACE, until=moment)["client"].split()
    site.backup()
    assert site.run([*client, "-N"], "SELECT id FROM shop.sold; SELECT @@skip_networking").stdout.split() == [
        *"123",
        "1",
    ]
    for statement in ("DELETE FROM shop.sold", "DROP DATABASE shop"):
        assert re.search("READ ONLY|read-only", site.run(client, statement, check=False).stderr)
    pid = (site.work / "run/hadb/copy/mysqld.pid").read_text().strip()
    assert "/dbmnt" not in site.run(["ls", "-l", f"/proc/{pid}/cwd", f"/proc/{pid}/fd"]).stdout
    with pytest.raises(Failed, match="a copy runs on this node already"):
        site.call("dbbackup.copy", PLACE)
    assert [site.call("dbbackup.copy", PLACE, remove=True)["removed"] for _ in range(2)] == [True, False]
    assert site.run(client, check=False).returncode and not (site.work / "lib/copy").exists()


def test_a_copy_is_refused_where_the_live_server_would_miss_memory_or_space(site):
    site.backup()
    for setting, words in (
        ("innodb_buffer_pool_size", "MiB of memory"),
        ("innodb_log_file_size", "to spare"),
    ):
        site.set(**{setting: "100T"})
        with pytest.raises(Failed, match=words):
            site.call("dbbackup.copy", PLACE)
    assert not (site.work / "lib/copy").exists()
