"""A pair with a quorum device on a third machine; ``make sites`` plays these."""

from __future__ import annotations

import time

from scenario import budgets
from scenario.faults.faults import CALM, cut_both_cables
from scenario.formula import pillars
from scenario.scenario import COLD_START, Scenario
from scenario.stage import Stage, wait_whole

WITNESS, ADDRESS = "witness", "10.20.0.30"
KEY = "hadb:corosync:quorum_device"


def split(stage: Stage) -> None:
    """Both cables are cut, and the passive node's BMC is slow: that node has no quorum meanwhile, and fences nobody."""
    for node in stage.lab.nodes:
        stage.lab.verb("bmc", node, "--power-off-seconds", "15" if node == stage.passive else "0")
    cut_both_cables(stage)


def lose_device(stage: Stage) -> None:
    """The device alone is cut off: a warning, and no node may be taken out meanwhile."""
    lab = stage.lab
    lab.verb("cut", "mgmt", WITNESS)
    stage.wait_told(f"the quorum device {ADDRESS} does not vote")
    assert lab.runner("status")["cluster"].startswith("WARNING")
    assert "quorum device" in lab.runner("maintain")["error"]
    lab.verb("heal", "mgmt", WITNESS)
    stage.wait_told("OK: ")


def return_alone(stage: Stage) -> None:
    """After a blackout only the passive node comes back, behind cut cables: it fences the other one, and serves."""
    lab = stage.lab
    for node in lab.nodes:
        lab.verb("power", node, "off")
    for cable in ("hb1", "hb2"):
        lab.verb("cut", cable)
    lab.verb("power", stage.passive, "on")
    stage.writer.wait_writing(time.monotonic(), COLD_START)
    stage.wait_fenced(stage.active)


def kill_corosync_for_good(stage: Stage) -> None:
    """kill -9 of Corosync on the active node: no restart of corosync-qdevice brings it back."""
    stage.lab.ask(stage.active, "kill -9 $(pidof corosync)")
    # Ten times systemd's RestartSec, and long before the node loses its power.
    stage.watch(1.0)
    assert stage.lab.ask(stage.active, "systemctl is-active corosync || true").stdout.strip() == "failed"
    stage.wait_home(stage.passive)


def remove_and_add(stage: Stage) -> None:
    """The device leaves the pillar and returns, while the database runs. Corosync's priority on the one CPU follows."""
    lab, server = stage.lab, stage.server(stage.active)
    with pillars.saying(lab, {KEY: pillars.GONE}):
        _deploy(stage, votes=2)
        weight = lab.ask(stage.active, "cat /sys/fs/cgroup/system.slice/corosync.service/cpu.weight").stdout
        assert (_corosync_classes(stage, stage.active), weight.strip()) == ({"TS"}, "10000")
        restart = "systemctl stop pacemaker corosync && systemctl start pacemaker"
        lab.ask(stage.passive, restart, timeout=COLD_START)
        wait_whole(lab)
        assert _corosync_classes(stage, stage.passive) == {"RR"}
    _deploy(stage, votes=3)
    assert all(_corosync_classes(stage, node) == {"TS"} for node in lab.nodes)
    stage.watch(CALM)
    assert stage.server(stage.active) == server


def _deploy(stage: Stage, votes: int) -> None:
    done = stage.lab.runner("deploy")
    assert done["result"] == "ok", done
    quorum = stage.lab.ask(stage.active, "corosync-quorumtool -s").stdout
    assert f"Total votes: {votes} " in " ".join(quorum.split())


def _corosync_classes(stage: Stage, node: str) -> set[str]:
    """Return the scheduling classes of its threads: RR is realtime, TS ordinary."""
    return set(stage.lab.ask(node, "ps -L -o cls= -C corosync").stdout.split())


SCENARIOS = (
    Scenario("quorum device, split", split, fenced=("passive",)),
    Scenario("quorum device lost", lose_device),
    Scenario(
        "quorum device, one node alone",
        return_alone,
        fenced=("active",),
        budget=budgets.COLD_START + budgets.FAILOVER,
    ),
    Scenario(
        "quorum device, corosync killed", kill_corosync_for_good, fenced=("active",), budget=budgets.FAILOVER
    ),
    Scenario("quorum device removed and added", remove_and_add),
)
