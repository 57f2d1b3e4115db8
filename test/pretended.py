"""The formula with steps that touch nothing but a folder, and what nodes then say: for a real master with real minions."""

from __future__ import annotations

import json
import re
import shutil
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import facts
import yaml

from documents import ROOT
from hadb_core.pacemaker import cib_status

FAKES = ROOT / "test/orchestration/fakes"
# What hadb.orch applies to nodes.
STEPS = (
    "hadb.package.bmc",
    "hadb",
    "hadb.cluster",
    "hadb.storage.partitions",
    "hadb.cluster.start",
    "hadb.cluster.cib",
)


def formula(roots: Path) -> None:
    """Copy the formula into a file root, with the pretended parts in place of the real ones."""
    ignore = shutil.ignore_patterns("__pycache__")
    for folder in ("_modules", "_output", "_states", "_utils", "_runners", "hadb"):
        shutil.copytree(ROOT / folder, roots / folder, ignore=ignore)
    shutil.copytree(FAKES / "_states", roots / "_states", ignore=ignore, dirs_exist_ok=True)
    # Appended, a fake's functions take the place of the operations of the same names.
    for fake in FAKES.glob("ops/*.py"):
        real = roots / "_utils/hadb_core/ops" / fake.name
        real.write_text(real.read_text() + fake.read_text())
    for sls in STEPS:
        file = roots / sls.replace(".", "/")
        file = file / "init.sls" if file.is_dir() else file.with_suffix(".sls")
        assert file.exists(), sls
        opening = re.findall(r"(?m)^.*on_a_node.*\n", file.read_text())
        state = yaml.safe_dump({f"{sls} is pretended": {"pretend.done": [{"name": sls}]}})
        file.write_text("".join([*opening, state, "{% endcall %}\n"]))
    (roots / "top.sls").write_text("base: {}\n")


def blank(pretend: Path, nodes: Mapping[str, str]) -> None:
    """Make nodes blank again.

    pretend
        The folder in which they pretend, the minions' ``hadb_pretend``.
    nodes
        Minion id to the node that it is, ``db1`` or ``db2``.
    """
    shutil.rmtree(pretend, ignore_errors=True)
    for folder in ("done", "fail", "keys"):
        (pretend / folder).mkdir(parents=True)
    (pretend / "log").touch()
    (pretend / "seconds").write_text("0")
    for when in ("blank", "built"):
        tell(pretend, when, {minion: known(node, when == "built") for minion, node in nodes.items()})


def tell(pretend: Path, when: str, said: Mapping[str, Any]) -> None:
    """Set the facts of all minions, for ``blank`` or ``built``."""
    (pretend / f"{when}.json").write_text(json.dumps(said))


def known(node: str, built: bool) -> dict[str, Any]:
    """Return every topic of a blank node, or of one in a cluster where all is well."""
    down = cib_status.stopped("Pacemaker is not installed here")
    system, volume = facts.system(node), facts.volume(exists=built)
    if built and node == "db1":
        volume |= {"active": True, "mounted_at": ["/dbmnt"]}
        system["interfaces"]["vec0"] += ["10.20.0.50/24", "10.20.0.51/24"]
    return {
        "system": system,
        "luns": [facts.lun()],
        "bmc": facts.BMC,
        "cipher_zero": {"refused": True},
        "volume": volume,
        "corosync": facts.corosync(node, running=built),
        "cluster": facts.cluster() if built else down,
        "reservations": {},
        "top": [],
        "unbuilt": not built,
        "ports": {"tried": [], "opening": "", "quorum_device": ""},
        "sbd": {"wwid": ""},
        "configuration": [],
        "settings": [],
        "unfit": [],
        "certificates": {},
        "takeover": {
            "ready": built,
            "active": "db1",
            "node": "db2",
            "left": [],
            "obstacles": [],
            "findings": [],
        },
        "fenced": {"node": "db2", "at": None},
        "clients": [{"account": "nova", "address": "10.20.0.50", "ok": built, "error": "refused"}],
        "access": [],
    }
