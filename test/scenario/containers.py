"""A lab whose database nodes are containers, and what stands in for the SAN there."""

from __future__ import annotations

import itertools
import json
from pathlib import Path
from typing import Any

from hadblab import ssh, topology_file, up
from scenario.formula import pillars
from scenario.lab import CHECKOUT, PILLAR, UP_SECONDS, Lab

CHOSEN = "HADB_CONTAINERS"
"""In pytest's environment: the database nodes of the session's lab are containers."""
WITHOUT_A_SAN = {"hadb:storage:multipath:manage": False, "hadb:storage:lvm:manage": False}
_LAB = CHECKOUT / "test/lab"
_STAND_INS = "/usr/local/lib/stand-in"
# The server of 1.3.0 asks for more files than a container may grant, and then keeps the 1,024 that it inherits.
_ALL_FILES = """printf '[Service]\\nLimitNOFILE=%s\\n' $(ulimit -Hn) |
install -D -m 644 /dev/stdin /etc/systemd/system/pacemaker.service.d/files.conf"""
_LUN_MIB = 14 << 10  # for the bench's production size; what is not written takes no space


def wire(machines: dict[str, Any]) -> None:
    """Make the database nodes of a topology document containers."""
    for node in machines["nodes"].values():
        node["container"] = node["role"] == "node"


def described(directory: Path, more: pillars.More | None = None) -> Lab:
    """Write a topology for measurements, and the lab's pillar with ``more``; return that lab, which need not be up."""
    machines = topology_file.load(_LAB / "topology.toml")
    wire(machines)
    machines["luns"] = [one | {"size_mib": _LUN_MIB} for one in machines["luns"]]
    # The firmware takes long enough that a node's boot does not share the cores with the failover.
    machines["bmc"] |= {"power_off_seconds": 2.0, "firmware_seconds": 6.0}
    pillar, topology = directory / "pillar.sls", directory / "topology.json"
    directory.mkdir(parents=True, exist_ok=True)
    topology.write_text(json.dumps(machines), encoding="utf-8")
    said = pillars.text({**WITHOUT_A_SAN, **(more or {})}, PILLAR.read_text(encoding="utf-8"))
    pillar.write_text(said, encoding="utf-8")
    return Lab(pillar, topology)


def start(lab: Lab) -> None:
    """Bring blank containers up, with the stand-ins."""
    lab.verb("down")
    lab.verb(
        "up", "--no-state-events", f"--topology={lab.topology}", f"--pillar={lab.file}", timeout=UP_SECONDS
    )
    stand_in(lab)


def stand_in(lab: Lab) -> None:
    """Give a cluster's blank containers the stand-ins. The volume's data is on the LUN that follows the pillar's."""
    wwid, luns = lab.storage["luns"][0]["wwid"], up.running(lab.run)[1].luns
    physical, logical = next(pair for pair in itertools.pairwise(luns) if pair[0].wwid == wwid)
    for node in lab.nodes:
        for file in (_LAB / "container/stand_ins").iterdir():
            ssh.send(
                lab.run, node, file.read_bytes(), "install", "-D", "/dev/stdin", f"{_STAND_INS}/{file.name}"
            )
        lab.ask(node, f"{_STAND_INS}/install {wwid} {physical.name} {logical.name} && {_ALL_FILES}")
