"""Why a passive node could not run the database: with a directory for the node and scripts for its programs."""

from __future__ import annotations

import fcntl
import getpass
import os
from pathlib import Path

import pytest

from documents import ROOT
from hadb_core.effects import places
from hadb_core.port import instance
from hadb_core.process import directly
from hadb_core.status.readiness import Needs, Readiness

LISTENS = "   0: 00000000:0CEA 00000000:0000 0A 00000000:00000000 00:00000000\n"
UNKNOWN = "2026-12-19 18:30:46 0 [ERROR] mariadbd: unknown variable 'max_conections=500'"
AGENTS = "usr/lib/ocf/resource.d/hadb"


class Node:
    def __init__(self, home: Path) -> None:
        self.home = home
        for place in ("bin", "run", "var", "proc/net", "sys/class/net/eth0", AGENTS):
            (home / place).mkdir(parents=True)
        self.write("proc/meminfo", "MemTotal:        1024000 kB\n")
        self.write("proc/mounts", "/dev/sda1 / ext4 rw,relatime,errors=remount-ro 0 0\n")
        self.write("my.cnf", "")
        for agent in ("lvm", "filesystem", "address", "server"):
            self.program(f"{AGENTS}/{agent}", "")
        self.program("bin/vgs", "echo '    0'")
        self.program("bin/mysqld", "")
        self.user = {"name": getpass.getuser(), "uid": os.getuid()}
        paths = dict.fromkeys(("datadir", "socket", "pid_file", "error_log"), "/dbmnt/mysql")
        database = {"binary": f"{home}/bin/mysqld", "config_file": f"{home}/my.cnf", "user": self.user}
        needs = Needs(
            "db-vg", "/dbmnt", {**paths, **database, "flavour": "mariadb", "port": 3306}, "", ("eth0",), home
        )
        self.readiness = Readiness(directly, needs)

    def write(self, name: str, text: str) -> None:
        (self.home / name).write_text(text)

    def program(self, name: str, script: str) -> None:
        self.write(name, f"#!/bin/sh\n{script}\n")
        (self.home / name).chmod(0o755)

    def found(self) -> list[str]:
        return [one.found for one in self.readiness.findings()]


@pytest.fixture
def node(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Node:
    monkeypatch.setenv("PATH", f"{tmp_path}/bin:{os.environ['PATH']}")
    # This machine's own disk and AppArmor are not the node's.
    monkeypatch.setattr(places, "space", lambda paths: [])
    monkeypatch.setattr(places, "apparmor", lambda *_, **__: {"enabled": False, "profiles": {}, "local": ""})
    return Node(tmp_path)


def test_a_node_that_could_run_the_database_has_nothing_to_report(node):
    assert node.found() == []


HARMS = {
    "volume group db-vg is not seen, although its LUNs are": lambda node: node.program("bin/vgs", "exit 5"),
    "volume group db-vg lacks 17 physical volumes": lambda node: node.program(
        "bin/vgs", "echo '  WARNING: VG db-vg is missing PV b5.' >&2; echo '   17'"
    ),
    "/dev/sdz is mounted at /dbmnt": lambda node: node.write("proc/mounts", "/dev/sdz /dbmnt ext4 rw 0 0\n"),
    "the database server {home}/bin/mysqld is not installed": lambda node: (
        node.home / "bin/mysqld"
    ).unlink(),
    "the option file {home}/my.cnf is missing": lambda node: (node.home / "my.cnf").unlink(),
    f"the resource agent {{home}}/{AGENTS}/server is missing": lambda node: (
        node.home / AGENTS / "server"
    ).chmod(0o644),
    "there is no account nobody-knows-it with the uid 3306": lambda node: node.user.update(
        name="nobody-knows-it", uid=3306
    ),
    "there is no account root with the uid 3306": lambda node: node.user.update(name="root", uid=3306),
    "the server refuses {home}/my.cnf: mariadbd: unknown variable 'max_conections=500'": lambda node: (
        node.program("bin/mysqld", f'echo "{UNKNOWN}" >&2; exit 7')
    ),
    "the server refuses {home}/my.cnf: innodb_buffer_pool_size is 65536 MiB, this node has 1000": lambda node: (
        node.program("bin/mysqld", "echo 'innodb-buffer-pool-size   68719476736'")
    ),
    "another program listens on port 3306": lambda node: node.write("proc/net/tcp6", LISTENS),
    "there is no interface eth0 for the VIPs": lambda node: (node.home / "sys/class/net/eth0").rmdir(),
    "the root filesystem is read-only": lambda node: node.write(
        "proc/mounts", "/dev/sda1 / ext4 ro,relatime 0 0\n"
    ),
}


@pytest.mark.parametrize("expected", HARMS)
def test_what_would_keep_the_server_from_starting_is_named_with_its_remedy(node, expected):
    HARMS[expected](node)
    (one,) = node.readiness.findings()
    assert one.severity != "warning"
    assert one.found == expected.format(home=node.home)
    assert f"### {one.code}\n" in (ROOT / "docs/runbook.md").read_text()
    assert "`" in one.remedy


def test_all_faults_are_named_at_once_also_beside_a_check_that_cannot_tell(node):
    node.program("bin/vgs", "exit 124")
    node.write("proc/net/tcp", LISTENS)
    (node.home / "my.cnf").unlink()
    assert [one.code for one in node.readiness.findings()] == ["server-unstartable", "port-taken"]


def test_a_holder_of_the_port_that_is_being_started_is_no_other_program(node, monkeypatch):
    monkeypatch.setattr(instance, "STATE", str(node.home / "run"))
    node.write("proc/net/tcp", LISTENS)
    turn = os.open(instance.STATE, os.O_RDONLY)
    fcntl.flock(turn, fcntl.LOCK_EX)
    assert node.found() == []
    os.close(turn)
    assert node.found() == ["another program listens on port 3306"]


def test_the_server_is_asked_under_another_name_and_again_only_after_a_change(node):
    asked = node.home / "asked"
    node.program("bin/mysqld", f'echo "${{0##*/}} $1" >>{asked}')
    assert node.found() == node.found() == []
    assert asked.read_text() == f"hadb-trial --defaults-file={node.home}/my.cnf\n"
    node.write("my.cnf", "[mysqld]\n")
    node.found()
    assert len(asked.read_text().splitlines()) == 2


def test_a_volume_group_that_is_back_is_seen_at_once(node):
    node.program("bin/vgs", "exit 5")
    assert node.found()
    node.program("bin/vgs", "echo 0")
    assert node.found() == []
