"""The server's temporary files, on a small ext4 of its own: where they are, and that they cannot fill it."""

from __future__ import annotations

import shutil
import signal
import subprocess
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace

import pytest
from agent_chroot import SUCCESS, environment
from backup_site import Site
from chroots import in_faults
from database_agent import Database
from database_chroot import Node, small
from scenario.wait import until

from hadb_core.database import db_server
from hadb_core.effects import db_client
from hadb_core.monitor.temporary_files import TemporaryFiles

pytestmark = pytest.mark.timed
SERVERS = ["trixie", *in_faults("bookworm", "mysql-8.4")]
TEMPORARY = "/dbmnt/mysql/mysql/.hadb-tmp"
TABLES = """CREATE DATABASE nova; USE nova; CREATE TABLE instances (id INT PRIMARY KEY, user_data MEDIUMTEXT);
INSERT INTO instances WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200)
SELECT i, REPEAT(MD5(i), 30) FROM n"""
# As Nova loads an instance. MariaDB keeps no TEXT in memory.
NOVA = """SELECT COUNT(one.user_data) FROM (SELECT * FROM nova.instances LIMIT 3) one
LEFT JOIN nova.instances other ON other.id = one.id"""
# Eight million rows of a kilobyte.
_ROWS = "FROM nova.instances a, nova.instances b, nova.instances c"
TABLE = (
    f"SELECT COUNT(text) FROM (SELECT CONCAT(a.user_data, b.id, c.id) text {_ROWS} LIMIT 8000000) everything"
)
SORT = """SET SESSION max_sort_length = 8000, sort_buffer_size = 1048576;
SELECT id FROM nova.many ORDER BY RPAD(MD5(id), 2000, MD5(id))"""


@pytest.fixture
def db(
    request: pytest.FixtureRequest, tmp_path: Path, templates: Callable[[str], Path]
) -> Iterator[Database]:
    node = Node(getattr(request, "param", "trixie"), tmp_path)
    image, volume = tmp_path / "image", tmp_path / "dbmnt"
    subprocess.run(["mkfs.ext4", "-q", "-m0", image, "768M"], check=True)
    subprocess.run(["mount", "-o", "loop,errors=remount-ro", image, volume], check=True)
    try:
        node.configure(
            small(node.flavour, **({"temptable_max_ram": "16M"} if node.flavour == "mysql" else {}))
        )
        subprocess.run(["cp", "-a", templates(node.suite), volume], check=True)
        yield Database(node)
    finally:
        node.stop(signal.SIGKILL)
        subprocess.run(["umount", "--lazy", volume], check=True)
        image.unlink()


def refusal(db: Database, query: str) -> str:
    with pytest.raises(subprocess.CalledProcessError) as failed:
        db.node.sql(query)
    return str(failed.value.stderr)


@pytest.mark.parametrize("db", SERVERS, indirect=True)
def test_they_are_on_the_volume_in_no_database_and_gone_after_a_start(db: Database) -> None:
    closed = 'mount -o remount,ro,bind /tmp && exec "$0" "$@"'
    start = db.inside(["sh", "-c", closed, db.agent, "start"], environment("server", db.parameters))
    assert start.returncode == SUCCESS, start.stderr
    assert db.node.sql(f"{TABLES}; {NOVA}; SELECT @@tmpdir, @@slave_load_tmpdir").split() == [
        "3",
        *[TEMPORARY] * 2,
    ]
    assert "hadb" not in db.node.sql("SHOW DATABASES; SHOW TABLES FROM mysql")
    pending = db.node.call(
        "dbinstance.pending", "/etc/hadb/my.cnf", "/run/mysqld/mysqld.sock", db.node.flavour
    )
    assert not [name for name in pending if "tmp" in name or "temp" in name]
    left = db.node.work / TEMPORARY[1:] / "SQL_LOAD-1"
    left.touch()
    assert db.does("stop") == SUCCESS
    db.started()
    assert not left.exists()


def test_no_backup_copies_them(site: Site) -> None:
    folder = site.work / TEMPORARY[1:]
    folder.mkdir()
    for name in ("#sql-temptable-1-2-3.MAD", "#sql-temptable-1-2-3.MAI"):
        (folder / name).write_bytes(bytes(8192))
    site.backup()
    assert list(site.share.rglob("db.frm"))
    assert not [*site.share.rglob(folder.name), *site.share.rglob("#sql*")]


def test_a_sites_own_directory_counts_while_it_takes_writes(db: Database) -> None:
    db.node.configure(small("mariadb", tmpdir="/tmp"))
    db.started()
    assert db.node.sql("SELECT @@tmpdir") == "/tmp" and not list((db.node.work / "tmp").glob(".hadb*"))
    assert db.does("stop") == SUCCESS
    full = 'mount -t tmpfs -o size=4k none /tmp && echo >/tmp/filler && exec "$0" "$@"'
    start = db.inside(["sh", "-c", full, db.agent, "start"], environment("server", db.parameters))
    assert (start.returncode, db.node.sql("SELECT @@tmpdir")) == (SUCCESS, TEMPORARY), start.stderr


@pytest.mark.parametrize("db", SERVERS[:2], indirect=True)
def test_mariadb_itself_refuses_a_table_that_would_fill_the_volume(db: Database) -> None:
    db.started()
    db.node.sql(TABLES)
    for query in (TABLE, f"CREATE TEMPORARY TABLE nova.mine SELECT a.user_data {_ROWS}"):
        said = refusal(db, query)
        assert "is full" in said or "limit reached" in said, said
        assert "No space left" not in said + (db.node.work / "log/error.log").read_text()
        assert db.node.sql(f"UPDATE nova.instances SET user_data = MD5(RAND()) WHERE id = 1; {NOVA}") == "3"


def leave_free(filler: Path, left: int) -> None:
    length = shutil.disk_usage(filler.parent).free - left
    subprocess.run(["fallocate", "--length", str(length), filler], check=True)


@pytest.fixture
def watched(db: Database, monkeypatch) -> Iterator[list[int]]:
    """Have the monitor watch a server with little room, and give the free bytes that each look has left."""
    node, volume = db.node, db.node.work / "dbmnt"
    db.started()
    node.sql(
        f"{TABLES}; CREATE TABLE many SELECT a.id * 1000000 + b.id * 1000 + c.id id {_ROWS} WHERE c.id <= 10"
    )
    # The data has grown since the limits were set.
    leave_free(volume / "data", 230 << 20)
    monkeypatch.setattr(db_client, "program", lambda: "mysql")
    outside = db_server.local_client
    monkeypatch.setattr(db_server, "local_client", lambda *args, **how: node._argv(outside(*args, **how)))
    # The server calls the volume /dbmnt, and so does its table of open files.
    monkeypatch.setattr(shutil, "disk_usage", lambda _, real=shutil.disk_usage: real(volume))
    monkeypatch.setattr(Path, "is_relative_to", lambda path, _: "/dbmnt/" in str(path))
    database = {
        "flavour": node.flavour,
        "socket": db.parameters["socket"],
        "pid_file": db.run / "mysqld/mysqld.pid",
    }
    guard, done, least = (
        TemporaryFiles(SimpleNamespace(mount_point="/dbmnt", database=database)),
        threading.Event(),
        [],
    )

    def watch() -> None:
        while not done.wait(guard.look()):
            least.append(shutil.disk_usage(volume).free)

    watcher = threading.Thread(target=watch)
    watcher.start()
    yield least
    done.set()
    watcher.join()


@pytest.mark.parametrize("query", [TABLE, SORT], ids=["table", "sort"])
@pytest.mark.parametrize("db", SERVERS, indirect=True)
def test_the_monitor_ends_what_the_servers_limits_let_through(
    db: Database, query: str, watched, capsys
) -> None:
    said = refusal(db, query)
    assert db.node.sql(f"UPDATE nova.instances SET user_data = 'new' WHERE id = 1; {NOVA}") == "3"
    until(lambda: "ended session" in capsys.readouterr().out, 30, said, 0.1)
    assert "No space left" not in said and min(watched) > 0


@pytest.mark.parametrize("db", SERVERS[2:], indirect=True)
def test_mysql_keeps_the_space_of_a_past_table_and_nobody_is_blamed_for_it(db: Database, watched) -> None:
    past = f"{TABLE.replace('8000000', '70000')}; DO SLEEP(600)"
    sleeping = "SELECT ID FROM information_schema.PROCESSLIST WHERE INFO = 'DO SLEEP(600)'"
    small_sort = SORT.replace("ORDER BY", "WHERE IF(id < 2000000, NOT SLEEP(0.001), FALSE) ORDER BY")
    volume = db.node.work / "dbmnt"
    with ThreadPoolExecutor() as pool:
        innocent = pool.submit(db.node.sql, past)
        session = until(lambda: db.node.sql(sleeping), 120, "the first query does not end", 0.3)
        try:
            assert "Lost connection" in refusal(db, SORT)
            until(lambda: shutil.disk_usage(volume).free > 100 << 20, 30, "the sort's files stay", 0.1)
            # Less is left than the past table has taken.
            leave_free(volume / "more data", 60 << 20)
            assert len(db.node.sql(small_sort).split()) == 2000
            assert db.node.sql(sleeping) == session
        finally:
            if not innocent.done():
                db.node.sql(f"KILL QUERY {session}")
    assert min(watched) > 0


def test_a_server_whose_volume_has_failed_is_waited_for_no_longer(db: Database) -> None:
    """Its start ends when it hangs in the middle of it, and its stop kills it: a fencing waits for both."""
    # The debugger's way to hang: in the first wait of a start.
    (db.run / "bin/sleep").write_text(
        "#!/bin/sh\npid=$(cat /run/hadb/agents/db-server.pid) &&\n"
        "[ $(cat /proc/$pid/comm) = mysqld ] && kill -STOP $pid\n"
        "exec /bin/sleep $1\n"
    )
    (db.run / "bin/sleep").chmod(0o755)
    volume = db.node.work / "dbmnt"
    assert "not ready in time" in db.act("start", timeout=8000).stderr
    subprocess.run(["fsfreeze", "--freeze", volume], check=True)
    try:
        assert "not ready in time" in db.act("start", timeout=8000).stderr
    finally:
        subprocess.run(["fsfreeze", "--unfreeze", volume], check=True)
    device = subprocess.run(
        ["findmnt", "-no", "SOURCE", volume], check=True, capture_output=True, text=True
    ).stdout
    Path("/sys/fs/ext4", Path(device.strip()).name, "trigger_fs_error").write_text("damaged")
    # By the filesystem, not by the patience of their time: that would be days.
    assert "was lost while the server started" in db.act("start", timeout=120_000_000).stderr
    assert (db.run / "hadb/agents/volume-failed").exists()
    assert db.does("stop", timeout=120_000_000) == SUCCESS
