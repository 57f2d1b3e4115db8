"""Shared LUNs, their volume group and its filesystem: what is there. Changes nothing; :mod:`.volume_write` does.

Every reader returns data or raises: what cannot be read is never reported as absent.
"""

from __future__ import annotations

import copy
import os
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import TypeVar

from hadb_core import files, mounts, process, resources
from hadb_core.checks import fresh, storage
from hadb_core.effects import block, lun_content, places
from hadb_core.errors import HadbError, Refused, Unreadable
from hadb_core.host import Host
from hadb_core.settings import Document
from hadb_core.storage import block_devices, block_lun, lvm_config, lvm_report
from hadb_core.storage.block_devices import LunNodes, Node
from hadb_core.storage.block_lun import Lun, LunPaths, Reservations
from hadb_core.storage.lvm_report import FoundFilesystem, LogicalVolume, Report, VolumeGroup
from hadb_core.storage.storage_volume import Volume

_Result = TypeVar("_Result")

# How often devices may come or go while they are read before that counts as a fault.
_CHANGES = 5


def luns(host: Host, wwids: Sequence[str] | None = None) -> list[Lun]:
    """Return the LUNs that this node sees and what is on each. Works without lvm2 and multipath-tools.

    wwids
        One that is not seen is left out, and one that cannot be read raises. Without them, all disks that could be
        on a SAN are listed, an unreadable one with its ``error``.
    """
    read_content = lun_content.survey if wwids is None else lun_content.read

    def read(devices: Mapping[str, Node]) -> list[Lun]:
        shapes = block.shapes(host.run_all, devices, wwids)
        contents = read_content(host.run_all, shapes, devices, _mounts(), _swaps())
        return [{**_paths_of(shape), **content} for shape, content in contents]

    with process.naming_version(host.run_all):
        found = _despite_changes(read)
        if any(one["type"] == "LVM2_member" for lun in found for one in lun["signatures"]):
            groups = report(host)
            return [{**lun, "pv": lvm_report.pv_of(groups, lun)} for lun in found]
        return found


def paths(host: Host, wwids: Sequence[str] | None = None) -> list[LunPaths]:
    """Return through which devices this node sees LUNs. Reads from none, so it answers when the storage does not."""
    with process.naming_version(host.run_all):
        return [_paths_of(shape) for shape in block.shapes(host.run_all, block.nodes(), wwids)]


def reservations(host: Host, wwid: str) -> Reservations:
    """Return the SCSI-3 persistent reservations of a LUN, which needs a multipath map."""
    mapped = [lun for lun in paths(host, [wwid]) if lun["multipath"]]
    if not mapped or host.find("mpathpersist") is None:
        raise Refused(
            f"this node has no multipath map of LUN {wwid}, or no mpathpersist to ask with",
            "apply hadb.storage.multipath first",
        )
    return block_lun.parse_reservations(
        host.run("mpathpersist", "--in", "--read-keys", mapped[0]["device"]).out,
        host.run("mpathpersist", "--in", "--read-reservation", mapped[0]["device"]).out,
    )


def report(host: Host) -> Report:
    """Return LVM's volume groups, also those of other hosts; an empty report without lvm2."""
    with process.naming_version(host.run_all):
        if host.find("lvm") is None:
            return copy.deepcopy(lvm_report.NOTHING)
        system_id = lvm_report.parse_system_id(run_lvm(host, "lvm", "systemid"))
        options = ("--foreign", "--reportformat", "json", "--units", "b", "--nosuffix")
        return lvm_report.parse_report(run_lvm(host, "lvm", "fullreport", *options), system_id)


def volume(host: Host, vg: str, lv: str) -> Volume:
    """Return the state of a logical volume on this node. Its filesystem is read without activating it."""
    with process.naming_version(host.run_all):
        return _despite_changes(lambda devices: _volume(host, vg, lv, devices))


def occupant(mount_point: str) -> str:
    """Return the device number of what is mounted at a directory, ``""`` for nothing."""
    return next((dev for dev, points in _mounts().items() if mount_point in points), "")


def managed_by_cluster(vg: str, mount_point: str) -> bool:
    """Return whether Pacemaker's configuration on this node owns the volume group or the mount point.

    Reads the CIB's file, so the answer is the same whether Pacemaker runs or not.
    """
    cib = files.read(resources.CIB_FILE)
    return cib is not None and resources.owns_volume(cib, vg, mount_point)


def is_cluster_built() -> bool:
    """Return whether the CIB's file on this node has hadb's resource for the volume."""
    return f'"{resources.VOLUME}"' in (files.read(resources.CIB_FILE) or "")


def vgs_in_use() -> dict[str, list[str]]:
    """Return the volumes, by group, that mounted filesystems and swap of this node lie on."""
    return lvm_config.vgs_in_use(block.nodes(), _mounts(), _swaps())


def readiness(host: Host, document: Document) -> storage.StorageReadiness:
    """Return what a failover needs of this node's storage."""
    return storage.readiness(fresh.node(host.run_all, document))


def run_lvm(host: Host, *argv: str, timeout: float | None = 120) -> str:
    """Run one of LVM's commands and return what it prints."""
    return host.run(*argv, env=lvm_report.ENV, timeout=timeout).out


def _despite_changes(read: Callable[[Mapping[str, Node]], _Result]) -> _Result:
    """Return what ``read`` makes of the block devices; read again where it failed and they have changed meanwhile.

    multipathd takes a map away that the pillar does not list any more, Pacemaker a volume.
    """
    devices = block.nodes()
    for _ in range(_CHANGES):
        try:
            return read(devices)
        except HadbError:
            before, devices = devices, block.nodes()
            if devices == before:
                raise
    return read(devices)


def _mounts() -> dict[str, list[str]]:
    return mounts.by_device(places.mount_table())


def _swaps() -> set[str]:
    lines = (files.read("/proc/swaps") or "").splitlines()[1:]
    numbers = [Path(line.split()[0]).stat().st_rdev for line in lines if line.startswith("/dev/")]
    return {f"{os.major(number)}:{os.minor(number)}" for number in numbers}


def _paths_of(shape: LunNodes) -> LunPaths:
    return {
        "wwid": shape.wwid,
        "size": shape.head.size,
        "paths": [path.name for path in shape.paths],
        "multipath": shape.map.dm_name if shape.map else None,
        "device": shape.head.path,
    }


def _volume(host: Host, vg: str, lv: str, devices: Mapping[str, Node]) -> Volume:
    groups = report(host)
    group, logical = lvm_report.find_vg(groups, vg), lvm_report.find_lv(groups, vg, lv)
    device = next((one for one in devices.values() if one.dm_name == lvm_report.dm_name(vg, lv)), None)
    system_id = group["system_id"] if group else ""
    return {
        "vg": vg,
        "lv": lv,
        "vg_uuid": group["uuid"] if group else None,
        "exists": logical is not None,
        "size": logical["size"] if logical else 0,
        "system_id": system_id,
        "local": bool(system_id) and system_id == groups["system_id"],
        "active": device is not None,
        "device": f"/dev/{vg}/{lv}",
        "mounted_at": block_devices.used_by([device], _mounts(), ()) if device else [],
        "fs": _filesystem(host, group, logical, device) if group and logical else None,
    }


def _filesystem(
    host: Host, group: VolumeGroup, lv: LogicalVolume, device: Node | None
) -> FoundFilesystem | None:
    if device:
        return lun_content.filesystem(host.run_all, device.path, 0, lv["size"])
    segment = lv["begins"]
    if segment is None:
        raise Unreadable("lvm fullreport", f"it does not say where {group['name']}/{lv['name']} begins")
    pv = next(one for one in group["pvs"] if one["name"] == segment["pv"])
    host.run("blockdev", "--flushbufs", pv["name"])
    offset = pv["pe_start"] + segment["extent"] * group["extent_size"]
    # A volume that has grown goes on elsewhere: on another LUN, or behind another volume.
    length = min(lv["size"], segment["extents"] * group["extent_size"])
    return lun_content.filesystem(host.run_all, pv["name"], offset, length)
