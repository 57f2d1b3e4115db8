"""Faults while clients wait at a held port, or have only just connected. I7 finds one that is left hanging."""

from __future__ import annotations

import contextlib
import select
import time

import pymysql

from hadblab import power
from scenario import budgets
from scenario.client import network
from scenario.faults.faults import POLL, SEEN_SECONDS, kill_server, switch_over
from scenario.scenario import FAILOVER, Scenario
from scenario.stage import Stage
from scenario.wait import until

# Connections that wait to be accepted: a listener's receive queue.
_WAITING = "ss -Hltn 'sport = 3306' | awk '{ sum += $2 } END { print sum + 0 }'"
# The pooled clients reach the port within this time, and the monitor hands them to the peer.
_KNOWN = 4.0
_YOUNGEST, _OLDEST, _RESET = 0.1, 0.5, 15


def lose_target(stage: Stage) -> None:
    """The target of a switchover loses its power while clients wait at it; the database returns to where it was."""
    lab, server = stage.lab, stage.server(stage.active)
    # A frozen filesystem keeps the old server from ending, and so the clients waiting.
    gone = f"while ip -o address | grep -q ' {lab.vip['address']}/'; do sleep 0.05; done"
    freeze = f"{gone}; fsfreeze --freeze {lab.mount}"
    lab.ask(stage.active, f'systemd-run --quiet --collect sh -c "{freeze}"')
    lab.ask(stage.active, f"crm_resource --move --resource db --node {stage.passive}")
    try:
        until(lambda: int(lab.ask(stage.passive, _WAITING).stdout) > 0, SEEN_SECONDS, "no client waits", POLL)
        time.sleep(_KNOWN)
        lab.verb("power", stage.passive, "off")
        lab.ask(stage.active, "crm_resource --clear --resource db")
    finally:
        lab.ask(stage.active, f"fsfreeze --unfreeze {lab.mount}", check=False)
    until(
        lambda: stage.server(stage.active) not in ("", server), FAILOVER, "the database does not return", POLL
    )
    stage.wait_home(stage.active)


def kill_holder(stage: Stage) -> None:
    """What holds the port is killed, then the server; then the database is moved."""
    holder = stage.lab.ask(stage.active, "pgrep -x hadb-port").stdout.strip()
    stage.lab.ask(stage.active, f"kill -9 {holder}")
    kill_server(stage)
    switch_over(stage)


def cut_under_young(stage: Stage) -> None:
    """The power is cut under connections that are 100 to 500 ms old and wait for a lock. Each is reset."""
    lab, lock = stage.lab, "SELECT GET_LOCK('young', 600)"
    kernel = power.load(str(lab.run.root), stage.active)[0]
    with network.threads(lab) as thread, contextlib.ExitStack() as sessions:
        lab.ask(stage.active, "touch /run/before")
        sessions.enter_context(thread.submit(network.login, lab).result()).query(lock)
        # Just after the list on the volume is written, so that it has none of them by chance.
        lab.ask(stage.active, f"until [ {lab.mount}/.hadb-clients -nt /run/before ]; do sleep 0.02; done")
        young, last = [], time.monotonic() + _OLDEST - _YOUNGEST
        while not young or time.monotonic() < last:
            session = sessions.enter_context(thread.submit(network.login, lab).result())
            session._execute_command(pymysql.constants.COMMAND.COM_QUERY, lock)
            young.append(session._sock)
            time.sleep(0.02)
        time.sleep(_YOUNGEST - 0.02)
        # At this very moment: the lab's front end takes longer to start than they are old.
        power.switch(str(lab.run.root), kernel, "off", "operator")
        assert not select.select(young, [], [], 0)[0], "they do not wait for the lock"
        stage.wait_home(stage.passive)

        def hanging() -> int:
            return len(young) - len(select.select(young, [], [], 0)[0])

        until(
            lambda: not hanging(), _RESET, lambda: f"I7: {hanging()} of {len(young)} young connections hang"
        )


SCENARIOS = (
    Scenario(
        "power cut under young connections",
        cut_under_young,
        fenced=("active",),
        budget=budgets.FAILOVER,
        tier="nightly",
    ),
    Scenario(
        "target lost while clients wait at it", lose_target, fenced=("passive",), budget=budgets.COLD_START
    ),
    Scenario("holder of the port killed", kill_holder, budget=budgets.FAILOVER, explained=("db-server",)),
)
