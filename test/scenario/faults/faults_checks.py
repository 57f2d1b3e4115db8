"""Faults that need no failover: `hadb-status` names each within a minute, and the database stays where it is."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from scenario import budgets
from scenario.faults.faults import POLL, cut_each_cable
from scenario.faults.faults_monitor import wait_ok
from scenario.scenario import Scenario
from scenario.stage import Stage
from scenario.wait import until

_A_MINUTE = 60.0
_COROSYNC = "/etc/corosync/corosync.conf"
_VGS = "/usr/local/sbin/vgs"


@contextmanager
def _reported(stage: Stage, node: str, code: str, words: str) -> Iterator[None]:
    """Wait for the fault that the body brings about, in the status line and in the data of status and verify."""
    lab, server = stage.lab, stage.server(stage.active)
    wait_ok(stage)
    yield

    def line() -> str:
        return lab.ask(stage.active, "hadb-status", check=False, timeout=_A_MINUTE).stdout

    until(lambda: f"#{code})" in line(), _A_MINUTE, lambda: f"{code} is not reported: {line()}", POLL)
    said = line()
    assert said.startswith(f"WARNING: database on {stage.active}, {stage.passive} can take over"), said
    assert words in said and f"(on {node})" in said, said
    for runner in ("status", "verify"):
        found = lab.runner(runner)["findings"]
        assert (code, "warning", node) in [(one["code"], one["severity"], one["node"]) for one in found], (
            found
        )
    health = lab.ask(stage.active, "attrd_updater --query --all --name hadb-health").stdout
    assert health.count('value="good"') == 2, health
    assert stage.server(stage.active) == server


def lose_a_path(stage: Stage) -> None:
    """One of the active node's paths to the array is down."""
    with _reported(stage, stage.active, "path-lost", "has 1 of 2 paths"):
        stage.lab.verb("cut", "san1", stage.active)
    stage.lab.verb("heal", "san1", stage.active)
    wait_ok(stage)


def change_the_port(stage: Stage) -> None:
    """corosync.conf gets another port, which takes a restart."""
    lab = stage.lab
    try:
        with _reported(stage, stage.passive, "corosync-restart-due", "mcastport"):
            lab.ask(stage.passive, f"sed -i.was 's/mcastport: .*/mcastport: 5499/' {_COROSYNC}")
    finally:
        lab.ask(stage.passive, f"mv {_COROSYNC}.was {_COROSYNC}")
    wait_ok(stage)


def hang_vgs(stage: Stage) -> None:
    """`vgs` hangs on the passive node."""
    lab = stage.lab
    try:
        with _reported(stage, stage.passive, "check-failed", "the check for volume-unseen"):
            lab.ask(stage.passive, f"printf '#!/bin/sh\\nexec sleep 600\\n' >{_VGS}; chmod +x {_VGS}")
    finally:
        lab.ask(stage.passive, f"rm -f {_VGS}")
    wait_ok(stage)


def unplug_a_bond(stage: Stage) -> None:
    """The idle port of the heartbeat's bond loses its link. A cable that the lab cuts would keep its carrier."""
    lab, node = stage.lab, stage.passive
    in_use = lab.ask(node, "cat /sys/class/net/bond1/bonding/active_slave").stdout.strip()
    (idle,) = set(lab.pillar["heartbeat"]["interfaces"]) - {in_use}
    try:
        with _reported(stage, node, "bond-cable-lost", f"{idle} of the bond bond1 has no link"):
            lab.ask(node, f"ip link set {idle} down")
    finally:
        lab.ask(node, f"ip link set {idle} up")
    wait_ok(stage)


SCENARIOS = (
    Scenario("status, a path is down", lose_a_path, budget=budgets.LOST_PATH),
    Scenario("status, a restart of corosync is due", change_the_port),
    Scenario("status, vgs hangs on the passive", hang_vgs),
)
OF_A_BOND = (
    Scenario("status, a bond has lost a cable", unplug_a_bond),
    Scenario("each cable of the bond cut", cut_each_cable),
)
