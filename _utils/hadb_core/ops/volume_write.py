"""All that hadb ever writes to a LUN or does to a volume; ``halvm`` reads, the states of ``halvm`` decide.

Every function that writes to a LUN names it by WWID, reads again what is on it right before, and raises
:class:`~hadb_core.errors.Refused` when that is not what the plan was made from.
"""

from __future__ import annotations

from pathlib import Path

from hadb_core.effects.arrival import outstanding
from hadb_core.errors import Refused
from hadb_core.host import Host
from hadb_core.ops import volume
from hadb_core.storage import block_devices, block_lun, lvm_report, storage_size, storage_volume
from hadb_core.storage.block_lun import Stage

# s until udev has made the device file of a new partition.
_NODE_TIMEOUT = 30
# s that udev's own rule gets before the kernel is told by hand; both at once would collide.
_NODE_PATIENCE = 2
# s for mkfs: discarding and writing the inode tables of many TiB takes longer than the 120 s of other commands.
_MKFS_TIMEOUT = 3600


def _lvm(host: Host, *argv):
    return host.run(*argv, env=lvm_report.ENV)


def _luns(host: Host, wwid):
    """Return LUNs as they are right now; refuse when this node does not see one of them."""
    wanted = block_devices.listed(wwid)
    found = {lun["wwid"]: lun for lun in volume.luns(host, wanted)}
    unseen = [one for one in wanted if one not in found]
    if unseen:
        raise Refused(
            f"this node does not see LUN {', '.join(unseen)}", "check zoning or the iSCSI login of this node"
        )
    return [found[one] for one in wanted]


def _at(host: Host, wwid, vg, *stages, multipath=True):
    """Return LUNs as they are right now, when each is at one of the stages; refuse otherwise."""
    luns = _luns(host, wwid)
    for lun in luns:
        if multipath and not lun["multipath"]:
            raise Refused(
                f"LUN {lun['wwid']} has no multipath map, only {', '.join(lun['paths'])}",
                "check `multipath -v3 -d`, or set hadb:storage:multipath:manage to false for a single path",
            )
        reached = block_lun.stage(lun, vg)
        if reached not in stages:
            raise Refused(
                f"{lun['device']} (WWID {lun['wwid']}) has changed: it is {reached.name} now",
                "run this again",
            )
    return luns


def _partition_devices(host: Host, wwid, vg, *stages, multipath=True):
    luns = _at(host, wwid, vg, *stages, multipath=multipath)
    unknown = [lun["wwid"] for lun in luns if not lun["partitions"][0]["device"]]
    if unknown:
        reread_partitions(host, unknown)
        luns = _at(host, wwid, vg, *stages, multipath=multipath)
    return [lun["partitions"][0]["device"] for lun in luns]


def partition(host: Host, wwid, vg, multipath=True):
    """Write a GPT with one aligned partition for LVM to a blank LUN. Refuses when anything is on it.

    wwid
        The LUN, or a list of several.
    vg
        The volume group it is for; the partition is named after it.
    multipath
        Refuse while the LUN has no multipath map.
    """
    luns = []
    for one in block_devices.listed(wwid):
        # Each right before it is written to: the others take their time.
        luns += _at(host, one, vg, Stage.BLANK, Stage.LABELLED, multipath=multipath)
        lun = luns[-1]
        label = [] if lun["signatures"] else ["mklabel", "gpt"]
        host.run(
            "parted",
            "--script",
            "--align",
            "optimal",
            lun["device"],
            *label,
            "mkpart",
            block_lun.partition_name(vg),
            "1MiB",
            "100%",
            "set",
            "1",
            "lvm",
            "on",
        )
    _await_partitions(host, [(lun, {1}) for lun in luns])


def reread_partitions(host: Host, wwid):
    """Tell this node's kernel about the partitions that are on a LUN; changes nothing on it.

    wwid
        The LUN, or a list of several. ``Refused`` when its partitions have no device files 30 s later.
    """
    wanted = [(lun, {part["number"] for part in lun["partitions"]}) for lun in _luns(host, wwid)]
    bare = [lun["wwid"] for lun, numbers in wanted if not numbers]
    if bare:
        raise Refused(f"LUN {', '.join(bare)} has no partition", "run this again")
    unknown = [lun for lun, _ in _unknown(host, wanted)]
    for lun, _ in wanted:
        if lun not in unknown and not all(part["device"] for part in lun["partitions"]):
            _tell_kernel(host, lun)  # It has them as they were before somebody enlarged them.
    _await_partitions(host, wanted)


def _unknown(host: Host, wanted):
    """Return of LUNs and the numbers of their partitions those of which the kernel has not all."""
    devices = volume.nodes(host)
    return [
        (lun, numbers)
        for lun, numbers in wanted
        if not numbers <= set(volume.partitions_known(host, lun, devices))
    ]


def _await_partitions(host: Host, wanted):
    # The device files that are waited for, not `udevadm settle`: that waits for every event of the machine, also of
    # multipath checking other paths, and fails when they never cease.
    left = outstanding(
        lambda: _unknown(host, wanted),
        patience=_NODE_PATIENCE,
        timeout=_NODE_TIMEOUT,
        nudge=lambda unknown: [_tell_kernel(host, lun) for lun, _ in unknown],
    )
    if left:
        raise Refused(
            f"the kernel does not know the partitions of LUN {', '.join(lun['wwid'] for lun, _ in left)} "
            f"after {_NODE_TIMEOUT} s",
            "`dmesg` shows why",
        )


def _tell_kernel(host: Host, lun):
    if lun["multipath"]:
        # As Debian's 60-kpartx.rules does it, so that the names are the same as after a reboot.
        host.run("kpartx", "-u", "-n", "-p", "-part", lun["device"])
    else:
        host.run("partx", "--update", lun["device"])


def pvcreate(host: Host, wwid, vg, multipath=True):
    """Make the partition of a LUN a physical volume. Refuses when anything is on the partition.

    wwid, vg, multipath
        As in :func:`partition`.
    """
    _lvm(host, "pvcreate", *_partition_devices(host, wwid, vg, Stage.PARTITIONED, multipath=multipath))


def vgcreate(host: Host, vg, wwids, multipath=True):
    """Create a volume group that belongs to this node on the physical volumes of LUNs, never activated at boot.

    vg
        The new group's name.
    wwids
        The LUNs.
    multipath
        As in :func:`partition`.
    """
    known = volume.report(host)
    if lvm_report.find_vg(known, vg):
        raise Refused(f"there is a volume group {vg} already", "run this again")
    if not known["system_id"]:
        raise Refused(
            "this node has no system ID, so nothing would keep the other node from using the group",
            "apply hadb.storage.lvm first (global/system_id_source)",
        )
    devices = _partition_devices(host, wwids, vg, Stage.PV, multipath=multipath)
    _lvm(host, "vgcreate", "--setautoactivation", "n", vg, *devices)


def vgextend(host: Host, vg, wwids, multipath=True):
    """Add the physical volumes of further LUNs to the volume group.

    vg, wwids, multipath
        As in :func:`vgcreate`.
    """
    _lvm(host, "vgextend", vg, *_partition_devices(host, wwids, vg, Stage.PV, multipath=multipath))


def no_autoactivation(host: Host, vg):
    """Keep the volumes of a group from being activated at boot (LVM 2.03.12 or newer).

    vg
        The group.
    """
    _lvm(host, "vgchange", "--setautoactivation", "n", vg)


def lvcreate(host: Host, vg, lv, size):
    """Create a logical volume and leave it inactive. What was in the group's free space is not overwritten: when
    something is found there, the volume is given up again and Refused raised.

    vg, lv
        The group, and the new volume's name.
    size
        ``100%FREE``, ``800G``, ``16T`` or bytes.
    """
    _lvm(
        host,
        "lvcreate",
        "--activate",
        "n",
        "--zero",
        "n",
        "--wipesignatures",
        "n",
        "--name",
        lv,
        *storage_size.lvcreate_size(size),
        vg,
    )
    found = volume.volume(host, vg, lv)["fs"]
    if found:
        _lvm(host, "lvremove", "--yes", f"{vg}/{lv}")
        raise Refused(
            f"the free space of volume group {vg} begins with {found['type']} (uuid {found['uuid']}), perhaps a removed volume",
            f"`vgcfgrestore --list {vg}` shows removed volumes; if nobody needs it, make and wipe a volume there by hand",
        )


def mkfs(host: Host, vg, lv, fstype):
    """Make a filesystem on a logical volume that holds nothing; it is active only meanwhile.

    vg, lv
        The volume.
    fstype
        ``ext4`` or ``xfs``.
    """
    before = volume.volume(host, vg, lv)
    plan = storage_volume.plan_format(before, fstype)
    if not plan or not before["exists"]:
        raise Refused(f"{vg}/{lv} cannot be formatted: {before}", "run this again")
    activate(host, vg, lv)
    try:
        if volume.volume(host, vg, lv)["fs"]:
            raise Refused(f"{vg}/{lv} is not blank any more", "run this again")
        host.run(*storage_volume.MKFS[fstype], before["device"], timeout=_MKFS_TIMEOUT)
    finally:
        if not before["active"]:
            deactivate(host, vg, lv)


def activate(host: Host, vg, lv):
    """Activate a volume of a group that belongs to this node. Refuses when the group belongs to another one.

    vg, lv
        The volume.
    """
    have = volume.volume(host, vg, lv)
    if not have["local"]:
        raise Refused(f"volume group {vg} belongs to {have['system_id'] or 'nobody'}, not to this node", "")
    _lvm(host, "lvchange", "--activate", "y", f"{vg}/{lv}")


def deactivate(host: Host, vg, lv):
    """Deactivate a volume.

    vg, lv
        The volume.
    """
    # udev looks into a volume that was just closed; lvchange itself retries for 5 s, so a timeout here (1) is no failure.
    host.run("udevadm", "settle", "--timeout", str(_NODE_TIMEOUT), answers=(0, 1))
    _lvm(host, "lvchange", "--activate", "n", f"{vg}/{lv}")


def mount(host: Host, vg, lv, mount_point, fstype, options):
    """Activate a volume of this node and mount it; the mount point is made when it is missing.

    Refuses when Pacemaker is configured to own it.

    vg, lv
        The volume.
    mount_point
        The directory.
    fstype, options
        ``ext4`` or ``xfs``, and mount options separated by commas; ``""`` for the defaults.
    """
    _not_managed(host, vg, mount_point)
    activate(host, vg, lv)
    Path(mount_point).mkdir(parents=True, exist_ok=True)
    host.run("mount", "--types", fstype, "--options", options or "defaults", f"/dev/{vg}/{lv}", mount_point)


def umount(host: Host, vg, lv, mount_point):
    """Unmount a volume. Refuses when Pacemaker is configured to own it.

    vg, lv, mount_point
        The volume and where it is mounted; nothing happens when it is not.
    """
    _not_managed(host, vg, mount_point)
    if mount_point in volume.volume(host, vg, lv)["mounted_at"]:
        host.run("umount", mount_point)


def _not_managed(host: Host, vg, mount_point):
    if volume.managed_by_cluster(host, vg, mount_point):
        raise Refused(
            f"Pacemaker owns volume group {vg} and mount point {mount_point}",
            "`crm resource stop db` stops and unmounts it",
        )
