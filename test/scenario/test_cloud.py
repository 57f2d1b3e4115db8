"""A real control plane, old libraries and large pools through switchovers and crashes.

Each event is played once; with HADB_CLOUD=table, as often as in the manual.
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import resource
import shlex
import subprocess
import urllib.parse

import pytest

from scenario import results
from scenario.client import network, transactions
from scenario.client.api_users import NOVA
from scenario.client.logins import may
from scenario.cloud import page, plane, users
from scenario.cloud.__main__ import BOOT
from scenario.cloud.events import (
    CRASH,
    FROZEN,
    POWER_CUT,
    SWITCHOVER,
    clear,
    keep,
    left_over,
    play,
    ready,
    under_load,
)
from scenario.cloud.settings import DEFAULT, KOLLA
from scenario.formula import pillars
from scenario.scenario import FAILOVER
from scenario.stage import home_of

pytestmark = pytest.mark.faults

# Users; all eight would leave Salt so little of two cores that a deploy takes ten minutes.
_BESIDE_A_DEPLOY = 2


def rounds(in_the_table):
    return range(in_the_table if os.environ.get("HADB_CLOUD") == "table" else 1)


def test_the_libraries_of_2023_1_fail_no_transaction_in_a_switchover(pair):
    argv = pair.inside([f"{NOVA.parent.with_name('venv-2023.1')}/bin/python", "-P", transactions.__file__])
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as workers:
        try:
            print(
                next(url for *_, url in page.urls() if url.endswith("/nova")), file=workers.stdin, flush=True
            )
            assert workers.stdout.readline()
            pauses = [play(pair, SWITCHOVER) for _ in rounds(5)]
            done = json.loads(workers.communicate(timeout=FAILOVER)[0])
        finally:
            workers.kill()
    failed = len(done["errors"])
    keep(
        pair,
        SWITCHOVER,
        "20 busy workers of 2023.1",
        pauses,
        requests=done["commits"] + failed,
        failed=failed,
    )
    assert (done["errors"], done["rows"]) == ([], done["commits"])


@pytest.mark.parametrize("event", [SWITCHOVER, POWER_CUT])
def test_each_of_3000_pooled_connections_is_closed_or_reset(pair, event):
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    keep(pair, event, "one connection", [play(pair, event, by_crm=True)])
    ready(pair)
    with network.threads(pair, 4) as threads, contextlib.ExitStack() as pool:
        for session in threads.map(network.login, [pair] * 3000):
            pool.enter_context(session)
        keep(pair, event, "3,000 pooled connections", [play(pair, event, by_crm=True)])


@pytest.fixture(scope="module")
def cloud(pair):
    # After a power cut the node is in the cluster before its minion is up, and the cloud begins with hadb.deploy.
    pair.wait_minions()
    with plane.running(pair, results.BUILD / "cloud", print) as running:
        yield running


def test_each_url_of_the_page_works_and_the_client_boots_a_server(cloud):
    with network.threads(cloud.lab) as thread:
        for url in (urllib.parse.urlsplit(url) for *_, url in page.urls()):
            how = {
                "host": url.hostname,
                "user": url.username,
                "password": url.password,
                "database": url.path[1:],
            }
            with thread.submit(network.login, cloud.lab, **how).result() as session:
                session.query("CREATE TEMPORARY TABLE allowed (id INT)")
    # As crashes leave them, so that the page's steps have work whatever the crashes below do.
    for stick in (
        "UPDATE nova.instances SET vm_state = 'building', task_state = 'deleting' WHERE deleted = 0",
        "UPDATE nova_api.instance_mappings SET queued_for_delete = 1",
    ):
        assert "ACTIVE" in cloud.type(BOOT)
        cloud.lab.ask(ready(cloud.lab), f'mysql -e "{stick}"')
        assert left_over(cloud.lab) == {"allocations": 1, "servers": 1}
        assert (clear(cloud), left_over(cloud.lab)) == (1, {})


@pytest.mark.parametrize(
    ("event", "pools", "times"),
    [
        (SWITCHOVER, DEFAULT, 10),
        (SWITCHOVER, KOLLA, 10),
        (POWER_CUT, KOLLA, 5),
        (FROZEN, KOLLA, 3),
        (CRASH, KOLLA, 3),
    ],
)
def test_the_cloud_goes_on(cloud, event, pools, times):
    failed, left = under_load(cloud, event, pools, len(rounds(times)))
    assert event != SWITCHOVER or (failed, left) == ([], {})


def test_the_pages_change_of_novas_password_fails_no_request(cloud):
    lab, nova = cloud.lab, page.database("2. Let both passwords work")["accounts"]["nova"]
    old, new = nova["old_password"], nova["password"]
    # These pools connect anew all the time, so a password that is closed too early shows at once.
    cloud.use(KOLLA)
    _store_in_cell(cloud, old)
    cell0 = f"mysql+pymysql://nova:{old}@{lab.vip['address']}/nova_cell0"
    _ask(lab, f"UPDATE nova_api.cell_mappings SET database_connection = '{cell0}' WHERE name = 'cell0'")
    cloud.restart_nova()
    with users.working(lab, _BESIDE_A_DEPLOY) as load:
        _make_templates(cloud)
        assert _deploy(lab, nova)["result"] == "ok"
        _give_nova(cloud, old, new)
        assert _deploy(lab, {"password": new})["result"] == "ok"
        assert not may(lab, "nova", old)
        # No session from before is left afterwards.
        assert "outage" in lab.runner("switchover")
        load.wait_boot()
    _nobody_was_refused(cloud, load)


def test_a_password_that_a_cell_stores_is_not_closed(cloud):
    lab, new = cloud.lab, "lab-only-nova-3"
    cloud.use(KOLLA)
    old = re.search("//nova:(.*?)@", (cloud.folder / "nova.conf").read_text())[1]
    _store_in_cell(cloud, old)
    with users.working(lab, _BESIDE_A_DEPLOY) as load:
        assert _deploy(lab, {"password": new, "old_password": old})["result"] == "ok"
        _give_nova(cloud, old, new)
        refused = _deploy(lab, {"password": new})
        refused_words = json.dumps(refused)
        assert refused["result"] != "ok" and "cell_mappings" in refused_words, refused
        assert old not in refused_words
        assert may(lab, "nova", old) and may(lab, "nova", new)
        load.wait_boot()
        cloud.type(re.search("`(nova-manage .*?)`", refused_words)[1])
        cloud.restart_nova()
        assert _deploy(lab, {"password": new})["result"] == "ok"
        assert not may(lab, "nova", old)
        load.wait_boot()
    _nobody_was_refused(cloud, load)


def _nobody_was_refused(cloud, load):
    # Left-over servers are only told: a conductor that ends can lose messages, whatever the database does.
    print(f"{len(load.boots)} boots, {len(load.answers)} requests, left over: {left_over(cloud.lab)}")
    assert load.failed == []
    assert [log.name for log in cloud.folder.glob("*.log") if b"Access denied" in log.read_bytes()] == []


def _ask(lab, sql):
    return lab.ask(home_of(lab), f"mysql -Ne {shlex.quote(sql)}").stdout.strip()


def _cell(lab):
    return _ask(lab, "SELECT uuid FROM nova_api.cell_mappings WHERE name = 'cell1'")


def _store_in_cell(cloud, password):
    """Give cell1 the URL of nova.conf, as Nova's install guide does."""
    cloud.type(f"nova-manage cell_v2 update_cell --cell_uuid {_cell(cloud.lab)}")
    assert f":{password}@" in _ask(cloud.lab, "SELECT database_connection FROM nova_api.cell_mappings")


def _make_templates(cloud):
    steps = page.block("1. Take the password out of the cells", "sh", cloud.lab.pillar["vips"])
    cloud.type(f"CELL={_cell(cloud.lab)}\n{steps}")


def _deploy(lab, nova):
    pillars.send(lab, page.pillar() | {"hadb:database:accounts:nova": nova})
    return lab.runner("deploy")


def _give_nova(cloud, old, new):
    file = cloud.folder / "nova.conf"
    file.write_text(file.read_text().replace(f":{old}@", f":{new}@"))
    cloud.restart_nova()
