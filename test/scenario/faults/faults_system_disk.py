"""A node's own disk is full, hangs or has failed; and an ext4 that has failed under the database."""

from __future__ import annotations

import shlex
import time
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial

from scenario import budgets
from scenario.faults.faults import CALM, DEVICES, RESOURCES, full
from scenario.faults.faults_monitor import wait_ok, wait_status
from scenario.scenario import COLD_START, Scenario
from scenario.stage import Stage

_TABLE = """CREATE TABLE nova.hadb_instances (id INT PRIMARY KEY, user_data MEDIUMTEXT);
INSERT INTO nova.hadb_instances VALUES (1, 'one'), (2, 'two')"""
# As Nova loads an instance. MariaDB keeps no temporary table with a TEXT in memory.
_QUERY = """SELECT one.user_data FROM (SELECT * FROM nova.hadb_instances ORDER BY id LIMIT 1) one
LEFT JOIN nova.hadb_instances other ON other.id = one.id"""
_ASK = f"mysql --batch --skip-column-names --execute {shlex.quote(_QUERY)}"
_FROZEN = 75  # s
# Nobody may be able to log in meanwhile, so the node asks and thaws by itself. Answers count that came before the thaw.
_FREEZE = f"""fsfreeze --freeze /
(sleep 20; {_ASK} >/run/lab-query & hadb-status >/run/lab-status) &
sleep {_FROZEN}; cat /run/lab-query /run/lab-status >/run/lab-while-frozen; fsfreeze --unfreeze /"""
_FAIL = "echo lab >/sys/fs/ext4/$(basename $(readlink /sys/dev/block/$(mountpoint --fs-devno /)))/trigger_fs_error"
# EXT4_IOC_SHUTDOWN without a flush. As after an error, but the superblock records none, so the volume needs no check.
_SHUT_DOWN = (
    "import fcntl, os, struct; fcntl.ioctl(os.open('{}', os.O_RDONLY), 0x8004587D, struct.pack('I', 2))"
)


@contextmanager
def _instances(stage: Stage) -> Iterator[None]:
    wait_ok(stage)
    stage.lab.ask(stage.active, f"mysql --execute {shlex.quote(_TABLE)}")
    try:
        yield
    finally:
        stage.lab.ask(stage.active, "mysql --execute 'DROP TABLE nova.hadb_instances'", check=False)


def fill(stage: Stage) -> None:
    """The system disk of the active node is full: Nova's queries go on, and the status warns."""
    with _instances(stage), full(stage.lab, stage.active, "/"):
        assert stage.lab.ask(stage.active, _ASK).stdout.strip() == "one"
        wait_status(stage, stage.passive, "^WARNING: .*#(disk-full|root-read-only)")
        stage.watch(CALM)


def hang(stage: Stage, part: str) -> None:
    """A node's system disk hangs while its LUNs work: Nova's queries go on, and nobody says OK."""
    lab, node = stage.lab, stage.node(part)
    with _instances(stage):
        lab.ask(node, f"sync; setsid sh -c {shlex.quote(_FREEZE)} </dev/null >/dev/null 2>&1 &")
        thawed_at = time.monotonic() + _FROZEN
        try:
            able = "can" if node == stage.active else "cannot"
            wait_status(stage, lab.peer(node), f"^WARNING: .* {able} take over.*system disk of {node} hangs")
            of_master = lab.runner("status")["cluster"]
            assert f"system disk of {node} hangs" in of_master, of_master
        finally:
            stage.watch(max(0, thawed_at - time.monotonic()) + 2)
        said = lab.ask(node, "cat /run/lab-while-frozen").stdout.splitlines()
        assert not any(line.startswith("OK") for line in said), said
        assert node != stage.active or "one" in said, said
        wait_ok(stage)


def fail_on_passive(stage: Stage) -> None:
    """ext4 takes the passive node's root out of service after an error: that node cannot take over."""
    lab, node = stage.lab, stage.passive
    wait_ok(stage)
    lab.ask(node, f"sync; {_FAIL}")
    try:
        wait_status(
            stage, stage.active, f"^WARNING: .*{node} cannot take over: .*system disk of {node} takes no"
        )
    finally:
        lab.verb("power", node, "reset")
    wait_status(stage, stage.active, "^OK: ", COLD_START)


def fail_the_volume(stage: Stage) -> None:
    """The kernel takes the volume's filesystem out of service: the database leaves."""
    lab, node = stage.lab, stage.active
    wait_ok(stage)
    lab.ask(node, f"python3 -c {shlex.quote(_SHUT_DOWN.format(lab.mount))}")
    stage.wait_fenced(node)
    stage.wait_home(stage.passive)


SCENARIOS = (
    Scenario("root filesystem of the active full", fill, cases=("A9",), tier="nightly"),
    *(
        Scenario(f"system disk of the {part} hangs", partial(hang, part=part))
        for part in ("active", "passive")
    ),
    Scenario("system disk of the passive fails", fail_on_passive, perhaps=("passive",), explained=DEVICES),
    Scenario(
        "ext4 of the volume fails",
        fail_the_volume,
        fenced=("active",),
        budget=budgets.FAILOVER,
        explained=RESOURCES,
    ),
)
