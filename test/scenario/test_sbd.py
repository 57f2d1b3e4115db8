"""SBD on the lab's spare LUN: added to a running pair, proven, relied on, and taken off.

The lab's watchdog is softdog. It proves that sbd reads its mailbox and that a node resets itself when sbd stops;
it cannot show a frozen kernel being reset.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import pytest

from scenario import budgets
from scenario.budgets import Budget, Timer
from scenario.faults import faults_sbd
from scenario.faults.faults import CALM, SEEN_SECONDS
from scenario.faults.faults_patience import ARRAY_PAUSE, pause_array
from scenario.faults.faults_sbd import KEY, SPARE, WITH_SBD, deploy, write_new_header
from scenario.formula import pillars
from scenario.lab import Lab
from scenario.results import Result
from scenario.scenario import FAILOVER, Scenario, hold
from scenario.session import Session
from scenario.stage import Stage, home_of, wait_paths, wait_whole

pytestmark = pytest.mark.faults

_HARMLESS = "/etc/modprobe.d/harmless-softdog.conf"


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
    deploy(stage, WITH_SBD)
    proofs = lab.runner("verify")
    assert proofs["sbd"] == "proven" and "warnings" not in proofs, proofs


def shorten_timers(stage: Stage) -> None:
    """The site takes the manual's short timers, and SBD gets a new header for them."""
    lab = stage.lab
    for node in lab.nodes:
        lab.ask(node, f"set -e; {faults_sbd.documented('iscsiadm')}sync")
        # A session takes its timers at the login. The manual has a rolling reboot for that; this is quicker.
        for portal in ("10.30.1.20", "10.30.2.20"):
            lab.ask(node, f"iscsiadm -m node -p {portal} --logout && iscsiadm -m node -p {portal} --login")
            lab.ask(node, "udevadm settle")
            wait_paths(lab, SEEN_SECONDS)
    assert write_new_header(stage, {**WITH_SBD, "hadb:storage:multipath:fast_io_fail_tmo": 2}) == (10, 20)


def stop_sbd(stage: Stage) -> None:
    """Somebody ends sbd on the passive node: the status says so, and a repair starts it."""
    lab = stage.lab
    lab.ask(stage.passive, "systemctl kill --kill-who=main sbd")
    stage.wait_told(f"sbd does not run on {stage.passive}")
    lab.repair()
    stage.wait_told("OK: ")


def take_off(stage: Stage) -> None:
    """SBD leaves the pillar. Pacemaker can then be stopped, and nothing resets a node."""
    deploy(stage, {})
    assert "sbd" not in stage.lab.ask(stage.active, "cibadmin --query --scope resources").stdout
    stage.lab.ask(stage.passive, "systemctl restart corosync && systemctl start pacemaker", timeout=FAILOVER)
    stage.watch(2 * CALM)
    assert not stage.runs(stage.passive, "sbd")


def _with_short_timers(scenario: Scenario, budget: Budget) -> Scenario:
    return replace(scenario, name=f"{scenario.name}, short timers", budget=budget)


SCENARIOS = (
    faults_sbd.PASSIVE_ISOLATED,
    faults_sbd.SPLIT,
    faults_sbd.PLUG_PULLED,
    faults_sbd.ACTIVE_ISOLATED,
    faults_sbd.PATH_LOST_ALONE,
    faults_sbd.PROTECTED,
    Scenario("sbd, array pauses for two minutes", pause_array, budget=ARRAY_PAUSE, cases=("S4",)),
    Scenario("sbd stopped by hand", stop_sbd),
    faults_sbd.UNREAD_PILL,
)
# In this order. A watchdog of 10 s may not outlast a snapshot, so they have none of their own.
WITH_SHORT_TIMERS = (
    Scenario("sbd, timers shortened", shorten_timers),
    _with_short_timers(faults_sbd.PLUG_PULLED, Budget(work=17, timers=(Timer.QUICK_POISON_PILL,), starts=1)),
    _with_short_timers(faults_sbd.PATH_LOST_ALONE, budgets.LOST_PATH),
)


def test_sbd_is_added(converged: Lab, session: Session, record: Callable[[Result], None]) -> None:
    session.touched()
    hold(converged, Scenario("sbd added", add), record)
    session.settled(faults_sbd.STATE)
    session.snapshot()


@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda one: one.name.replace(" ", "-").replace(",", ""))
def test_with_sbd(with_sbd: Lab, scenario: Scenario, record: Callable[[Result], None]) -> None:
    hold(with_sbd, scenario, record)


def test_with_short_timers(with_sbd: Lab, session: Session, record: Callable[[Result], None]) -> None:
    session.touched()
    for scenario in WITH_SHORT_TIMERS:
        hold(with_sbd, scenario, record)


def test_the_drill_names_a_watchdog_that_does_not_fire(with_sbd: Lab, session: Session) -> None:
    session.touched()
    passive = with_sbd.peer(home_of(with_sbd))
    # The drill fences each node first, so it boots with this.
    for node in with_sbd.nodes:
        with_sbd.ask(node, f"echo 'options softdog soft_noboot=1' >{_HARMLESS} && sync")
    try:
        error = with_sbd.runner("drill", "yes=True")["error"]
        assert (
            error.startswith(f"Drill failed at watchdog-{passive}: ")
            and "name a watchdog that works" in error
        )
        wait_whole(with_sbd)
        with_sbd.wait_minions()
        assert "has soft_noboot" in with_sbd.runner("verify")["warnings"]
    finally:
        wait_whole(with_sbd)
        for node in with_sbd.nodes:
            with_sbd.ask(node, f"rm {_HARMLESS}")


def test_sbd_is_taken_off(with_sbd: Lab, session: Session, record: Callable[[Result], None]) -> None:
    session.touched()
    hold(with_sbd, Scenario("sbd taken off", take_off), record)
