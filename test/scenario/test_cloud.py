"""A real control plane, old libraries and large pools through switchovers and crashes.

Each event is played once; with HADB_CLOUD=table, as often as in the manual.
"""

from __future__ import annotations

import contextlib
import json
import os
import resource
import subprocess
import urllib.parse

import pytest

from scenario import results
from scenario.client import network, transactions
from scenario.client.api_users import NOVA
from scenario.cloud import page, plane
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
from scenario.scenario import FAILOVER

pytestmark = pytest.mark.faults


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
    keep(SWITCHOVER, "20 busy workers of 2023.1", pauses, requests=done["commits"] + failed, failed=failed)
    assert (done["errors"], done["rows"]) == ([], done["commits"])


@pytest.mark.parametrize("event", [SWITCHOVER, POWER_CUT])
def test_each_of_3000_pooled_connections_is_closed_or_reset(pair, event):
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    keep(event, "one connection", [play(pair, event, by_crm=True)])
    ready(pair)
    with network.threads(pair, 4) as threads, contextlib.ExitStack() as pool:
        for session in threads.map(network.login, [pair] * 3000):
            pool.enter_context(session)
        keep(event, "3,000 pooled connections", [play(pair, event, by_crm=True)])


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
