"""Enlarge LUNs, physical volumes, the logical volume and its filesystem, and retire LUNs, while the database runs.

Nothing here ever shrinks a volume. Each function reads again right before it writes and raises
:class:`~hadb_core.errors.Refused` when that is not what the plan was made from.
"""

from __future__ import annotations

from collections.abc import Sequence

from hadb_core.effects import block
from hadb_core.errors import Refused
from hadb_core.host import Host
from hadb_core.ops import volume, volume_write
from hadb_core.ops.volume import run_lvm
from hadb_core.storage import lvm_report, storage_grow
from hadb_core.storage.block_lun import Stage, stage
from hadb_core.storage.storage_grow import LunSize
from hadb_core.storage.storage_volume import Volume

# s: resize2fs writes the inode tables of what is new, which is many GiB on a large volume.
_RESIZE_TIMEOUT = 3600
_SECTOR = 512


def sizes(host: Host, wwids: Sequence[str]) -> dict[str, LunSize]:
    """Return the sizes of the LUNs that are seen. The kernel asks the array by every path that works."""
    found: dict[str, LunSize] = {}
    for lun in volume.paths(host, wwids):
        of_paths = [size for size in map(_rescanned_size, lun["paths"]) if size]
        # A map can only be as long as the shortest of its paths.
        found[lun["wwid"]] = {"array": min(of_paths, default=lun["size"]), "node": lun["size"]}
    return found


def filesystem_size(host: Host, vg: str, lv: str, fstype: str) -> int | None:
    """Return the bytes of the filesystem on a logical volume, None where that is not active on this node."""
    current = volume.volume(host, vg, lv)
    if not current["active"]:
        return None
    _refuse_unknown_type(fstype)
    if fstype == "xfs":
        place = next(iter(current["mounted_at"]), current["device"])
        return storage_grow.parse_xfs_size(host.run("xfs_info", place).out)
    return storage_grow.parse_ext4_size(host.run("dumpe2fs", "-h", current["device"]).out)


def resize_map(host: Host, wwid: str) -> None:
    """Let the multipath map of a LUN be as long as its paths. Refused when it stays as it is."""
    lun = next(iter(volume.paths(host, [wwid])), None)
    if lun is None or not lun["multipath"]:
        raise Refused(
            f"this node has no multipath map of LUN {wwid}", "`multipath -ll` shows those that it has"
        )
    answer = host.run("multipathd", "resize", "map", lun["multipath"]).out.strip()
    if volume.paths(host, [wwid])[0]["size"] == lun["size"]:
        raise Refused(
            f"the map of LUN {wwid} stays at {lun['size']} bytes: multipathd says {answer!r}",
            "`journalctl -u multipathd` on this node says why; every path has to have the new size",
        )


def enlarge_partition(host: Host, wwid: str, vg: str) -> None:
    """Let the only partition of a LUN reach to the LUN's end; where it begins and what is on it stays."""
    found = volume.luns(host, [wwid])
    if not found or stage(found[0], vg) is not Stage.MEMBER or len(found[0]["partitions"]) != 1:
        raise Refused(f"LUN {wwid} has no partition that is a physical volume of {vg}", "run this again")
    number = str(found[0]["partitions"][0]["number"])
    # `--fix` moves the table's copy to the new end.
    host.run("parted", "--script", "--fix", found[0]["device"], "resizepart", number, "100%")
    volume_write.reread_partitions(host, wwid)


def pvresize(host: Host, wwid: str, vg: str) -> None:
    """Let the physical volume of a LUN use all of its partition, or of the LUN where that has none."""
    found = volume.luns(host, [wwid])
    device = (found[0]["partitions"] or found)[0]["device"] if found else ""
    # A member is in use by its own volume, which stage() accepts.
    if not device or stage(found[0], vg) is not Stage.MEMBER:
        raise Refused(f"LUN {wwid} is not a physical volume of {vg} here", "run this again")
    run_lvm(host, "pvresize", device)


def lvextend(host: Host, vg: str, lv: str, size: str | int) -> None:
    """Enlarge a logical volume that is active on this node to a size. Its filesystem is not touched."""
    current = _active_volume(host, vg, lv)
    group = lvm_report.find_vg(volume.report(host), vg)
    if group is None:
        raise Refused(f"there is no volume group {vg} any more", "run this again")
    wanted = storage_grow.target(group, current["size"], size)
    if wanted <= current["size"]:
        raise Refused(f"{vg}/{lv} has {current['size']} bytes already", "run this again")
    run_lvm(host, "lvextend", "--extents", str(wanted // group["extent_size"]), f"{vg}/{lv}")


def resizefs(host: Host, vg: str, lv: str, fstype: str) -> None:
    """Let a mounted filesystem use all of its logical volume."""
    current = _active_volume(host, vg, lv)
    if not current["mounted_at"] or not current["fs"] or current["fs"]["type"] != fstype:
        raise Refused(
            f"{vg}/{lv} is not a mounted {fstype}: {current['fs']}, mounted at {current['mounted_at']}",
            "run this on the node with the database",
        )
    _refuse_unknown_type(fstype)
    place = current["mounted_at"][0] if fstype == "xfs" else current["device"]
    host.run(*storage_grow.RESIZE[fstype], place, timeout=_RESIZE_TIMEOUT)


def retire(host: Host, vg: str, wwids: Sequence[str]) -> None:
    """Move everything from LUNs to the others of their volume group, and take them out of it. Resumes if repeated."""
    luns = volume.luns(host, wwids)
    group = lvm_report.find_vg(volume.report(host), vg)
    uuids = {lun["pv"]["uuid"] for lun in luns if lun["pv"] and lun["pv"]["vg"] == vg}
    devices = [pv["name"] for pv in group["pvs"] if pv["uuid"] in uuids] if group else []
    if len(devices) != len(wwids):
        raise Refused(f"not all of {', '.join(wwids)} are physical volumes of {vg} here", "run this again")
    run_lvm(host, "pvchange", "--allocatable", "n", *devices)
    for device in devices:
        if int(run_lvm(host, "pvs", "--noheadings", "--units=b", "--nosuffix", "--options=pv_used", device)):
            # Without a limit of time: it is the size of the LUN that counts.
            run_lvm(host, "pvmove", "--interval=60", device, timeout=None)
    run_lvm(host, "vgreduce", vg, *devices)
    run_lvm(host, "pvremove", *devices)


def _rescanned_size(path: str) -> int:
    """Return the size that a path has by its array, in bytes; 0 where nobody answers."""
    device = block.BLOCK / path / "device"
    # NVMe has neither file: its controller tells by itself.
    if (device / "rescan").exists():
        if (device / "state").read_text(encoding="ascii").strip() != "running":
            return 0
        (device / "rescan").write_text("1", encoding="ascii")
    return int((block.BLOCK / path / "size").read_text(encoding="ascii")) * _SECTOR


def _active_volume(host: Host, vg: str, lv: str) -> Volume:
    current = volume.volume(host, vg, lv)
    if not (current["local"] and current["active"]):
        raise Refused(
            f"{vg}/{lv} is not active on this node (its group belongs to {current['system_id'] or 'nobody'})",
            "run this on the node with the database",
        )
    return current


def _refuse_unknown_type(fstype: str) -> None:
    if fstype not in storage_grow.RESIZE:
        raise Refused(f"unknown type of filesystem {fstype!r}", f"one of {', '.join(storage_grow.RESIZE)}")
