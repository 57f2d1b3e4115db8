"""What the drain makes of sessions that look idle: after BEGIN, with a lock, or just out of their pool."""

from __future__ import annotations

import contextlib
import re
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest
from agent_chroot import wait_until
from chroots import in_faults
from port_site import Site, site
from test_planned_drain import is_ordered, is_paused, move

from hadb_core.database import db_pending

pytestmark = pytest.mark.timed
__all__ = ["site"]
SERVERS = pytest.mark.parametrize("db", ["trixie", *in_faults("bookworm", "mysql-8.4")], indirect=True)
TLS = {"ssl": {"check_hostname": False}}


@SERVERS
@pytest.mark.parametrize(
    ("first", "last"),
    [
        ("BEGIN", "COMMIT"),
        ("DO GET_LOCK('tooz', 0)", "DO RELEASE_LOCK('tooz')"),
        ("LOCK TABLES t WRITE", "UNLOCK TABLES"),
        ("LOCK TABLES t READ", "UNLOCK TABLES"),
    ],
)
def test_a_session_that_has_only_said_begin_or_holds_a_lock_is_waited_for(site: Site, first, last) -> None:
    site.serve()
    # Inside TLS only the server can tell. Debian 12's has no certificate.
    quiet = site.login(**({} if site.db.node.suite == "bookworm" else TLS))
    quiet.autocommit(True)
    quiet.query(first)
    with ThreadPoolExecutor() as pool:
        moved = pool.submit(move, site)
        wait_until(lambda: is_paused(site))
        wait_until(lambda: not is_paused(site))
        assert not is_ordered(site)
        assert quiet.query("SELECT * FROM t") == 0
        quiet.query(last)
        wait_until(lambda: is_ordered(site))
        site.address("stop")
        assert moved.result() == ""


@SERVERS
def test_a_lock_that_is_kept_refuses_the_move_and_force_names_it(site: Site) -> None:
    site.serve()
    holder = site.login()
    holder.query("DO GET_LOCK('tooz', 0)")
    named = rf"session {holder.thread_id()} of u@\S+ \(\d+ s, holds a lock\)"
    assert re.search(f"nothing was moved: {named}", move(site)) and not is_ordered(site)
    assert site.db.node.sql("SELECT IS_USED_LOCK('tooz')") == str(holder.thread_id())
    assert re.fullmatch(named, move(site, force=True)) and is_ordered(site)


@SERVERS
def test_a_client_may_compute_between_its_pools_check_and_its_first_statement(site: Site) -> None:
    site.serve()
    returned, checked = site.login(), site.login()
    returned.rollback()
    # Here only the check keeps a connection open that is quiet.
    patient = "from hadb_core.port import drain; drain._AFTER_PING = drain.LONGEST = 30; drain._QUIET = 0.1"
    checked.ping(reconnect=False)
    site.db.node.sql("DO SLEEP(0.2)")
    leave = f"{patient}; from hadb_core.port import __main__ as port; port.main('stop', 'true')"
    with ThreadPoolExecutor() as pool:
        drain = pool.submit(site.db.inside, ["python3", "-B", "-c", leave], {"PYTHONPATH": "/mnt/_utils"})
        assert returned._sock.recv(1) == b""
        checked.query("INSERT INTO t VALUES (1)")
        checked.commit()
        assert drain.result().stdout == ""


def test_a_server_that_cannot_tell_of_a_begin_is_said_to_be_so(site: Site) -> None:
    site.configure(performance_schema="OFF")
    site.serve()
    with site.login():
        assert "idle session(s) that may have said BEGIN" in move(site) and is_ordered(site)


def test_a_site_that_uses_the_performance_schema_keeps_all_of_it(site: Site) -> None:
    site.configure(performance_schema="ON")
    site.serve()
    assert int(
        site.db.node.sql("SELECT COUNT(*) FROM performance_schema.events_statements_summary_by_digest")
    )
    begun = site.login()
    begun.query("BEGIN")
    assert f"nothing was moved: session {begun.thread_id()} of u@" in move(site)


@contextlib.contextmanager
def repeating(pause: float, *steps: Callable[[], object]) -> Iterator[None]:
    done = threading.Event()

    def repeat(step: Callable[[], object]) -> None:
        with contextlib.suppress(pymysql.Error):
            while not done.wait(pause):
                step()

    threads = [threading.Thread(target=repeat, args=(step,)) for step in steps]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        done.set()
        for thread in threads:
            thread.join()


@SERVERS
def test_a_lock_by_the_nodes_own_address_is_named_though_its_holder_pings(site: Site) -> None:
    site.serve()
    holder = site.login("10.9.0.11")
    holder.query("DO GET_LOCK('tooz', 0)")
    with repeating(0.5, lambda: holder.ping(reconnect=False)):
        said = move(site)
    assert f"nothing was moved: session {holder.thread_id()} of u@" in said and not is_ordered(site)


@SERVERS
def test_clients_with_short_statements_are_not_taken_for_holders_of_locks(site: Site) -> None:
    site.serve()
    site.db.node.sql("INSERT INTO d.t VALUES (1)")
    clients = [site.login(ssl_disabled=True, autocommit=True) for _ in range(30)]
    with repeating(0.005, *(lambda one=one: one.query("SELECT SLEEP(0.005) FROM t") for one in clients)):
        said = move(site)
    assert "holds a lock" not in said and is_ordered(site), said


@pytest.mark.parametrize("db", ["trixie", *in_faults("mysql-8.4")], indirect=True)
@pytest.mark.parametrize(
    "statements",
    [
        "SET autocommit = 0; SHOW VARIABLES LIKE 'sql_mode'",
        "XA START 'x'; INSERT INTO t VALUES (1); XA END 'x'; XA PREPARE 'x'; XA COMMIT 'x'",
    ],
    ids=["show", "xa"],
)
def test_an_idle_session_with_nothing_to_lose_refuses_no_move(site: Site, statements: str) -> None:
    site.serve()
    idle = site.login(ssl_disabled=True, autocommit=True)
    for statement in statements.split("; "):
        idle.query(statement)
    assert move(site) == "" and is_ordered(site)


def test_a_site_that_switches_the_performance_schema_on_is_told_that_this_waits(site: Site) -> None:
    site.serve()
    site.configure(performance_schema="ON")
    rows = (line.partition("\t") for line in site.db.node.sql("SHOW GLOBAL VARIABLES").splitlines())
    in_force = {name: value for name, _, value in rows}
    assert in_force["performance_schema_digests_size"] == "0"
    waiting = db_pending.pending((site.db.node.work / "etc/my.cnf").read_text(), in_force)
    assert "performance_schema" in waiting


def test_one_size_of_the_performance_schema_does_not_blind_the_drain(site: Site) -> None:
    site.configure(performance_schema_max_table_instances=500)
    site.serve()
    with site.login():
        assert move(site) == ""
