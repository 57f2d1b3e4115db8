"""Shared LUNs, their volume group and its filesystem: what is there. Changes nothing; ``halvm_write`` does.

Every reader returns data or raises: what cannot be read is never reported as absent.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from hadb_core import files, mounts, resources
from hadb_core.checks import fresh, storage
from hadb_core.effects import block, lun_content, places
from hadb_core.errors import HadbError, Refused, Unreadable
from hadb_core.host import Host
from hadb_core.process import naming_version
from hadb_core.storage import block_devices, block_lun, lvm_config, lvm_report

_CIB_FILE = resources.CIB_FILE
# How often devices may come or go while they are read before that counts as a fault.
_CHANGES = 5


def _lvm(host: Host, *argv):
    return host.run(*argv, env=lvm_report.ENV)


def nodes(host: Host):
    """Return all block devices by kernel name: ``{name, dev, size, partition, parent, holders, dm_name, dm_uuid}``.

    A device that goes away meanwhile is not there.
    """
    return block.nodes()


def _settled(host: Host, read):
    """Return what ``read`` makes of ``nodes()``; it reads again when it failed and the devices have changed meanwhile.

    multipathd takes a map away that the pillar does not list any more, Pacemaker a volume.
    """
    known = nodes(host)
    for _ in range(_CHANGES):
        try:
            return read(known)
        except HadbError:
            before, known = known, nodes(host)
            if known == before:
                raise
    return read(known)


def _mounts():
    return mounts.by_device(places.mount_table())


def _swaps():
    lines = (files.read("/proc/swaps") or "").splitlines()[1:]
    numbers = [Path(line.split()[0]).stat().st_rdev for line in lines if line.startswith("/dev/")]
    return {f"{os.major(number)}:{os.minor(number)}" for number in numbers}


def luns(host: Host, wwids=None):
    """Return the shared LUNs that this node sees and what is on each; one entry however many paths.

    wwids
        Only these WWIDs; all disks that could be on a SAN by default. One that is not seen is left out.

    Each is ``{wwid, size (bytes), paths: [sda, ...], multipath: name or None, device, signatures: [{type, offset,
    device, uuid, label}], partitions: [{number, name, start, size, uuid, type, device}], holders: [...],
    mounts: [...], pv: {vg, vg_uuid, uuid} or None}``. A partition that the kernel does not know, or not in its length, has the device
    ``""``; ``pv["vg"]`` is ``""`` without a group and None where lvm2 is not installed to tell.
    Works without lvm2 and multipath-tools. Raises when one of ``wwids`` cannot be read. Without ``wwids`` such a LUN is
    listed with ``error``, the reason, and a signature of type ``unreadable``.
    """
    read = lun_content.survey if wwids is None else lun_content.read
    with naming_version(host.run_all):
        found = _settled(
            host,
            lambda known: [
                {**_identity(shape), **content}
                for shape, content in read(
                    host.run_all, block.shapes(host.run_all, known, wwids), known, _mounts(), _swaps()
                )
            ],
        )
        if any(one["type"] == "LVM2_member" for lun in found for one in lun["signatures"]):
            groups = report(host)
            return [{**lun, "pv": lvm_report.pv_of(groups, lun)} for lun in found]
        return found


def paths(host: Host, wwids=None):
    """Return through which devices this node sees the shared LUNs, without reading from any of them.

    Each is ``{wwid, size (bytes), paths: [sda, ...], multipath: name or None, device}``; arguments as for ``luns``.
    Answers also when the storage does not.

    wwids
        Only these; all disks that could be on a SAN by default.
    """
    with naming_version(host.run_all):
        return [_identity(shape) for shape in block.shapes(host.run_all, nodes(host), wwids)]


def _identity(shape):
    return {
        "wwid": shape.wwid,
        "size": shape.head.size,
        "paths": [path.name for path in shape.paths],
        "multipath": shape.map.dm_name if shape.map else None,
        "device": shape.head.path,
    }


def reservations(host: Host, wwid):
    """Return the SCSI-3 persistent reservations of a LUN: ``{"keys": ["0x123abc"], "held": {"key", "type"} or None}``.

    The cluster makes them where ``hadb:fencing:reservations`` is on, and needs none where it is not; somebody who has one can
    keep it from writing.

    wwid
        The LUN; it needs a multipath map.

    Raises ``Refused`` when this node has no map for it or no ``mpathpersist`` (multipath-tools), ``CommandFailed``
    when the array does not answer or knows no reservations.
    """
    seen = [lun for lun in paths(host, [wwid]) if lun["multipath"]]
    if not seen or host.find("mpathpersist") is None:
        raise Refused(
            f"this node has no multipath map of LUN {wwid}, or no mpathpersist to ask with",
            "apply hadb.storage.multipath first",
        )
    words = ("mpathpersist", "--in")
    return block_lun.parse_reservations(
        host.run(*words, "--read-keys", seen[0]["device"]).out,
        host.run(*words, "--read-reservation", seen[0]["device"]).out,
    )


def partitions_known(host: Host, lun, devices=None):
    """Return the numbers of the partitions that this node's kernel has a device file for, without reading the disk.

    lun
        One of ``paths()``.
    devices
        What ``nodes`` has just returned, where several LUNs are looked at; read by default.
    """
    known = block_devices.partitions_of(devices or nodes(host), lun)
    return sorted(number for number, node in known.items() if Path(node.path).exists())


def report(host: Host):
    """Return LVM's volume groups with LVs and PVs, also those of other hosts, and this host's system ID.

    ``{installed, system_id, vgs: [{name, uuid, system_id, size, free, extent_size, missing, autoactivation,
    exported, pvs, lvs}], orphans}``, sizes in bytes; ``installed`` is False (and all empty) without lvm2.
    """
    with naming_version(host.run_all):
        if host.find("lvm") is None:
            return dict(lvm_report.NOTHING)
        system_id = lvm_report.parse_system_id(_lvm(host, "lvm", "systemid").out)
        text = _lvm(
            host, "lvm", "fullreport", "--foreign", "--reportformat", "json", "--units", "b", "--nosuffix"
        ).out
        return lvm_report.parse_report(text, system_id)


def volume(host: Host, vg, lv):
    """Return the state of a logical volume on this node.

    ``{vg, lv, vg_uuid, exists, size (bytes), system_id, local, active, device, mounted_at, fs}``: ``local`` is whether the group
    belongs to this node, ``fs`` is ``{type, uuid, label}`` or None, read without activating the volume.

    vg, lv
        The volume group and the logical volume.
    """
    with naming_version(host.run_all):
        return _settled(host, lambda known: _volume(host, vg, lv, known))


def _volume(host: Host, vg, lv, devices):
    known = report(host)
    group, have = lvm_report.find_vg(known, vg), lvm_report.find_lv(known, vg, lv)
    node = next((one for one in devices.values() if one.dm_name == lvm_report.dm_name(vg, lv)), None)
    system_id = group["system_id"] if group else ""
    return {
        "vg": vg,
        "lv": lv,
        "vg_uuid": group["uuid"] if group else None,
        "exists": have is not None,
        "size": have["size"] if have else 0,
        "system_id": system_id,
        "local": bool(system_id) and system_id == known["system_id"],
        "active": node is not None,
        "device": f"/dev/{vg}/{lv}",
        "mounted_at": block_devices.used_by([node], _mounts(), ()) if node else [],
        "fs": _filesystem(host, group, have, node) if have else None,
    }


def _filesystem(host: Host, group, lv, node):
    if node:
        return lun_content.filesystem(host.run_all, node.path, 0, lv["size"])
    place = lv["begins"]
    if place is None:
        raise Unreadable("lvm fullreport", f"it does not say where {group['name']}/{lv['name']} begins")
    pv = next(one for one in group["pvs"] if one["name"] == place["pv"])
    host.run("blockdev", "--flushbufs", pv["name"])
    # A volume that has grown goes on elsewhere: on another LUN, or behind another volume.
    here = min(lv["size"], place["extents"] * group["extent_size"])
    return lun_content.filesystem(
        host.run_all, pv["name"], pv["pe_start"] + place["extent"] * group["extent_size"], here
    )


def occupant(host: Host, mount_point):
    """Return the device number of what is mounted at a directory, ``""`` for nothing.

    mount_point
        The directory.
    """
    return next((dev for dev, points in _mounts().items() if mount_point in points), "")


def managed_by_cluster(host: Host, vg, mount_point):
    """Return whether Pacemaker's configuration on this node owns the volume group or the mount point.

    Reads the CIB's file, so the answer is the same whether Pacemaker runs or not.

    vg, mount_point
        What could be in a resource's parameters.
    """
    cib = files.read(_CIB_FILE)
    return cib is not None and resources.owns_volume(cib, vg, mount_point)


def vgs_in_use(host: Host):
    """Return the volume groups that mounted filesystems and swap of this node lie on: ``{vg: [volume, ...]}``."""
    return lvm_config.vgs_in_use(nodes(host), _mounts(), _swaps())


def unfit(host: Host, document: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return why the storage would keep this node from running the database if the other one were lost now.

    document
        The merged settings, as ``hadb.document`` returns them.

    ``[{"found": ..., "remedy": ..., "warning": True}]``; with ``warning`` the node could run it all the same. Nothing: all
    LUNs and paths are there, the volume group can be activated, and there is free space.
    """
    return fresh.findings(host.run_all, document, only=storage)


def readiness(host: Host, document: Mapping[str, Any]) -> dict[str, Any]:
    """Return what a failover needs of this node's storage.

    document
        As for ``unfit``.

    ``{"luns": {wwid: {"paths": {"sda": "running"}, "multipath": name or None}}, "volume": {"exists", "missing", "system_id",
    "hidden"} or None, "mount_point": {"foreign", "link", "entries"}, "space": [{"path", "space", "inodes"}], "errors": 0}``.

    - ``luns``: a LUN that is not seen is missing; a path that is not ``running`` is dead.
    - ``volume``: None until Pacemaker owns the volume, and while a LUN has no living path. ``missing`` counts physical
      volumes, ``hidden`` says what in the site's lvm.conf hides a group that does not exist for LVM.
    - ``mount_point``: ``foreign`` is a device mounted there that is not the volume, ``link`` where a symbolic link leads.
    - ``space``: percent in use of ``/``, ``/var`` and the volume where it is mounted.
    - ``type``: of the volume's filesystem, where it is mounted.
    - ``errors``: how many the volume's mounted ext4 has recorded.
    """
    return storage.readiness(fresh.node(host.run_all, document))
