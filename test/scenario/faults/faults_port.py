"""Second faults while clients wait at a held port. I7 finds a pooled client that is left hanging."""

from __future__ import annotations

import time

from scenario.faults.faults import POLL, SEEN_SECONDS, kill_server, switch_over
from scenario.scenario import COLD_START, FAILOVER, Scenario
from scenario.stage import Stage
from scenario.wait import until

# Connections that wait to be accepted: a listener's receive queue.
_WAITING = "ss -Hltn 'sport = 3306' | awk '{ sum += $2 } END { print sum + 0 }'"
# The pooled clients reach the port within this time, and the monitor hands them to the peer.
_KNOWN = 4.0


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


SCENARIOS = (
    Scenario("target lost while clients wait at it", lose_target, fenced=("passive",), budget=COLD_START),
    Scenario("holder of the port killed", kill_holder, budget=FAILOVER, explained=("db-server",)),
)
