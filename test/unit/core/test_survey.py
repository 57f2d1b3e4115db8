"""What a node tells ``hadb.discover`` and ``hadb.adopt`` of itself."""

from __future__ import annotations

import json

import facts
import pytest
from shapes import mismatches

from hadb_core.errors import Refused
from hadb_core.host import Host
from hadb_core.ops import (
    bmc,
    cables,
    cib,
    corosync_config,
    existing_cluster,
    existing_server,
    network,
    survey,
    volume,
)

LINKS = [{"ifname": "vec0", "addr_info": [{"local": "10.20.0.11", "prefixlen": 24, "scope": "global"}]}]


@pytest.fixture
def sysfs(tmp_path, monkeypatch):
    """vec0 is up, vec1 is down, and vec2 is part of a bond."""
    for name, flags in {"vec0": "0x1003", "vec1": "0x1002", "vec2": "0x1002"}.items():
        (tmp_path / name).mkdir()
        (tmp_path / name / "type").write_text("1\n")
        (tmp_path / name / "flags").write_text(f"{flags}\n")
    (tmp_path / "vec2/master").touch()
    monkeypatch.setattr(cables, "_SYSFS_NET", tmp_path)


def test_a_blank_node_tells_its_address_cables_and_luns(sysfs, monkeypatch):
    monkeypatch.setattr(
        cables, "_exchange", lambda names, _seconds: {name: [["db2", name]] for name in names}
    )
    monkeypatch.setattr(network, "source_address", {"10.20.0.1": "10.20.0.11"}.get)
    monkeypatch.setattr(survey, "_addresses_of_hostname", list)
    monkeypatch.setattr(bmc, "local_address", lambda _host: "0.0.0.0")
    monkeypatch.setattr(
        volume, "luns", lambda _host: [facts.lun(signatures=[{"type": "xfs"}], mounts=["/srv"])]
    )
    host = Host(
        run_all=lambda *_, **__: {"retcode": 0, "stdout": json.dumps(LINKS)}, master_address="10.20.0.1"
    )
    seen = survey.surroundings(host)
    assert mismatches(seen, survey.Surroundings) == []
    assert (seen["address"], seen["bmc"], list(seen["heard"])) == ("10.20.0.11", "", ["vec0", "vec1"])
    assert seen["luns"][0]["holds"] == ["/srv", "xfs"]


def test_an_interface_that_was_down_is_down_again_even_if_the_probe_fails(sysfs, monkeypatch):
    def fails(*_):
        raise OSError("the interface is gone")

    ran = []
    monkeypatch.setattr(cables, "_exchange", fails)
    with pytest.raises(OSError, match="is gone"):
        cables.other_ends(Host(run_all=lambda argv, **_: ran.append(" ".join(argv)) or {"retcode": 0}), 1)
    assert ran == ["ip link set dev vec1 up", "ip link set dev vec1 down"]


@pytest.mark.parametrize(("mount_point", "is_needed"), [("/dbmnt/", False), ("/srv", True)])
def test_discovery_refuses_only_an_unreadable_lun_below_the_clusters_mount_point(
    monkeypatch, mount_point, is_needed
):
    luns = [facts.lun(pv={"vg": "db-vg"}), facts.lun(wwid="3999", error="sdc is dead", mounts=["/srv"])]
    objects = {"primitive db-fs": {"param directory": mount_point}}
    monkeypatch.setattr(volume, "luns", lambda _host: luns)
    monkeypatch.setattr(cib, "configuration", lambda _host: {"objects": objects})
    monkeypatch.setattr(existing_server, "server", lambda *_: {})
    monkeypatch.setattr(corosync_config, "configuration", lambda: None)
    if is_needed:
        with pytest.raises(Refused, match="the cluster needs LUN 3999, but sdc is dead"):
            existing_cluster.describe(Host(run_all=pytest.fail))
    else:
        found = existing_cluster.describe(Host(run_all=pytest.fail))
        assert (found["luns"], mismatches(found, existing_cluster.ExistingNode)) == (
            {facts.WWID: "db-vg"},
            [],
        )
