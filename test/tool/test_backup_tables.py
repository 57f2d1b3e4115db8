"""A backup has every table of its server, whatever its engine, directory or name, and names those that are damaged."""

from __future__ import annotations

import contextlib
import hashlib
import json
import os
import shutil
import signal
import subprocess
import threading

import pytest
from backup_site import PATIENCE, PLACE, any_server, mariadb
from chroots import WITH_MYSQL, in_faults
from database_chroot import Failed
from scenario.wait import until

from hadb_core.backup.store import manifest
from hadb_core.database import db_sql

mysql = pytest.mark.parametrize("site", in_faults(*WITH_MYSQL), indirect=True)
RELEASE_1_3 = "e1c597b7"
PAGE = 16384
ODD_NAMES = ("a\u2028b", "a\x85b", "a\tb", "a\nb", "a\rb", "a`b", "a.b", "a,b", "a\\nb")


def make(site) -> dict:
    return site.call("dbbackup.make", PLACE)


def named(made: dict) -> list[str]:
    return [line.partition(": ")[0] for line in made["damaged"]]


def ids(site, table: str) -> list[int]:
    return [row for (row,) in site.query(f"SELECT id FROM {table} ORDER BY id")]


def create(site, table: str, how: str = "") -> None:
    site.query(f"CREATE TABLE {table} (id INT NOT NULL) {how}", f"INSERT INTO {table} VALUES (1), (2)")


def spoil(path, at: int) -> None:
    with path.open("r+b") as file:
        file.seek(at)
        file.write(b"x" * 100)


def at_step(site, words: str, script: str) -> None:
    """Have a backup with `progress=True` run a script when it tells of a step."""
    (site.work / "run/progress").write_text(f'case "$1" in *"{words}"*) {script} ;; esac')


def directory_beside(site):
    subprocess.run(["install", "-d", "-o", str(site.uid), site.work / "dbmnt/own"], check=True)
    return site.work / "dbmnt/own"


def checksums(folder) -> dict:
    return {path: hashlib.sha256(path.read_bytes()).digest() for path in folder.rglob("*") if path.is_file()}


@contextlib.contextmanager
def writing(site, statements):
    """Run `statements(3)`, `statements(4)` and so on during a block."""
    ended, failures = threading.Event(), []

    def write():
        try:
            with site.connect() as connection, connection.cursor() as cursor:
                row = 3
                while not ended.wait(0.02):
                    for statement in statements(row):
                        cursor.execute(statement)
                    row += 1
        except Exception as error:
            failures.append(error)

    writer = threading.Thread(target=write)
    writer.start()
    try:
        yield
    finally:
        ended.set()
        writer.join(PATIENCE)
    assert not failures


@any_server
@pytest.mark.parametrize("name", ["plain", "`back``quote`"])
def test_tables_of_every_engine_are_of_the_backups_moment_under_a_writer(site, name):
    engines = {"shop.m": "MyISAM", "shop.c": "CSV", f"shop.{name}": "MyISAM", "shop.part": "MyISAM"}
    if site.flavour == "mariadb":
        site.query("INSTALL SONAME 'ha_archive'")
        directory_beside(site)
        engines["shop.aria"] = "Aria DATA DIRECTORY='/dbmnt/own' INDEX DIRECTORY='/dbmnt/own'"
    for table, engine in engines.items():
        create(site, table, f"ENGINE={engine}")
    site.query("CREATE DATABASE attic")
    create(site, "attic.a", "ENGINE=ARCHIVE")
    site.query("CREATE TABLE shop.g (id INT NOT NULL) ENGINE=MERGE UNION=(shop.part) INSERT_METHOD=LAST")
    changed = [*engines.keys() - {"shop.part"}, "shop.g"]
    every = ["shop.sold", "attic.a", *changed]
    direct = every
    if name != "plain":
        if site.flavour == "mysql":
            # With GTIDs it allows no statement on both kinds of tables.
            site.restart(gtid_mode="OFF", enforce_gtid_consistency="OFF")
        site.query(
            "CREATE TRIGGER shop.audit AFTER INSERT ON shop.sold FOR EACH ROW INSERT INTO attic.a VALUES (NEW.id)"
        )
        direct = ["shop.sold", *changed]

    # MariaDB 10.11 replays no UPDATE of a CSV table.
    updated = [table for table in changed if (site.suite, table) != ("bookworm", "shop.c")]

    def statements(row):
        # The updates need the rows from before the backup.
        yield from (f"UPDATE {table} SET id = {-row} WHERE id < 2" for table in updated)
        yield from (f"INSERT INTO {table} (id) VALUES ({row})" for table in direct)

    with writing(site, statements):
        made = [make(site) for _ in range(2)]
    assert [one["damaged"] for one in made] == [[], []]
    seen = {table: ids(site, table) for table in every}
    site.restore("now")
    assert {table: ids(site, table) for table in every} == seen
    site.restore(name=made[0]["name"])
    counts = [len(ids(site, table)) for table in every]
    assert 2 < min(counts) >= max(counts) - 1
    site.query("DROP DATABASE attic", "DROP DATABASE shop")


@any_server
def test_tables_of_any_name_are_backed_up_also_without_a_binlog(site):
    site.restart(logged=False)
    site.query("CREATE DATABASE `d\u2028.``b`")
    tables = [f"shop.{db_sql.identifier(name + one)}" for name in ODD_NAMES for one in ("InnoDB", "MyISAM")]
    tables.append("`d\u2028.``b`.MyISAM")
    for table in tables:
        create(site, table, "ENGINE=MyISAM" if "MyISAM" in table else "")
    assert make(site)["damaged"] == []
    site.query("DROP DATABASE shop", "DROP DATABASE `d\u2028.``b`")
    site.restore()
    assert [table for table in tables if ids(site, table) != [1, 2]] == []


@mariadb
def test_tables_in_directories_of_their_own_are_restored_without_a_touch_of_the_live_files(site):
    own, there = directory_beside(site), "DATA DIRECTORY='/dbmnt/own'"
    kinds = {
        "i": there,
        "m": f"ENGINE=MyISAM {there} INDEX DIRECTORY='/dbmnt/own'",
        "p": f"PARTITION BY HASH (id) (PARTITION p0 {there}, PARTITION p1)",
    }
    for name, how in kinds.items():
        create(site, f"shop.{name}", how)
    site.restart()
    made = make(site)
    assert made["damaged"] == []
    assert not [
        one for one in (site.share / made["name"]).rglob("*") if one.is_symlink() or one.suffix == ".isl"
    ]
    for name, how in kinds.items():
        create(site, f"shop.new_{name}", how)
        site.query(f"TRUNCATE shop.{name}", f"INSERT INTO shop.{name} VALUES (1), (2)")
        site.query(f"ALTER TABLE shop.{name} ADD more INT, ALGORITHM=COPY", f"ALTER TABLE shop.{name} FORCE")
    tables = [f"shop.{age}{name}" for name in kinds for age in ("", "new_")]
    site.restart()
    live = checksums(own)

    site.restore("now")
    for table in tables:
        site.query(f"INSERT INTO {table} (id) VALUES (3)")
        assert ids(site, table) == [1, 2, 3]
    site.query("ALTER TABLE shop.i FORCE", "ALTER TABLE shop.m FORCE", "DROP TABLE shop.new_i, shop.new_m")
    assert make(site)["damaged"] == []
    assert checksums(own) == live
    site.call("dbbackup.undo", PLACE)
    assert [table for table in tables if ids(site, table) != [1, 2]] == []


@mysql
def test_a_table_of_mysql_in_a_directory_of_its_own_is_refused_with_a_remedy_and_replayed_into_the_copy(site):
    own = directory_beside(site)
    site.restart(innodb_directories="/dbmnt/own")
    first = site.backup()
    create(site, "shop.i", "DATA DIRECTORY='/dbmnt/own'")
    with pytest.raises(Failed, match="/dbmnt/own/shop/i.ibd.*TABLESPACE = inside"):
        site.backup()
    site.query("CREATE TABLESPACE inside", "ALTER TABLE shop.i TABLESPACE = inside")
    assert make(site)["damaged"] == []
    shutil.rmtree(own / "shop", ignore_errors=True)
    site.restore("now", name=first)
    assert (list(own.iterdir()), ids(site, "shop.i")) == ([], [1, 2])


@any_server
def test_damaged_tables_are_named_until_a_whole_backup_exists_and_the_others_are_restored(site):
    site.query("CREATE DATABASE junk", "CREATE DATABASE hadb_kept_1")
    innodb = ["gone", "pa-ge", *(["head"] if site.flavour == "mariadb" else [])]
    for database in ("junk", "hadb_kept_1"):
        for name in innodb:
            create(site, f"{database}.`{name}`")
        for name in ("cut", "lost", "sound"):
            create(site, f"{database}.{name}", "ENGINE=MyISAM")
    site.restart()
    site.stop()
    for folder in (site.datadir / "junk", site.datadir / "hadb_kept_1"):
        (folder / "gone.ibd").unlink()
        (folder / "lost.MYD").unlink()
        (folder / "cut.MYD").write_bytes(b"")
        spoil(folder / "pa@002dge.ibd", (3 if site.flavour == "mariadb" else 4) * PAGE + 100)
        if "head" in innodb:
            spoil(folder / "head.ibd", 100)
    site.start()

    made = make(site)
    assert named(made) == sorted(f"junk.{name}" for name in (*innodb, "cut", "lost"))
    first = site.call("dbbackup.available", PLACE)[made["name"]]["damaged"][0]
    assert (first["database"], first["table"], bool(first["why"])) == ("junk", "cut", True)
    assert site.call("dbbackup.last")["error"] == ""
    assert "junk.cut" in site.wait_told("[backup-damaged]")
    site.insert(3)
    site.restore("now", allow_damaged=True)
    assert (site.rows(), ids(site, "junk.sound")) == ([1, 2, 3], [1, 2])
    assert site.restore_databases("shop", "now")["damaged"] == [] and site.rows() == [1, 2, 3]

    site.query("DROP DATABASE junk")
    assert make(site)["damaged"] == []
    site.wait_told('"ok"')


@any_server
def test_a_damaged_database_is_restored_and_the_backup_with_its_damage_still_leads_on(site):
    site.query(
        "CREATE DATABASE junk",
        "CREATE TABLE junk.lost SELECT 1",
        "CREATE TABLE junk.cut (id INT) ENGINE=MyISAM",
        "INSERT INTO junk.cut VALUES (2)",
    )
    sound = site.backup()
    site.stop()
    (site.datadir / "junk/lost.ibd").unlink()
    (site.datadir / "junk/cut.MYD").write_bytes(b"")
    site.start()
    damaged = site.backup()
    assert site.restore_databases("junk", "now", allow_damaged=True)["name"] == sound
    assert site.query("SELECT * FROM junk.lost, junk.cut") == ((1, 2),)
    site.insert(3)
    assert site.restore_databases("shop", "now")["name"] == damaged and site.rows() == [1, 2, 3]
    assert make(site)["damaged"] == []
    site.restore_databases("junk", name=damaged, allow_damaged=True)
    assert site.query("SHOW TABLES FROM junk") == ()


@any_server
def test_stray_files_are_no_damage(site):
    create(site, "shop.old", "ENGINE=MyISAM")
    site.restart()
    folder = site.datadir / "shop"
    (folder / "drawer").mkdir()
    (folder / "drawer.MYD").mkdir()
    for name in ("notes.txt", "my report.CSV", "a`b.CSV", "none.MYD", "none.MAD", "short.ibd"):
        (folder / name).write_text("x")
    (folder / "long.ibd").write_text("x" * 8 * PAGE)
    for name in ("a copy.ibd", "zz.ibd", "old.ibd", "sold.bak.ibd", "sold.ibd.bak", "drawer/sold.ibd"):
        shutil.copy(folder / "sold.ibd", folder / name)
    site.insert(3)
    assert [make(site)["damaged"] for _ in range(2)] == [[], []]
    site.restore()
    assert (site.rows(), ids(site, "shop.old")) == ([1, 2, 3], [1, 2])


@any_server
def test_tables_that_come_and_go_during_the_copy_are_no_damage(site):
    create(site, "shop.busy")

    def statements(_):
        return (
            "RENAME TABLE shop.busy TO shop.away",
            "DO SLEEP(0.05)",
            "RENAME TABLE shop.away TO shop.busy",
        )

    with writing(site, statements):
        assert [make(site)["damaged"] for _ in range(3)] == [[], [], []]


@mariadb
def test_a_table_that_the_tool_passes_over_is_named(site):
    site.wrap("mariadb-backup", 'exec /run/real/mariadb-backup "$@" --tables-exclude=sold')
    assert make(site)["damaged"] == ["shop.sold: the copy lacks it"]
    by_timer = site.run(["env", "PYTHONPATH=/mnt/_utils", "python3", "-B", "-m", "hadb_core.backup.job"])
    assert "damaged: shop.sold: the copy lacks it" in by_timer.stdout


@mysql
def test_a_table_that_changes_its_engine_after_the_clone_is_not_backed_up_empty(site):
    create(site, "shop.old", "ENGINE=MyISAM")
    at_step(site, "not InnoDB", "mysql -e 'ALTER TABLE shop.old ENGINE=InnoDB'")
    with pytest.raises(Failed, match="schema change of shop.old .* again"):
        site.backup(progress=True)
    site.backup()
    site.restore()
    assert ids(site, "shop.old") == [1, 2]


@mysql
def test_tables_that_are_made_and_dropped_after_the_clone_are_as_the_server_has_them(site):
    create(site, "shop.old", "ENGINE=MyISAM")
    made = "CREATE TABLE shop.new (id INT) ENGINE=MyISAM; INSERT INTO shop.new VALUES (1); FLUSH BINARY LOGS"
    at_step(site, "not InnoDB", f"mysql -e 'DROP TABLE shop.old; {made}'")
    assert site.call("dbbackup.make", PLACE, progress=True)["damaged"] == []
    site.restore("now")
    assert (site.sql("SHOW TABLES FROM shop").split(), ids(site, "shop.new")) == (["new", "sold"], [1])


@mysql
@pytest.mark.timed
def test_a_transaction_that_stays_on_a_table_fails_the_backup_and_no_client(site):
    create(site, "shop.old", "ENGINE=MyISAM")

    def inserts(row):
        return ("SET lock_wait_timeout = 7", f"INSERT INTO shop.old VALUES ({row})")

    with site.connect() as idler, idler.cursor() as cursor:
        cursor.execute("BEGIN")
        cursor.execute("INSERT INTO shop.old VALUES (0)")
        with writing(site, inserts), pytest.raises(Failed, match="tries to lock .*Lock wait timeout"):
            site.backup()
    assert list(site.share.iterdir()) == []


@mysql
@pytest.mark.timed
@pytest.mark.parametrize(
    ("share", "said"),
    [
        ("until [ -e /run/written ]; do sleep 0.1; done; cat", "no progress for 7 s"),
        (
            'while [ "$(head -c 300000 | wc -c)" != 0 ]; do [ -e /run/written ] || sleep 0.5; done',
            "waited 7 s",
        ),
    ],
    ids=["hangs", "is slow"],
)
def test_a_share_that_holds_the_copy_of_a_locked_table_lets_its_writers_go_on(site, share, said):
    site.query(
        "CREATE TABLE shop.old (text LONGTEXT) ENGINE=MyISAM",
        "INSERT INTO shop.old VALUES (REPEAT('x', 2e7))",
    )
    site.program("share", f'exec <"$1"; touch /run/locked; {share}')
    at_step(
        site,
        "not InnoDB",
        f"cd {PLACE}/partial-*.tables; mkdir shop; mkfifo shop/old.MYD; share shop/old.MYD >/dev/null 2>&1 &"
        " mysql -e 'INSERT INTO shop.old VALUES (1)'",
    )
    backup = site.begin(site.order("dbbackup.make", "_modules", PLACE, progress=True))
    until((site.work / "run/locked").exists, PATIENCE, "the backup does not come to its lock", 0.1)
    site.query("SET lock_wait_timeout = 30", "INSERT INTO shop.old VALUES (2)")
    (site.work / "run/written").touch()
    assert said in json.loads(backup.communicate(timeout=PATIENCE)[0])["text"]
    assert list(site.share.iterdir()) == []


@mysql
def test_the_tables_that_an_old_backup_of_mysql_has_without_rows_are_known(site):
    create(site, "shop.old", "ENGINE=MyISAM")
    site.use_release(RELEASE_1_3)
    old = site.share / site.backup()
    site.upgrade()
    new = site.share / site.backup()
    assert [manifest.read(one).damaged() for one in (old, new)] == [[("shop", "old")], []]
    with pytest.raises(Failed, match="has damaged tables: shop.old.*allow_damaged=True"):
        site.restore(name=old.name)
    site.restore(name=old.name, allow_damaged=True)


@mariadb
def test_a_copy_that_is_whole_outlasts_its_server(site):
    stop = "kill $(cat /run/mysqld/mysqld.pid); while [ -S /run/mysqld/mysqld.sock ]; do sleep 0.1; done"
    site.wrap(
        "mariadb-backup",
        f'case $* in *--prepare*) {stop}; touch /run/stopped ;; esac; exec /run/real/mariadb-backup "$@"',
    )
    name = site.backup()
    assert (site.work / "run/stopped").exists()
    site.restart()
    site.query("DELETE FROM shop.sold")
    site.restore(name=name)
    assert site.rows() == [1, 2]


@any_server
def test_a_backup_whose_server_stops_says_so_in_one_sentence(site):
    if site.flavour == "mariadb":
        site.program(
            "setpriv",
            'case $3 in *mbstream) touch /run/copies; exec sleep 600 ;; esac; exec /usr/bin/setpriv "$@"',
        )
    else:
        create(site, "shop.old", "ENGINE=MyISAM")
        at_step(
            site, "not InnoDB", "touch /run/copies; while [ -S /run/mysqld/mysqld.sock ]; do sleep 0.1; done"
        )
    backup = site.begin(site.order("dbbackup.make", "_modules", PLACE, progress=True))
    until((site.work / "run/copies").exists, PATIENCE, "the copy does not begin", 0.1)
    os.kill(int((site.work / "run/mysqld/mysqld.pid").read_text()), signal.SIGTERM)
    said = json.loads(backup.communicate(timeout=PATIENCE)[0])["text"]
    assert (
        said == site.call("dbbackup.last")["error"] == "the database has stopped or moved while it was copied"
    )
    assert list(site.share.iterdir()) == []
