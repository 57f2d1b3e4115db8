"""Effects: what they run, and that each looks again and refuses before it writes."""

from __future__ import annotations

from typing import Any

import pytest
from storage_host import OnHost, pretend
from storage_shapes import ONE, TWO, group, lun, partitioned, pv_of, report, signature, volume

from hadb_core.effects import block
from hadb_core.errors import Refused
from hadb_core.host import Host
from hadb_core.ops import volume as volume_ops
from hadb_core.ops import volume_write
from hadb_core.storage import block_devices
from refusal import refused
from support import load

MAP = f"/dev/mapper/{ONE}"
WITH_FILE = block_devices.Node("null", "1:3", 0)
EXT4 = {"type": "ext4", "uuid": "u-1", "label": ""}


class Machine:
    """A node in a given state; ``ran`` holds what was run, without what only reads or waits."""

    def __init__(
        self,
        monkeypatch: pytest.MonkeyPatch,
        one: dict[str, Any] | None = None,
        known: Any = None,
        have: Any = None,
        managed: bool = False,
    ):
        self.lun, self.known, self.volume, self.managed = one, known or report(), have or volume(), managed
        self.ran: list[list[str]] = []
        self.host = Host(run_all=lambda argv, **how: self.run_all(argv, **how))
        self.module = OnHost(volume_write, self.host)
        pretend(
            monkeypatch,
            volume_ops,
            luns=lambda wwids: [self.lun] if self.lun and self.lun["wwid"] in wwids else [],
            report=lambda: self.known,
            volume=lambda vg, lv: self.volume,
        )
        monkeypatch.setattr(volume_ops, "managed_by_cluster", lambda vg, mount_point: self.managed)
        monkeypatch.setattr(block, "nodes", dict)
        monkeypatch.setattr(block_devices, "partitions_of", lambda *_: self.known_partitions())

    def known_partitions(self):
        return {part["number"]: WITH_FILE for part in self.lun["partitions"] if part["device"]}

    def run_all(self, argv, **_):
        if argv[0] != "udevadm":
            self.ran.append(argv)
        if argv[0] == "parted":
            self.lun = partitioned()
        return {"retcode": 0, "stdout": "", "stderr": ""}


def test_partitions_a_blank_lun(monkeypatch):
    machine = Machine(monkeypatch, lun())
    machine.module.partition(ONE, "db-vg")
    assert machine.ran == [
        [
            "parted",
            "--script",
            "--align",
            "optimal",
            MAP,
            "mklabel",
            "gpt",
            "mkpart",
            "hadb-db-vg",
            "1MiB",
            "100%",
            "set",
            "1",
            "lvm",
            "on",
        ]
    ]


def test_of_several_luns_each_is_looked_at_right_before_it_is_written_to(monkeypatch):
    machine = Machine(monkeypatch)
    taken = lun(TWO, signatures=[signature("ext4", f"/dev/mapper/{TWO}")])

    def luns(wwids):
        # Somebody else takes the second one while the first is partitioned.
        now = {ONE: lun(), TWO: taken if machine.ran else lun(TWO)}
        return [now[wwid] for wwid in wwids]

    pretend(monkeypatch, volume_ops, luns=luns)
    machine.lun = partitioned()
    with pytest.raises(Refused, match="is not blank: ext4"):
        machine.module.partition([ONE, TWO], "db-vg")
    assert [argv[4] for argv in machine.ran] == [MAP]


def test_continues_on_a_table_without_partitions(monkeypatch):
    machine = Machine(monkeypatch, lun(signatures=[signature("gpt", MAP, 512)]))
    machine.module.partition(ONE, "db-vg")
    assert "mklabel" not in machine.ran[0]


WRITERS = [
    ("partition", (ONE, "db-vg")),
    ("pvcreate", (ONE, "db-vg")),
    ("vgcreate", ("db-vg", [ONE])),
    ("vgextend", ("db-vg", [ONE])),
]
PRECIOUS = [
    lun(signatures=[signature("ext4", MAP, 1080)]),
    partitioned(inside="xfs"),
    partitioned(name="data"),
    partitioned(inside="LVM2_member", pv=pv_of("finance")),
    partitioned(inside="LVM2_member", pv=pv_of("db-vg")),
    lun(holders=["md0"]),
    lun(mounts=["/srv"]),
    lun(multipath=None),
    None,
]


@pytest.mark.parametrize(("effect", "args"), WRITERS)
@pytest.mark.parametrize("one", PRECIOUS)
def test_nothing_is_written_when_the_lun_is_not_what_the_plan_was_made_from(monkeypatch, effect, args, one):
    machine = Machine(monkeypatch, one)
    with pytest.raises(Refused):
        getattr(machine.module, effect)(*args)
    assert machine.ran == []


@pytest.mark.parametrize(("effect", "args"), WRITERS)
@pytest.mark.parametrize(
    ("multipath", "reason"),
    [("", "neither yes nor no"), ("off?", "neither yes nor no"), (None, "has no multipath map")],
)
def test_only_a_real_no_allows_writing_through_a_single_path(monkeypatch, effect, args, multipath, reason):
    machine = Machine(monkeypatch, lun(multipath=None))
    functions = load("_modules/halvm_write.py", host=machine.host)
    with pytest.raises(Refused, match=reason):
        getattr(functions, effect)(*args, multipath=multipath)
    assert machine.ran == []


@pytest.mark.parametrize(
    ("effect", "args", "one"),
    [
        ("partition", (ONE, "db-vg"), partitioned()),
        ("pvcreate", (ONE, "db-vg"), lun()),
        ("pvcreate", (ONE, "db-vg"), partitioned(inside="LVM2_member", pv=pv_of(""))),
        ("vgcreate", ("db-vg", [ONE]), partitioned()),
    ],
)
def test_a_step_that_is_done_or_too_early_is_refused(monkeypatch, effect, args, one):
    machine = Machine(monkeypatch, one)
    with pytest.raises(Refused, match="has changed"):
        getattr(machine.module, effect)(*args)
    assert machine.ran == []


def test_makes_the_partition_a_physical_volume(monkeypatch):
    machine = Machine(monkeypatch, partitioned())
    machine.module.pvcreate(ONE, "db-vg")
    assert machine.ran == [["pvcreate", f"{MAP}-part1"]]


def test_makes_a_group_that_is_never_activated_at_boot(monkeypatch):
    machine = Machine(monkeypatch, partitioned(inside="LVM2_member", pv=pv_of("")))
    machine.module.vgcreate("db-vg", [ONE])
    assert machine.ran == [["vgcreate", "--setautoactivation", "n", "db-vg", f"{MAP}-part1"]]


def test_refuses_a_group_without_an_owner(monkeypatch):
    machine = Machine(monkeypatch, partitioned(inside="LVM2_member", pv=pv_of("")), report(system_id=""))
    with refused(
        Refused,
        "this node has no system ID, so nothing would keep the other node from using the group. What to do: apply hadb.storage.lvm first (global/system_id_source)",
    ):
        machine.module.vgcreate("db-vg", [ONE])
    assert machine.ran == []


def test_refuses_a_second_group_of_the_same_name(monkeypatch):
    machine = Machine(
        monkeypatch, partitioned(inside="LVM2_member", pv=pv_of("")), report(group("elsewhere"))
    )
    with pytest.raises(Refused, match="already"):
        machine.module.vgcreate("db-vg", [ONE])
    assert machine.ran == []


def test_a_new_volume_stays_inactive_and_overwrites_nothing(monkeypatch):
    machine = Machine(monkeypatch)
    machine.module.lvcreate("db-vg", "db-vol", "100%FREE")
    assert machine.ran == [
        [
            "lvcreate",
            "--activate",
            "n",
            "--zero",
            "n",
            "--wipesignatures",
            "n",
            "--name",
            "db-vol",
            "--extents",
            "100%FREE",
            "db-vg",
        ]
    ]


def test_a_new_volume_over_a_removed_one_is_given_up_again(monkeypatch):
    machine = Machine(monkeypatch, have=volume(fs=EXT4))
    with refused(
        Refused,
        "the free space of volume group db-vg begins with ext4 (uuid u-1), perhaps a removed volume. What to do: `vgcfgrestore --list db-vg` shows removed volumes; if nobody needs it, make and wipe a volume there by hand",
    ):
        machine.module.lvcreate("db-vg", "db-vol", "100%FREE")
    assert [argv[0] for argv in machine.ran] == ["lvcreate", "lvremove"]


def test_formats_a_blank_volume_which_is_active_only_meanwhile(monkeypatch):
    machine = Machine(monkeypatch)
    machine.module.mkfs("db-vg", "db-vol", "ext4")
    assert machine.ran == [
        ["lvchange", "--activate", "y", "db-vg/db-vol"],
        ["mkfs.ext4", "-q", "-e", "remount-ro", "/dev/db-vg/db-vol"],
        ["lvchange", "--activate", "n", "db-vg/db-vol"],
    ]


@pytest.mark.parametrize(
    "have",
    [
        volume(fs=EXT4),
        volume(fs={**EXT4, "type": "xfs"}),
        volume(exists=False),
        volume(local=False, system_id="db2"),
    ],
)
def test_refuses_to_format_what_is_not_blank_not_there_or_not_ours(monkeypatch, have):
    machine = Machine(monkeypatch, have=have)
    with pytest.raises(Refused):
        machine.module.mkfs("db-vg", "db-vol", "ext4")
    assert machine.ran == []


@pytest.mark.parametrize("system_id", ["db2", ""])
def test_never_activates_a_volume_of_another_node(monkeypatch, system_id):
    machine = Machine(monkeypatch, have=volume(local=False, system_id=system_id))
    for effect, args in (("activate", ()), ("mount", ("/dbmnt", "ext4", "noatime"))):
        with pytest.raises(Refused, match="not to this node"):
            getattr(machine.module, effect)("db-vg", "db-vol", *args)
    assert machine.ran == []


def test_mounts_after_activating(monkeypatch, tmp_path):
    machine = Machine(monkeypatch)
    machine.module.mount("db-vg", "db-vol", str(tmp_path / "dbmnt"), "ext4", "noatime")
    assert [argv[0] for argv in machine.ran] == ["lvchange", "mount"]
    assert (tmp_path / "dbmnt").is_dir()


def test_neither_mounts_nor_unmounts_what_pacemaker_owns(monkeypatch):
    machine = Machine(monkeypatch, have=volume(mounted_at=["/dbmnt"]), managed=True)
    with refused(
        Refused,
        "Pacemaker owns volume group db-vg and mount point /dbmnt. What to do: `crm resource stop db` stops and unmounts it",
    ):
        machine.module.mount("db-vg", "db-vol", "/dbmnt", "ext4", "")
    with refused(
        Refused,
        "Pacemaker owns volume group db-vg and mount point /dbmnt. What to do: `crm resource stop db` stops and unmounts it",
    ):
        machine.module.umount("db-vg", "db-vol", "/dbmnt")
    assert machine.ran == []


def test_unmounts_only_what_is_mounted(monkeypatch):
    machine = Machine(monkeypatch)
    machine.module.umount("db-vg", "db-vol", "/dbmnt")
    assert machine.ran == []
    machine.volume = volume(mounted_at=["/dbmnt"])
    machine.module.umount("db-vg", "db-vol", "/dbmnt")
    assert machine.ran == [["umount", "/dbmnt"]]


@pytest.mark.parametrize(
    ("one", "told"),
    [
        ({}, ["kpartx", "-u", "-n", "-p", "-part", MAP]),
        ({"multipath": None, "device": "/dev/sda"}, ["partx", "--update", "/dev/sda"]),
    ],
)
def test_the_kernel_is_told_of_partitions_when_udev_does_not(monkeypatch, one, told):
    machine = Machine(monkeypatch, unknown(**one))
    monkeypatch.setattr(volume_write, "_NODE_PATIENCE", 0)

    def noticed(argv, **how):
        machine.lun = partitioned()
        return Machine.run_all(machine, argv, **how)

    machine.run_all = noticed
    machine.module.reread_partitions(ONE)
    assert machine.ran == [told]


def unknown(**changed):
    """Return a LUN whose partition the kernel does not know."""
    one = partitioned(**changed)
    one["partitions"][0]["device"] = ""
    return one


def test_the_kernel_is_told_that_a_partition_is_longer(monkeypatch):
    machine = Machine(monkeypatch, unknown())
    machine.known_partitions = lambda: {1: WITH_FILE}
    machine.module.reread_partitions(ONE)
    assert machine.ran == [["kpartx", "-u", "-n", "-p", "-part", MAP]]


def test_partitions_that_are_known_already_need_nothing(monkeypatch):
    machine = Machine(monkeypatch, partitioned())
    machine.module.reread_partitions(ONE)
    assert machine.ran == []


def test_the_wait_for_partitions_ends(monkeypatch):
    machine = Machine(monkeypatch, unknown())
    monkeypatch.setattr(volume_write, "_NODE_TIMEOUT", 0.3)
    monkeypatch.setattr(volume_write, "_NODE_PATIENCE", 0.1)
    with refused(
        Refused,
        "the kernel does not know the partitions of LUN 360014051000000000000000000000000 after 0.3 s. What to do: `dmesg` shows why",
    ):
        machine.module.reread_partitions(ONE)
    assert [argv[0] for argv in machine.ran] == ["kpartx"]


def test_a_lun_without_partitions_has_none_to_wait_for(monkeypatch):
    with refused(
        Refused,
        "LUN 360014051000000000000000000000000 has no partition. What to do: run this again",
    ):
        Machine(monkeypatch, lun()).module.reread_partitions(ONE)


def test_a_partition_that_the_kernel_missed_is_waited_for_before_it_is_used(monkeypatch):
    machine = Machine(monkeypatch, unknown())
    pretend(monkeypatch, volume_write, reread_partitions=lambda wwid: setattr(machine, "lun", partitioned()))
    machine.module.pvcreate(ONE, "db-vg")
    assert machine.ran == [["pvcreate", f"{MAP}-part1"]]


def test_a_group_takes_further_luns_and_stops_being_activated_at_boot(monkeypatch):
    machine = Machine(monkeypatch, partitioned(inside="LVM2_member", pv=pv_of("")))
    machine.module.vgextend("db-vg", [ONE])
    machine.module.no_autoactivation("db-vg")
    assert machine.ran == [
        ["vgextend", "db-vg", f"{MAP}-part1"],
        ["vgchange", "--setautoactivation", "n", "db-vg"],
    ]


def test_a_volume_that_filled_up_while_it_was_activated_is_not_formatted(monkeypatch):
    machine = Machine(monkeypatch)
    looks = iter([volume(), volume(), volume(fs=EXT4)])
    pretend(monkeypatch, volume_ops, volume=lambda vg, lv: next(looks))
    with refused(Refused, "db-vg/db-vol is not blank any more. What to do: run this again"):
        machine.module.mkfs("db-vg", "db-vol", "ext4")
    assert [argv[0] for argv in machine.ran] == ["lvchange", "lvchange"]


def test_a_volume_that_was_active_stays_so_after_it_was_formatted(monkeypatch):
    machine = Machine(monkeypatch, have=volume(active=True))
    machine.module.mkfs("db-vg", "db-vol", "ext4")
    assert [argv[0] for argv in machine.ran] == ["lvchange", "mkfs.ext4"]
