"""A lab whose database nodes are containers, and what stands in for the SAN there."""

from __future__ import annotations

import itertools
import json
import re
import shutil
from pathlib import Path

from scenario.formula import pillars, released
from scenario.lab import CHECKOUT, PILLAR, UP_SECONDS, Lab

from bench import stand
from hadblab import ssh, up

_HERE = Path(__file__).parent
_STAND_INS = "/usr/local/lib/stand-in"
_LUN_MIB = 14 << 10  # for the production size; what is not written takes no space
WITHOUT_A_SAN = {"hadb:storage:multipath:manage": False, "hadb:storage:lvm:manage": False}
_CHECK_OF_LUNS = re.compile(r'^.*(topics=\["luns"\]|proof="volume").*\n|"luns", ', re.MULTILINE)


def formula(directory: Path, commit: str = "") -> Path:
    """Write the formula of a commit, or the checkout's, without the build's steps and checks on LUNs."""
    shutil.rmtree(directory, ignore_errors=True)
    if commit:
        released.unpack(directory, commit)
    else:
        for tree in (CHECKOUT / "hadb", *CHECKOUT.glob("_*")):
            shutil.copytree(tree, directory / tree.name, ignore=shutil.ignore_patterns("__pycache__"))
    shutil.copy2(_HERE / "halvm_states.py", directory / "_states/halvm.py")
    phases = directory / "hadb/orch/init.sls"
    phases.write_text(_CHECK_OF_LUNS.sub("", phases.read_text(encoding="utf-8")), encoding="utf-8")
    return directory


def described(directory: Path, more: pillars.More | None = None) -> Lab:
    """Write the topology, and the lab's pillar with ``more``; return that lab, which need not be up."""
    machines = stand.topology()
    physical, logical, *_ = machines["luns"]
    machines["luns"] = [one | {"size_mib": _LUN_MIB} for one in (physical, logical)]
    # Long enough that a node's boot does not share the cores with the failover.
    machines["bmc"]["firmware_seconds"] = 6.0
    for node in machines["nodes"].values():
        node["container"] = node["role"] == "node"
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
        for file in (_HERE / "stand_ins").iterdir():
            ssh.send(
                lab.run, node, file.read_bytes(), "install", "-D", "/dev/stdin", f"{_STAND_INS}/{file.name}"
            )
        lab.ask(node, f"{_STAND_INS}/install {wwid} {physical.name} {logical.name}")
