"""The topics of ``hadb.facts`` that are about the shared LUNs."""

from __future__ import annotations

from hadb_core.effects import block, write_protection
from hadb_core.findings import Objection
from hadb_core.host import Host
from hadb_core.ops import volume
from hadb_core.settings import Document, Storage
from hadb_core.storage import read_only, reservation
from hadb_core.storage.block_lun import Lun, Reservations


class CheckedLun(Lun, total=False):
    """A LUN with what decides whether it, or another one, can join the volume group."""

    sector_size: int
    read_only: list[Objection]


class LunReservations(Reservations):
    """A LUN's reservations, and how many paths this node has to it."""

    paths: int


def luns(host: Host, storage: Storage) -> list[CheckedLun]:
    """Return all LUNs. While one has yet to join the volume group, the pillar's also say whether it can."""
    seen: list[CheckedLun] = [{**lun} for lun in volume.luns(host)]
    wanted = {one["wwid"]: one for one in storage["luns"]}
    ours = [lun for lun in seen if lun["wwid"] in wanted and lun["paths"] and "error" not in lun]
    # A blank node that replaces a lost one has no lvm2 to name the group.
    members = [lun for lun in ours if lun["pv"] and lun["pv"]["vg"] in (storage["vg"], None)]
    joining = [lun for lun in ours if lun not in members and not wanted[lun["wwid"]].get("retire")]
    # What a cluster has already is the status's to report: it must not keep anybody from upgrading or repairing it.
    if not joining:
        return seen
    for lun in (*members, *joining):
        lun["sector_size"] = block.sector_size(lun["paths"][0])
    protections = write_protection.read(block.paths(host.run_all, [lun["wwid"] for lun in joining]))
    for lun in joining:
        found = read_only.findings(lun["wwid"], protections[lun["wwid"]])
        lun["read_only"] = [{"found": one.found, "remedy": one.remedy} for one in found]
    return seen


def reservations(host: Host, settings: Document) -> dict[str, LunReservations]:
    """Return each LUN's reservations, by WWID. Only where the pillar wants any: not every array knows the question."""
    if not reservation.wanted(settings):
        return {}
    seen = volume.paths(host, [lun["wwid"] for lun in settings["storage"]["luns"]])
    return {
        lun["wwid"]: {**volume.reservations(host, lun["wwid"]), "paths": len(lun["paths"])} for lun in seen
    }
