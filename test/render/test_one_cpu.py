"""Corosync gives up its realtime priority only where it shares a single CPU with corosync-qdevice."""

from __future__ import annotations

import pytest
import salt.loader

from documents import load

DROP_IN = "/etc/systemd/system/corosync.service.d/hadb.conf"


@pytest.mark.parametrize(
    ("cpus", "has_device", "is_lowered"), [(1, True, True), (2, True, False), (1, False, False)]
)
def test_only_a_node_with_one_cpu_and_a_quorum_device_gets_the_drop_in(
    minion, monkeypatch, cpus, has_device, is_lowered
):
    pillar = load("test/lab/pillar.sls")
    if has_device:
        pillar["hadb"].setdefault("corosync", {})["quorum_device"] = {"address": "10.20.0.30"}
    monkeypatch.setattr(
        "salt.loader.grains",
        lambda *args, real=salt.loader.grains, **more: {**real(*args, **more), "num_cpus": cpus},
    )
    node = minion(pillar, cpus=cpus)  # the option only keeps the minions apart
    states = node.cmd("state.show_low_sls", "hadb.corosync.service")
    assert [one["fun"] for one in states if one["name"] == DROP_IN] == ["managed"] * is_lowered
