"""A LUN leaves the volume group when the others have room for what is on it, and only then."""

from __future__ import annotations

from typing import Any

import pytest
from storage_host import pretend
from storage_shapes import GIB, ONE, TWO, group, lun, partitioned, pv_of, refusal, report

from hadb_core.host import Host
from hadb_core.ops import growth, volume
from hadb_core.plan import Plan
from hadb_core.storage.storage_plan import plan_vg
from hadb_core.storage.storage_retire import plan_retire

WANTED = [{"wwid": ONE, "retire": True}, {"wwid": TWO}]


def member(wwid: str) -> dict[str, Any]:
    return partitioned(wwid, inside="LVM2_member", pv=pv_of("db-vg", wwid))


def plan(free: int = GIB, *, joined: bool = True, owner: str = "db1") -> Plan:
    second = member(TWO) if joined else lun(TWO, size=GIB)
    members = [ONE, TWO] if joined else [ONE]
    have = group(*members, size=len(members) * GIB, free=free, system_id=owner)
    return plan_retire([member(ONE), second], report(have), WANTED, "db-vg")


def test_what_is_on_a_lun_moves_before_it_leaves() -> None:
    (step,) = plan().steps
    assert (step.do, step.args) == ("retire", {"vg": "db-vg", "wwids": [ONE]})
    assert (step.path, step.old, step.new) == ("vg db-vg", f"also on LUN {ONE}", f"on LUN {TWO}")


def test_room_is_what_the_luns_that_stay_have_and_not_what_leaves() -> None:
    have = group(ONE, TWO, size=11 * GIB, free=9 * GIB, system_id="db1")
    sizes = {ONE: 10 * GIB, TWO: GIB}
    have["pvs"] = [{**pv, "size": sizes[pv["uuid"]]} for pv in have["pvs"]]
    told, _ = refusal(lambda: plan_retire([member(ONE), member(TWO)], report(have), WANTED, "db-vg"))
    assert told.endswith(f"{2 * GIB} bytes are in use, the other LUNs have {GIB}")


def test_a_lun_that_comes_in_the_same_run_counts_as_room() -> None:
    assert plan(0, joined=False)


def test_a_lun_stays_while_the_others_are_too_small_or_another_node_has_the_volume() -> None:
    assert refusal(lambda: plan(GIB - 1)) == (
        f"{ONE} cannot leave volume group db-vg: {GIB + 1} bytes are in use, the other LUNs have {GIB}",
        "add a LUN that is large enough to hadb:storage:luns",
    )
    assert "belongs to db2" in refusal(lambda: plan(owner="db2"))[0]


def test_one_that_has_left_is_neither_missed_nor_taken_back() -> None:
    have = report(group(TWO))
    for luns in ([member(TWO)], [partitioned(ONE), member(TWO)]):
        assert not plan_retire(luns, have, WANTED, "db-vg")
        assert not plan_vg(luns, have, WANTED, "db-vg")


@pytest.mark.parametrize("used", [0, GIB])
def test_the_tools_are_called_in_an_order_that_can_be_interrupted(
    monkeypatch: pytest.MonkeyPatch, used: int
) -> None:
    ran: list[list[str]] = []

    def run_all(argv: list[str], **_: Any) -> dict[str, Any]:
        ran.append(argv)
        return {"retcode": 0, "stdout": f"  {used}\n" if argv[0] == "pvs" else "", "stderr": ""}

    pretend(monkeypatch, volume, luns=lambda _: [member(ONE)], report=lambda: report(group(ONE, TWO)))
    growth.retire(Host(run_all=run_all), "db-vg", [ONE])
    names = [argv[0] for argv in ran]
    assert names == ["pvchange", "pvs", *(["pvmove"] if used else []), "vgreduce", "pvremove"]
    assert all(f"/dev/{ONE}" in argv and f"/dev/{TWO}" not in argv for argv in ran)
