"""The states: test mode changes nothing and shows exactly what the real run reports."""

from __future__ import annotations

import socket
from typing import Any

import pytest
from storage_host import pretend
from storage_shapes import ONE, TWO, World, nodes, partitioned, volume

from hadb_core import MANAGED, files
from hadb_core.effects import block, multipath_trial
from hadb_core.host import Host
from hadb_core.ops import initramfs, lvm_setup, mount_point, multipath, volume_write
from hadb_core.ops import volume as volume_ops
from hadb_core.resources import CIB_FILE
from hadb_core.storage import reservation
from hadb_core.storage.multipath_site import Overruled
from support import load

LUNS = [{"wwid": ONE}]
SETTINGS = {"polling_interval": 5, "no_path_retry": 2, "fast_io_fail_tmo": 5}


def storage(monkeypatch, world: World, test: bool):
    """Return the states of ``halvm`` on a world whose effects act."""
    effects = ("partition", "pvcreate", "vgcreate", "vgextend", "lvcreate")
    pretend(monkeypatch, volume_write, **{name: getattr(world, name) for name in effects})
    pretend(
        monkeypatch,
        volume_ops,
        luns=lambda wwids: [world.luns[wwid] for wwid in wwids if wwid in world.luns],
        report=lambda: world.report,
    )
    return load("_states/halvm.py", opts={"test": test})


def sequence(states):
    return [
        states.partitioned("x", "db-vg", LUNS),
        states.pv_present("x", "db-vg", LUNS),
        states.vg_present("db-vg", LUNS),
        states.lv_present("db-vol", "db-vg", "100%FREE"),
    ]


def test_a_test_run_on_blank_luns_shows_the_changes_of_the_real_run_and_makes_none(monkeypatch):
    world = World(ONE)
    predicted = sequence(storage(monkeypatch, world, test=True))
    assert world.luns == World(ONE).luns
    assert {ret["result"] for ret in predicted} == {None}
    real = sequence(storage(monkeypatch, world, test=False))
    assert {ret["result"] for ret in real} == {True}
    assert [ret["changes"] for ret in real] == [ret["changes"] for ret in predicted]
    again = sequence(storage(monkeypatch, world, test=False))
    assert [(ret["result"], ret["changes"]) for ret in again] == [(True, {})] * 4


def test_a_refusal_fails_the_state_without_changes(monkeypatch):
    world = World(ONE)
    world.luns[ONE] = partitioned(inside="ext4")
    for test in (True, False):
        ret = storage(monkeypatch, world, test).partitioned("x", "db-vg", LUNS)
        assert (ret["result"], ret["changes"]) == (False, {})
        assert "ext4" in ret["comment"] and ONE in ret["comment"]


@pytest.mark.parametrize("managed", [None, True])
def test_under_pacemaker_mounted_and_released_do_nothing(monkeypatch, managed):
    pretend(monkeypatch, volume_ops, volume=lambda vg, lv: volume(active=True, mounted_at=["/dbmnt"]))
    monkeypatch.setattr(volume_ops, "managed_by_cluster", lambda vg, mount_point: True)
    states = load("_states/halvm.py")
    for ret in (
        states.mounted("/dbmnt", "db-vg", "db-vol", "ext4", "noatime", managed_by_cluster=managed),
        states.released("/dbmnt", "db-vg", "db-vol", managed_by_cluster=managed, expect_mounted=True),
    ):
        assert (ret["result"], ret["changes"]) == (True, {})
        assert "Pacemaker" in ret["comment"]


def test_an_unknown_argument_fails(monkeypatch):
    with pytest.raises(TypeError):
        storage(monkeypatch, World(ONE), test=True).partitioned("x", "db-vg", LUNS, force=True)


class Node:
    """A node for the states of ``hastorage``: its files, services, maps and initramfs images."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, luns: list[dict[str, Any]]) -> None:
        self.files: dict[str, str] = {}
        self.luns = luns
        self.images: list[str] = []
        self.keeps: bool | None = False
        self.lvm: dict[str, list[str]] = {}
        self.multipathd = True
        self.done: list[str] = []
        monkeypatch.setattr(files, "read", lambda path: self.files.get(path))
        monkeypatch.setattr(block, "nodes", dict)
        monkeypatch.setattr(volume_ops, "vgs_in_use", dict)
        monkeypatch.setattr(multipath_trial, "check", lambda *_: None)
        pretend(
            monkeypatch, volume_ops, paths=lambda wwids: [lun for lun in self.luns if lun["wwid"] in wwids]
        )
        pretend(monkeypatch, initramfs, outdated=lambda path, is_changing: self.images if is_changing else [])
        pretend(
            monkeypatch,
            lvm_setup,
            site_lvm=lambda: lvm_setup.SiteLvm(self.lvm, True),
            write_lvmlocal=self._write,
            update_initramfs=lambda images: self.done.append("initramfs"),
        )
        pretend(
            monkeypatch,
            multipath,
            keeps_registrations=lambda wwids: self.keeps,
            write_multipath_conf=self._write,
            start_multipathd=self._start,
            make_map=self._make_map,
        )

    def states(self, test: bool = False, installed: bool = True):
        programs = {"multipathd": "/sbin/multipathd"} if installed else {}
        return load(
            "_states/hastorage.py", opts={"test": test}, host=Host(run_all=self._systemctl, find=programs.get)
        )

    def _systemctl(self, argv: list[str], **_: Any) -> dict[str, Any]:
        assert argv[:2] in (["systemctl", "show"], ["systemctl", "is-active"], ["systemctl", "is-enabled"])
        return {"retcode": int(argv[1] != "show" and not self.multipathd), "stdout": "", "stderr": ""}

    def _write(self, path: str, content: str) -> None:
        self.files[path] = content
        self.done.append(path)

    def _start(self) -> None:
        self.multipathd = True
        self.done.append("multipathd")

    def _make_map(self, wwid: str) -> None:
        self.luns = [{**lun, "multipath": wwid} if lun["wwid"] == wwid else lun for lun in self.luns]
        self.done.append("map")


def test_multipath_is_configured_started_and_waited_for(monkeypatch):
    node = Node(monkeypatch, [partitioned(multipath=None)])
    node.multipathd = False
    predicted = node.states(test=True).multipath_configured("x", LUNS, SETTINGS)
    assert node.done == []
    real = node.states().multipath_configured("x", LUNS, SETTINGS)
    assert node.done == ["/etc/multipath.conf", "multipathd", "map"]
    assert (predicted["result"], real["result"], real["changes"]) == (None, True, predicted["changes"])
    again = node.states().multipath_configured("x", LUNS, SETTINGS)
    assert (again["result"], again["changes"]) == (True, {})


def test_multipathd_learns_this_nodes_key_where_luns_are_reserved(monkeypatch):
    node = Node(monkeypatch, [])
    states = node.states()
    monkeypatch.setattr(socket, "gethostname", lambda: "db1")
    assert states.multipath_configured("x", LUNS, SETTINGS, cluster_name="nova-db")["result"] is True
    assert f"reservation_key {reservation.key('nova-db', 'db1')}\n" in node.files["/etc/multipath.conf"]
    kept = f"reservation_key {reservation.key('nova-db', 'db1')}:aptpl\n"
    # What the array says, and while it cannot be asked what it said last.
    for node.keeps, expected in ((None, False), (True, True), (None, True), (False, False)):
        states.multipath_configured("x", LUNS, SETTINGS, cluster_name="nova-db")
        assert (kept in node.files["/etc/multipath.conf"]) is expected
    states.multipath_configured("x", LUNS, SETTINGS)
    assert "reservation_key" not in node.files["/etc/multipath.conf"]


def test_a_lun_that_this_node_does_not_see_is_a_remark_so_that_the_node_can_be_kept_right_without_it(
    monkeypatch,
):
    ret = Node(monkeypatch, []).states().multipath_configured("x", LUNS, SETTINGS)
    assert ret["result"] and f"does not see LUN {ONE}" in ret["comment"]


@pytest.mark.parametrize("is_unreadable_before", [False, True])
def test_a_lun_may_leave_if_it_is_seen_empty_before_multipathd_takes_its_map_away(
    monkeypatch, is_unreadable_before
):
    def old_lun():
        unreadable = {"partitions": [], "error": "/dev/dm-0 cannot be read: No such device or address"}
        return [partitioned() | (unreadable if node.done or is_unreadable_before else {})]

    node = Node(monkeypatch, [])
    states = node.states()
    monkeypatch.setattr(block, "nodes", lambda: nodes("nodes-mounted.json"))
    pretend(monkeypatch, volume_ops, luns=old_lun)
    ret = states.multipath_configured("x", [{"wwid": TWO}], SETTINGS)
    if is_unreadable_before:
        assert (ret["result"], node.done) == (False, []) and f"this host uses {ONE}" in ret["comment"]
    else:
        assert (ret["result"], node.done) == (True, ["/etc/multipath.conf"]), ret["comment"]


@pytest.mark.parametrize("is_built", [False, True])
def test_what_stops_a_build_does_not_stop_a_running_cluster(monkeypatch, is_built):
    def overrule(*_):
        raise Overruled("skip_kpartx is yes", "remove it")

    node = Node(monkeypatch, [partitioned()])
    node.files = {"/etc/multipath.conf": MANAGED, CIB_FILE: '<primitive id="db-lvm"/>' if is_built else ""}
    states = node.states()
    monkeypatch.setattr(multipath_trial, "check", overrule)
    pretend(monkeypatch, lvm_setup, site_lvm=lambda: lvm_setup.SiteLvm({}, False))
    ret = states.multipath_configured("x", LUNS, SETTINGS)
    assert (ret["result"], node.done) == (is_built, []) and "skip_kpartx is yes" in ret["comment"]
    assert states.lvm_configured("x", "db-vg", LUNS)["result"] is is_built


def test_on_a_blank_node_the_package_starts_multipathd(monkeypatch):
    node = Node(monkeypatch, [])
    node.multipathd = False
    ret = node.states(test=True, installed=False).multipath_configured("x", LUNS, SETTINGS)
    assert list(ret["changes"]) == ["/etc/multipath.conf"]


def test_the_initramfs_is_rebuilt_only_when_the_configuration_of_lvm_changes(monkeypatch):
    node = Node(monkeypatch, [])
    node.images = ["/boot/initrd.img-6.12"]
    first = node.states().lvm_configured("x", "db-vg", LUNS)
    assert node.done == ["/etc/lvm/lvmlocal.conf", "initramfs"]
    assert list(first["changes"]) == ["/etc/lvm/lvmlocal.conf", "initramfs"]
    assert node.states().lvm_configured("x", "db-vg", LUNS)["changes"] == {}


def test_an_initramfs_that_holds_multipath_conf_is_rebuilt_with_it(monkeypatch):
    node = Node(monkeypatch, [])
    node.files["/usr/share/initramfs-tools/hooks/multipath"] = ""
    node.images = ["/boot/initrd.img-6.12"]
    pretend(monkeypatch, multipath, update_initramfs=lambda images: node.done.extend(images))
    assert node.states().multipath_configured("x", LUNS, SETTINGS)["result"] is True
    assert node.done == ["/etc/multipath.conf", *node.images]


def test_the_text_that_the_package_brings_is_not_shown_as_a_change_of_ours(monkeypatch):
    node = Node(monkeypatch, [])
    node.files["/etc/lvm/lvmlocal.conf"] = "# This is a local configuration file template"
    with_package = node.states(test=True).lvm_configured("x", "db-vg", LUNS)
    assert (
        with_package["changes"]
        == Node(monkeypatch, []).states(test=True).lvm_configured("x", "db-vg", LUNS)["changes"]
    )


def test_a_filter_of_the_site_that_hides_the_luns_fails_before_anything_is_written(monkeypatch):
    node = Node(monkeypatch, [])
    node.lvm = {"devices/filter": ["a|^/dev/sda|", "r|.*|"], "devices/global_filter": ["r|^/dev/zvol|"]}
    ret = node.states().lvm_configured("x", "db-vg", LUNS)
    assert ret["result"] is False and ONE in ret["comment"] and node.done == []
    del node.lvm["devices/filter"]
    assert node.states().lvm_configured("x", "db-vg", LUNS)["result"]
    assert "r|^/dev/zvol|" in node.files["/etc/lvm/lvmlocal.conf"]


def test_a_list_that_would_keep_the_host_from_booting_fails_before_anything_is_written(monkeypatch):
    node = Node(monkeypatch, [])
    states = node.states()
    monkeypatch.setattr(volume_ops, "vgs_in_use", lambda: {"root-vg": ["root"], "db-vg": ["db-vol"]})
    ret = states.lvm_configured("x", "db-vg", LUNS, auto_activation_volume_list=["data-vg"])
    assert ret["result"] is False and "root-vg" in ret["comment"]
    assert node.done == []


def test_a_group_of_the_cluster_in_use_here_need_not_be_listed(monkeypatch):
    node = Node(monkeypatch, [])
    states = node.states()
    monkeypatch.setattr(volume_ops, "vgs_in_use", lambda: {"db-vg": ["db-vol"]})
    assert states.lvm_configured("x", "db-vg", LUNS, auto_activation_volume_list=["root-vg"])["result"]


@pytest.mark.parametrize(
    ("found", "result", "changes"),
    [
        (
            {"exists": False, "mounted": False, "entries": [], "resolved": "/dbmnt"},
            True,
            ["directory /dbmnt"],
        ),
        ({"exists": True, "mounted": False, "entries": [], "resolved": "/dbmnt"}, True, []),
        ({"exists": True, "mounted": True, "entries": [], "resolved": "/dbmnt"}, True, []),
        ({"exists": True, "mounted": False, "entries": ["ibdata1"], "resolved": "/dbmnt"}, False, []),
    ],
)
def test_a_mount_point_that_hides_files_is_refused(monkeypatch, found, result, changes):
    now = dict(found)
    monkeypatch.setattr(mount_point, "read", lambda path: now)
    pretend(monkeypatch, mount_point, make_directory=lambda path: now.update(exists=True))
    states = {test: load("_states/hastorage.py", opts={"test": test}) for test in (True, False)}
    predicted = states[True].mount_point_present("/dbmnt")
    assert now == found and predicted["result"] is (None if changes else result)
    real = states[False].mount_point_present("/dbmnt")
    assert (real["result"], list(real["changes"])) == (result, changes) and real["changes"] == predicted[
        "changes"
    ]
    assert result or "ibdata1" in real["comment"]


def test_partitions_that_the_other_node_made_become_known_once(monkeypatch):
    one = partitioned()
    one["partitions"][0]["device"] = ""
    pretend(monkeypatch, volume_ops, luns=lambda wwids: [one])
    pretend(
        monkeypatch,
        volume_write,
        reread_partitions=lambda wwid: one["partitions"][0].update(device="/dev/mapper/x-part1"),
    )

    def state(test: bool):
        return load("_states/halvm.py", opts={"test": test}).partitions_known("x", LUNS)

    predicted = state(test=True)
    assert one["partitions"][0]["device"] == "" and predicted["result"] is None
    assert state(test=False)["changes"] == predicted["changes"]
    assert state(test=False)["changes"] == {}


def test_a_filesystem_is_made_once_and_mounted_and_released_again(monkeypatch):
    now = volume()
    pretend(monkeypatch, volume_ops, volume=lambda vg, lv: dict(now))
    monkeypatch.setattr(volume_ops, "occupant", lambda path: "")
    monkeypatch.setattr(volume_ops, "managed_by_cluster", lambda vg, mount_point: False)
    pretend(
        monkeypatch,
        volume_write,
        mkfs=lambda vg, lv, fstype: now.update(fs={"type": fstype, "uuid": "u", "label": ""}),
        mount=lambda mount_point, **_: now.update(active=True, mounted_at=[mount_point]),
        umount=lambda **_: now.update(mounted_at=[]),
        deactivate=lambda **_: now.update(active=False),
    )

    def sequence(test: bool):
        module = load("_states/halvm.py", opts={"test": test})
        return [
            module.formatted("db-vol", "db-vg", "ext4"),
            module.mounted("/dbmnt", "db-vg", "db-vol", "ext4", "noatime"),
            module.released("/dbmnt", "db-vg", "db-vol", expect_mounted=True),
        ]

    before = dict(now)
    predicted = sequence(test=True)
    assert now == before and [ret["result"] for ret in predicted] == [None] * 3
    real = sequence(test=False)
    assert [ret["changes"] for ret in real] == [ret["changes"] for ret in predicted]
    assert (now["active"], now["mounted_at"], now["fs"]["type"]) == (False, [], "ext4")
