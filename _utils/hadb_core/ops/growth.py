"""Enlarge LUNs, physical volumes, the logical volume and its filesystem, and retire LUNs, while the database runs.

Nothing here ever shrinks a volume. Each function reads again right before it writes and raises
:class:`~hadb_core.errors.Refused` when that is not what the plan was made from.
"""

from __future__ import annotations

from pathlib import Path

from hadb_core.errors import Refused
from hadb_core.host import Host
from hadb_core.ops import volume, volume_write
from hadb_core.storage import lvm_report, storage_grow
from hadb_core.storage.block_lun import Stage, stage

# s: resize2fs writes the inode tables of what is new, which is many GiB on a large volume.
_RESIZE_TIMEOUT = 3600
_BLOCK = Path("/sys/class/block")
_SECTOR = 512


def filesystem_size(host: Host, vg, lv, fstype):
    """Return the size of the filesystem on a logical volume, None when the volume is not active on this node.

    vg, lv
        The volume.
    fstype
        ``ext4`` or ``xfs``.

    Returns bytes. Raises ``CommandFailed`` when the volume holds no such filesystem or cannot be read.
    """
    have = volume.volume(host, vg, lv)
    if not have["active"]:
        return None
    _known(fstype)
    if fstype == "xfs":
        return storage_grow.parse_xfs_size(
            host.run("xfs_info", next(iter(have["mounted_at"]), have["device"])).out
        )
    return storage_grow.parse_ext4_size(host.run("dumpe2fs", "-h", have["device"]).out)


def pvresize(host: Host, wwid, vg):
    """Let the physical volume of a LUN use all of its partition, or of the LUN where that has none.

    wwid
        The LUN.
    vg
        The volume group that it belongs to.

    Raises ``Refused`` when the LUN is not a member of the group.
    """
    found = volume.luns(host, [wwid])
    # A member is in use by its own volume, which stage() accepts.
    place = next(iter(found[0]["partitions"]), found[0])["device"] if found else ""
    if not place or stage(found[0], vg) is not Stage.MEMBER:
        raise Refused(f"LUN {wwid} is not a physical volume of {vg} here", "run this again")
    _lvm(host, "pvresize", place)


def lvextend(host: Host, vg, lv, size):
    """Enlarge a logical volume that is active on this node. The filesystem on it is not touched.

    vg, lv
        The volume; its group has to belong to this node.
    size
        ``100%FREE``, a share such as ``80%VG``, ``800G``, ``16T`` or bytes; the size it shall have afterwards.

    Raises ``Refused`` when the volume is not active here, has that size already, or the group has too little space.
    """
    have = _active(host, vg, lv)
    group = lvm_report.find_vg(volume.report(host), vg)
    wanted = storage_grow.target(group, have["size"], size)
    if wanted <= have["size"]:
        raise Refused(f"{vg}/{lv} has {have['size']} bytes already", "run this again")
    _lvm(host, "lvextend", "--extents", str(wanted // group["extent_size"]), f"{vg}/{lv}")


def resizefs(host: Host, vg, lv, fstype):
    """Let a mounted filesystem use all of its logical volume.

    vg, lv
        The volume; it has to be mounted on this node.
    fstype
        ``ext4`` or ``xfs``.

    Raises ``Refused`` when the volume is not mounted here or holds something else.
    """
    have = _active(host, vg, lv)
    if not have["mounted_at"] or not have["fs"] or have["fs"]["type"] != fstype:
        raise Refused(
            f"{vg}/{lv} is not a mounted {fstype}: {have['fs']}, mounted at {have['mounted_at']}",
            "run this on the node with the database",
        )
    host.run(
        *_known(fstype), have["mounted_at"][0] if fstype == "xfs" else have["device"], timeout=_RESIZE_TIMEOUT
    )


def _active(host: Host, vg, lv):
    have = volume.volume(host, vg, lv)
    if not (have["local"] and have["active"]):
        raise Refused(
            f"{vg}/{lv} is not active on this node (its group belongs to {have['system_id'] or 'nobody'})",
            "run this on the node with the database",
        )
    return have


def _known(fstype):
    if fstype not in storage_grow.RESIZE:
        raise Refused(f"unknown type of filesystem {fstype!r}", f"one of {', '.join(storage_grow.RESIZE)}")
    return storage_grow.RESIZE[fstype]


def _lvm(host: Host, *argv, **how):
    return host.run(*argv, env=lvm_report.ENV, **how)


def sizes(host: Host, wwids: list[str]) -> dict[str, dict[str, int]]:
    """Return how large the array says that LUNs are, and the size that this node sees.

    wwids
        The LUNs; one that is not seen is left out.

    ``{wwid: {"array": bytes, "node": bytes}}``. The kernel asks every path that works; nothing is written.
    """
    found = {}
    for lun in volume.paths(host, wwids):
        told = [size for size in map(_asked, lun["paths"]) if size]
        # A map can only be as long as the shortest of its paths.
        found[lun["wwid"]] = {"array": min(told, default=lun["size"]), "node": lun["size"]}
    return found


def _asked(path: str) -> int:
    """Return the size that a path has by its array, in bytes; 0 where nobody answers."""
    device = _BLOCK / path / "device"
    # NVMe has neither file: its controller tells by itself.
    if (device / "rescan").exists():
        if (device / "state").read_text(encoding="ascii").strip() != "running":
            return 0
        (device / "rescan").write_text("1", encoding="ascii")
    return int((_BLOCK / path / "size").read_text(encoding="ascii")) * _SECTOR


def resize_map(host: Host, wwid: str) -> None:
    """Let the multipath map of a LUN be as long as its paths.

    wwid
        The LUN. ``Refused`` when the map stays as it is.
    """
    lun = next((one for one in volume.paths(host, [wwid]) if one["multipath"]), None)
    if lun is None:
        raise Refused(
            f"this node has no multipath map of LUN {wwid}", "`multipath -ll` shows those that it has"
        )
    said = host.run("multipathd", "resize", "map", lun["multipath"]).out.strip()
    if volume.paths(host, [wwid])[0]["size"] == lun["size"]:
        raise Refused(
            f"the map of LUN {wwid} stays at {lun['size']} bytes: multipathd says {said!r}",
            "`journalctl -u multipathd` on this node says why; every path has to have the new size",
        )


def enlarge_partition(host: Host, wwid: str, vg: str) -> None:
    """Let the only partition of a LUN reach to the LUN's end; where it begins and what is on it stays.

    wwid
        The LUN.
    vg
        The volume group that the partition belongs to, which may be in use.
    """
    found = volume.luns(host, [wwid])
    if not found or stage(found[0], vg) is not Stage.MEMBER or len(found[0]["partitions"]) != 1:
        raise Refused(f"LUN {wwid} has no partition that is a physical volume of {vg}", "run this again")
    number = str(found[0]["partitions"][0]["number"])
    # `--fix` moves the table's copy to the new end.
    host.run("parted", "--script", "--fix", found[0]["device"], "resizepart", number, "100%")
    volume_write.reread_partitions(host, wwid)


def retire(host: Host, vg: str, wwids: list[str]) -> None:
    """Move everything from LUNs to the others of their volume group, and take them out of it.

    vg
        The volume group; it has to belong to this node.
    wwids
        The LUNs. Nothing new is put on them from the first moment on.

    The volume stays in use. It takes as long as reading and writing all that is on the LUNs; interrupted, also by a failover, the
    next call goes on.
    """
    luns = volume.luns(host, wwids)
    group = lvm_report.find_vg(volume.report(host), vg)
    uuids = {lun["pv"]["uuid"] for lun in luns if lun["pv"] and lun["pv"]["vg"] == vg}
    devices = [pv["name"] for pv in group["pvs"] if pv["uuid"] in uuids] if group else []
    if len(devices) != len(wwids):
        raise Refused(f"not all of {', '.join(wwids)} are physical volumes of {vg} here", "run this again")
    _lvm(host, "pvchange", "--allocatable", "n", *devices)
    for device in devices:
        if int(_lvm(host, "pvs", "--noheadings", "--units=b", "--nosuffix", "--options=pv_used", device).out):
            # Without a limit of time: it is the size of the LUN that counts.
            _lvm(host, "pvmove", "--interval=60", device, timeout=None)
    _lvm(host, "vgreduce", vg, *devices)
    _lvm(host, "pvremove", *devices)
