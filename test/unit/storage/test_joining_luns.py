"""The preflight refuses a LUN that could not join the volume group, from what the nodes read, before any write."""

import copy
from unittest import mock

import facts
import pytest
from sysfs import Sysfs

from documents import document
from hadb_core.host import Host
from hadb_core.ops import storage_facts, volume
from hadb_core.orch import preflight

OLD, NEW = facts.WWID, "3600"
MEMBER = {"pv": {"vg": "db-vg"}}


@pytest.fixture
def host(tmp_path, monkeypatch):
    """The new LUN is vdb; the old one is vda, in the volume group."""
    made = Sysfs(tmp_path, monkeypatch)
    made.disk("vdb")
    for name in ("vda", "vdb"):
        made.write(f"block/{name}/queue/logical_block_size", 512)
    return made


def refusals(host, new=None, **keys):
    settings = copy.deepcopy(document())
    settings["storage"]["luns"].append({"wwid": NEW, **keys})
    luns = [facts.lun(paths=["vda"], **MEMBER), facts.lun(wwid=NEW, paths=["vdb"], **(new or {}))]
    with mock.patch.object(volume, "luns", return_value=luns):
        topic = storage_facts.luns(Host(run_all=host.run_all), settings["storage"])
    return [str(one) for one in preflight.check(settings, {node: {"luns": topic} for node in ("db1", "db2")})]


def test_a_writable_lun_with_the_same_sector_size_may_join(host):
    assert refusals(host) == []


def test_mixed_sector_sizes_are_refused_with_both_sizes(host):
    host.write("block/vdb/queue/logical_block_size", 4096)
    (refusal,) = refusals(host)
    assert f"512 bytes on {OLD} and 4096 bytes on {NEW}" in refusal


def test_a_read_only_lun_is_refused_on_each_node(host):
    host.write("block/vdb/ro", 1)
    assert [one.partition(":")[0] for one in refusals(host) if "LUN 3600 is read-only" in one] == [
        "db1, storage",
        "db2, storage",
    ]


@pytest.mark.parametrize("state", [{"new": MEMBER}, {"new": {"pv": {"vg": None}}}, {"retire": True}])
def test_a_lun_that_has_joined_or_left_stops_no_run(host, state):
    host.write("block/vdb/queue/logical_block_size", 4096)
    host.write("block/vdb/ro", 1)
    assert (refusals(host, **state), host.ran) == ([], [])
