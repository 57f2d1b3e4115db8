"""The bench's lab, and the timing of a plan."""

from __future__ import annotations

from pathlib import Path

from bench.growth import plan_seconds
from bench.stand import topology

from documents import ROOT
from hadblab import topology_file

CIB = (Path(__file__).parents[1] / "pacemaker/fixtures/cib-running-3.0.0.xml").read_text(encoding="utf-8")


def test_lab_of_the_bench_has_slow_bmcs_and_is_the_lab_otherwise() -> None:
    path = ROOT / "test/lab/topology.toml"
    slow = topology_file.parse(topology()).nodes
    usual = topology_file.parse(topology_file.load(path)).nodes
    assert {(node.bmc.power_off_seconds, node.bmc.firmware_seconds) for node in slow.values() if node.bmc} == {(2.0, 30.0)}
    assert slow.keys() == usual.keys()


def test_plan_is_timed_where_nothing_is_to_be_done() -> None:
    assert set(plan_seconds(CIB, (1, 2))) == {"1", "2"}
