"""A LUN that the array has enlarged: asked through every path that works, taken in by the node and then by the volume group."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
from storage_host import OnHost, pretend
from storage_shapes import ONE, TWO, lun, partitioned, pv_of, refusal

from hadb_core.errors import Refused
from hadb_core.host import Host
from hadb_core.ops import growth, volume, volume_write

MIB = 2**20


class Node:
    """A node with one LUN over two paths; ``multipathd`` and ``parted`` do what they are told, or nothing."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, block: Path, **changed: Any) -> None:
        self.lun = partitioned(inside="LVM2_member", pv=pv_of("db-vg"), size=100 * MIB) | changed
        self.obeys = True
        self.ran: list[list[str]] = []
        self.block = block
        for path in self.lun["paths"]:
            self.path(path, 100)
        self.growth = OnHost(growth, Host(run_all=self.run_all))
        monkeypatch.setattr("hadb_core.effects.block.BLOCK", block)
        pretend(monkeypatch, volume, paths=self.luns, luns=self.luns)
        pretend(monkeypatch, volume_write, reread_partitions=lambda wwid: self.ran.append(["reread", wwid]))

    def luns(self, wwids: list[str]) -> list[dict[str, Any]]:
        return [self.lun] if self.lun["wwid"] in wwids else []

    def path(self, name: str, mib: int, state: str = "running") -> None:
        (self.block / name / "device").mkdir(parents=True, exist_ok=True)
        for file, text in {
            "size": f"{mib * 2048}\n",
            "device/state": f"{state}\n",
            "device/rescan": "",
        }.items():
            (self.block / name / file).write_text(text, encoding="ascii")

    def run_all(self, argv: list[str], **_: Any) -> dict[str, Any]:
        self.ran.append(argv)
        if argv[0] == "multipathd" and self.obeys:
            self.lun = {**self.lun, "size": 150 * MIB}
        return {"retcode": 0, "stdout": "ok\n" if self.obeys else "fail\n", "stderr": ""}


def test_the_kernel_asks_the_array_through_every_path(monkeypatch, tmp_path):
    node = Node(monkeypatch, tmp_path)
    node.path("sda", 150)
    node.path("sdd", 140)
    assert node.growth.sizes([ONE, TWO]) == {ONE: {"array": 140 * MIB, "node": 100 * MIB}}
    assert (tmp_path / "sda/device/rescan").read_text(encoding="ascii") == "1"


def test_a_path_that_is_lost_is_not_asked(monkeypatch, tmp_path):
    node = Node(monkeypatch, tmp_path)
    node.path("sda", 150)
    node.path("sdd", 100, state="transport-offline")
    assert node.growth.sizes([ONE])[ONE]["array"] == 150 * MIB
    assert (tmp_path / "sdd/device/rescan").read_text(encoding="ascii") == ""
    node.path("sda", 150, state="offline")
    assert node.growth.sizes([ONE])[ONE]["array"] == 100 * MIB


def test_a_map_that_stays_as_it_is_is_no_success(monkeypatch, tmp_path):
    node = Node(monkeypatch, tmp_path)
    node.growth.resize_map(ONE)
    assert node.ran == [["multipathd", "resize", "map", ONE]]
    node.obeys = False
    assert refusal(lambda: node.growth.resize_map(ONE)) == (
        f"the map of LUN {ONE} stays at {150 * MIB} bytes: multipathd says 'fail'",
        "`journalctl -u multipathd` on this node says why; every path has to have the new size",
    )
    node.lun["multipath"] = None
    with pytest.raises(Refused, match="no multipath map"):
        node.growth.resize_map(ONE)


def test_only_a_single_partition_of_the_group_is_enlarged(monkeypatch, tmp_path):
    node = Node(monkeypatch, tmp_path)
    node.growth.enlarge_partition(ONE, "db-vg")
    device = f"/dev/mapper/{ONE}"
    assert node.ran == [["parted", "--script", "--fix", device, "resizepart", "1", "100%"], ["reread", ONE]]
    node.lun["partitions"] *= 2
    for other in (node.lun, lun()):
        node.lun = other
        with pytest.raises(Refused, match="has no partition"):
            node.growth.enlarge_partition(ONE, "db-vg")
