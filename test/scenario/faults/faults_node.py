"""Faults of a whole node (A in ``fault_cases.py``)."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager

from hadb_core.drill.faults import crash
from scenario import budgets
from scenario.budgets import Budget
from scenario.faults import injections
from scenario.faults.faults import CALM, PIDS, POLL, SEEN_SECONDS, WAKE, full, power_off_active, strike
from scenario.scenario import COLD_START, Scenario
from scenario.stage import Stage, wait_whole
from scenario.wait import until

_BUSY = "systemd-run --quiet --collect --unit=hadb-test-busy-{} --property=RuntimeMaxSec=60 sh -c 'while :; do :; done'"
BOOT = "cat /proc/sys/kernel/random/boot_id"
# Not without a server: the kernel would choose another process.
NO_MEMORY = f"set -e; pids={PIDS}; for pid in $pids; do echo 1000 >/proc/$pid/oom_score_adj; done; echo f >/proc/sysrq-trigger"
# Seconds that a node which is alone after a start of both is looked at.
_ALONE = 45.0


def panic(stage: Stage) -> None:
    """The kernel of the active node panics, which ends it."""
    stage.lab.ask(stage.active, injections.script(crash(), lead=1))
    stage.lab.wait_end(stage.active)
    stage.wait_fenced(stage.active)
    stage.wait_home(stage.passive)


def reset_active(stage: Stage) -> None:
    """The active node starts anew at once, without a word to anybody."""
    stage.lab.verb("power", stage.active, "reset")
    stage.wait_home(stage.passive)


def freeze_for_a_moment(stage: Stage) -> None:
    """The active node stands still for less than the token: nobody may mind."""
    stage.lab.verb("freeze", stage.active)
    stage.lab.verb("thaw", stage.active)
    stage.watch(CALM)


@contextmanager
def busy(stage: Stage, node: str) -> Iterator[None]:
    """Have programs take all the processor time that a node gives them."""
    for number in range(3):
        stage.lab.ask(node, _BUSY.format(number))
    try:
        yield
    finally:
        stage.lab.ask(node, "systemctl stop 'hadb-test-busy-*'", check=False)


def keep_busy(stage: Stage) -> None:
    """Programs take all the processor time that the active node gives them."""
    with busy(stage, stage.active):
        stage.watch(CALM)


def run_out_of_memory(stage: Stage) -> None:
    """The kernel ends the process that it thinks the largest: the server, and nothing of the cluster, which starts it again."""
    # Not only its process: that is still there while it shuts down, when the other node may serve already.
    asked = "systemctl show --property=ActiveState,MainPID pacemaker"
    running = stage.lab.ask(stage.active, asked).stdout
    strike(stage, NO_MEMORY)
    stage.wait_served(time.monotonic())
    assert stage.lab.ask(stage.active, asked).stdout == running, "Pacemaker was shut down with the server"


def take_over_with_full_root(stage: Stage) -> None:
    """The active node's plug is pulled while the root filesystem of the passive one is full: it takes over all the same."""
    with full(stage.lab, stage.passive, "/"):
        power_off_active(stage)


def take_over_without_writing(stage: Stage) -> None:
    """Likewise when the passive node's kernel has made its root filesystem read-only, as it does after an error of the disk."""
    lab, node = stage.lab, stage.passive
    lab.ask(node, "echo u >/proc/sysrq-trigger; until findmnt --options ro /; do sleep 0.1; done")
    try:
        power_off_active(stage)
    finally:
        lab.ask(node, "mount -o remount,rw /")


def jump_clock(stage: Stage) -> None:
    """The clock of the active node jumps by an hour, and back."""
    stage.lab.ask(stage.active, "date --set '+1 hour'")
    stage.watch(CALM)
    stage.lab.ask(stage.active, "date --set '-1 hour'")
    stage.lab.ask(stage.active, WAKE)
    stage.watch(CALM)


def hang_after_a_jump(stage: Stage) -> None:
    """The clock of the active node is an hour early while the server starts, then right; then the server hangs.

    Pacemaker takes the failure for older than the success before it, and the agent has to insist.
    """
    lab, node = stage.lab, stage.active
    lab.ask(node, "date --set '+1 hour'")
    killed = stage.server(node)
    strike(stage, injections.killed_server(stage.lab))
    until(lambda: stage.server(node) not in ("", killed), SEEN_SECONDS, "the server does not come back", POLL)
    # The monitor that succeeds has to be told before the clock is right again.
    stage.watch(CALM)
    lab.ask(node, "date --set '-1 hour'")
    strike(stage, injections.hung_server(stage.lab))
    stage.wait_served(time.monotonic())


def return_alone(stage: Stage) -> None:
    """Both lose their power and one comes back: it stays stopped and says why, until the other is there."""
    lab = stage.lab
    for node in (stage.active, stage.passive):
        lab.verb("power", node, "off")
    lab.verb("power", stage.passive, "on")
    until(lambda: stage.lab.view(stage.passive), COLD_START, "the node does not come back", POLL)
    end = time.monotonic() + _ALONE
    while time.monotonic() < end:
        assert not stage.server_runs(stage.passive), "it started alone"
        time.sleep(POLL)
    said = lab.ask(stage.passive, "corosync-quorumtool -s; crm_mon -1", check=False).stdout
    assert "WaitForAll" in said and "WITHOUT quorum" in said, said
    with stage.own_work():
        stage.wait_told(f"There is no quorum without {stage.active}")
    lab.verb("power", stage.active, "on")
    stage.writer.wait_writing(time.monotonic(), COLD_START)


def reboot(stage: Stage) -> None:
    """The administrator reboots the active node without any preparation: nobody is fenced, and it is back with all its paths by itself."""
    node, home = stage.active, stage.passive
    boot = stage.lab.ask(node, BOOT).stdout
    stage.lab.ask(node, "systemctl reboot", check=False)
    stage.wait_home(home)
    stage.lab.wait_reboot(node)
    until(lambda: stage.lab.view(node), COLD_START, f"{node} does not come back", POLL)
    assert stage.lab.ask(node, BOOT).stdout != boot, f"{node} was not rebooted"
    wait_whole(stage.lab)
    assert stage.home(home) == home, "the database went back"


def come_back(stage: Stage) -> None:
    """A fenced node comes back: it is not fenced again, and the database does not go back to it."""
    stage.lab.verb("power", stage.active, "off")
    stage.wait_home(stage.passive)
    until(lambda: stage.lab.view(stage.active), COLD_START, "the node does not come back", POLL)
    until(lambda: stage.home(stage.active), SEEN_SECONDS, "the node does not join", POLL)
    stage.watch(CALM)
    assert stage.home(stage.passive) == stage.passive, "the database went back"


SCENARIOS = (
    Scenario("active panics", panic, fenced=("active",), budget=budgets.FAILOVER, cases=("A3",)),
    Scenario("active starts anew at once", reset_active, fenced=("active",), budget=budgets.FAILOVER, cases=("A4",)),
    Scenario("active frozen for a moment", freeze_for_a_moment, cases=("A6",), tier="nightly"),
    Scenario("active without processor time", keep_busy, cases=("A7",), tier="nightly"),
    Scenario("active out of memory", run_out_of_memory, budget=budgets.FAILOVER, explained=("db-server",), cases=("A8",), tier="nightly"),
    Scenario("takeover by a node with a full disk", take_over_with_full_root, fenced=("active",), budget=budgets.FAILOVER, cases=("A9",)),
    Scenario("takeover by a node with a read-only disk", take_over_without_writing, fenced=("active",), budget=budgets.FAILOVER, cases=("A9",)),
    Scenario("clock of the active jumps", jump_clock, cases=("A10",)),
    Scenario("server hung after its clock was put back", hang_after_a_jump, budget=budgets.FAILOVER, explained=("db-server",),
             cases=("A10", "D2")),
    Scenario("both powered off and one returns", return_alone, budget=Budget(fault=_ALONE) + budgets.COLD_START, cases=("A12",)),
    Scenario("fenced node comes back", come_back, fenced=("active",), budget=budgets.FAILOVER, cases=("A13",)),
    Scenario("active rebooted by its administrator", reboot, budget=budgets.FAILOVER, cases=("A14",)),
)
