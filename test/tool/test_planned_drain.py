"""The drain of a planned move, on real servers. The order to Pacemaker is a command that leaves a file."""

from __future__ import annotations

import json
import os
import signal
import socket
from concurrent.futures import ThreadPoolExecutor

import psutil
import pymysql
import pytest
from agent_chroot import NOT_RUNNING, wait_until
from port_site import OTHER_VIP, VIP, Site, is_greeted, site

pytestmark = pytest.mark.timed
__all__ = ["site"]

_MOVE = """
import json, os, sys
from hadb_core import errors, files, process
from hadb_core.port import instance, planned
with open("/run/caller", "w") as file:
    file.write(str(os.getpid()))
try:
    planned.drain_and_give(process.directly, planned.Order(*json.loads(sys.argv[1])))
    print(files.read(instance.CUT_OFF_FILE) or "")
except errors.HadbError as error:
    print(error)
"""


def move(site: Site, *, force: bool = False, command=("touch", "/run/ordered")) -> str:
    order = json.dumps([command, "hadb.switchover", "db moves", force])
    return site.db.inside(["python3", "-B", "-c", _MOVE, order], {"PYTHONPATH": "/mnt/_utils"}).stdout.strip()


def is_ordered(site: Site) -> bool:
    return (site.db.run / "ordered").exists()


def is_paused(site: Site) -> bool:
    return (site.db.run / f"hadb/agents/{VIP}.gate").exists()


def in_a_transaction(site: Site) -> pymysql.Connection:
    session = site.login()
    session.query("INSERT INTO t VALUES (1)")
    return session


def counted_pythons(site: Site):
    """Return the file that gets a line for each Python that an agent starts from now on."""
    (site.db.run / "bin/python3").write_text('#!/bin/sh\necho >>/run/pythons\nexec /usr/bin/python3 "$@"\n')
    (site.db.run / "bin/python3").chmod(0o755)
    return site.db.run / "pythons"


@pytest.mark.parametrize("db", ["bookworm", "trixie", "sid"], indirect=True)
def test_clients_go_on_after_a_try_and_the_next_one_hands_all_vips_over(site: Site) -> None:
    site.configure(default_time_zone="+05:00")
    site.serve()
    site.address("start", OTHER_VIP)
    busy = in_a_transaction(site)
    with ThreadPoolExecutor() as pool:
        moved = pool.submit(move, site)
        wait_until(lambda: is_paused(site))
        wait_until(lambda: not is_paused(site))
        assert is_greeted(site.connect()) and not is_ordered(site)
        busy.ping(reconnect=False)
        busy.commit()
        wait_until(lambda: is_ordered(site))
        pythons = counted_pythons(site)
        for vip in (VIP, OTHER_VIP):
            with pytest.raises(TimeoutError):
                socket.create_connection((vip, site.port), timeout=0.1)
            site.address("stop", vip)
        assert moved.result() == "" and not pythons.exists()
    site.address("monitor", expected=NOT_RUNNING)
    assert site.db.node.sql("SELECT COUNT(*) FROM d.t") == "1"


def test_it_gives_up_and_names_the_transaction_which_only_force_cuts_off(site: Site) -> None:
    site.serve()
    busy = in_a_transaction(site)
    named = f"session {busy.thread_id()} of u@"
    assert f"after 5 tries, so nothing was moved: {named}" in move(site)
    assert not is_ordered(site) and busy.query("SELECT * FROM t") == 1
    assert move(site, force=True).startswith(named) and is_ordered(site)
    with pytest.raises(pymysql.OperationalError):
        busy.commit()
    # No agent has come for the VIP.
    assert is_greeted(site.connect())


def test_a_transaction_by_the_nodes_own_address_counts_too(site: Site) -> None:
    site.serve()
    busy = site.login("10.9.0.11")
    busy.query("INSERT INTO t VALUES (1)")
    named = f"session {busy.thread_id()} of u@"
    assert f"nothing was moved: {named}" in move(site) and not is_ordered(site)
    assert move(site, force=True).startswith(named)


def test_a_client_that_never_pauses_and_has_no_pool_holds_up_no_move(site: Site) -> None:
    site.serve()
    restless = site.login()
    with ThreadPoolExecutor() as pool:
        moved = pool.submit(move, site)
        with pytest.raises(pymysql.OperationalError):
            while not moved.done():
                restless.query("INSERT INTO t VALUES (SLEEP(0.05))")
                restless.commit()
    assert is_ordered(site)


def test_a_job_that_is_killed_leaves_no_filter_and_gives_no_order(site: Site) -> None:
    site.serve()
    busy = in_a_transaction(site)
    with ThreadPoolExecutor() as pool:
        pool.submit(move, site)
        wait_until(lambda: is_paused(site))
        job = psutil.Process(int((site.db.run / "caller").read_text()))
        # As saltutil.kill_job does.
        for process in (*job.children(recursive=True), job):
            process.kill()
        wait_until(lambda: not is_paused(site))
    busy.ping(reconnect=False)
    busy.commit()
    # Through the time of the next try.
    busy.query("DO SLEEP(5)")
    assert not is_paused(site) and not is_ordered(site)


def test_an_order_that_fails_is_reported_and_clients_go_on(site: Site) -> None:
    site.serve()
    assert "no such node" in move(site, command=("sh", "-c", "echo no such node >&2; exit 105"))
    assert is_greeted(site.connect())


def test_a_server_that_hangs_can_be_moved(site: Site) -> None:
    server = site.serve()
    with in_a_transaction(site):
        os.kill(server, signal.SIGSTOP)
        assert move(site) == "" and is_ordered(site)


def test_vips_that_pacemaker_stops_together_share_one_drain(site: Site) -> None:
    site.serve()
    site.address("start", OTHER_VIP)
    sessions, pythons = [site.login(), site.login(OTHER_VIP)], counted_pythons(site)
    # As the other agent does first.
    (site.db.run / f"hadb/agents/{OTHER_VIP}.leaving").touch()
    site.address("stop")
    assert [one._sock.recv(1) for one in sessions] == [b"", b""]
    site.address("stop", OTHER_VIP)
    assert pythons.read_text() == "\n"
