"""Plans from blank LUNs to the volume group: from every interrupted state, and every refusal."""

from __future__ import annotations

from typing import Any

import pytest
from inline_snapshot import snapshot
from storage_shapes import GIB, ONE, TWO, World, group, lun, partitioned, pv_of, refusal, report

from hadb_core.errors import Invalid, Refused
from hadb_core.plan import Plan, Step
from hadb_core.storage import storage_plan
from refusal import refused

WANTED = [{"wwid": ONE}, {"wwid": TWO}]


def plans(world: World):
    """Return one function per state of hadb.cluster, in order; each makes its plan from what is there then."""
    return [
        lambda: storage_plan.plan_partitions(list(world.luns.values()), world.report, WANTED, "db-vg"),
        lambda: storage_plan.plan_pvs(list(world.luns.values()), world.report, WANTED, "db-vg"),
        lambda: storage_plan.plan_vg(list(world.luns.values()), world.report, WANTED, "db-vg"),
        lambda: storage_plan.plan_lv(world.report, "db-vg", "db-vol", "100%FREE"),
    ]


def run(world: World, limit: int = 99) -> None:
    """Carry out at most ``limit`` steps, as an interrupted run does."""
    for make in plans(world):
        left = limit - len(world.done)
        world.carry_out(make(), left)
        if len(world.done) >= limit:
            return
        assert not make()


def test_a_blank_pair_of_luns_becomes_a_volume_in_safe_order():
    world = World(ONE, TWO)
    run(world)
    assert world.done == ["partition", "partition", "pvcreate", "pvcreate", "vgcreate", "lvcreate"]
    assert all(not make() for make in plans(world))


@pytest.mark.parametrize("cut", range(7))
def test_whatever_was_interrupted_is_continued_and_nothing_is_done_twice(cut):
    world = World(ONE, TWO)
    run(world, limit=cut)
    before = list(world.done)
    run(world)
    assert all(not make() for make in plans(world))
    whole = World(ONE, TWO)
    run(whole)
    assert sorted(world.done) == sorted(whole.done)
    assert world.done[: len(before)] == before


def test_on_blank_luns_every_state_predicts_its_change_before_anything_exists():
    world = World(ONE, TWO)
    assert [make().sentence() for make in plans(world)] == [
        f"LUN {ONE} partition table, LUN {TWO} partition table",
        f"LUN {ONE} physical volume, LUN {TWO} physical volume",
        "vg db-vg",
        "lv db-vg/db-vol",
    ]


def test_a_group_that_starts_at_boot_is_kept_from_it():
    luns = [partitioned(ONE, inside="LVM2_member", pv=pv_of("db-vg"))]
    plan = storage_plan.plan_vg(luns, report(group("pv-1", autoactivation=True)), WANTED[:1], "db-vg")
    assert [step.do for step in plan.steps] == ["no_autoactivation"]


def test_a_lun_added_to_the_pillar_extends_the_group():
    luns = [partitioned(ONE, inside="LVM2_member", pv=pv_of("db-vg")), lun(TWO)]
    plan = storage_plan.plan_vg(luns, report(group("pv-1")), WANTED, "db-vg")
    assert [(step.do, step.args["wwids"]) for step in plan.steps] == [("vgextend", [TWO])]


def test_a_group_is_not_extended_from_a_node_that_it_does_not_belong_to():
    luns = [partitioned(ONE, inside="LVM2_member", pv=pv_of("db-vg")), lun(TWO)]
    with refused(Refused, "volume group db-vg belongs to db2, this is db1. What to do: run this on db2"):
        storage_plan.plan_vg(luns, report(group("pv-1", system_id="db2")), WANTED, "db-vg")


def test_a_complete_group_of_the_other_node_needs_nothing():
    luns = [partitioned(ONE, inside="LVM2_member", pv=pv_of("db-vg"))]
    known = report(group("pv-1", system_id="db2"))
    for make in (storage_plan.plan_partitions, storage_plan.plan_pvs, storage_plan.plan_vg):
        assert make(luns, known, WANTED[:1], "db-vg") == Plan()


def test_refuses_a_group_of_our_name_on_other_devices():
    with refused(
        Refused,
        "there is a volume group db-vg on other devices: /dev/local. What to do: choose another name in hadb:storage:vg, or list the WWIDs of all its LUNs under hadb:storage:luns",
    ):
        storage_plan.plan_partitions([lun()], report(group("local")), WANTED[:1], "db-vg")


def test_refuses_a_group_of_our_name_that_reaches_beyond_the_luns_of_the_pillar():
    luns = [partitioned(ONE, inside="LVM2_member", pv=pv_of("db-vg")), lun(TWO)]
    with pytest.raises(Refused, match="/dev/pv-2"):
        storage_plan.plan_vg(luns, report(group("pv-1", "pv-2")), WANTED, "db-vg")


def test_refuses_a_group_with_a_missing_physical_volume():
    have = group("pv-1", missing=1)
    have["pvs"].append({**have["pvs"][0], "uuid": "gone", "missing": True})
    with refused(
        Refused,
        "volume group db-vg lacks a physical volume: gone. What to do: make all LUNs of hadb:storage:luns visible to this node again",
    ):
        storage_plan.plan_vg(
            [partitioned(inside="LVM2_member", pv=pv_of("db-vg"))], report(have), WANTED[:1], "db-vg"
        )


def test_refuses_a_group_without_an_owner():
    luns = [partitioned(inside="LVM2_member", pv=pv_of("db-vg"))]
    with refused(
        Refused,
        "volume group db-vg has no system ID, so nothing keeps two nodes from activating it. What to do: make sure that no node uses it, then give it to this node: `vgchange --systemid $(uname -n) db-vg`",
    ):
        storage_plan.plan_vg(luns, report(group("pv-1", system_id="")), WANTED[:1], "db-vg")


def test_refuses_an_exported_group():
    luns = [partitioned(inside="LVM2_member", pv=pv_of("db-vg"))]
    with refused(
        Refused,
        "volume group db-vg is exported. What to do: `vgimport db-vg` if it is the cluster's",
    ):
        storage_plan.plan_vg(luns, report(group("pv-1", exported=True)), WANTED[:1], "db-vg")


def test_refuses_to_guess_when_lvm_hides_a_physical_volume():
    luns = [partitioned(inside="LVM2_member", pv=pv_of(None))]
    with refused(
        Refused,
        "LVM does not show the physical volume on /dev/mapper/360014051000000000000000000000000. What to do: check the filters in /etc/lvm/lvm.conf; `pvs -a -v` shows what LVM leaves out",
    ):
        storage_plan.plan_vg(luns, report(), WANTED[:1], "db-vg")


def test_without_lvm2_nothing_is_planned_for_a_lun_that_carries_our_partition():
    luns = [partitioned(inside="LVM2_member", pv=pv_of(None))]
    plan = storage_plan.plan_vg(luns, {**report(), "installed": False}, WANTED[:1], "db-vg")
    assert not plan and "lvm2 is not installed" in plan.remarks[0]


def test_refuses_a_lun_that_this_node_does_not_see():
    with pytest.raises(Refused, match=f"does not see LUN {TWO}"):
        storage_plan.chosen([lun(ONE)], WANTED)


@pytest.mark.parametrize("least", [4 * GIB, "4G", "4 GiB"])
def test_refuses_a_lun_that_is_too_small(least):
    with pytest.raises(Refused, match=str(4 * GIB)):
        storage_plan.chosen([lun(ONE)], [{"wwid": ONE, "min_size": least}])


def test_refuses_an_empty_list_of_luns():
    with refused(
        Refused,
        "no LUN is named. What to do: list the WWIDs of the shared LUNs under hadb:storage:luns",
    ):
        storage_plan.chosen([lun(ONE)], [])


def with_volume(size: int):
    return report(
        group("pv-1", lvs=[{"name": "db-vol", "uuid": "l", "size": size, "active": False, "begins": None}])
    )


def test_refuses_to_shrink_a_volume():
    with refused(
        Refused,
        "db-vg/db-vol has 2147483648 bytes, hadb:storage:lv_size wants 1073741824; hadb never shrinks a volume. What to do: set hadb:storage:lv_size to 2147483648 or more",
    ):
        storage_plan.plan_lv(with_volume(2 * GIB), "db-vg", "db-vol", "1G")


def test_a_volume_that_should_be_larger_is_left_alone_and_told():
    plan = storage_plan.plan_lv(with_volume(GIB), "db-vg", "db-vol", "2G")
    assert not plan and "hadb.orch.grow" in plan.remarks[0]


@pytest.mark.parametrize("size", ["1G", "1024M", "1023M", "100%FREE", "50%VG"])
def test_a_volume_of_the_wanted_size_to_the_extent_needs_nothing(size):
    assert storage_plan.plan_lv(with_volume(GIB), "db-vg", "db-vol", size) == Plan()


def test_no_volume_is_made_in_a_group_of_the_other_node():
    with refused(Refused, "volume group db-vg belongs to db2, this is db1. What to do: run this on db2"):
        storage_plan.plan_lv(report(group("pv-1", system_id="db2")), "db-vg", "db-vol", "1G")


@pytest.mark.parametrize("size", ["", "16 apples", "0%FREE", "101%FREE", "-1G"])
def test_a_size_that_is_none_is_invalid(size):
    with pytest.raises(Invalid):
        storage_plan.plan_lv(with_volume(GIB), "db-vg", "db-vol", size)


def test_partitions_that_the_other_node_made_are_to_be_made_known():
    part = {**partitioned()["partitions"][0], "device": ""}
    unknown = partitioned()
    unknown["partitions"] = [part]
    assert storage_plan.plan_unknown_partitions([unknown], WANTED).sentence() == f"LUN {ONE} partitions"
    assert not storage_plan.plan_unknown_partitions([partitioned(), lun(TWO)], WANTED)
    assert not storage_plan.plan_unknown_partitions([], WANTED)


def test_a_lun_without_its_map_gets_its_partitions_with_the_map():
    unknown = partitioned(multipath=None)
    unknown["partitions"][0]["device"] = ""
    assert not storage_plan.plan_unknown_partitions([unknown], WANTED)
    assert storage_plan.plan_unknown_partitions([unknown], WANTED, multipath=False)


MEMBER = partitioned(ONE, inside="LVM2_member", pv=pv_of("db-vg"))
EXTENT = 4 * 2**20


def with_volume_told(size: int) -> dict[str, Any]:
    return report(
        group("pv-1", lvs=[{"name": "db-vol", "uuid": "l", "size": size, "active": False, "begins": None}])
    )


@pytest.mark.parametrize("multipath", [True, False])
def test_blank_luns_are_told_from_partition_to_volume(multipath):
    luns = [lun(ONE), lun(TWO)]
    args = {"vg": "db-vg", "multipath": multipath}
    assert storage_plan.plan_partitions(luns, report(), WANTED, "db-vg", multipath) == Plan(
        (
            Step(
                "partition",
                f"LUN {ONE} partition table",
                None,
                "GPT, one LVM partition",
                {"wwid": ONE, **args},
                each="wwid",
            ),
            Step(
                "partition",
                f"LUN {TWO} partition table",
                None,
                "GPT, one LVM partition",
                {"wwid": TWO, **args},
                each="wwid",
            ),
        )
    )
    assert storage_plan.plan_pvs(luns, report(), WANTED, "db-vg", multipath) == Plan(
        (
            Step(
                "pvcreate",
                f"LUN {ONE} physical volume",
                None,
                "on its partition",
                {"wwid": ONE, **args},
                each="wwid",
            ),
            Step(
                "pvcreate",
                f"LUN {TWO} physical volume",
                None,
                "on its partition",
                {"wwid": TWO, **args},
                each="wwid",
            ),
        )
    )
    assert storage_plan.plan_vg(luns, report(), WANTED, "db-vg", multipath) == Plan(
        (Step("vgcreate", "vg db-vg", None, f"on LUN {ONE}, {TWO}", {"wwids": [ONE, TWO], **args}),)
    )
    assert storage_plan.plan_lv(report(), "db-vg", "db-vol", "100%FREE") == Plan(
        (
            Step(
                "lvcreate",
                "lv db-vg/db-vol",
                None,
                "100%FREE",
                {"vg": "db-vg", "lv": "db-vol", "size": "100%FREE"},
            ),
        )
    )


def test_multipath_is_what_is_planned_for_unless_told_otherwise():
    for make in (storage_plan.plan_partitions, storage_plan.plan_pvs, storage_plan.plan_vg):
        assert make([lun()], report(), WANTED[:1], "db-vg") == make(
            [lun()], report(), WANTED[:1], "db-vg", True
        )


def test_an_extended_group_is_told_with_what_it_lies_on_and_what_comes():
    three, four = ONE[:-1] + "3", ONE[:-1] + "4"
    second = partitioned(TWO, inside="LVM2_member", pv=pv_of("db-vg", "pv-2"))
    known = report(group("pv-1", "pv-2", autoactivation=True))
    plan = storage_plan.plan_vg(
        [MEMBER, lun(three), second, lun(four)],
        known,
        [*WANTED, {"wwid": three}, {"wwid": four}],
        "db-vg",
        multipath=False,
    )
    assert plan == Plan(
        (
            Step(
                "vgextend",
                "vg db-vg",
                f"on LUN {ONE}, {TWO}",
                f"also on LUN {three}, {four}",
                {"vg": "db-vg", "wwids": [three, four], "multipath": False},
            ),
            Step("no_autoactivation", "vg db-vg autoactivation", "enabled", "off", {"vg": "db-vg"}),
        )
    )


def test_without_lvm2_the_remark_names_the_luns_and_why_nothing_is_done():
    luns = [partitioned(wwid, inside="LVM2_member", pv=pv_of(None)) for wwid in (ONE, TWO)]
    assert storage_plan.plan_vg(luns, {**report(), "installed": False}, WANTED, "db-vg") == snapshot(
        Plan(
            remarks=(
                "LUN 360014051000000000000000000000000, 360014052000000000000000000000000 is recognised as db-vg by its partition's name; lvm2 is not installed here to tell",
            )
        )
    )


def test_partitions_unknown_to_the_kernel_are_told():
    unknown = partitioned(TWO)
    unknown["partitions"][0]["device"] = ""
    assert storage_plan.plan_unknown_partitions([partitioned(ONE), unknown], WANTED) == snapshot(
        Plan(
            steps=(
                Step(
                    do="reread_partitions",
                    path="LUN 360014052000000000000000000000000 partitions",
                    old="unknown to the kernel",
                    new="known",
                    args={"wwid": "360014052000000000000000000000000"},
                    each="wwid",
                ),
            )
        )
    )


def test_a_volume_that_should_be_larger_is_told_with_both_sizes_and_the_way_to_grow():
    assert storage_plan.plan_lv(with_volume_told(GIB), "db-vg", "db-vol", GIB + 1) == snapshot(
        Plan(
            remarks=(
                "db-vg/db-vol has 1073741824 bytes, hadb:storage:lv_size wants 1073741825: `salt-run state.orchestrate hadb.orch.grow` grows it",
            )
        )
    )


def test_a_volume_may_be_larger_than_wanted_by_less_than_one_extent():
    assert storage_plan.plan_lv(with_volume_told(GIB), "db-vg", "db-vol", GIB - EXTENT + 1) == Plan()
    assert refusal(
        lambda: storage_plan.plan_lv(with_volume_told(GIB), "db-vg", "db-vol", GIB - EXTENT)
    ) == snapshot(
        (
            "db-vg/db-vol has 1073741824 bytes, hadb:storage:lv_size wants 1069547520; hadb never shrinks a volume",
            "set hadb:storage:lv_size to 1073741824 or more",
        )
    )


def test_a_lun_of_exactly_the_least_size_is_taken_and_without_one_any_size():
    assert storage_plan.chosen([lun(ONE)], [{"wwid": ONE, "min_size": 3 * GIB}]) == [lun(ONE)]
    assert storage_plan.chosen([lun(ONE, size=0)], WANTED[:1]) == [lun(ONE, size=0)]


def test_the_luns_are_taken_in_the_order_of_the_pillar():
    assert [one["wwid"] for one in storage_plan.chosen([lun(ONE), lun(TWO)], WANTED[::-1])] == [TWO, ONE]


@pytest.mark.parametrize(
    ("wanted", "reason", "remedy"),
    [
        ([], "no LUN is named", "list the WWIDs of the shared LUNs under hadb:storage:luns"),
        (
            [{"wwid": ONE}, {"wwid": "x"}, {"wwid": "y"}],
            "this node does not see LUN x, y",
            "check zoning or the iSCSI login of this node (`salt-call halvm.luns` lists what it sees)",
        ),
        (
            [{"wwid": ONE, "min_size": "4G"}],
            f"/dev/mapper/{ONE} (WWID {ONE}) has {3 * GIB} bytes, hadb:storage:luns wants at least {4 * GIB}",
            "check that this is the right LUN; if so, correct its min_size",
        ),
    ],
)
def test_a_refused_choice_of_luns_says_what_to_do(wanted, reason, remedy):
    assert refusal(lambda: storage_plan.chosen([lun(ONE)], wanted)) == (reason, remedy)


def lost(*uuids: str, missing: int) -> dict[str, Any]:
    have = group("pv-1", missing=missing)
    have["pvs"] += [{**have["pvs"][0], "uuid": uuid, "missing": True} for uuid in uuids]
    return have


VISIBLE = "make all LUNs of hadb:storage:luns visible to this node again"


@pytest.mark.parametrize(
    ("have", "reason", "remedy"),
    [
        (lost("u-1", "u-2", missing=2), "volume group db-vg lacks a physical volume: u-1, u-2", VISIBLE),
        # Either of LVM's two signs is enough.
        (lost("u-1", missing=0), "volume group db-vg lacks a physical volume: u-1", VISIBLE),
        (lost(missing=1), "volume group db-vg lacks a physical volume: ", VISIBLE),
        (
            group("pv-1", "local-1", "local-2"),
            "there is a volume group db-vg on other devices: /dev/local-1, /dev/local-2",
            "choose another name in hadb:storage:vg, or list the WWIDs of all its LUNs under hadb:storage:luns",
        ),
        (
            group("pv-1", exported=True),
            "volume group db-vg is exported",
            "`vgimport db-vg` if it is the cluster's",
        ),
        (
            group("pv-1", system_id=""),
            "volume group db-vg has no system ID, so nothing keeps two nodes from activating it",
            "make sure that no node uses it, then give it to this node: `vgchange --systemid $(uname -n) db-vg`",
        ),
    ],
)
@pytest.mark.parametrize("make", [storage_plan.plan_partitions, storage_plan.plan_pvs, storage_plan.plan_vg])
def test_a_group_that_is_not_the_cluster_s_is_refused_by_every_plan_with_a_remedy(make, have, reason, remedy):
    assert refusal(lambda: make([MEMBER], report(have), WANTED[:1], "db-vg")) == (reason, remedy)


def test_hidden_physical_volumes_are_told_with_where_to_look():
    luns = [partitioned(wwid, inside="LVM2_member", pv=pv_of(None)) for wwid in (ONE, TWO)]
    assert refusal(lambda: storage_plan.plan_pvs(luns, report(), WANTED, "db-vg")) == snapshot(
        (
            "LVM does not show the physical volume on /dev/mapper/360014051000000000000000000000000, /dev/mapper/360014052000000000000000000000000",
            "check the filters in /etc/lvm/lvm.conf; `pvs -a -v` shows what LVM leaves out",
        )
    )


@pytest.mark.parametrize(("me", "called"), [("db1", "db1"), ("", "nobody")])
def test_a_group_of_the_other_node_is_told_with_where_to_run(me, called):
    known = report(group("pv-1", system_id="db2"), system_id=me)
    told = (f"volume group db-vg belongs to db2, this is {called}", "run this on db2")
    assert refusal(lambda: storage_plan.plan_lv(known, "db-vg", "db-vol", "1G")) == told
    assert refusal(lambda: storage_plan.plan_vg([MEMBER, lun(TWO)], known, WANTED, "db-vg")) == told
