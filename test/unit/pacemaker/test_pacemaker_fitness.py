"""What a node tells the cluster about itself: the real script, with files for disks and stand-ins for the programs that it asks."""

from __future__ import annotations

import os
import shlex
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from hadb_core.notices import read
from hadb_core.notices import value as attribute

FILES = Path(__file__).resolve().parents[3] / "hadb/files"
LUNS = ("360014051000000000000000000000000", "360014051000000000000000000000001")


LISTENS = "   0: 00000000:0CEA 00000000:0000 0A 00000000:00000000 00:00000000\n"
UNKNOWN = "2026-12-19 18:30:46 0 [ERROR] mariadbd: unknown variable 'max_conections=500'"


class Node:
    """A node whose LUNs are files; what it tells the cluster is in ``told``."""

    def __init__(self, home: Path) -> None:
        self.home, self.disks = home, home / "disks"
        for place in ("bin", "disks", "state", "net", "cards/eth0"):
            (home / place).mkdir(parents=True)
        shutil.copytree(FILES / "agents", home / "agents")
        for agent in (home / "agents").iterdir():
            agent.chmod(0o755)
        (home / "meminfo").write_text("MemTotal:        1024000 kB\n")
        for file in ("net/tcp", "net/tcp6", "my.cnf"):
            (home / file).touch()
        (home / "cards/eth0/carrier").write_text("1\n")
        (home / "mounts").write_text("/dev/sda1 / ext4 rw,relatime,errors=remount-ro 0 0\n")
        self.program("attrd_updater", f'#!/bin/sh\nprintf "%s\\n" "$@" >"{home}/told"\n')
        self.program("dd", '#!/bin/sh\nexec head -c 1 "${1#if=}"\n')
        self.program("vgs", "#!/bin/sh\necho '    0'\n")
        self.program("mysqld", "#!/bin/sh\n")
        self.settings()

    def settings(self, **more: str) -> None:
        every = {
            "luns": " ".join(LUNS),
            "volume": "db-vg/db-vol",
            "mount_point": "/dbmnt",
            "binary": str(self.home / "bin/mysqld"),
            "config": str(self.home / "my.cnf"),
            "question": "--help --verbose",
            "port": "3306",
            "interfaces": "eth0",
            "user": "root",
            "uid": "0",
            **more,
        }
        lines = (f"{name}={shlex.quote(value)}\n" for name, value in every.items())
        (self.home / "fitness.conf").write_text("".join(lines))

    def program(self, name: str, text: str) -> None:
        path = self.home / "bin" / name
        path.write_text(text)
        path.chmod(0o755)

    def tells(self) -> list[str]:
        places = {
            "HADB_FITNESS": "fitness.conf",
            "HADB_DISKS": "disks",
            "HADB_AGENT_STATE": "state",
            "HADB_SOCKETS": "net",
            "HADB_CARDS": "cards",
            "HADB_MOUNTS": "mounts",
            "HADB_MEMORY": "meminfo",
            "HADB_AGENTS": "agents",
            "HADB_METRICS": "metrics",
        }
        env = {name: str(self.home / place) for name, place in places.items()}
        env |= {"HADB_LIB": str(FILES / "agents"), "PATH": f"{self.home / 'bin'}:{os.environ['PATH']}"}
        subprocess.run(["sh", str(FILES / "fitness"), "once"], env=env, check=True, timeout=60)
        return (self.home / "told").read_text().splitlines()


@pytest.fixture
def node(tmp_path: Path) -> Node:
    made = Node(tmp_path)
    for name in (f"dm-uuid-mpath-{LUNS[0]}", f"wwn-0x{LUNS[1][1:]}"):
        (made.disks / name).write_text("x")
    return made


def test_a_node_that_could_run_the_database_is_fit_and_says_so_privately(node: Node) -> None:
    assert node.tells() == ["--private", "--name", "hadb-fitness", "--update", "fit"]


def test_a_lun_that_is_gone_is_named(node: Node) -> None:
    (node.disks / f"dm-uuid-mpath-{LUNS[0]}").unlink()
    assert node.tells()[-1].startswith(f"[storage-stalled] LUN {LUNS[0]} is not there; `multipath -ll`")


def test_a_lun_without_a_path_that_works_is_named(node: Node) -> None:
    node.program("dd", "#!/bin/sh\ncase $1 in *wwn-*) exit 1 ;; esac\n")
    assert node.tells()[-1].startswith(f"[storage-stalled] LUN {LUNS[1]} cannot be read; ")


@pytest.mark.parametrize(
    ("harm", "told"),
    [
        (lambda node: node.program("vgs", "#!/bin/sh\nexit 5\n"), "volume group db-vg is not seen, although its LUNs are"),
        (
            lambda node: node.program("vgs", "#!/bin/sh\necho '  WARNING: VG db-vg is missing PV b5.'\necho '   17'\n"),
            "volume group db-vg lacks 17 physical volumes",
        ),
        (lambda node: (node.home / "mounts").write_text("/dev/sdz /dbmnt ext4 rw 0 0\n"), "/dev/sdz is mounted at /dbmnt"),
        (lambda node: (node.home / "bin/mysqld").unlink(), "the database server {home}/bin/mysqld is not installed"),
        (lambda node: (node.home / "my.cnf").unlink(), "the option file {home}/my.cnf is missing"),
        (lambda node: (node.home / "agents/server").chmod(0o644), "the resource agent {home}/agents/server is missing"),
        (lambda node: node.settings(user="nobody-knows-it"), "there is no account nobody-knows-it with the number 0"),
        (lambda node: node.settings(uid="3306"), "there is no account root with the number 3306"),
        (
            lambda node: node.program("mysqld", f'#!/bin/sh\necho "{UNKNOWN}" >&2\nexit 7\n'),
            "the server refuses {home}/my.cnf: mariadbd: unknown variable 'max_conections=500'",
        ),
        (
            lambda node: node.program("mysqld", '#!/bin/sh\necho "innodb-buffer-pool-size   68719476736"\n'),
            "the server refuses {home}/my.cnf: innodb_buffer_pool_size is 65536 MiB, this node has 1000",
        ),
        (lambda node: (node.home / "net/tcp6").write_text(LISTENS), "another program listens on port 3306"),
        (lambda node: node.settings(interfaces="eth0 eth5"), "there is no interface eth5 for the VIPs"),
        (
            lambda node: (node.home / "cards/eth0/carrier").write_text("0\n"),
            "the interface eth0 of the VIPs has no link",
        ),
        (
            lambda node: (node.home / "cards/eth0/carrier").unlink(),
            "the interface eth0 of the VIPs has no link",
        ),
        (lambda node: (node.home / "mounts").write_text("/dev/sda1 / ext4 ro,relatime 0 0\n"), "the root filesystem takes no writes"),
    ],
    ids=["volume", "disks", "mount", "server", "options", "agent", "account", "number", "setting", "memory", "port", "interface",
         "cable", "switched off", "disk"],
)  # fmt: skip
def test_what_would_keep_the_server_from_starting_is_named_with_its_remedy(
    node: Node, harm: Callable[[Node], object], told: str
) -> None:
    harm(node)
    ((code, found, remedy),) = read(node.tells()[-1])
    assert f"`{code}`" in (FILES.parents[1] / "docs/runbook.md").read_text()
    assert found == told.format(home=node.home)
    assert "`" in remedy


def test_the_node_that_runs_the_database_has_only_its_luns_to_tell_of(node: Node) -> None:
    node.program("mysqld", "#!/bin/sh\nexit 7\n")
    (node.home / "mounts").write_text("/dev/null /dbmnt ext4 rw 0 0\n")
    assert node.tells()[-1] != "fit"
    # Any file below /dev will do for the volume's device.
    node.settings(volume="null")
    assert node.tells()[-1] == "fit"


def test_the_server_that_is_asked_has_not_the_name_of_one(node: Node) -> None:
    node.program("mysqld", f'#!/bin/sh\necho "$0 $1" >"{node.home}/asked"\n')
    assert node.tells()[-1] == "fit"
    program, options = (node.home / "asked").read_text().split()
    assert Path(program).name == "hadb-trial"
    assert options == f"--defaults-file={node.home}/my.cnf"


def test_what_a_node_tells_is_an_obstacle_unless_it_is_fit() -> None:
    told = attribute('name="hadb-fitness" host="db2" value="LUN 36 is not there; `multipath -ll` there"\n')
    assert read(told) == [("not-ready", "LUN 36 is not there", "`multipath -ll` there")]
    assert read(attribute('name="hadb-fitness" host="db2" value="fit"')) == read(attribute("")) == []


def test_what_a_node_knows_is_there_for_node_exporter_where_that_is_installed(node: Node) -> None:
    node.tells()
    assert not (node.home / "metrics").exists()
    (node.home / "metrics").mkdir()
    status = "0 8388608 multipath 2 0 0 0 2 1 A 0 1 2 8:0 F 1 1 1 E 0 1 2 8:32 A 0 1 1"
    node.program("dmsetup", f'#!/bin/sh\necho "{status}"\n')
    node.tells()
    text = (node.home / "metrics/hadb.prom").read_text()
    values = [line for line in text.splitlines() if not line.startswith("#")]
    assert values == ["hadb_fit 1", "hadb_database_here 0", "hadb_paths_failed 1"]
    assert text.count("# TYPE ") == text.count("# HELP ") == 3
    (node.disks / f"dm-uuid-mpath-{LUNS[0]}").unlink()
    node.tells()
    assert "hadb_fit 0" in (node.home / "metrics/hadb.prom").read_text()
    assert [file.name for file in (node.home / "metrics").iterdir()] == ["hadb.prom"]


def _counts(node: Node, failures: str, deleted: int = 0) -> Path:
    """Let Pacemaker answer with a count of failed starts, and return the file that has what it was told to forget."""
    asked, count = node.home / "asked", f'name="fail-count-db-lvm#start_0" host="db1" value="{failures}"'
    node.program(
        "attrd_updater",
        f"""#!/bin/sh
case $1 in
    --query) echo '{count}' ;;
    --delete) echo "$*" >{asked}; exit {deleted} ;;
    *) printf '%s\\n' "$@" >{node.home}/told ;;
esac
""",
    )
    node.program("logger", "#!/bin/sh\n")
    return asked


def test_a_start_that_lacked_its_luns_is_tried_again_once_they_are_there(node: Node) -> None:
    asked, mark = _counts(node, "INFINITY"), node.home / "state/db-lvm.delayed"
    mark.touch()
    (node.disks / f"dm-uuid-mpath-{LUNS[0]}").rename(node.home / "away")
    assert node.tells()[-1].startswith("[storage-stalled]")
    assert mark.exists()
    assert not asked.exists()
    (node.home / "away").rename(node.disks / f"dm-uuid-mpath-{LUNS[0]}")
    assert node.tells()[-1] == "fit"
    assert asked.read_text() == "--delete --name fail-count-db-lvm#start_0\n"
    assert not mark.exists()


def test_a_start_that_still_waits_or_failed_for_another_reason_is_left_alone(node: Node) -> None:
    asked, mark = _counts(node, "0"), node.home / "state/db-lvm.delayed"
    mark.touch()
    assert node.tells()[-1] == "fit"
    assert mark.exists()
    _counts(node, "INFINITY")
    mark.unlink()
    assert node.tells()[-1] == "fit"
    assert not asked.exists()


def test_what_pacemaker_does_not_take_is_asked_again(node: Node) -> None:
    _counts(node, "INFINITY", deleted=102)
    (node.home / "state/db-lvm.delayed").touch()
    node.tells()
    assert (node.home / "state/db-lvm.delayed").exists()
