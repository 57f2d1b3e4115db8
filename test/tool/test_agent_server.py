"""ocf:hadb:server with the servers of Debian 12, 13 and sid: MariaDB 10.11, 11.8 and MySQL 9.7."""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
from pathlib import Path

import pymysql
import pytest
from agent_chroot import (
    GENERIC,
    INSTALLED,
    NOT_RUNNING,
    SUCCESS,
    alive,
    environment,
    kill,
    ocf_tester,
    wait_until,
)
from chroots import SERVERS
from database_agent import MADE_FOR, Database

from hadb_core.database import db_open_files

pytestmark = pytest.mark.timed


@pytest.mark.parametrize("db", sorted(SERVERS), indirect=True)
def test_a_server_is_started_asked_and_stopped(db: Database) -> None:
    assert db.does("monitor", interval=0) == db.does("monitor", depth=10, interval=0) == NOT_RUNNING
    assert db.does("stop") == SUCCESS
    pid = db.started()
    assert db.started() == pid
    assert db.does("monitor") == db.does("monitor", depth=10) == SUCCESS
    assert db.does("stop") == db.does("stop") == SUCCESS
    assert not alive(pid)
    assert db.does("monitor") == NOT_RUNNING
    log = (db.node.work / "log/error.log").read_text()
    assert "Shutdown complete" in log
    assert db.reported() == ""


def test_a_server_that_may_not_raise_its_limit_has_all_the_files_that_it_can_get(db: Database) -> None:
    in_a_container = ["prlimit", "--nofile=1024:15000", "setpriv", "--bounding-set=-sys_resource"]
    assert db.inside([*in_a_container, db.agent, "start"], environment("server", db.parameters)).returncode == SUCCESS
    in_force = json.loads(db.node.sql(db_open_files.IN_FORCE))
    assert in_force["open_files_limit"] == 15000
    assert not list(db_open_files.lacking({"max_connections": "4096"}, db.node.flavour, in_force))


def test_ocf_tester_passes_server(db: Database) -> None:
    tested = db.inside(ocf_tester(db.agent, db.parameters), {})
    assert tested.returncode == 0, tested.stdout


@pytest.mark.parametrize("db", sorted(SERVERS), indirect=True)
def test_a_probe_reads_the_program_into_memory_where_no_server_runs(db: Database) -> None:
    # In one word: echo would take the -n for its own.
    (db.run / "bin/nice").write_text('#!/bin/sh\necho "$*" >>/run/nice\n')
    (db.run / "bin/nice").chmod(0o755)
    program, certificate = "-n 19 cat /usr/sbin/mysqld", f"-n 19 /mnt/hadb/files/certificate {MADE_FOR}"

    def began() -> list[str]:
        calls = db.run / "nice"
        return sorted(calls.read_text().splitlines()) if calls.exists() else []

    assert db.does("monitor", interval=5000) == NOT_RUNNING
    assert began() == []
    db.started()
    wait_until(lambda: began() == [certificate])
    assert db.does("monitor", interval=0) == SUCCESS
    assert began() == [certificate]
    assert db.does("stop") == SUCCESS
    assert db.does("monitor", interval=0) == NOT_RUNNING
    wait_until(lambda: began() == [certificate, certificate, program])


# MariaDB 10.11 has no TLS unless somebody wants it, and MySQL keeps its key beside the data.
@pytest.mark.parametrize(
    ("db", "used"),
    [("bookworm", "NULL"), ("trixie", "/run/hadb/agents/db-server.pem"), ("sid", "server-cert.pem")],
    indirect=["db"],
)
def test_a_server_that_would_make_itself_a_certificate_finds_one(db: Database, used: str) -> None:
    certified = db.certificate()
    assert certified.exists() == used.endswith(certified.name)
    db.started()
    assert db.node.sql("SELECT @@ssl_cert") == used
    if certified.exists():
        assert certified.stat().st_mode & 0o777 == 0o600


def test_who_asks_for_the_release_does_not_look_like_a_server(db: Database) -> None:
    fake = db.run / "bin/mysqld"
    fake.write_text('#!/bin/sh\necho "$0" >/run/asked\necho "mysqld  Ver 10.11.6-MariaDB"\n')
    fake.chmod(0o755)
    db.certificate(MADE_FOR.replace("/usr/sbin", "/run/bin"))
    assert Path((db.run / "asked").read_text().strip()).name == "asked"


def test_a_probe_and_a_start_prepare_the_certificate_of_the_next_start(db: Database) -> None:
    certified = db.run / "hadb/agents/db-server.pem"
    assert db.does("monitor", interval=0) == NOT_RUNNING
    wait_until(certified.exists)
    certified.unlink()
    db.started()
    wait_until(certified.exists)


def test_the_certificate_of_a_site_is_not_overruled(db: Database) -> None:
    own = db.node.work / "etc/own.pem"
    shutil.copy(db.certificate(), own)
    os.chown(own, db.node.uid, db.node.gid)
    with (db.node.work / "etc/my.cnf").open("a") as config:
        config.write("ssl_cert = /etc/hadb/own.pem\nssl_key = /etc/hadb/own.pem\n")
    db.started()
    assert db.node.sql("SELECT @@ssl_cert") == "/etc/hadb/own.pem"


def test_a_killed_server_is_reported_without_a_monitor(db: Database) -> None:
    pid = db.started()
    kill(pid, signal.SIGKILL)
    wait_until(db.reported)
    assert db.reported() == "--fail --resource db-server --node db1\n"
    assert db.does("monitor", interval=0) == NOT_RUNNING
    assert db.does("stop") == SUCCESS
    assert db.started() != pid
    assert db.does("monitor", depth=10) == SUCCESS
    assert db.reported().count("\n") == 1


def test_an_end_that_is_being_reported_is_no_second_failure(db: Database) -> None:
    pid = db.started()
    kill(pid, signal.SIGKILL)
    wait_until(db.reported)
    # A minute is added to its time, so that it is fresh on a busy machine too.
    reported = db.run / "hadb/agents/db-server.reported"
    reported.write_text(f"{int(reported.read_text()) + 6000}\n")
    assert db.does("monitor", interval=5000) == SUCCESS
    # It was reported some seconds ago, or could not be.
    reported.write_text("0\n")
    assert db.does("monitor", interval=5000) == db.does("monitor", depth=10) == NOT_RUNNING


@pytest.mark.parametrize("db", sorted(SERVERS), indirect=True)
def test_a_node_whose_own_disk_takes_no_writes_runs_the_server(db: Database) -> None:
    failed = 'for place in /tmp /var/log/mysql; do mount --bind $place $place && mount -o remount,ro,bind $place || exit 99; done; exec "$0" "$@"'
    start = db.inside(["sh", "-c", failed, db.agent, "start"], environment("server", db.parameters))
    assert (start.returncode, db.node.sql("SELECT @@tmpdir")) == (SUCCESS, "/dbmnt/mysql/mysql/.hadb-tmp"), start.stderr
    assert "ready for connections" in (db.node.work / "dbmnt/mysql/error.log").read_text()
    assert db.does("stop") == SUCCESS
    db.started()
    assert db.node.sql("SELECT @@log_error") == "/var/log/mysql/error.log"


@pytest.mark.parametrize("db", sorted(SERVERS), indirect=True)
def test_a_hung_server_is_found_by_the_query_and_killed_at_once(db: Database) -> None:
    pid = db.started()
    kill(pid, signal.SIGSTOP)
    assert db.does("monitor") == SUCCESS
    deep = db.act("monitor", depth=10)
    assert deep.returncode == GENERIC and "does not answer within" in deep.stderr
    # A KILL by the agent, not by the patience of 3/4 of the stop's time: that would be 90000 s.
    assert db.does("stop", timeout=120_000_000) == SUCCESS
    assert not alive(pid)
    assert not (db.run / "hadb/agents/db-server.killed").exists(), "a switchover would blame the stop's timeout"
    assert db.does("monitor") == NOT_RUNNING
    assert db.reported() == ""


@pytest.mark.parametrize("db", sorted(SERVERS), indirect=True)
@pytest.mark.parametrize(("asks", "found"), [(True, SUCCESS), (False, GENERIC)])
def test_an_answer_counts_though_its_client_does_not_end_in_time(
    db: Database, asks: bool, found: int
) -> None:
    db.started()
    # On a node without processor time the client prints the row, and its own end takes longer than what was left.
    client = SERVERS[db.node.suite]
    slow = db.run / "bin" / client
    ask = f'/usr/bin/{client} "$@"' if asks else ":"
    slow.write_text(f"#!/bin/sh\n{ask}\nexec sleep 60\n")
    slow.chmod(0o755)
    assert db.does("monitor", depth=10) == found


@pytest.mark.parametrize("db", ["trixie"], indirect=True)
@pytest.mark.parametrize(("busy", "words"), [(False, "within 2 s, and does nothing"), (True, "within 3 s: nothing")])
def test_silence_counts_sooner_where_the_node_is_not_the_reason(db: Database, busy: bool, words: str) -> None:
    kill(db.started(), signal.SIGSTOP)
    # What the kernel says of the processors, while nothing but the test looks at them.
    stat = db.run / "stat"
    stat.write_text("cpu  10 0 10 1000 0\nprocs_blocked 0\n")
    db.environment["HADB_STAT"] = "/run/stat"
    client = db.run / "bin" / SERVERS[db.node.suite]
    later = "cpu  10 0 10 1010 0" if busy else "cpu  10 0 10 1200 0"
    client.write_text(f"#!/bin/sh\nprintf '{later}\\nprocs_blocked 0\\n' >/run/stat\nexec sleep 60\n")
    client.chmod(0o755)
    assert words in db.act("monitor", depth=10).stderr


def test_a_server_that_works_on_an_overloaded_node_has_more_time(db: Database) -> None:
    db.parameters["query_timeout"] = "2"
    db.environment |= {"HADB_STAT": "/run/stat", "HADB_LOAD": "/run/load"}
    (db.run / "stat").write_text("cpu  10 0 10 1000 0\ncpu0 10 0 10 1000 0\nprocs_blocked 0\n")
    pid = db.started()
    # It calculates for longer than query_timeout before it answers.
    slow = "SET STATEMENT max_statement_time = 3 FOR DO BENCHMARK(1e12, MD5(1))"
    client = db.run / "bin/mariadb"
    client.write_text(f"#!/bin/sh\n/usr/bin/mariadb --socket=/run/mysqld/mysqld.sock -e '{slow}'\n:\n")
    client.chmod(0o755)

    def at_load(load: int) -> int:
        (db.run / "load").write_text(f"{load}.50 1.00 1.00 2/90 4711\n")
        return db.does("monitor", depth=10)

    assert (at_load(80), at_load(3)) == (SUCCESS, GENERIC)
    kill(pid, signal.SIGSTOP)
    assert at_load(80) == GENERIC


def test_a_server_that_hung_for_a_moment_is_stopped_gently(db: Database) -> None:
    pid = db.started()
    kill(pid, signal.SIGSTOP)
    assert db.does("monitor", depth=10) == GENERIC
    kill(pid, signal.SIGCONT)
    assert db.does("monitor", depth=10) == SUCCESS
    assert db.does("stop") == SUCCESS
    assert "Shutdown complete" in (db.node.work / "log/error.log").read_text()


def test_a_server_that_does_not_end_is_killed_within_the_stop(db: Database) -> None:
    pid = db.started()
    # A transaction's rollback holds up the end; here the debugger's way of doing so: stopped just after the check.
    (db.run / "bin/sleep").write_text(f"#!/bin/sh\nkill -STOP {pid} 2>/dev/null\nexec /bin/sleep $1\n")
    (db.run / "bin/sleep").chmod(0o755)
    assert db.does("stop", timeout=8000) == SUCCESS
    assert not alive(pid)


def test_a_server_that_recovers_longer_than_its_start_may_take_is_waited_for(db: Database) -> None:
    """Recovery is played by a program that works, and then becomes the server."""
    slow = db.run / "bin/slow"
    slow.write_text('#!/bin/sh\nuntil [ -e /run/recovered ]; do :; done\nexec /usr/sbin/mysqld "$@"\n')
    slow.chmod(0o755)
    db.parameters["binary"] = "/run/bin/slow"
    assert db.does("start", timeout=8000) == SUCCESS
    record = db.run / "hadb/agents/db-server.recovering"
    assert db.does("monitor", depth=10) == SUCCESS and record.exists()
    # One that does nothing any more is not waited for: stopped, and its last work long ago.
    pid = int((db.run / "hadb/agents/db-server.pid").read_text())
    kill(pid, signal.SIGSTOP)
    assert db.does("monitor", depth=10) == SUCCESS
    record.write_text(f"{record.read_text().rpartition(' ')[0]} 1\n")
    assert "has done nothing for a minute" in db.act("monitor", depth=10).stderr
    kill(pid, signal.SIGCONT)
    (db.run / "recovered").touch()
    wait_until(lambda: db.does("monitor", depth=10) == SUCCESS and not record.exists())
    assert db.does("stop") == SUCCESS


@pytest.mark.parametrize("db", sorted(SERVERS), indirect=True)
def test_a_server_without_a_free_connection_is_alive(db: Database) -> None:
    db.started()
    query = ["mysql", "--no-defaults", "--socket=/run/mysqld/mysqld.sock", "-e", "SELECT SLEEP(600)"]
    clients = [subprocess.Popen(db.node._argv(query), stderr=subprocess.PIPE, text=True) for _ in range(12)]
    try:
        # The last ones are refused.
        wait_until(lambda: any(client.poll() for client in clients))
        refused = next(client for client in clients if client.poll())
        assert refused.stderr and "1040" in refused.stderr.read()
        for _ in range(2):
            monitored = db.act("monitor", depth=10)
            assert monitored.returncode == SUCCESS, monitored.stderr
        wait_until(lambda: "1040" in (db.run / "logger").read_text())
        assert (db.run / "logger").read_text().count("1040") == 1
    finally:
        for client in clients:
            client.kill()
            client.wait()


def test_the_server_outlives_its_supervisor(db: Database) -> None:
    pid = db.started()
    supervisor = int(Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].split()[1])
    assert b"/server\0supervise\0" in Path(f"/proc/{supervisor}/cmdline").read_bytes()
    kill(supervisor, signal.SIGKILL)
    wait_until(lambda: not alive(supervisor))
    assert db.does("monitor", depth=10) == SUCCESS
    assert db.does("stop") == SUCCESS
    assert not alive(pid)


def test_a_server_that_no_file_names_is_found_and_stopped(db: Database) -> None:
    pid = db.started()
    (db.run / "mysqld/mysqld.pid").unlink()
    (db.run / "hadb/agents/db-server.pid").unlink()
    assert db.does("monitor", interval=0) == SUCCESS
    assert db.does("stop") == SUCCESS
    assert not alive(pid)


def test_a_reused_pid_is_not_the_server(db: Database) -> None:
    other = subprocess.Popen(["sleep", "1000"])
    try:
        (db.run / "mysqld/mysqld.pid").write_text(f"{other.pid}\n")
        assert db.does("monitor") == NOT_RUNNING
        assert db.does("stop") == SUCCESS
        assert other.poll() is None
        (db.run / "mysqld/mysqld.pid").write_text(f"{other.pid}\n")
        assert db.started() != other.pid
    finally:
        other.kill()
        other.wait()


def test_a_start_without_a_usable_instance_fails_at_once(db: Database) -> None:
    datadir = db.node.work / "dbmnt/mysql"
    (datadir / "ibdata1").write_bytes(b"garbage" * 4096)
    broken = db.act("start", timeout=300_000)
    assert broken.returncode == GENERIC and "ended while it started" in broken.stderr
    assert db.reported() == ""
    shutil.rmtree(datadir)
    gone = db.act("start")
    assert gone.returncode == GENERIC and "holds no instance" in gone.stderr
    assert db.does("monitor", interval=0) == NOT_RUNNING
    assert db.does("stop") == SUCCESS


def test_a_server_with_a_bad_option_fails_and_says_where(db: Database) -> None:
    config = db.node.work / "etc/my.cnf"
    config.write_text(config.read_text() + "no_such_option = 1\n")
    assert "ended while it started" in db.act("start").stderr
    said = (db.run / "hadb/agents/db-server.output").read_text() + (
        db.node.work / "log/error.log"
    ).read_text()
    assert "no_such_option" in said
    db.parameters["binary"] = "/usr/sbin/no-such-server"
    assert db.does("start") == INSTALLED


@pytest.mark.parametrize("db", sorted(SERVERS), indirect=True)
def test_directories_of_socket_pid_file_and_log_are_made(db: Database) -> None:
    """A boot takes them along where they are in memory; MySQL does not start without the last."""
    shutil.rmtree(db.run / "mysqld")
    db.parameters["log"] = "/run/logs/error.log"
    db.started()
    assert {(db.run / name).stat().st_uid for name in ("mysqld", "logs")} == {db.node.uid}


def test_a_server_that_waits_for_its_disk_has_the_monitors_whole_time(db: Database) -> None:
    """The disk is played by a writer that does not end; when it does, the server answers."""
    pid = db.started()
    kill(pid, signal.SIGSTOP)
    writer = db.run / "bin/dd"
    writer.write_text("#!/bin/sh\nexec /bin/sleep 60\n")
    writer.chmod(0o755)
    assert "it waits for its disk" in db.act("monitor", depth=10, timeout=14_000).stderr
    writer.write_text(f"#!/bin/sh\necho >>/run/writes\n[ $(wc -l </run/writes) -lt 3 ] || kill -CONT {pid}\nexec /bin/sleep 60\n")
    assert db.does("monitor", depth=10, timeout=120_000) == SUCCESS


def test_links_and_fifos_of_the_servers_account_touch_nothing_outside_and_hold_nothing_up(db: Database) -> None:
    datadir, outside = db.run.parent / "dbmnt/mysql", db.run / "of-root"
    outside.write_text("precious")
    (datadir / ".hadb-unlogged").unlink(missing_ok=True)
    (datadir / ".hadb-unlogged").symlink_to("/run/of-root.new")
    (datadir / ".hadb-monitor").symlink_to("/run/of-root")
    kill(db.started(), signal.SIGSTOP)
    (pid_file,) = db.run.glob("mysqld/*.pid")
    pid_file.unlink()
    os.mkfifo(pid_file)
    assert db.does("monitor", depth=10) == GENERIC
    assert db.does("stop") == SUCCESS
    assert [path.read_text() for path in db.run.glob("of-root*")] == ["precious"]


@pytest.mark.parametrize("db", ["mysql-8.4"], indirect=True)
@pytest.mark.faults
def test_mysqls_stop_finds_no_session_to_sleep_for(db: Database) -> None:
    with (db.node.work / "etc/my.cnf").open("a") as config:
        config.write("log_error_verbosity = 3\n")
    db.started()
    with pymysql.connect(unix_socket=str(db.run / "mysqld/mysqld.sock"), user="root", ssl_disabled=True):
        assert db.does("stop") == SUCCESS
    assert "disconnecting 0 remaining clients" in (db.node.work / "log/error.log").read_text()
