"""ocf:hadb:lvm and ocf:hadb:filesystem where something is wrong on one node, with LVM and the kernel's answers made up."""

from __future__ import annotations

import os
import signal
import subprocess
from pathlib import Path

import pytest
from inline_snapshot import snapshot

from support import ROOT

AGENTS = ROOT / "hadb/files/agents"
GENERIC = 1
NOT_RUNNING = 7


class Node:
    """A node with the snapshot db-vg/backup active; ``run`` is one action of an agent."""

    def __init__(self, here: Path) -> None:
        self.here = here
        for folder in ("bin", "state", "block/dm-3/dm", "dev/mapper", "a backup"):
            (here / folder).mkdir(parents=True)
        self.program("vgchange", "")
        self.program("logger", "")
        (here / "lvmlocal.conf").write_text('\tsystem_id_source = "uname"\n')
        (here / "block/dm-3/dm/name").write_text("db--vg-backup\n")
        (here / "block/dm-3/dm/uuid").write_text("LVM-0\n")
        (here / "mounts").write_text("")

    def run(self, agent: str, action: str, **parameters: str) -> subprocess.CompletedProcess[str]:
        given = {f"OCF_RESKEY_{name}": value for name, value in parameters.items()}
        environment = {
            "PATH": f"{self.here}/bin:{os.environ['PATH']}", "HADB_LIB": str(AGENTS), "HADB_SYS_BLOCK": f"{self.here}/block",
            "HADB_AGENT_STATE": f"{self.here}/state", "HADB_MOUNTS": f"{self.here}/mounts", "HADB_DEV": f"{self.here}/dev",
            "HADB_CODE": str(self.here), "HADB_RESERVATION_WATCH": "/bin/true", "LVM_SYSTEM_DIR": str(self.here), "OCF_RESKEY_CRM_meta_timeout": "20000",
        }  # fmt: skip
        argv = ["sh", str(AGENTS / agent), action]
        return subprocess.run(argv, env=environment | given, capture_output=True, text=True, timeout=60)

    def program(self, name: str, text: str) -> None:
        (self.here / "bin" / name).write_text(f"#!/bin/sh\n{text}\n")
        (self.here / "bin" / name).chmod(0o755)

    def stop(self, **more: str) -> subprocess.CompletedProcess[str]:
        return self.run("lvm", "stop", vgname="db-vg", lvname="db-vol", **more)


@pytest.fixture
def node(tmp_path: Path) -> Node:
    return Node(tmp_path)


def test_a_volume_that_cannot_be_closed_is_named(node: Node) -> None:
    node.program("vgchange", "exit 5")
    node.program("python3", "")
    done = node.stop(CRM_meta_timeout="1500")
    assert (done.returncode, done.stderr) == snapshot(
        (1, "ocf-exit-reason:volume db--vg-backup is still in use, so volume group db-vg cannot be closed\n")
    )


def test_a_failure_is_logged_and_then_put_on_the_disk_while_nobody_waits(node: Node) -> None:
    disk = node.here / "disk"
    os.mkfifo(disk)
    node.program("logger", f'echo "$*" >{node.here}/journal')
    node.program("journalctl", f'[ "$1" = --sync ] && cat {node.here}/journal >{disk}')
    assert node.run("lvm", "start").returncode
    kept = subprocess.run(["cat", disk], capture_output=True, text=True, timeout=60).stdout
    assert kept == "-p daemon.err -t lvm -- parameter vgname is not set\n"


def test_what_is_wrong_on_one_node_does_not_forbid_the_other(node: Node) -> None:
    """Pacemaker starts a resource nowhere after exit code 6."""
    node.program("mount", "")
    node.program("umount", "")
    (node.here / "linked").symlink_to(node.here / "a backup")
    device = next(str(path) for path in Path("/dev").glob("loop*") if path.is_block_device())
    place = {"device": device, "directory": f"{node.here}/linked", "fstype": "ext4"}
    done = node.run("filesystem", "start", **place)
    assert (done.returncode, done.stderr.replace(str(node.here), "")) == snapshot(
        (
            2,
            "ocf-exit-reason:/linked on this node is a symbolic link, or lies below one: make it a directory\n",
        )
    )
    node.program("vgs", "echo ' db1:0:/dev/sda'")
    node.program("sg_persist", "exit 1")
    done = node.run("lvm", "start", vgname="db-vg", lvname="db-vol", reservation_keys="elsewhere=0x1")
    assert (done.returncode, done.stderr) == snapshot(
        (2, "ocf-exit-reason:reservation_keys names no key of this host; was it renamed?\n")
    )


@pytest.mark.parametrize("lacks", ["exit 5", "echo ' db1:1:/dev/sda'"], ids=["group", "volume"])
def test_a_start_that_lacked_its_luns_leaves_word_of_it_until_one_has_them(node: Node, lacks: str) -> None:
    def start() -> int:
        return node.run("lvm", "start", vgname="db-vg", lvname="db-vol", CRM_meta_timeout="1500").returncode

    node.program("vgs", lacks)
    assert start() == GENERIC
    assert (node.here / "state/lvm.delayed").exists()
    node.program("vgs", "echo ' db1:0:/dev/sda'")
    node.program("lvchange", "exit 5")
    assert start() == GENERIC
    assert not (node.here / "state/lvm.delayed").exists(), "the volume is broken, not missing"


def test_a_start_that_is_killed_for_its_time_leaves_word_too(node: Node) -> None:
    node.program("vgs", "echo ' db1:0:/dev/sda'")
    node.program("vgchange", "kill -KILL $PPID")
    assert node.run("lvm", "start", vgname="db-vg", lvname="db-vol").returncode == -signal.SIGKILL
    assert (node.here / "state/lvm.delayed").exists()
    assert node.run("lvm", "monitor", vgname="db-vg", lvname="db-vol").returncode == NOT_RUNNING
    assert not (node.here / "state/lvm.delayed").exists(), "Pacemaker has forgotten the failure"
