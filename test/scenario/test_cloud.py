"""A real control plane, old libraries and large pools through switchovers and crashes.

Each event is played once; with HADB_CLOUD=table, as often as in the manual. The figures go to cloud.json.
"""

from __future__ import annotations

import contextlib
import json
import os
import resource
import subprocess
import time
import urllib.parse

import pytest

from hadb_core import files
from scenario import results
from scenario.client import network, pulse, transactions
from scenario.client.api_users import NOVA
from scenario.cloud import page, plane, users
from scenario.cloud.__main__ import BOOT
from scenario.cloud.settings import DEFAULT, KOLLA
from scenario.faults.faults import PIDS
from scenario.scenario import FAILOVER
from scenario.stage import clean_up, wait_whole
from scenario.wait import until

pytestmark = [pytest.mark.faults, pytest.mark.position(92)]

SWITCHOVER, POWER_CUT, FROZEN, CRASH = "planned switchover", "power cut", "frozen node", "server crash"
FREED = 15  # s after the database is back, in which nothing may hang any more
LEFT_OVER = {
    "build requests": "nova_api.build_requests",
    "allocations": "placement.consumers WHERE uuid IN (SELECT consumer_id FROM placement.allocations)",
    "servers": "nova.instances WHERE deleted = 0",
    "servers without a host": "nova_cell0.instances WHERE deleted = 0",
}


def rounds(in_the_table):
    return range(in_the_table if os.environ.get("HADB_CLOUD") == "table" else 1)


def keep(event, clients, pauses, **counts):
    file = results.BUILD / "cloud.json"
    row = {"event": event, "clients": clients, "pauses": [round(one, 1) for one in pauses], **counts}
    print(row)
    files.replace(
        file, json.dumps(json.loads(files.read(file) or "{}") | {f"{event}, {clients}": row}, indent=1) + "\n"
    )


def ready(lab):
    """Return the active node, once the other can take over."""
    active = wait_whole(lab).home("db-server")
    until(
        lambda: not lab.ask(active, "hadb-status", check=False).returncode,
        FAILOVER,
        "the cluster is not OK",
        2,
    )
    return active


def play(lab, event, waiting=lambda _: [], by_crm=False):
    """Return the pause of an event, which leaves no connection open that is lost, and no request `waiting`."""
    active = ready(lab)
    with pulse.taken(lab) as beats:
        began = time.monotonic()
        if event == SWITCHOVER and by_crm:
            move = f"crm_resource --move --resource db --node {lab.peer(active)}"
            lab.ask(
                active,
                f"{move} && crm_resource --wait && crm_resource --clear --resource db",
                timeout=FAILOVER,
            )
        elif event == SWITCHOVER:
            done = lab.runner("switchover")
            assert "outage" in done, done
        elif event == CRASH:
            lab.ask(active, f"kill -9 {PIDS}")
        else:
            lab.verb(*(("freeze", active) if event == FROZEN else ("power", active, "off")))
        back, home = beats.wait_answer(), active if event == CRASH else lab.peer(active)

        def hanging():
            return [*waiting(back), *pulse.orphans(lab, home)][:10]

        until(lambda: not hanging(), FREED, lambda: f"these hang: {hanging()}", 1)
        pause = beats.pause(began)
    print(f"{time.strftime('%T')} {event}: {pause:.1f} s")
    if event == CRASH:
        clean_up(lab, ["db-server"])
    elif event != SWITCHOVER:
        lab.verb("mend")
    return pause


def left_over(lab):
    sql = "".join(f"SELECT COUNT(*) FROM {rows};" for rows in LEFT_OVER.values())
    counts = map(int, lab.ask(wait_whole(lab).home("db-server"), f"mysql -Ne '{sql}'").stdout.split())
    return {name: count for name, count in zip(LEFT_OVER, counts, strict=True) if count}


@pytest.fixture(scope="module")
def pair(session):
    lab = session.converged()
    session.touched()
    return lab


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
    with plane.running(pair, results.BUILD / "cloud", print) as running:
        yield running


def clear(cloud):
    """Type the page's steps, and return how many servers they have found."""
    stuck = set(cloud.type(page.block("After a crash", "sh")).split())
    for server in stuck:
        cloud.type(page.block("Delete them", "sh").replace("ID", server))
    cloud.type(page.block("Free their resources", "sh").strip() + " || [ $? = 4 ]")
    return len(stuck)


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
    assert "ACTIVE" in cloud.type(BOOT)
    # As a crash leaves one, so that the page's steps have work whatever the crashes below do.
    stick = "UPDATE nova.instances SET vm_state = 'building', task_state = 'deleting' WHERE deleted = 0"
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
    lab, pauses = cloud.lab, []
    cloud.use(pools)
    with users.working(lab) as load:
        for number in rounds(times):
            pauses.append(play(lab, event, load.waiting, by_crm=number > 0))
        load.wait_boot()
    left = left_over(lab)
    stuck = clear(cloud) if left else 0
    print(left, *load.failed, sep="\n")
    counts = {
        "boots": len(load.boots),
        "requests": len(load.answers),
        "failed": len(load.failed),
        "stuck": stuck,
    }
    keep(event, f"a cloud with {pools} pools", pauses, **counts)
    assert left_over(lab) == {}
    assert event != SWITCHOVER or (load.failed, left) == ([], {})
