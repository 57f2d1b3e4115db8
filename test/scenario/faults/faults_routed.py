"""Clients as a data centre has them: behind a router that filters by connection state and forgets no ARP entry."""

from __future__ import annotations

import contextlib
import select
import time
from functools import partial

import pymysql

from hadblab import effects
from scenario import budgets
from scenario.budgets import Budget
from scenario.client import network
from scenario.faults.faults import DEVICES, POLL
from scenario.faults.faults_monitor import wait_ok
from scenario.scenario import FAILOVER, Scenario
from scenario.stage import Stage
from scenario.wait import until

_WAITING = 40
# Seconds until the list on the volume has a connection.
_LISTED = 3.0
# Seconds after the database or its network is back.
_SERVED = 15.0
_NETWORK_AWAY = 90.0
# Seconds for which a new server's node sends tickle ACKs, whose ARP requests would announce the VIP by chance.
_TICKLING = 65.0


def cut_under_waiting(stage: Stage, *, masquerades: bool) -> None:
    """The power is cut while forty clients behind the router wait for an answer. Each is reset."""
    lab = stage.lab
    effects.masquerade(lab.run, is_on=masquerades)
    with network.threads(lab, behind_router=True) as thread, contextlib.ExitStack() as sessions:
        waiting = []
        for _ in range(_WAITING):
            session = sessions.enter_context(thread.submit(network.login, lab).result())
            session._execute_command(pymysql.constants.COMMAND.COM_QUERY, "SELECT SLEEP(600)")
            waiting.append(session._sock)
        stage.watch(_LISTED)
        assert not select.select(waiting, [], [], 0)[0], "they do not wait"
        lab.verb("power", stage.active, "off")
        stage.wait_home(stage.passive)

        def hanging() -> int:
            return _WAITING - len(select.select(waiting, [], [], 0)[0])

        until(lambda: not hanging(), _SERVED, lambda: f"I7: {hanging()} of {_WAITING} waiting clients hang")


def move_unheard(stage: Stage) -> None:
    """The database moves while both nodes lack the client network. Routed clients are served when it is back."""
    lab = stage.lab
    wait_ok(stage)
    began = time.monotonic()
    for node in lab.nodes:
        lab.verb("cut", "mgmt", node)
    lab.ask(stage.active, f"crm node standby {stage.active}")
    try:
        until(
            lambda: stage.home(stage.passive) == stage.passive, FAILOVER, "the database does not move", POLL
        )
    finally:
        lab.ask(stage.active, f"crm node online {stage.active}")
    time.sleep(max(_TICKLING, began + _NETWORK_AWAY - time.monotonic()))
    lab.verb("heal", "mgmt")

    def logs_in() -> bool:
        with contextlib.suppress(pymysql.OperationalError), network.login(lab, connect_timeout=1):
            return True
        return False

    with network.threads(lab, behind_router=True) as thread:
        until(
            lambda: thread.submit(logs_in).result(), _SERVED, "the router keeps the old node's address", POLL
        )


_POWER_CUT = {"fenced": ("active",), "budget": budgets.FAILOVER}
SCENARIOS = (
    Scenario("power cut behind a firewall", partial(cut_under_waiting, masquerades=False), **_POWER_CUT),
    Scenario("power cut behind nat", partial(cut_under_waiting, masquerades=True), **_POWER_CUT),
    Scenario(
        "move while the client network is down",
        move_unheard,
        budget=Budget(fault=_NETWORK_AWAY) + budgets.FAILOVER,
        explained=DEVICES,
        eyes="san1",
    ),
)
