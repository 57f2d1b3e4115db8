"""What the users of Nova's real API see when the database moves or dies."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable, Iterator
from functools import partial

import pytest

from scenario import results
from scenario.client.api_user import USERS
from scenario.client.api_users import Users
from scenario.faults.faults import PIDS, POLL
from scenario.faults.faults_database import OPTION_FILE, spoil_option_files
from scenario.faults.faults_upgrade import upgrade_from
from scenario.formula import pillars
from scenario.lab import Lab
from scenario.scenario import FAILOVER
from scenario.stage import clean_up, forget, wait_whole
from scenario.wait import until

pytestmark = pytest.mark.faults

_SWITCHOVERS = 10
# Seconds after which Nova gives a list up, and answers without its servers.
_NOVA_WAITS = 60
# The server is suspended for 12 s as soon as the VIP has left, which is when its stop begins.
_SLOW_STOP = """systemd-run --quiet --collect sh -c 'while ip -o address | grep -q " {vip}/"; do sleep 0.05; done
until [ ! -e {socket} ]; do sleep 0.02; done; kill -STOP {pids}; sleep 12; kill -CONT {pids}'"""

Say = Callable[[str], None]


@pytest.fixture(scope="module")
def users(pair: Lab) -> Iterator[Users]:
    of_nova = Users(pair, results.BUILD / "nova-api", pair.vip["address"])
    of_nova.make_schema()
    with of_nova.working():
        yield of_nova


def _failures(lab: Lab, users: Users, say: Say, name: str, act: Callable[[str], object]) -> list[dict]:
    """Do something to the active node of a whole pair, and return the requests that failed."""
    active = wait_whole(lab).home("db-server")
    until(lambda: lab.runner("status")["cluster"].startswith("OK"), FAILOVER, "the pair is not OK", POLL)
    users.wait_served()
    began = time.monotonic()
    act(active)
    failed, every = users.failed(began), users.requests(began)
    slowest = max(one["ended"] - one["began"] for one in every)
    say(f"{name}: {len(failed)} of {len(every)} requests failed, the slowest took {slowest:.1f} s")
    return failed


def _switch_over(lab: Lab) -> None:
    done = lab.runner("switchover")
    assert "outage" in done, done


def test_switchovers_fail_no_request(pair: Lab, users: Users, say: Say) -> None:
    failed = []
    for _ in range(_SWITCHOVERS):
        failed.append(len(_failures(pair, users, say, "switchover", lambda _: _switch_over(pair))))
        assert sum(map(bool, failed)) <= 1 and max(failed) <= 2, failed


def test_nor_does_a_server_that_is_slow_to_stop(pair: Lab, users: Users, say: Say) -> None:
    def act(active: str) -> None:
        pids = pair.ask(active, f"echo {PIDS}").stdout.strip()
        pair.ask(
            active, _SLOW_STOP.format(vip=pair.vip["address"], socket="/run/mysqld/mysqld.sock", pids=pids)
        )
        done = pair.runner("switchover")
        assert float(done["outage"].split()[0]) > 12, done

    assert len(_failures(pair, users, say, "slow stop", act)) <= 2


def test_nor_does_a_restart_on_the_same_node(pair: Lab, users: Users, say: Say) -> None:
    def act(active: str) -> None:
        pair.ask(active, "crm_resource --restart --resource db-server", timeout=FAILOVER)

    assert len(_failures(pair, users, say, "restart", act)) <= 2


def test_nor_does_a_setting_that_needs_a_restart(pair: Lab, users: Users, say: Say) -> None:
    def act(active: str) -> None:
        pair.runner("pending", "apply=True")
        in_force = pair.ask(pair.peer(active), "mariadb --skip-column-names -e 'SELECT @@back_log'")
        assert in_force.stdout.strip() == "777"

    with pillars.saying(pair, {"hadb:database:settings:back_log": 777}):
        pair.repair()
        assert len(_failures(pair, users, say, "setting", act)) <= 2


def test_nor_does_a_rolling_upgrade(pair: Lab, users: Users, say: Say) -> None:
    assert len(_failures(pair, users, say, "rolling upgrade", partial(upgrade_from, pair))) <= 2


def test_a_server_that_cannot_start_leaves_no_request_hanging(pair: Lab, users: Users, say: Say) -> None:
    def act(active: str) -> None:
        spoil_option_files(pair)
        pair.ask(active, f"kill -9 {PIDS}")
        killed = time.monotonic()

        def refused() -> set[int]:
            return {one["worker"] for one in users.requests(killed) if one["began"] > killed and one["error"]}

        try:
            until(lambda: len(refused()) == USERS, FAILOVER, lambda: f"only {refused()} were refused", 1.0)
        finally:
            for node in pair.nodes:
                pair.ask(node, f"sed -i 1,2d {OPTION_FILE}")
            forget(pair, active)

    failed = _failures(pair, users, say, "server cannot start", act)
    clean_up(pair, ["db-server"])
    assert max(one["ended"] - one["began"] for one in failed) < _NOVA_WAITS


def test_a_killed_server_fails_only_the_requests_inside_it(pair: Lab, users: Users, say: Say) -> None:
    dead_at = []

    def act(active: str) -> None:
        pair.ask(active, f"kill -9 {PIDS}")
        dead_at.append(time.monotonic())

    failed = _failures(pair, users, say, "server killed", act)
    clean_up(pair, ["db-server"])
    assert [one for one in failed if one["began"] > dead_at[0]] == []


@pytest.mark.parametrize("fault", ["power ACTIVE off", "freeze ACTIVE"])
def test_a_lost_node_fails_at_most_one_request_of_each_user(
    pair: Lab, users: Users, say: Say, fault: str
) -> None:
    failed = _failures(
        pair, users, say, fault, lambda active: pair.verb(*fault.replace("ACTIVE", active).split())
    )
    pair.verb("mend")
    assert max(Counter(one["worker"] for one in failed).values(), default=0) <= 1, failed
