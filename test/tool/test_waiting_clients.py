"""Who the monitor and ``dbinstance.activity`` name when clients wait on a real server, and what ends that."""

from __future__ import annotations

import contextlib
import json
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest
from backup_site import Site
from chroots import EACH_SERVER, in_faults
from database_chroot import ENVIRONMENT
from scenario.wait import until

from hadb_core.orch import activity_screen

SECRET = "correct horse"
WRITE = f"UPDATE sold SET note = '{SECRET}' WHERE id = 1"
PATIENCE = 30
LOOKS = 4  # until waits are reported


class Scene:
    """A server, the monitor's code beside it, and clients of the account ``nova``."""

    def __init__(self, site, stack):
        self.site, self._stack, self._pool = site, stack, ThreadPoolExecutor(300)
        site.insert(1, 2)
        site.query(
            "CREATE TABLE shop.beats (id INT AUTO_INCREMENT PRIMARY KEY)",
            "CREATE USER nova@'127.0.0.1'",
            "GRANT ALL ON shop.* TO nova@'127.0.0.1'",
        )
        self.root = stack.enter_context(site.connect()).cursor()
        argv = site._argv(
            ["env", "PYTHONPATH=/mnt/_utils", "python3", "-B", "/mnt/test/tool/waits_watcher.py"]
        )
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        self._monitor = stack.enter_context(subprocess.Popen(argv, env=ENVIRONMENT, text=True, **pipes))
        assert self.look() == {}

    def client(self, *statements):
        connection = pymysql.connect(
            host="127.0.0.1",
            port=self.site.port,
            user="nova",
            database="shop",
            autocommit=True,
            ssl_disabled=True,
        )
        self._stack.callback(connection._force_close)
        for statement in statements:
            connection.cursor().execute(statement)
        return connection

    def waiting(self, statement, count=1):
        """Send a statement from new clients, and return once it has run for a second in each."""
        clients = [self.client() for _ in range(count)]
        sent = [self._pool.submit(one.cursor().execute, statement) for one in clients]
        sessions = ", ".join(str(one.thread_id()) for one in clients)
        running = f"SELECT 1 FROM information_schema.PROCESSLIST WHERE ID IN ({sessions}) AND INFO != '' AND TIME > 0"
        until(lambda: self.root.execute(running) == count, PATIENCE, "they do not wait", 0.2)
        return sent

    def look(self, times=1):
        for _ in range(times):
            print(file=self._monitor.stdin, flush=True)
            found = json.loads(self._monitor.stdout.readline())
        return found

    def finding(self, code):
        """Return the only finding, which comes neither sooner nor later, while another table commits."""
        for _ in range(LOOKS - 1):
            self.root.execute("INSERT INTO shop.beats VALUES ()")
            assert self.look() == {}
        ((found, (text, remedy)),) = self.look().items()
        assert found == code and SECRET not in text + remedy
        return text, remedy

    def remedy(self, remedy, sent=()):
        for statement in re.search("`(KILL.*?)`", remedy)[1].split("; "):
            self.root.execute(statement)
        for one in sent:
            one.result(PATIENCE)
        until(lambda: self.look() == {}, PATIENCE, "the finding stays", 0.2)

    def screen(self):
        found = self.site.call("dbinstance.activity")
        assert "unread" not in found and SECRET not in json.dumps(found)
        text = activity_screen.screen("db1", found, 80, 24)
        print(text)
        assert len(text.splitlines()) < 24
        return " ".join(text.split())


@pytest.fixture(params=[*EACH_SERVER, *in_faults("mysql-8.4")])
def scene(request, tmp_path, templates):
    site = Site(request.param, tmp_path)
    # The server ends first: a client that waits cannot be closed.
    with contextlib.ExitStack() as stack, contextlib.closing(site):
        yield Scene(site.build(templates(request.param), max_connections=40), stack)


@pytest.mark.parametrize(
    "holds", ["UPDATE sold SET note = 'x' WHERE id = 1", "SELECT * FROM sold LOCK IN SHARE MODE"]
)
def test_a_forgotten_transaction_is_named_and_not_the_writers_in_line_or_a_bystander(scene, holds):
    scene.client("BEGIN", "INSERT INTO beats VALUES ()")
    holder = scene.client("BEGIN", holds).thread_id()
    sent = scene.waiting(WRITE, 20)
    found, remedy = scene.finding("rows-blocked")
    assert re.fullmatch(
        rf"session {holder} of nova@127.0.0.1 \(idle, in a transaction since .* UTC\) holds rows of shop.sold, "
        "and has held up 20 of nova@127.0.0.1",
        found,
    )
    screen = scene.screen()
    assert "20 sessions of nova" in screen and "UPDATE sold SET note = ? WHERE id = ?" in screen
    assert f"`KILL {holder}`" in screen and f"`KILL {holder}`" in remedy
    scene.remedy(remedy, sent)


def test_behind_a_waiting_alter_the_transaction_is_named_that_it_waits_for(scene):
    scene.client("BEGIN", "SELECT * FROM beats")
    holder = scene.client("BEGIN", "SELECT * FROM sold").thread_id()
    sent = scene.waiting("/* alembic */ ALTER TABLE `sold` ADD beats INT")
    sent += scene.waiting(WRITE, 3) + scene.waiting("SELECT * FROM shop.sold", 2)
    found, remedy = scene.finding("writes-blocked")
    assert found.startswith(f"session {holder} of ") and f"`KILL {holder}`" in remedy
    assert (
        "holds a lock on shop.sold, and has held up 6 of nova@127.0.0.1, behind the ALTER of session" in found
    )
    assert "ALTER TABLE `sold` ADD beats INT" in scene.screen()
    scene.remedy(remedy, sent)


def test_the_holder_of_a_gap_and_that_of_the_row_behind_it_each_have_their_own_line(scene):
    scene.site.insert(10)
    of_gap = scene.client(
        "BEGIN", "SELECT * FROM sold WHERE id = 5 FOR UPDATE", "INSERT INTO beats VALUES ()"
    )
    of_row = scene.client("BEGIN", "DELETE FROM sold WHERE id = 10")
    scene.waiting("INSERT INTO sold (id) VALUES (6)"), scene.waiting("DELETE FROM sold WHERE id = 10", 2)
    chains = scene.site.call("dbinstance.activity")["sessions"]["blockers"]
    assert [(one["session"], one["waiting"]) for one in chains] == [
        (of_row.thread_id(), 2),
        (of_gap.thread_id(), 1),
    ]


def test_a_crowd_and_a_huge_statement_keep_nobody_from_being_named(scene):
    scene.root.execute("SET GLOBAL max_connections = 400, GLOBAL max_allowed_packet = 64 << 20")
    scene.root.execute("SET GLOBAL innodb_lock_wait_timeout = 600")
    holder = scene.client("BEGIN", WRITE).thread_id()
    sent = scene.waiting(f"{WRITE} AND '{'x' * (20 << 20)}' != ''") + scene.waiting(WRITE, 250)
    found, remedy = scene.look(LOOKS)["rows-blocked"]
    assert found.startswith(f"session {holder} of ") and "held up 251 of" in found
    scene.remedy(remedy, sent)


def test_a_mariadb_that_an_older_release_has_started_tells_the_wait_and_with_the_plugin_its_holder(scene):
    if scene.site.flavour != "mariadb":
        pytest.skip("MySQL needs no plugin")
    scene.root.execute("UNINSTALL SONAME 'metadata_lock_info'")
    holder = scene.client("BEGIN", "SELECT * FROM sold").thread_id()
    sent = scene.waiting("ALTER TABLE sold FORCE")
    found, _ = scene.finding("writes-blocked")
    assert found.startswith("a session that the server does not name holds a lock on a table")
    scene.root.execute("INSTALL SONAME 'metadata_lock_info'")
    found, remedy = scene.look(2)["writes-blocked"]
    assert found.startswith(f"session {holder} of ")
    scene.remedy(remedy, sent)


def test_a_wait_through_a_view_is_told_and_blames_no_bystander(scene):
    scene.root.execute("CREATE VIEW shop.seen AS SELECT * FROM shop.sold")
    scene.client("BEGIN", "SELECT * FROM beats")
    holder = scene.client("LOCK TABLES sold WRITE").thread_id()
    scene.waiting("SELECT * FROM seen")
    named = (
        "a session that the server does not name"
        if scene.site.flavour == "mariadb"
        else f"session {holder} of"
    )
    assert scene.finding("writes-blocked")[0].startswith(named)


def test_a_chain_through_a_row_and_a_table_has_one_head(scene):
    holder = scene.client("LOCK TABLES beats WRITE").thread_id()
    between = scene.client("BEGIN", WRITE)
    sent = [
        scene._pool.submit(lambda: [between.cursor().execute(one) for one in ("DELETE FROM beats", "COMMIT")])
    ]
    sent += scene.waiting(WRITE, 2)
    found, remedy = scene.look(LOOKS)["writes-blocked"]
    assert found.startswith(f"session {holder} of ") and "held up 3 of" in found
    scene.remedy(remedy, sent)


def test_a_global_lock_is_an_outage_with_its_holder_but_not_for_a_schema_change_alone(scene):
    with scene.site.connect() as holder:
        holder.cursor().execute("FLUSH TABLES WITH READ LOCK")
        sent = scene.waiting("ALTER TABLE beats FORCE")
        assert scene.look(LOOKS + 1) == {}
        sent += scene.waiting(WRITE)
        ((code, (found, remedy)),) = scene.look(2).items()
        assert code == "commits-stalled" and f"session {holder.thread_id()} of root@localhost (idle" in found
        scene.remedy(remedy, sent)


def test_a_flush_behind_a_long_query_names_the_query(scene):
    (query,) = scene.waiting("SELECT SLEEP(600) FROM sold")
    with scene.site.connect() as flusher:
        sent = [scene._pool.submit(flusher.cursor().execute, "FLUSH TABLES shop.sold")]
        sent += scene.waiting(WRITE)
        # The looks are faster than the server's clock.
        screen = scene.screen()
        assert "(running SELECT" in screen and screen.count("`KILL") == 1
        scene.root.execute(re.search("`(KILL.*?)`", screen)[1])
        assert query.exception(PATIENCE) and [one.result(PATIENCE) for one in sent]


def test_at_the_limit_of_connections_the_client_is_named_and_the_command_works(scene):
    with pytest.raises(pymysql.OperationalError, match="1040"):
        for _ in range(41):
            scene.client()
    found, remedy = until(scene.look, PATIENCE, "no finding", 0.2)["connections-full"]
    assert found.startswith("all 40 connections are in use: 38 of nova@127.0.0.1")
    assert "40 of 40 connections" in (screen := scene.screen()) and "nova@127.0.0.1 38 38" in screen
    with scene.site.connect():
        assert list(scene.look()) == ["connections-full"]
    scene.remedy(remedy)
    scene.client()


def test_the_looks_need_no_new_connection_and_no_temporary_table_on_disk(scene):
    def costs():
        scene.root.execute(
            "SHOW GLOBAL STATUS WHERE Variable_name IN ('Connections', 'Created_tmp_disk_tables')"
        )
        return scene.root.fetchall()

    holder = scene.client("BEGIN", WRITE)
    scene.waiting(WRITE), scene.waiting("ALTER TABLE sold FORCE")
    before = costs()
    assert scene.look(LOOKS) and costs() == before
    holder.rollback()
