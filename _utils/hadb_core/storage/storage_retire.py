"""Taking LUNs out of the volume group while the volume is in use: what is on them moves to the others. Pure."""

from __future__ import annotations

from collections.abc import Sequence

from hadb_core.errors import Refused
from hadb_core.plan import Plan, Step
from hadb_core.storage.block_lun import Lun
from hadb_core.storage.lvm_report import Report
from hadb_core.storage.storage_plan import Wanted, known_vg, refuse_elsewhere, staying


def plan_retire(luns: Sequence[Lun], report: Report, wanted: Wanted, vg: str) -> Plan:
    """Return what empties the LUNs that the pillar marks with ``retire``, and takes them out of the group.

    LUNs that are not in the group yet count as space that will be there, as for growing.
    """
    group = known_vg(luns, report, wanted, vg)
    kept = {one["wwid"] for one in staying(wanted)}
    members = {lun["wwid"]: lun["pv"] for lun in luns if lun["pv"] and lun["pv"]["vg"] == vg}
    leaving = [one["wwid"] for one in wanted if one["wwid"] in members.keys() - kept]
    if group is None or not leaving:
        return Plan()
    refuse_elsewhere(report, group)
    uuids = {members[wwid]["uuid"] for wwid in leaving}
    room = sum(pv["size"] for pv in group["pvs"] if pv["uuid"] not in uuids)
    room += sum(lun["size"] for lun in luns if lun["wwid"] in kept - members.keys())
    used = group["size"] - group["free"]
    if used > room:
        raise Refused(
            f"{', '.join(leaving)} cannot leave volume group {vg}: {used} bytes are in use, the other LUNs have {room}",
            "add a LUN that is large enough to hadb:storage:luns",
        )
    others = ", ".join(sorted(kept))
    return Plan(
        (
            Step(
                "retire",
                f"vg {vg}",
                f"also on LUN {', '.join(leaving)}",
                f"on LUN {others}",
                {"vg": vg, "wwids": leaving},
            ),
        )
    )
