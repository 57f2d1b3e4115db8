"""SBD on the lab's spare LUN: added to a running pair, proven, relied on, and taken off.

The lab's watchdog is softdog. It proves that sbd reads its mailbox and that a node resets itself when sbd stops;
it cannot show a frozen kernel being reset.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

import pytest

from scenario.faults.faults import CALM, DEVICES
from scenario.faults.faults_fencing import lose_both
from scenario.faults.faults_patience import pause_array
from scenario.formula import pillars
from scenario.lab import Lab
from scenario.results import Result
from scenario.scenario import CUT_OFF, FAILOVER, Scenario, play
from scenario.session import Session
from scenario.stage import Stage, wait_whole

pytestmark = [pytest.mark.faults, pytest.mark.position(65)]

KEY = "hadb:fencing:sbd"
SPARE = "360014052000000000000000000000000"
WITH_SBD = {KEY: {"wwid": SPARE, "watchdog": "softdog"}}
_EVERY_DEVICE = (*DEVICES, *(f"{name}-sbd" for name in DEVICES))
_HARMLESS = "/etc/modprobe.d/harmless-softdog.conf"
_BOTH = ("active", "passive")


def _deploy(stage: Stage, more: pillars.More) -> None:
    """Carry a pillar out twice: the second run has nothing to do, and the server is never restarted."""
    lab, server = stage.lab, stage.server(stage.active)
    pillars.send(lab, more)
    done = lab.runner("deploy")
    assert done["result"] == "ok", done
    again = lab.runner("deploy")
    assert (again["result"], again["changed"]) == ("ok", []), again
    assert stage.server(stage.active) == server
    assert [bool(stage.pid(node, "sbd")) for node in lab.nodes] == [bool(more)] * 2


def add(stage: Stage) -> None:
    """SBD is added to the running pair; a LUN with data and a missing watchdog are refused first."""
    lab = stage.lab
    assert "only BMCs fence" in lab.runner("verify")["warnings"]
    pillars.send(lab, {KEY: {"wwid": SPARE, "watchdog": "/dev/watchdog7"}})
    lab.ask(stage.active, f"mkswap /dev/disk/by-id/scsi-{SPARE}")
    refusal = lab.runner("check")["preflight"]
    assert "there is no watchdog /dev/watchdog7" in refusal and "is not blank: it has swap" in refusal
    lab.ask(stage.active, f"dd if=/dev/zero of=/dev/disk/by-id/scsi-{SPARE} bs=1M count=4 oflag=direct")
    # The check has given the minions a pillar with SBD. The run is to meet one without.
    pillars.send(lab, {})
    assert "sbd" not in lab.runner("verify")
    _deploy(stage, WITH_SBD)
    proofs = lab.runner("verify")
    assert proofs["sbd"] == "proven" and "warnings" not in proofs, proofs


def pull_the_plug(stage: Stage) -> None:
    """Node and BMC lose their power together."""
    lose_both(stage)


def pull_the_other_plug(stage: Stage) -> None:
    """The same on the other node: the poison pill of one of them is delayed."""
    lose_both(stage)


def split_without_bmcs(stage: Stage) -> None:
    """Both cables are cut and no BMC answers: a poison pill resets one node, and the other one serves."""
    lab, (first, second) = stage.lab, sorted(stage.lab.nodes)
    for link in ("bmc", "hb1", "hb2"):
        lab.verb("cut", link)
    lab.wait_reboot(second)
    stage.wait_fenced(second, FAILOVER)
    stage.wait_home(first)
    lab.verb("heal", "bmc")


def stop_sbd(stage: Stage) -> None:
    """Somebody ends sbd on the passive node: the status says so, and a repair starts it."""
    lab = stage.lab
    lab.ask(stage.passive, "systemctl kill --kill-who=main sbd")
    stage.wait_told(f"sbd does not run on {stage.passive}")
    assert lab.apply().returncode == 0
    stage.wait_told("OK: ")


def take_off(stage: Stage) -> None:
    """SBD leaves the pillar. Pacemaker can then be stopped, and nothing resets a node."""
    _deploy(stage, {})
    assert "sbd" not in stage.lab.ask(stage.active, "cibadmin --query --scope resources").stdout
    stage.lab.ask(stage.passive, "systemctl restart corosync && systemctl start pacemaker", timeout=FAILOVER)
    stage.watch(2 * CALM)
    assert not stage.pid(stage.passive, "sbd")


SCENARIOS = (
    Scenario("sbd added", add),
    Scenario("sbd, plug pulled", pull_the_plug, fenced=("active",), fencing_fails=("active",), budget=CUT_OFF,
             explained=_EVERY_DEVICE, cases=("F7",)),
    Scenario("sbd, other plug pulled", pull_the_other_plug, fenced=("active",), fencing_fails=("active",),
             budget=CUT_OFF, explained=_EVERY_DEVICE, cases=("F7",)),
    Scenario("sbd, array pauses for two minutes", pause_array, budget=160.0, cases=("S4",)),
    # `refused`: no BMC has cut the power of the node that is fenced.
    Scenario("sbd, split without bmcs", split_without_bmcs, perhaps=_BOTH, refused=_BOTH, fencing_fails=_BOTH,
             budget=FAILOVER, explained=_EVERY_DEVICE, cases=("F5",)),
    Scenario("sbd stopped by hand", stop_sbd),
)  # fmt: skip


@pytest.fixture(scope="module")
def pair(session: Session) -> Iterator[Lab]:
    """The whole cluster; what comes after this file starts from the snapshot, with a blank spare LUN."""
    lab = session.converged()
    session.touched()
    yield lab
    pillars.send(lab, {})


def _held(lab: Lab, scenario: Scenario, record: Callable[[Result], None]) -> None:
    result = play(lab, scenario)
    record(result)
    assert not result.findings, "\n" + "\n".join(result.findings)


@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda one: one.name.replace(" ", "-").replace(",", ""))
def test_with_sbd(pair: Lab, scenario: Scenario, record: Callable[[Result], None]) -> None:
    _held(pair, scenario, record)


def test_the_drill_proves_both_watchdogs(pair: Lab) -> None:
    done = pair.runner("drill", "yes=True")
    assert done.get("result", "").startswith("Drill passed"), done
    assert sorted(done["sbd"]) == sorted(pair.nodes)


def test_the_drill_names_a_watchdog_that_does_not_fire(pair: Lab) -> None:
    # The drill fences each node first, so it boots with this.
    for node in pair.nodes:
        pair.ask(node, f"echo 'options softdog soft_noboot=1' >{_HARMLESS} && sync")
    try:
        assert "so SBD cannot be trusted; it was fenced instead" in pair.runner("drill", "yes=True")["error"]
    finally:
        wait_whole(pair)
        for node in pair.nodes:
            pair.ask(node, f"rm {_HARMLESS}")


def test_sbd_is_taken_off(pair: Lab, record: Callable[[Result], None]) -> None:
    _held(pair, Scenario("sbd taken off", take_off), record)
