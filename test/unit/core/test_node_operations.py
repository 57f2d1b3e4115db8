"""A node's part in the cluster: whether the once-only steps are its job, and what it still lacks."""

from __future__ import annotations

import pytest
from inline_snapshot import snapshot

from documents import document
from hadb_core.host import Host
from hadb_core.ops import cib, corosync_key, node, volume


@pytest.fixture
def blank(monkeypatch):
    """db1 of the lab, before anything is built."""
    monkeypatch.setattr("socket.gethostname", lambda: "db1")
    monkeypatch.setattr(cib, "status", lambda _host: {"running": False, "resources": {}})
    monkeypatch.setattr(corosync_key, "authkey_fingerprint", lambda *_: None)
    monkeypatch.setattr(volume, "volume", lambda *_: {"exists": False})
    monkeypatch.setattr(volume, "report", lambda _host: {"vgs": []})
    monkeypatch.setattr(volume, "managed_by_cluster", lambda *_: False)
    return Host(run_all=pytest.fail, document=document)


@pytest.mark.parametrize("owned", [True, False])
def test_the_duty_is_known_also_while_pacemaker_is_stopped(blank, monkeypatch, owned):
    monkeypatch.setattr(volume, "managed_by_cluster", lambda *_: owned)
    assert node.once_only(blank)["here"] is not owned


def test_blank_machine_in_the_place_of_the_builder_sees_whose_the_volume_is(blank, monkeypatch):
    groups = [{"name": "root", "system_id": "db1"}, {"name": "db-vg", "system_id": "db2"}]
    monkeypatch.setattr(volume, "report", lambda _host: {"vgs": groups})
    assert node.once_only(blank) == snapshot({"here": False, "reason": "the volume belongs to db2"})


def test_a_blank_node_lacks_key_volume_and_pacemaker(blank):
    lacking = " ".join(node.missing_parts(blank))
    assert "Corosync key" in lacking and "db-vg/db-vol" in lacking and "Pacemaker does not run" in lacking


def test_a_node_with_everything_but_the_database_says_so_and_a_complete_one_lacks_nothing(blank, monkeypatch):
    monkeypatch.setattr(corosync_key, "authkey_fingerprint", lambda *_: "f")
    monkeypatch.setattr(volume, "volume", lambda *_: {"exists": True})
    monkeypatch.setattr(cib, "status", lambda _host: {"running": True, "resources": {}})
    (missing,) = node.missing_parts(blank)
    assert "the database is not in the cluster's configuration" in missing
    monkeypatch.setattr(cib, "status", lambda _host: {"running": True, "resources": {"db-server": {}}})
    # Not asked for any more: reading the volume is the dearest part.
    monkeypatch.delattr(volume, "volume")
    assert node.missing_parts(blank) == []
