"""Faults of a cluster with SBD. ``test_sbd.py`` runs them, and so does the site with everything on."""

from __future__ import annotations

import re
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial

from scenario import budgets
from scenario.budgets import Budget, Timer
from scenario.faults.faults import CALM, DEVICES, POLL, SEEN_SECONDS
from scenario.faults.faults_fencing import lose_both
from scenario.faults.faults_patience import RETURN_OF_THE_ARRAY, pause_array
from scenario.formula import pillars
from scenario.lab import CHECKOUT
from scenario.scenario import FAILOVER, Scenario
from scenario.stage import Stage, bad_paths, wait_paths
from scenario.wait import until

KEY = "hadb:fencing:sbd"
SPARE = "360014052000000000000000000000000"
WITH_SBD = {KEY: {"wwid": SPARE, "watchdog": "softdog"}}
STATE = "sbd"
"""The snapshot of the whole cluster with SBD."""
_SLOW_BMC = "14"
_PATH_LOST = 25.0
_FOUND_WITHIN = 120.0
_DEVICE = "$(. /etc/default/sbd; echo $SBD_DEVICE)"
_MAPPED_LUNS = "/sys/kernel/config/target/iscsi/*/tpgt_1/acls/*"


def documented(words: str) -> str:
    """Return the block of commands in the manual's page on SBD that has these words."""
    blocks = re.findall(r"(?s)```sh\n(.*?)```", (CHECKOUT / "docs/howto/sbd.md").read_text())
    return next(block for block in blocks if words in block)


def deploy(stage: Stage, more: pillars.More) -> None:
    """Carry a pillar out twice: the second run has nothing to do, and the server is never restarted."""
    lab, server = stage.lab, stage.server(stage.active)
    pillars.send(lab, more)
    done = lab.runner("deploy")
    assert done["result"] == "ok", done
    again = lab.runner("deploy")
    assert (again["result"], again["changed"]) == ("ok", []), again
    assert stage.server(stage.active) == server
    assert [stage.runs(node, "sbd") for node in lab.nodes] == [KEY in more] * 2


def write_new_header(stage: Stage, more: pillars.More) -> tuple[int, ...]:
    """Follow "Write a new header" of docs/howto/sbd.md, and return the watchdog timeout and msgwait."""
    deploy(stage, {key: value for key, value in more.items() if key != KEY})
    stage.lab.ask(stage.passive, re.sub(r"scsi-\w+", f"scsi-{SPARE}", documented("dd if=")))
    deploy(stage, more)
    dumped = stage.lab.ask(stage.passive, f"sbd -d {_DEVICE} dump").stdout
    return tuple(map(int, re.findall(r"\((?:watchdog|msgwait)\) *: (\d+)", dumped)))


@contextmanager
def undisturbed(stage: Stage) -> Iterator[None]:
    """Make sure that the active node is not reset, and that the same server serves afterwards."""
    identity = "cat /proc/sys/kernel/random/boot_id; pidof mariadbd mysqld || true"
    before = stage.lab.ask(stage.active, identity).stdout
    yield
    time.sleep(CALM)
    assert stage.lab.ask(stage.active, identity).stdout == before, f"{stage.active} was reset, or its server"
    stage.wait_served(time.monotonic())


def isolate_passive(stage: Stage) -> None:
    """The passive node loses all Ethernet and keeps the SAN, and its BMC is slow."""
    with undisturbed(stage):
        stage.lab.verb("bmc", stage.passive, "--power-off-seconds", _SLOW_BMC)
        began = _isolate(stage, stage.passive)
        until(lambda: stage.cut_by_bmc(stage.passive, began), FAILOVER, "the node is not fenced", POLL)


def isolate_active(stage: Stage) -> None:
    """The active node loses all Ethernet and keeps the SAN, and its BMC is slow: it leaves its peer alive."""
    stage.lab.verb("bmc", stage.active, "--power-off-seconds", _SLOW_BMC)
    _isolate(stage, stage.active)
    stage.wait_home(stage.passive)


def split_without_bmcs(stage: Stage) -> None:
    """Both cables are cut and no BMC answers: a poison pill resets the passive node."""
    with undisturbed(stage):
        for link in ("bmc", "hb1", "hb2"):
            stage.lab.verb("cut", link)
        stage.lab.wait_reboot(stage.passive)
        stage.wait_fenced(stage.passive, FAILOVER)
    stage.lab.verb("heal", "bmc")


def lose_a_path_alone(stage: Stage) -> None:
    """The peer has left the cluster, and the last node loses one of its two paths, then the other one."""
    lab = stage.lab
    lab.ask(stage.passive, "systemctl stop corosync", timeout=FAILOVER)
    try:
        for network in ("san1", "san2"):
            with undisturbed(stage):
                lab.verb("cut", network, stage.active)
                time.sleep(_PATH_LOST)
                assert bad_paths(lab, stage.active), "multipath does not see that the path is gone"
                lab.verb("heal", network, stage.active)
            wait_paths(lab, SEEN_SECONDS)
    finally:
        lab.ask(stage.passive, "systemctl --no-block start pacemaker")


def protect_lun(stage: Stage) -> None:
    """The array write-protects the SBD LUN: status and verify report it, and a poison pill fails."""
    lab = stage.lab
    with _write_protected(stage):
        status = partial(lab.ask, stage.active, "hadb-status", check=False)
        until(lambda: "takes no writes" in status().stdout, _FOUND_WITHIN, lambda: status().stdout, 5.0)
        assert "takes no writes" in lab.runner("verify")["sbd"]
        lab.verb("cut", "bmc", stage.passive)
        fenced = lab.ask(
            stage.active, f"stonith_admin --reboot {stage.passive}", check=False, timeout=FAILOVER
        )
        lab.verb("heal", "bmc", stage.passive)
        assert fenced.returncode, "fencing has succeeded without a poison pill"


def poison_without_sbd(stage: Stage) -> None:
    """sbd has ended on the active node: the agent fails, takes its pill back, and sbd can start again."""
    lab, target = stage.lab, stage.active
    fence = f"fence_hadb_sbd --action=reboot --nodename={target} --devices={_DEVICE}"

    def mailbox() -> str:
        slots = lab.ask(stage.passive, f"sbd -d {_DEVICE} list").stdout.splitlines()
        return next(words[2] for words in map(str.split, slots) if words[1] == target)

    with undisturbed(stage):
        # After SIGTERM sbd disarms the watchdog. After SIGKILL the watchdog would reset the node.
        lab.ask(target, "systemctl kill --kill-who=main sbd")
        try:
            stage.wait_told(f"sbd does not run on {target}")
            until(lambda: not stage.runs(target, "sbd"), SEEN_SECONDS, "sbd still runs", POLL)
            fenced = lab.ask(stage.passive, fence, check=False, timeout=2 * FAILOVER)
            assert fenced.returncode == 1, "fencing has succeeded although the target serves"
            assert f"{target} is not fenced" in fenced.stderr, fenced.stderr
            until(lambda: mailbox() == "clear", SEEN_SECONDS, "the pill is not taken back", POLL)
        finally:
            lab.repair()
        stage.wait_told("OK: ")


def _isolate(stage: Stage, node: str) -> float:
    began = time.monotonic()
    for link in ("mgmt", "hb1", "hb2"):
        stage.lab.verb("cut", link, node)
    return began


@contextmanager
def _write_protected(stage: Stage) -> Iterator[None]:
    lab = stage.lab
    path = lab.ask(stage.active, f"lsblk --inverse --noheadings --output HCTL {_DEVICE}").stdout.split()[0]
    switches = f"{_MAPPED_LUNS}/lun_{path.rpartition(':')[2]}/write_protect"
    lab.ask(lab.array, f"echo 1 | tee {switches}")
    try:
        yield
    finally:
        lab.ask(lab.array, f"echo 0 | tee {switches}")


_ACTIVE, _PASSIVE = ("active",), ("passive",)
_BY_THE_PILL = Budget(work=17, timers=(Timer.POISON_PILL,), starts=1)
PLUG_PULLED = Scenario("sbd, plug pulled", lose_both, fenced=_ACTIVE, fencing_fails=_ACTIVE, budget=_BY_THE_PILL,
                       explained=DEVICES, cases=("F7",))  # fmt: skip
# `refused`: no BMC has cut the power of the node that is fenced.
SPLIT = Scenario("sbd, split without bmcs", split_without_bmcs, fenced=_PASSIVE, refused=_PASSIVE,
                 fencing_fails=_PASSIVE, explained=DEVICES, cases=("F5",))  # fmt: skip
PASSIVE_ISOLATED = Scenario("sbd, passive loses all ethernet", isolate_passive, fenced=_PASSIVE,
                            explained=DEVICES, eyes="san1", cases=("F5",))  # fmt: skip
ACTIVE_ISOLATED = Scenario("sbd, active loses all ethernet", isolate_active, fenced=_ACTIVE, budget=budgets.FAILOVER,
                           explained=DEVICES, eyes="san1", cases=("F5",))  # fmt: skip
PATH_LOST_ALONE = Scenario(
    "sbd, last node loses a path", lose_a_path_alone, budget=budgets.LOST_PATH, cases=("S6",)
)
PROTECTED = Scenario("sbd, lun write-protected", protect_lun, fencing_fails=_PASSIVE, explained=DEVICES)
UNREAD_PILL = Scenario("sbd, nobody reads the pill", poison_without_sbd)
# For the site with everything on.
SCENARIOS = (
    Scenario("sbd and quorum device, array pauses", partial(pause_array, seconds=25.0),
             budget=RETURN_OF_THE_ARRAY + Budget(fault=25), cases=("S4",)),
    *(replace(one, name=one.name.replace("sbd", "sbd and quorum device")) for one in (SPLIT, PLUG_PULLED)),
)  # fmt: skip
