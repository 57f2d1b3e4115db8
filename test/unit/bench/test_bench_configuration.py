"""The baseline's configuration, and the way from one to the other."""

from __future__ import annotations

from pathlib import Path

import pytest
from bench import configuration
from bench.growth import plan_seconds
from bench.stand import topology

from documents import ROOT, document
from hadblab import topology_file

CIB = (Path(__file__).parents[1] / "pacemaker/fixtures/cib-running-3.0.0.xml").read_text(encoding="utf-8")
CONF = """\
# Managed
totem {
    version: 2
    token: 1000
    consensus: 250
    interface {
        linknumber: 0
    }
}
quorum {
    provider: corosync_votequorum
}
"""


def test_baseline_has_the_appendix_own_values() -> None:
    found = configuration.baseline(document())
    members = [member.get("id") for member in found.iterfind("resources/group/primitive")]
    assert members == ["db-lvm", "db-fs", "vip-glance", "vip-nova", "db-server"]
    limits = {op.get("id"): (op.get("interval"), op.get("timeout")) for op in found.iter("op")}
    assert limits["db-server-monitor-20"] == ("20", "30") and limits["db-fs-stop-0"] == ("0", "240")
    assert not [op for op in limits if op and op.startswith("db-lvm-monitor")]
    assert {pair.get("value") for pair in found.iterfind("resources//nvpair[@name='ip']")} >= {"10.20.0.50", "10.20.0.101"}


def test_baseline_holds_no_password_and_fences_from_the_other_node() -> None:
    found = configuration.baseline(document())
    assert b"lab-only" not in configuration.text(found) and b"$" not in configuration.text(found)
    places = {item.get("rsc"): (item.get("node"), item.get("score")) for item in found.iterfind("constraints/rsc_location")}
    assert places == {"fence-db1": ("db1", "-INFINITY"), "fence-db2": ("db2", "-INFINITY")}


def test_corosync_gets_the_times_of_the_baseline_and_nothing_else_changes() -> None:
    found = configuration.with_totem(CONF, configuration.BASELINE_TOTEM)
    rounds = {"seqno_unchanged_const": 30, "miss_count_const": 5}
    assert configuration.totem(found) == {"token": 3000, "consensus": 5000, **rounds}
    ours = {"token": 1000, "consensus": 250}
    assert configuration.totem(configuration.with_totem(found, ours)) == ours | rounds
    times = (*ours, *rounds)
    kept = [line.strip() for line in CONF.splitlines() if not line.strip().startswith(times)]
    assert [line.strip() for line in found.splitlines() if not line.strip().startswith(times)] == kept
    with pytest.raises(ValueError, match="0 totem"):
        configuration.with_totem("quorum {\n}\n", configuration.BASELINE_TOTEM)


def test_lab_of_the_bench_has_slow_bmcs_and_is_the_lab_otherwise() -> None:
    path = ROOT / "test/lab/topology.toml"
    slow = topology_file.parse(topology()).nodes
    usual = topology_file.parse(topology_file.load(path)).nodes
    assert {(node.bmc.power_off_seconds, node.bmc.firmware_seconds) for node in slow.values() if node.bmc} == {(2.0, 30.0)}
    assert slow.keys() == usual.keys()


def test_plan_is_timed_where_nothing_is_to_be_done() -> None:
    assert set(plan_seconds(CIB, (1, 2))) == {"1", "2"}
