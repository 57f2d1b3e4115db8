"""The port through stops and starts: the agents, real servers, and a network of the test's own."""

from __future__ import annotations

import os
import resource
import signal
import socket
import threading
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest
from agent_chroot import GENERIC, NOT_RUNNING, SUCCESS, alive, kill, wait_until
from database_agent import INSTANCE
from port_site import MARIADB, OTHER_VIP, VIP, VIP6, Site, is_greeted, site

pytestmark = pytest.mark.timed

__all__ = ["site"]


@MARIADB
def test_clients_of_every_vip_wait_for_the_server(site: Site) -> None:
    site.configure(extra_port=site.port + 1)
    with ThreadPoolExecutor() as pool:
        list(pool.map(site.address, ["start"] * 2, (VIP, VIP6)))
    waiting = [site.connect(), site.connect(VIP6), site.connect(port=site.port + 1)]
    assert not (site.db.run / "mysqld/mysqld.sock").exists()
    site.db.started()
    assert [is_greeted(client) for client in waiting] == [True] * 3
    assert site.db.node.sql("SELECT @@socket") == INSTANCE["socket"]
    assert site.warnings() == ""


@pytest.mark.parametrize("address", ["0.0.0.0", "127.0.0.1"])
def test_a_vip_does_not_start_in_front_of_another_program(site: Site, address: str) -> None:
    site.describe(mount_point="/not-mounted")
    with socket.create_server((address, site.port)):
        assert f"another program listens on port {site.port}" in site.address("start", expected=GENERIC)
        site.address("monitor", expected=NOT_RUNNING)
    site.serve()
    assert is_greeted(site.connect())


@pytest.mark.parametrize("is_known", [True, False])
def test_the_databases_own_server_is_no_other_program(site: Site, is_known: bool) -> None:
    site.db.environment["HADB_CODE"] = "/nowhere"
    site.db.started()
    site.db.environment["HADB_CODE"] = "/mnt/_utils"
    pid_file = site.db.run / "hadb/agents/db-server.pid"
    pid = pid_file.read_text()
    if is_known:
        site.describe(mount_point="/not-mounted")
    else:
        # Like a server that was started by hand.
        pid_file.unlink()
    site.address("start")
    pid_file.write_text(pid)
    assert is_greeted(site.connect())


def test_without_hadbs_code_clients_are_refused_and_the_server_starts(site: Site) -> None:
    site.db.environment["HADB_CODE"] = "/nowhere"
    site.address("start")
    with pytest.raises(ConnectionRefusedError):
        site.connect()
    site.db.started()
    assert is_greeted(site.connect())


@MARIADB
@pytest.mark.parametrize("is_killed", [True, False])
def test_they_wait_through_a_restart(site: Site, is_killed: bool) -> None:
    server = site.serve()
    if is_killed:
        kill(server, signal.SIGKILL)
        wait_until(site.db.reported)
    assert site.db.does("stop") == SUCCESS
    holder, waiting = site.holder, site.connect()
    waiting.settimeout(2)
    with pytest.raises(TimeoutError):
        waiting.recv(1)
    waiting.settimeout(60)
    assert site.db.started() != server and site.holder == holder
    assert is_greeted(waiting)
    assert site.warnings().count("port") == 0


def test_a_running_server_gets_a_holder_and_a_killed_holder_is_replaced(site: Site) -> None:
    site.db.environment["HADB_CODE"] = "/nowhere"
    server = site.serve()
    site.db.environment["HADB_CODE"] = "/mnt/_utils"
    for _ in range(2):
        assert site.db.does("monitor", depth=10) == SUCCESS
        assert alive(first := site.holder)
        kill(first, signal.SIGKILL)
        wait_until(lambda: not alive(site.holder))
        assert is_greeted(site.connect())
    assert site.db.does("monitor", depth=10) == SUCCESS
    kill(server, signal.SIGKILL)
    assert site.db.does("stop") == SUCCESS
    waiting = site.connect()
    site.db.started()
    assert is_greeted(waiting)


@pytest.mark.parametrize("change", ["another release", "stock agents"])
def test_the_port_is_free_for_an_agent_that_knows_no_holder(site: Site, change: str) -> None:
    agent = site.db.run / "ocf/resource.d/hadb/server"
    agent.parent.mkdir(parents=True)
    agent.write_text("of today")
    site.db.environment["OCF_ROOT"] = "/run/ocf"
    site.serve()
    assert alive(holder := site.holder)
    if change == "another release":
        agent.write_text("of 1.0.0")
    else:
        site.describe(agents="stock")
    wait_until(lambda: not alive(holder))
    if change == "stock agents":
        assert site.db.does("monitor", depth=10) == SUCCESS and not site.holder
    assert is_greeted(site.connect())
    assert site.db.does("stop") == SUCCESS
    with pytest.raises(ConnectionRefusedError):
        site.connect()


def test_a_server_with_another_port_does_not_get_the_old_one(site: Site) -> None:
    site.address("start")
    waiting = site.connect()
    site.configure(port=site.port + 1)
    site.db.started()
    assert not is_greeted(waiting) and is_greeted(site.connect(port=site.port + 1))


def test_waiting_ends_where_no_server_comes(site: Site) -> None:
    site.db.environment["HADB_LONGEST_WAIT"] = "5"
    site.address("start")
    assert not is_greeted(site.connect())
    with pytest.raises(ConnectionRefusedError):
        site.connect()


def test_waiting_ends_while_a_server_takes_too_long(site: Site) -> None:
    site.db.environment["HADB_LONGEST_WAIT"] = "5"
    slow = site.db.run / "bin/slow"
    slow.write_text('#!/bin/sh\nuntil [ -e /run/go ]; do sleep 0.1; done\nexec /usr/sbin/mysqld "$@"\n')
    slow.chmod(0o755)
    site.db.parameters["binary"] = "/run/bin/slow"
    site.address("start")
    with ThreadPoolExecutor() as pool:
        start = pool.submit(site.db.started)
        try:
            assert not is_greeted(site.connect())
            assert not (site.db.run / "mysqld/mysqld.sock").exists()
        finally:
            (site.db.run / "go").touch()
        start.result()
    assert site.db.does("monitor", depth=10) == SUCCESS
    assert is_greeted(site.connect())


@pytest.mark.parametrize("why", ["storage-given-up", "volume-failed"])
def test_nobody_waits_on_a_node_that_is_about_to_be_fenced(site: Site, why: str) -> None:
    server = site.serve()
    (site.db.run / "hadb/agents" / why).touch()
    kill(server, signal.SIGKILL)
    wait_until(lambda: not alive(site.holder), 20)
    with pytest.raises(ConnectionRefusedError):
        site.connect()


def test_nobody_is_left_waiting_where_the_vip_leaves(site: Site) -> None:
    site.address("start")
    waiting = site.connect()
    site.address("stop")
    assert not is_greeted(waiting)
    wait_until(lambda: not alive(site.holder))


@pytest.mark.parametrize("db", ["bookworm", "trixie", "sid"], indirect=True)
def test_a_vip_that_leaves_lets_a_transaction_end_and_spares_the_other_vip(site: Site) -> None:
    site.serve()
    site.address("start", OTHER_VIP)
    idle, busy, other = site.login(), site.login(), site.login(OTHER_VIP)
    busy.query("INSERT INTO t VALUES (1)")
    with ThreadPoolExecutor() as pool:
        stop = pool.submit(site.address, "stop")
        assert idle._sock.recv(1) == b""
        with pytest.raises(TimeoutError):
            socket.create_connection((VIP, site.port), timeout=0.1)
        assert is_greeted(site.connect(OTHER_VIP))
        busy.commit()
        stop.result()
    assert other.query("SELECT * FROM t") == 1
    assert site.warnings() == ""


def test_a_session_whose_ping_was_dropped_goes_at_once_and_an_idle_one_gets_its_time(site: Site) -> None:
    site.serve()
    idle, pinging = site.login(), site.login()
    # Here no session is ever quiet for long enough.
    leave = (
        "from hadb_core.port import __main__ as port, drain; drain._QUIET = drain.LONGEST = 30; "
        "port.main('stop', 'true')"
    )
    with ThreadPoolExecutor() as pool:
        drain = pool.submit(site.db.inside, ["python3", "-B", "-c", leave], {"PYTHONPATH": "/mnt/_utils"})
        with pytest.raises(pymysql.OperationalError):
            while not drain.done():
                pinging.ping(reconnect=False)
        with idle:
            assert idle.query("SELECT 2") == 1
        assert drain.result().returncode == 0


@pytest.mark.parametrize("first", ["BEGIN", "INSERT INTO t VALUES (1)"])
def test_a_select_1_inside_a_transaction_costs_it_no_time(site: Site, first: str) -> None:
    site.serve()
    idle, busy = site.login(), site.login()
    # Makes the idle one old enough to be closed at once, which shows that the drain has begun.
    busy.query("INSERT INTO t VALUES (SLEEP(0.6))")
    with ThreadPoolExecutor() as pool:
        stop = pool.submit(site.address, "stop")
        assert idle._sock.recv(1) == b""
        for statement in (
            "COMMIT",
            "DO SLEEP(0.3)",
            first,
            *["SELECT 1"] * 9,
            "INSERT INTO t VALUES (7 + SLEEP(1.2))",
        ):
            busy.query(statement)
        busy.commit()
        stop.result()
    assert site.db.node.sql("SELECT MAX(n) FROM d.t") == "7"


def test_of_many_sessions_the_idle_ones_go_first_and_a_transaction_stays(site: Site) -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    site.configure(max_connections=2000)
    site.serve()
    busy, *idle = (site.login() for _ in range(1600))
    busy.query("INSERT INTO t VALUES (1)")
    site.db.node.sql("DO SLEEP(0.6)")
    with ThreadPoolExecutor() as pool:
        stop = pool.submit(site.address, "stop")
        assert {one._sock.recv(1) for one in idle} == {b""}
        busy.commit()
        stop.result()


def test_every_port_of_the_running_server_is_drained_whatever_the_option_file_says(site: Site) -> None:
    site.configure(extra_port=site.port + 1)
    site.serve()
    sessions = [site.login()]
    site.port += 1
    sessions.append(site.login())
    site.configure(port=site.port + 1, extra_port=0)
    site.address("stop")
    assert [one._sock.recv(1) for one in sessions] == [b"", b""]


def test_a_transaction_that_does_not_end_and_a_server_that_hangs_hold_up_no_stop(site: Site) -> None:
    server = site.serve()
    for hangs in (False, True):
        site.address("start")
        busy = site.login()
        busy.query("INSERT INTO t VALUES (1)")
        if hangs:
            os.kill(server, signal.SIGSTOP)
        site.address("stop")
        assert busy._sock.recv(1) == b""
    assert "the drain has cut off session" in site.warnings() and "port leave" not in site.warnings()


@pytest.mark.parametrize("how", ["plain", "tls", "bound to the vip", "select", "select by IPv6"])
def test_busy_pools_lose_no_transaction_in_a_restart(site: Site, how: str) -> None:
    """Each client does as SQLAlchemy's pool: a check, one new connection where that fails, then a transaction."""
    if how == "bound to the vip":
        site.configure(bind_address=VIP)
    site.serve()
    settings = {"tls": {"ssl": {"check_hostname": False}}, "select by IPv6": {"vip": VIP6}}.get(how, {})
    if "vip" in settings:
        site.address("start", VIP6)
    is_over, done = threading.Event(), [0] * 8

    def work(number: int) -> None:
        connection = site.login(**settings)
        while not is_over.is_set():
            try:
                if how.startswith("select"):
                    connection.query("SELECT 1")
                else:
                    connection.ping(reconnect=False)
            except pymysql.OperationalError:
                connection = site.login(**settings)
            connection.query("INSERT INTO t VALUES (1)")
            connection.commit()
            done[number] += 1

    def all_go_on() -> None:
        before = list(done)
        wait_until(lambda: any(one.done() for one in workers) or all(map(int.__gt__, done, before)))

    with ThreadPoolExecutor(len(done)) as pool:
        workers = [pool.submit(work, number) for number in range(len(done))]
        try:
            for _ in range(2):
                all_go_on()
                assert site.db.does("stop") == SUCCESS
                site.db.started()
            all_go_on()
        finally:
            is_over.set()
        for one in workers:
            one.result()
    assert site.db.node.sql("SELECT COUNT(*) FROM d.t") == str(sum(done))
