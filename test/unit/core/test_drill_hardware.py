"""What a drill takes away on a node, by a made-up sysfs: cables below links, and paths of iSCSI and Fibre Channel."""

from __future__ import annotations

import errno
from types import SimpleNamespace

import pytest

from hadb_core.checks import network
from hadb_core.drill import hardware
from hadb_core.effects import block
from hadb_core.errors import Refused


@pytest.mark.parametrize(
    ("nics", "links", "cables"),
    [
        ({}, ["eth1", "eth2"], {"eth1": False, "eth2": False}),
        ({"hb1": ["eth1"], "hb2": ["eth1"]}, ["hb1", "hb2"], {"eth1": False}),
        ({"hb": ["bond0"], "bond0": ["eth1", "eth2"]}, ["hb"], {"eth1": True, "eth2": True}),
        ({"br0": ["eth1", "tap7"]}, ["br0", "eth2"], {"eth1": False, "eth2": False}),
    ],
    ids=["direct", "two vlans on one cable", "vlan on a bond", "bridge with a guest"],
)
def test_a_cable_is_the_card_below_a_link(tmp_path, monkeypatch, nics, links, cables):
    for folder in ("eth1/device", "eth2/device", "tap7", "br0/bridge"):
        (tmp_path / folder).mkdir(parents=True)
    for nic, below in nics.items():
        for name in below:
            (tmp_path / nic / f"lower_{name}").mkdir(parents=True)
    monkeypatch.setattr(network, "NICS", tmp_path)
    assert {one["nic"]: one["is_bonded"] for one in hardware.cables(SimpleNamespace(links=links))} == cables


@pytest.fixture
def taken(tmp_path, monkeypatch):
    """Return what a step takes from one LUN, given each disk's name in by-path and its portal, if it has one."""

    def take(disks, kept):
        (tmp_path / "dev/disk/by-path").mkdir(parents=True)
        for number, (disk, (name, portal)) in enumerate(disks.items()):
            host, ends = (
                f"scsi_host/host{number}",
                "device/session1/connection1:0/iscsi_connection/connection1:0",
            )
            values = {
                f"{host}/proc_name": "iscsi_tcp" if portal else "qla2xxx",
                f"{host}/{ends}/address": portal,
                f"{host}/{ends}/port": "3260",
                f"iscsi_host/host{number}/ipaddress": "10.0.0.1",
                f"block/{disk}/size": "1",
            }
            for path, value in values.items():
                (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
                (tmp_path / path).write_text(f"{value}\n")
            (tmp_path / "block" / disk / "device").symlink_to(tmp_path / f"{number}:0:0:1")
            (tmp_path / "dev/disk/by-path" / name).symlink_to(f"../../{disk}")
        monkeypatch.setattr(hardware, "CLASSES", tmp_path)
        monkeypatch.setattr(block, "BLOCK", tmp_path / "block")
        monkeypatch.setattr(block, "DEV", tmp_path / "dev")
        monkeypatch.setattr(block, "paths", lambda *_: {"36": {"paths": dict.fromkeys(disks, "running")}})
        fault = hardware.without_paths(SimpleNamespace(run_all=None, luns=["36"], sbd={}), kept)
        assert len(fault.undo) == len(fault.inject)
        return {one[one.index("to") + 1] if "to" in one else one[-1].split("/")[3] for one in fault.inject}

    return take


@pytest.mark.parametrize(
    ("disks", "kept", "lost"),
    [
        ({"sda": ("fc-2", ""), "sdb": ("fc-1", ""), "sdc": ("fc-3", "")}, 1, {"sda", "sdc"}),
        ({"sda": ("ip-b", "10.0.0.8"), "sdb": ("ip-a", "10.0.0.7")}, 1, {"10.0.0.8"}),
        ({"sda": ("ip-b", "10.0.0.8"), "sdb": ("ip-a", "10.0.0.7")}, None, {"10.0.0.7", "10.0.0.8"}),
        ({"sda": ("ip-a", "10.0.0.7"), "sdb": ("ip-b", "10.0.0.7")}, 2, {"sda"}),
    ],
    ids=["fibre channel", "iscsi", "all", "two sessions with one portal"],
)
def test_a_step_leaves_its_path_whatever_the_kernel_calls_it_and_takes_all_others(taken, disks, kept, lost):
    assert taken(disks, kept) == lost


def test_no_path_is_taken_while_a_session_has_no_connection(taken, monkeypatch):
    read = hardware.files.stripped

    def stripped(path):
        if path.name == "ipaddress" and path.parent.name == "host0":
            raise OSError(errno.ENOTCONN, "Transport endpoint is not connected")
        return read(path)

    monkeypatch.setattr(hardware.files, "stripped", stripped)
    with pytest.raises(Refused, match="session of sda .*not connected.*no path was taken"):
        taken({"sda": ("ip-a", "10.0.0.7"), "sdb": ("ip-b", "10.0.0.8")}, 1)
