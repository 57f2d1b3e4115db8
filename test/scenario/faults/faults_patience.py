"""Hardware as slow as the real thing: arrays that pause, and BMCs that take their time in a split brain."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial

from scenario import budgets
from scenario.budgets import Budget, Timer
from scenario.faults.faults import CALM, DEVICES, POLL, cut_both_cables, freeze_active
from scenario.scenario import COLD_START, FAILOVER, Scenario
from scenario.stage import Stage
from scenario.wait import until

# hadb:storage:max_pause; "both lose the array" is above it.
_PAUSE = 120.0
_EARLIER = 10.0
_FROZEN = 30.0
# Seconds until paths are logged in and checked again.
RETURN_OF_THE_ARRAY = Budget(work=40)
# Just below and above hadb:fencing:delay.
_SLOW, _DELAY, _TOO_SLOW = 15, 20, 25
_PATHS = ("san1", "san2")
_CABLES = ("hb1", "hb2")
# Delays RAKP message 1 alone: payload type 0x12, behind the headers of IP, UDP and RMCP (IPMI 2.0, 13.6 and 13.27.3).
_LATE_LOGIN = """set -e
tc qdisc add dev {card} root handle 1: prio bands 4
tc qdisc add dev {card} parent 1:4 netem delay 1300ms
tc filter add dev {card} parent 1: protocol ip u32 match ip dport 623 0xffff match u8 0x12 0x3f at 33 flowid 1:4"""


@contextmanager
def ridden_out(stage: Stage, cause: str) -> Iterator[None]:
    """Make sure that the same server serves afterwards, and that ``hadb.history`` lists the outage."""
    server = stage.server(stage.active)
    yield
    stage.watch(CALM)
    assert stage.server(stage.active) == server, "the server was restarted or moved"
    history = stage.lab.runner("history", "days=0.01")["history"]
    # That clients have queued behind the stall is an entry of its own.
    last = [entry for entry in history if "clients waited" not in entry][-1]
    assert f"stalled on {stage.active}" in last and cause in last, last


def pause_array(stage: Stage, seconds: float = _PAUSE) -> None:
    """The array stands still for both nodes, as in a controller failover."""
    with ridden_out(stage, "storage stalled"):
        stage.lab.verb("freeze", stage.lab.array)
        time.sleep(seconds)
        stage.lab.verb("thaw", stage.lab.array)


def return_unevenly(stage: Stage) -> None:
    """Both nodes lose all paths, and those of the passive one return first."""
    with ridden_out(stage, "lost every path"):
        for network in _PATHS:
            stage.lab.verb("cut", network)
        time.sleep(_PAUSE - _EARLIER)
        for network in _PATHS:
            stage.lab.verb("heal", network)
            stage.lab.verb("cut", network, stage.active)
        time.sleep(_EARLIER)
        for network in _PATHS:
            stage.lab.verb("heal", network)


def freeze_filesystem(stage: Stage) -> None:
    """The filesystem is frozen under a server that logs each query, so that even its monitor waits for the disk."""
    lab, log = stage.lab, "mariadb --execute 'SET GLOBAL general_log = {}'"
    with ridden_out(stage, "storage stalled"):
        lab.ask(stage.active, f"{log.format(1)} && fsfreeze --freeze {lab.mount}")
        try:
            time.sleep(_FROZEN)
        finally:
            lab.ask(stage.active, f"fsfreeze --unfreeze {lab.mount}; {log.format(0)}", check=False)


def split(stage: Stage, seconds: int) -> None:
    """Both cables are cut, and the BMCs are slow: only the passive node is fenced."""
    _slow_bmcs(stage, seconds)
    cut_both_cables(stage)


def split_unmounted(stage: Stage) -> None:
    """Both cables are cut while neither node has the volume, and the BMCs are slow: the first node by name is left."""
    lab, (first, second) = stage.lab, sorted(stage.lab.nodes)
    _slow_bmcs(stage, _SLOW)
    lab.ask(first, "crm --wait resource stop db", timeout=FAILOVER)
    began = time.monotonic()
    for cable in _CABLES:
        lab.verb("cut", cable)
    stage.wait_fenced(second, FAILOVER)
    lab.ask(first, "crm_resource --meta --resource db --delete-parameter=target-role")
    stage.wait_home(first)
    stage.watch(2 * CALM)
    assert not stage.cut_by_bmc(first, began), "both nodes were fenced"


def split_too_slowly(stage: Stage) -> None:
    """Both cables are cut, and the BMCs need longer than the fencing delay: both nodes reboot, without a human."""
    lab, began = stage.lab, time.monotonic()
    # The second node waits twice as long.
    _slow_bmcs(stage, _TOO_SLOW + (_DELAY if stage.active == min(lab.nodes) else 0))
    for cable in _CABLES:
        lab.verb("cut", cable)
    until(
        lambda: all(stage.cut_by_bmc(node, began) for node in lab.nodes), COLD_START, "one node has won", POLL
    )
    for cable in _CABLES:
        lab.verb("heal", cable)
    stage.writer.wait_writing(time.monotonic(), COLD_START)


def log_in_slowly(stage: Stage) -> None:
    """The active node freezes, and its BMC answers a login only after 1.3 s."""
    lab, card = stage.lab, stage.lab.vip["interface"]
    lab.ask(stage.passive, _LATE_LOGIN.format(card=card))
    try:
        freeze_active(stage)
    finally:
        lab.ask(stage.passive, f"tc qdisc delete dev {card} root")


def _slow_bmcs(stage: Stage, seconds: int) -> None:
    for node in stage.lab.nodes:
        stage.lab.verb("bmc", node, "--power-off-seconds", str(seconds))


_BOTH = ("active", "passive")
ARRAY_PAUSE = RETURN_OF_THE_ARRAY + Budget(fault=_PAUSE)
_UNMOUNTED = Budget(fault=_SLOW, timers=(Timer.FENCING_DELAY,)) + budgets.FAILOVER
SCENARIOS = (
    Scenario("array pauses for two minutes", pause_array, budget=ARRAY_PAUSE, cases=("S4",)),
    Scenario("paths of both lost and back unevenly", return_unevenly, budget=ARRAY_PAUSE, cases=("S3",)),
    Scenario("filesystem frozen under the general log", freeze_filesystem,
             budget=Budget(work=12, fault=_FROZEN), cases=("S4",)),
    Scenario("bmc answers a login late", log_in_slowly, fenced=("active",), budget=budgets.FAILOVER, cases=("F3",)),
    Scenario("split brain, slow bmcs", partial(split, seconds=_SLOW), fenced=("passive",), cases=("N2", "F5"),
             tier="nightly"),
    Scenario("split brain, nothing mounted, slow bmcs", split_unmounted, perhaps=_BOTH,
             budget=_UNMOUNTED, cases=("F5",)),
    Scenario("split brain, bmcs slower than the delay", split_too_slowly, perhaps=_BOTH, fencing_fails=_BOTH,
             budget=budgets.COLD_START, explained=DEVICES, cases=("F5",)),
)  # fmt: skip
