"""What goes wrong under a status that is OK, and shows only in the next move or failover."""

from __future__ import annotations

import time
from functools import partial

from scenario import budgets
from scenario.budgets import Budget
from scenario.faults.faults import CALM, DEVICES, POLL, RESOURCES, switch_over
from scenario.faults.faults_monitor import wait_ok, wait_status
from scenario.scenario import COLD_START, FAILOVER, Scenario
from scenario.stage import Stage
from scenario.wait import until

_A_MINUTE = 60.0
_HEALED = 120.0
# Seconds for which the switch port of a node that has joined still forwards nothing.
_PORT_BLOCKED = 45.0
_PATHS = ("san1", "san2")
_SCOPE = "kernel.yama.ptrace_scope"


def _by_hadb(stage: Stage) -> None:
    moved = stage.lab.runner("switchover")
    assert "error" not in moved, moved
    stage.wait_home(stage.passive)


def _by_reboot(stage: Stage) -> None:
    stage.lab.ask(stage.active, "systemd-run --quiet --on-active=1 systemctl reboot")
    stage.wait_home(stage.passive)


_MOVES = {"switchover": _by_hadb, "standby": switch_over, "reboot": _by_reboot}


def copy_the_mount(stage: Stage, move: str) -> None:
    """A process has a private copy of the mount, and the database moves."""
    lab, node = stage.lab, stage.active
    wait_ok(stage)
    # Without default dependencies it outlives Pacemaker in a shutdown, as a container may.
    lab.ask(node, "systemd-run --quiet --collect --unit=copy -p DefaultDependencies=no unshare -m sleep 900")
    _MOVES[move](stage)
    if move != "reboot":
        assert lab.ask(node, "systemctl is-active copy", check=False).stdout == "active\n", "it was killed"
        lab.ask(node, "systemctl stop copy")


def _refuses(stage: Stage, words: str) -> None:
    """No planned move begins, at once; the status says why within a minute."""
    server = stage.server(stage.active)
    for runner in (("switchover",), ("maintain", stage.active)):
        refusal = stage.lab.runner(*runner).get("error", "")
        assert "nothing was moved" in refusal and words in refusal, refusal
    wait_status(stage, stage.active, f"^WARNING: .*{words}", _A_MINUTE)
    assert stage.server(stage.active) == server


def hold_the_volume(stage: Stage) -> None:
    """A loop device keeps a move from beginning. Without it, the database moves past all else that is in the way."""
    lab, mount, config = stage.lab, stage.lab.mount, "/etc/lvm/lvm.conf"
    wait_ok(stage)
    loop = lab.ask(
        stage.active, f"truncate -s 1M {mount}/image; losetup --find --show {mount}/image"
    ).stdout.strip()
    try:
        _refuses(stage, f"losetup --detach {loop}")
    finally:
        lab.ask(stage.active, f"losetup --detach {loop}; rm {mount}/image")
    wait_ok(stage)
    holders = ("unshare -Urm sleep 900", f"sh -c 'exec sleep 900 </dev/mapper/{lab.volume}'")
    started = "; ".join(f"systemd-run --quiet --collect --slice=holders {one}" for one in holders)
    lab.ask(stage.active, f"{started}; mkdir -p {mount}/below; mount -t tmpfs below {mount}/below")
    lab.ask(stage.passive, f"cp -a {config} /run; echo 'activation {{ volume_list = [] }}' >>{config}")
    try:
        _by_hadb(stage)
    finally:
        lab.ask(stage.passive, f"mv /run/lvm.conf {config}; rmdir {mount}/below", check=False)
        lab.ask(stage.active, "systemctl stop holders.slice")


def move_the_redo_log(stage: Stage) -> None:
    """The redo log is moved away under the server, and back; then the database moves."""
    lab = stage.lab
    wait_ok(stage)
    lab.ask(stage.active, f"mv {lab.datadir}/ib_logfile0 {lab.mount}")
    try:
        _refuses(stage, "ib_logfile0")
        wait_status(stage, stage.passive, "cannot take over: .*mariadb-dump")
    finally:
        lab.ask(stage.active, f"mv {lab.mount}/ib_logfile0 {lab.datadir}", check=False)
    wait_ok(stage)
    _by_hadb(stage)


def remove_the_binlogs(stage: Stage) -> None:
    """The binlogs are removed under the server; after the remedy the database moves."""
    lab = stage.lab
    # The binlog of the pillar begins with the next start.
    lab.ask(stage.active, "crm_resource --restart --resource db-server", timeout=FAILOVER)
    stage.wait_home(stage.active)
    wait_ok(stage)
    lab.ask(stage.active, f"rm {lab.datadir}/binlog.0*")
    _refuses(stage, "FLUSH LOGS")
    lab.ask(stage.active, "mariadb --execute 'FLUSH LOGS'")
    wait_ok(stage)
    _by_hadb(stage)


def protect_the_lun(stage: Stage) -> None:
    """The array write-protects the passive node's LUNs, and lifts that again; then the database moves."""
    lab = stage.lab
    wait_ok(stage)
    initiator = lab.ask(
        stage.passive, "sed -n s/^InitiatorName=//p /etc/iscsi/initiatorname.iscsi"
    ).stdout.strip()
    switches = f"/sys/kernel/config/target/iscsi/*/tpgt_1/acls/{initiator}/lun_*/write_protect"
    lab.ask(lab.array, f"echo 1 | tee {switches}")
    try:
        wait_status(stage, stage.active, f"{stage.passive} cannot take over: .*#lun-read-only", _A_MINUTE)
        assert "nothing was moved" in lab.runner("switchover").get("error", "")
    finally:
        lab.ask(lab.array, f"echo 0 | tee {switches}")
    wait_ok(stage)
    _by_hadb(stage)


def boot_before_the_switch(stage: Stage) -> None:
    """The passive node boots, and gets its client network only long after it has joined."""
    lab, device = stage.lab, f"fence-{stage.active}"
    wait_ok(stage)
    lab.verb("cut", "mgmt", stage.passive)
    lab.ask(stage.passive, "systemd-run --quiet --on-active=1 systemctl reboot")

    def has_failed_to_start() -> bool:
        return f"{device}#start_0" in lab.ask(stage.active, "cibadmin --query --scope status").stdout

    until(has_failed_to_start, COLD_START, f"{device} does not fail to start", POLL)
    stage.watch(_PORT_BLOCKED)
    lab.verb("heal", "mgmt", stage.passive)
    wait_status(stage, stage.active, "^OK: ", _HEALED)
    assert "retcode" not in (verified := lab.runner("verify")), verified


def lose_all_disks(stage: Stage, dc: str) -> None:
    """The active node loses its LUNs, and its system disk hangs with them."""
    lab, node = stage.lab, stage.active
    _elect(stage, stage.node(dc))
    wait_ok(stage)
    lab.ask(node, "mkdir -p /var/lib/prometheus/node-exporter; sync; fsfreeze --freeze /")
    # The node's attribute manager stands still at its next line of log, so its monitor cannot report the stall.
    lab.ask(stage.passive, "attrd_updater --private --name lab-news --update 1")
    lab.ask(stage.passive, "attrd_updater --private --name lab-news --delete")
    for network in _PATHS:
        lab.verb("cut", network, node)
    try:
        stage.writer.wait_writing(time.monotonic() + CALM, FAILOVER)
        assert stage.home(stage.passive) == stage.passive
    finally:
        if not stage.server_runs(stage.passive):
            lab.verb("power", node, "reset")
    stage.wait_fenced(node)
    # Only the node's own journal says that the database had started there.
    lab.wait_minions([node])
    last = lab.runner("history", "days=0.01")["history"][-1]
    assert f"{node} had lacked its LUNs" in last, last


def _elect(stage: Stage, node: str) -> None:
    """Make a node the DC, and leave the database where it is."""
    lab, other = stage.lab, stage.lab.peer(node)
    if lab.status(node).dc != node:
        lab.ask(other, "systemctl restart pacemaker", timeout=FAILOVER)
    if other == stage.active and stage.home(node) != other:
        wait_ok(stage)
        lab.runner("switchover", other)
        stage.wait_home(other)


def forbid_ptrace(stage: Stage) -> None:
    """The passive node's kernel is hardened so that not even root may use another process's sockets."""
    lab, node = stage.lab, stage.passive
    wait_ok(stage)
    lab.ask(node, f"sysctl {_SCOPE}=3")
    try:
        wait_status(stage, stage.active, f"^WARNING: .*{_SCOPE}", _A_MINUTE + CALM)
    finally:
        # Only a boot takes that value back.
        lab.ask(node, "systemd-run --quiet --on-active=1 systemctl reboot")
    wait_status(stage, stage.active, "cannot take over", _A_MINUTE)
    wait_status(stage, stage.active, "^OK: ", COLD_START)


SCENARIOS = (
    *(
        Scenario(
            f"unseen, copy of the mount, {move}", partial(copy_the_mount, move=move), budget=Budget(work=45)
        )
        for move in _MOVES
    ),
    Scenario("unseen, holders of the volume", hold_the_volume, budget=Budget(work=45)),
    Scenario("unseen, the redo log is moved away", move_the_redo_log, budget=budgets.FAILOVER),
    Scenario(
        "unseen, the binlogs are removed",
        remove_the_binlogs,
        budget=budgets.FAILOVER,
        pillar={"hadb:database:settings:log_bin": "binlog"},
    ),
    Scenario("unseen, read-only lun on the passive", protect_the_lun, budget=budgets.FAILOVER),
    Scenario("unseen, boot before the switch", boot_before_the_switch, explained=DEVICES, eyes="san1"),
    *(
        Scenario(
            f"unseen, all disks lost, {dc} is dc",
            partial(lose_all_disks, dc=dc),
            fenced=("active",),
            budget=budgets.LOST_LUNS + budgets.FAILOVER,
            explained=RESOURCES,
        )
        for dc in ("active", "passive")
    ),
    Scenario("unseen, ptrace forbidden", forbid_ptrace),
)
