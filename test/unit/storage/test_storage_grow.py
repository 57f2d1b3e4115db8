"""Growing: from any interruption to the size that is wanted, never smaller, never on the wrong node."""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from inline_snapshot import snapshot
from storage_host import OnHost, pretend
from storage_shapes import ONE, TWO, fixture, group, partitioned, pv_of, report, volume

from hadb_core.errors import Refused, Unreadable
from hadb_core.host import Host
from hadb_core.ops import growth
from hadb_core.ops import volume as volume_ops
from hadb_core.plan import Plan
from hadb_core.storage.storage_grow import Sizes, parse_ext4_size, plan_grow, plan_sizes, target
from refusal import refused
from support import load

EXTENT = 4 * 2**20
EXT4 = {"type": "ext4", "uuid": "u", "label": ""}
LUNS = [{"wwid": ONE}]


class Volume:
    """One LUN with a group, a mounted volume and a filesystem, of given sizes in extents; grows as the tools do."""

    def __init__(self, part: int = 100, pv: int = 100, lv: int = 100, fs: int = 100, disk: int = 0) -> None:
        self.disk, self.part, self.pv, self.lv, self.fs = disk or part, part, pv, lv, fs
        self.have: dict[str, Any] = {}
        self.ran: list[list[str]] = []
        self.others: list[dict[str, Any]] = []

    @property
    def luns(self) -> list[dict[str, Any]]:
        # In front of the partition, behind it, and for LVM's own data there is 1 MiB each.
        one = partitioned(inside="LVM2_member", pv=pv_of("db-vg", ONE), size=self.disk * EXTENT + 3 * 2**20)
        one["partitions"][0]["size"] = self.part * EXTENT + 2**20
        return [one, *self.others]

    @property
    def group(self) -> dict[str, Any]:
        made = group(ONE, size=self.pv * EXTENT, free=(self.pv - self.lv) * EXTENT)
        made["pvs"][0] |= {"size": self.pv * EXTENT, "pe_start": 2**20}
        made["lvs"] = [
            {"name": "db-vol", "uuid": "lv", "size": self.lv * EXTENT, "active": True, "begins": None}
        ]
        return made

    @property
    def volume(self) -> dict[str, Any]:
        return volume(
            **{"size": self.lv * EXTENT, "active": True, "mounted_at": ["/dbmnt"], "fs": EXT4, **self.have}
        )

    @property
    def sizes(self) -> Sizes:
        return {one["wwid"]: {"array": one["size"], "node": one["size"]} for one in self.luns}

    def plan(self, size: str = "100%FREE") -> Plan:
        return plan_grow(
            self.luns,
            report(self.group),
            [{"wwid": one["wwid"]} for one in self.luns],
            self.volume,
            size,
            fstype="ext4",
            fs_size=self.fs * EXTENT,
            mount_point="/dbmnt",
            sizes=self.sizes,
        )

    def enlarge_partition(self, wwid: str, vg: str) -> None:
        self.part = self.disk

    def pvresize(self, wwid: str, vg: str) -> None:
        self.pv = self.part

    def lvextend(self, vg: str, lv: str, size: str) -> None:
        self.lv = target(self.group, self.lv * EXTENT, size) // EXTENT

    def resizefs(self, vg: str, lv: str, fstype: str) -> None:
        self.fs = self.lv

    def run_all(self, argv: list[str], **_: Any) -> dict[str, Any]:
        self.ran.append(argv)
        return {
            "retcode": 0,
            "stdout": fixture("dumpe2fs.txt") if argv[0] == "dumpe2fs" else "",
            "stderr": "",
        }

    def operations(self, monkeypatch: pytest.MonkeyPatch) -> OnHost:
        pretend(
            monkeypatch,
            volume_ops,
            luns=lambda wwids: [one for one in self.luns if one["wwid"] in wwids],
            report=lambda: report(self.group),
            volume=lambda vg, lv: self.volume,
        )
        return OnHost(growth, Host(run_all=self.run_all))


def extents(least: int, most: int) -> st.SearchStrategy[int]:
    return st.integers(least, most)


@given(st.data())
def test_every_interruption_is_completed_to_the_same_end(data):
    lv = data.draw(extents(1, 50))
    pv = data.draw(extents(lv, 80))
    part, fs = data.draw(extents(pv, 100)), data.draw(extents(1, lv))
    size = data.draw(st.sampled_from(["100%FREE", "90%VG", f"{lv * EXTENT}", f"{pv * EXTENT}"]))
    disk = data.draw(extents(part, 120))
    world = Volume(part, pv, lv, fs, disk)
    for _ in range(4):
        plan = world.plan(size)
        if not plan:
            break
        for step in plan.steps[: data.draw(st.integers(1, len(plan.steps)))]:
            before = (world.pv, world.lv, world.fs)
            getattr(world, step.do)(**step.args)
            assert all(new >= old for new, old in zip((world.pv, world.lv, world.fs), before, strict=True))
    for step in world.plan(size).steps:
        getattr(world, step.do)(**step.args)
    assert not world.plan(size)
    assert (world.pv, world.fs) == (disk, world.lv)
    assert size != "100%FREE" or world.lv == disk


def test_nothing_to_grow_is_nothing_to_do():
    assert not Volume().plan()


def test_an_enlarged_partition_reaches_the_filesystem():
    steps = Volume(part=200).plan().steps
    assert [step.do for step in steps] == ["pvresize", "lvextend", "resizefs"]
    assert steps[1].path == "lv db-vg/db-vol"


def test_a_lun_that_the_array_enlarged_reaches_the_filesystem():
    steps = Volume(disk=200).plan().steps
    assert [step.do for step in steps] == ["enlarge_partition", "pvresize", "lvextend", "resizefs"]


def test_a_new_lun_that_is_still_blank_is_counted_on():
    world = Volume()
    world.others = [partitioned(TWO)]
    assert [step.do for step in world.plan().steps] == ["lvextend", "resizefs"]


def test_an_absolute_size_that_is_reached_does_not_use_a_new_lun():
    world = Volume()
    world.others = [partitioned(TWO)]
    assert not world.plan(str(100 * EXTENT))


def test_a_node_works_with_what_the_array_says():
    assert not plan_sizes({ONE: {"array": 8, "node": 8}, TWO: {"array": 7, "node": 8}})
    (step,) = plan_sizes({ONE: {"array": 9, "node": 8}}).steps
    assert (step.do, step.old, step.new, step.args) == ("resize_map", "8 bytes", "9 bytes", {"wwid": ONE})


@pytest.mark.parametrize(
    ("have", "words"),
    [
        (
            {"mounted_at": []},
            snapshot(
                "db-vg/db-vol is not mounted at /dbmnt on this node; it is grown online, where it is in use. What to do: run this on the node with the database (the volume group belongs to db1)"
            ),
        ),
        (
            {"local": False, "system_id": "db2"},
            snapshot(
                "db-vg/db-vol is not mounted at /dbmnt on this node; it is grown online, where it is in use. What to do: run this on the node with the database (the volume group belongs to db2)"
            ),
        ),
        (
            {"exists": False},
            snapshot(
                "there is no volume db-vg/db-vol yet. What to do: `salt-run state.orchestrate hadb.orch` makes it"
            ),
        ),
        (
            {"fs": None},
            snapshot(
                "db-vg/db-vol does not hold a filesystem that hadb can grow: None. What to do: hadb:storage:filesystem:type can be ext4, xfs"
            ),
        ),
        (
            {"fs": {"type": "xfs", "uuid": "", "label": ""}},
            snapshot(
                "db-vg/db-vol does not hold a filesystem that hadb can grow: {'type': 'xfs', 'uuid': '', 'label': ''}. What to do: hadb:storage:filesystem:type can be ext4, xfs"
            ),
        ),
    ],
)
def test_growing_is_refused_where_it_would_be_a_guess(have, words):
    world = Volume(part=200)
    world.have = have
    with refused(Refused, words):
        world.plan()


def test_without_a_group_there_is_nothing_to_grow():
    world = Volume()
    with refused(
        Refused,
        "there is no volume db-vg/db-vol yet. What to do: `salt-run state.orchestrate hadb.orch` makes it",
    ):
        plan_grow(
            [partitioned()],
            report(),
            LUNS,
            world.volume,
            "100%FREE",
            fstype="ext4",
            fs_size=None,
            mount_point="/dbmnt",
            sizes=world.sizes,
        )


@pytest.mark.parametrize(
    ("size", "wanted"),
    [("100%FREE", 200), ("75%VG", 150), ("10%VG", 100), (str(120 * EXTENT - 5), 120), ("4M", 100)],
)
def test_the_size_is_one_that_the_volume_stays_at(size, wanted):
    world = Volume(part=200, pv=200)
    assert target(world.group, 100 * EXTENT, size) == wanted * EXTENT
    world.lv = wanted
    assert target(world.group, wanted * EXTENT, size) == wanted * EXTENT


@pytest.mark.parametrize(("size", "words"), [("50%FREE", "a share of what is free"), ("10G", "bytes free")])
def test_a_size_that_cannot_be_reached_is_refused(size, words):
    with pytest.raises(Refused, match=words):
        target(Volume().group, 100 * EXTENT, size)


def test_the_size_of_a_filesystem_is_read():
    assert parse_ext4_size(fixture("dumpe2fs.txt")) == 256 * 2**20
    with pytest.raises(Unreadable):
        parse_ext4_size("Block size: 4096\n")


def test_the_filesystem_of_a_volume_that_is_not_active_has_no_size_here(monkeypatch):
    world = Volume()
    assert world.operations(monkeypatch).filesystem_size("db-vg", "db-vol", "ext4") == 256 * 2**20
    world.have = {"active": False}
    assert world.operations(monkeypatch).filesystem_size("db-vg", "db-vol", "ext4") is None


def test_the_effects_run_what_they_say(monkeypatch):
    world = Volume(part=200, pv=200)
    module = world.operations(monkeypatch)
    module.pvresize(ONE, "db-vg")
    module.lvextend("db-vg", "db-vol", "100%FREE")
    module.resizefs("db-vg", "db-vol", "ext4")
    assert world.ran == [
        ["pvresize", f"/dev/mapper/{ONE}-part1"],
        ["lvextend", "--extents", "200", "db-vg/db-vol"],
        ["resize2fs", "/dev/db-vg/db-vol"],
    ]


@pytest.mark.parametrize(
    ("effect", "args", "have"),
    [
        ("pvresize", (TWO, "db-vg"), {}),
        ("pvresize", (ONE, "other"), {}),
        ("lvextend", ("db-vg", "db-vol", "4M"), {}),
        ("lvextend", ("db-vg", "db-vol", "100%FREE"), {"active": False}),
        ("lvextend", ("db-vg", "db-vol", "100%FREE"), {"local": False}),
        ("resizefs", ("db-vg", "db-vol", "ext4"), {"mounted_at": []}),
        ("resizefs", ("db-vg", "db-vol", "ext4"), {"fs": None}),
        ("filesystem_size", ("db-vg", "db-vol", "zfs"), {}),
    ],
)
def test_the_effects_look_again_and_refuse(monkeypatch, effect, args, have):
    world = Volume(part=200, pv=200)
    world.have = have
    with pytest.raises(Refused):
        getattr(world.operations(monkeypatch), effect)(*args)
    assert world.ran == []


def test_the_state_predicts_exactly_and_a_second_run_does_nothing(monkeypatch):
    world = Volume(part=200, disk=300)
    world.operations(monkeypatch)
    effects = {
        name: getattr(world, name) for name in ("enlarge_partition", "pvresize", "lvextend", "resizefs")
    }
    pretend(
        monkeypatch,
        growth,
        filesystem_size=lambda *_: world.fs * EXTENT,
        sizes=lambda _: world.sizes,
        **effects,
    )

    def state(test: bool) -> dict[str, Any]:
        states = load("_states/halvm.py", opts={"test": test})
        return states.grown("db-vol", "db-vg", LUNS, "100%FREE", "ext4", "/dbmnt")

    predicted = state(test=True)
    assert (predicted["result"], world.pv, world.lv) == (None, 100, 100)
    real = state(test=False)
    assert (real["result"], real["changes"]) == (True, predicted["changes"])
    assert state(test=False)["changes"] == {}
