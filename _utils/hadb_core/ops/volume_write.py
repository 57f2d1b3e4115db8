"""From a blank LUN to a mounted filesystem. :mod:`.volume` reads, the plans in :mod:`hadb_core.storage` decide.

Every function that writes to a LUN names it by WWID, reads again what is on it right before, and raises
:class:`~hadb_core.errors.Refused` when that is not what the plan was made from. With ``multipath`` it also refuses
a LUN that has no map.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from hadb_core.effects import block
from hadb_core.effects.arrival import outstanding
from hadb_core.errors import Refused
from hadb_core.host import Host
from hadb_core.ops import volume
from hadb_core.ops.volume import run_lvm
from hadb_core.storage import block_devices, block_lun, lvm_report, storage_size, storage_volume
from hadb_core.storage.block_lun import Lun, Stage

# s until udev has made the device file of a new partition.
_NODE_TIMEOUT = 30
# s that udev's own rule gets before the kernel is told by hand; both at once would collide.
_NODE_PATIENCE = 2
# s for mkfs: discarding and writing the inode tables of many TiB takes longer than the 120 s of other commands.
_MKFS_TIMEOUT = 3600


class _Expected(NamedTuple):
    """The numbers of the partitions that the kernel should know of a LUN."""

    lun: Lun
    numbers: set[int]


def partition(host: Host, wwid: str | Sequence[str], vg: str, multipath: bool = True) -> None:
    """Write a GPT with one aligned partition, named after the volume group, to one blank LUN or several."""
    expected = []
    for one in block_devices.listed(wwid):
        # Each is read right before it is written to: the others take their time.
        (lun,) = _luns_at(host, one, vg, Stage.BLANK, Stage.LABELLED, multipath=multipath)
        label = () if lun["signatures"] else ("mklabel", "gpt")
        table = (*label, "mkpart", block_lun.partition_name(vg), "1MiB", "100%", "set", "1", "lvm", "on")
        host.run("parted", "--script", "--align", "optimal", lun["device"], *table)
        expected.append(_Expected(lun, {1}))
    _await_partitions(host, expected)


def reread_partitions(host: Host, wwid: str | Sequence[str]) -> None:
    """Tell this node's kernel about the partitions on LUNs, and wait for their device files. Writes to no LUN."""
    expected = [_Expected(lun, {part["number"] for part in lun["partitions"]}) for lun in _luns(host, wwid)]
    bare = [lun["wwid"] for lun, numbers in expected if not numbers]
    if bare:
        raise Refused(f"LUN {', '.join(bare)} has no partition", "run this again")
    unknown = _unknown_to_kernel(expected)
    for lun, _ in expected:
        if lun not in unknown and not all(part["device"] for part in lun["partitions"]):
            _tell_kernel(host, [lun])  # It has them as they were before somebody enlarged them.
    _await_partitions(host, expected)


def pvcreate(host: Host, wwid: str | Sequence[str], vg: str, multipath: bool = True) -> None:
    """Make the empty partition of one LUN or several a physical volume."""
    run_lvm(host, "pvcreate", *_partition_devices(host, wwid, vg, Stage.PARTITIONED, multipath))


def vgcreate(host: Host, vg: str, wwids: Sequence[str], multipath: bool = True) -> None:
    """Create a volume group that belongs to this node and is never activated at boot."""
    groups = volume.report(host)
    if lvm_report.find_vg(groups, vg):
        raise Refused(f"there is a volume group {vg} already", "run this again")
    if not groups["system_id"]:
        raise Refused(
            "this node has no system ID, so nothing would keep the other node from using the group",
            "apply hadb.storage.lvm first (global/system_id_source)",
        )
    devices = _partition_devices(host, wwids, vg, Stage.PV, multipath)
    run_lvm(host, "vgcreate", "--setautoactivation", "n", vg, *devices)


def vgextend(host: Host, vg: str, wwids: Sequence[str], multipath: bool = True) -> None:
    """Add the physical volumes of further LUNs to the volume group."""
    run_lvm(host, "vgextend", vg, *_partition_devices(host, wwids, vg, Stage.PV, multipath))


def no_autoactivation(host: Host, vg: str) -> None:
    """Keep the volumes of a group from being activated at boot (LVM 2.03.12 or newer)."""
    run_lvm(host, "vgchange", "--setautoactivation", "n", vg)


def lvcreate(host: Host, vg: str, lv: str, size: str | int) -> None:
    """Create an inactive logical volume without overwriting anything; give it up again where it is not blank."""
    untouched = ("--activate", "n", "--zero", "n", "--wipesignatures", "n")
    run_lvm(host, "lvcreate", *untouched, "--name", lv, *storage_size.lvcreate_size(size), vg)
    found = volume.volume(host, vg, lv)["fs"]
    if found:
        run_lvm(host, "lvremove", "--yes", f"{vg}/{lv}")
        raise Refused(
            f"the free space of volume group {vg} begins with {found['type']} (uuid {found['uuid']}), "
            "perhaps a removed volume",
            f"`vgcfgrestore --list {vg}` shows removed volumes; "
            "if nobody needs it, make and wipe a volume there by hand",
        )


def mkfs(host: Host, vg: str, lv: str, fstype: str) -> None:
    """Make a filesystem on a logical volume that holds nothing. An inactive one is active only meanwhile."""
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


def activate(host: Host, vg: str, lv: str) -> None:
    """Activate a volume. Refused unless its group belongs to this node."""
    current = volume.volume(host, vg, lv)
    if not current["local"]:
        raise Refused(
            f"volume group {vg} belongs to {current['system_id'] or 'nobody'}, not to this node", ""
        )
    run_lvm(host, "lvchange", "--activate", "y", f"{vg}/{lv}")


def deactivate(host: Host, vg: str, lv: str) -> None:
    """Deactivate a volume."""
    # udev looks into a volume that was just closed. lvchange itself retries for 5 s, so a timeout (1) is no failure.
    host.run("udevadm", "settle", "--timeout", str(_NODE_TIMEOUT), answers=(0, 1))
    run_lvm(host, "lvchange", "--activate", "n", f"{vg}/{lv}")


def mount(host: Host, vg: str, lv: str, mount_point: str, fstype: str, options: str) -> None:
    """Activate and mount a volume that Pacemaker does not own; a missing mount point is made."""
    _refuse_if_managed(vg, mount_point)
    activate(host, vg, lv)
    Path(mount_point).mkdir(parents=True, exist_ok=True)
    host.run("mount", "--types", fstype, "--options", options or "defaults", f"/dev/{vg}/{lv}", mount_point)


def umount(host: Host, vg: str, lv: str, mount_point: str) -> None:
    """Unmount a volume that Pacemaker does not own, if it is mounted there."""
    _refuse_if_managed(vg, mount_point)
    if mount_point in volume.volume(host, vg, lv)["mounted_at"]:
        host.run("umount", mount_point)


def _refuse_if_managed(vg: str, mount_point: str) -> None:
    if volume.managed_by_cluster(vg, mount_point):
        raise Refused(
            f"Pacemaker owns volume group {vg} and mount point {mount_point}",
            "`crm resource stop db` stops and unmounts it",
        )


def _luns(host: Host, wwids: str | Sequence[str]) -> list[Lun]:
    """Return LUNs as they are right now; refuse when this node does not see one of them."""
    wanted = block_devices.listed(wwids)
    found = {lun["wwid"]: lun for lun in volume.luns(host, wanted)}
    unseen = [one for one in wanted if one not in found]
    if unseen:
        raise Refused(
            f"this node does not see LUN {', '.join(unseen)}", "check zoning or the iSCSI login of this node"
        )
    return [found[one] for one in wanted]


def _luns_at(host: Host, wwids: str | Sequence[str], vg: str, *stages: Stage, multipath: bool) -> list[Lun]:
    """Return LUNs as they are right now, when each is at one of the stages; refuse otherwise."""
    luns = _luns(host, wwids)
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


def _partition_devices(
    host: Host, wwids: str | Sequence[str], vg: str, stage: Stage, multipath: bool
) -> list[str]:
    """Return the device file of each LUN's partition, when all are at that stage; refuse otherwise."""
    luns = _luns_at(host, wwids, vg, stage, multipath=multipath)
    unknown = [lun["wwid"] for lun in luns if not lun["partitions"][0]["device"]]
    if unknown:
        reread_partitions(host, unknown)
        luns = _luns_at(host, wwids, vg, stage, multipath=multipath)
    return [lun["partitions"][0]["device"] for lun in luns]


def _unknown_to_kernel(expected: Sequence[_Expected]) -> list[Lun]:
    """Return the LUNs that lack the device file of a partition, without reading from them."""
    devices = block.nodes()

    def numbers_with_file(lun: Lun) -> set[int]:
        partitions = block_devices.partitions_of(devices, lun)
        return {number for number, device in partitions.items() if Path(device.path).exists()}

    return [lun for lun, numbers in expected if not numbers <= numbers_with_file(lun)]


def _await_partitions(host: Host, expected: Sequence[_Expected]) -> None:
    # The device files are waited for, not `udevadm settle`: that waits for every event of the machine, also of
    # multipath checking other paths, and fails when they never cease.
    unknown = outstanding(
        lambda: _unknown_to_kernel(expected),
        patience=_NODE_PATIENCE,
        timeout=_NODE_TIMEOUT,
        nudge=lambda luns: _tell_kernel(host, luns),
    )
    if unknown:
        raise Refused(
            f"the kernel does not know the partitions of LUN {', '.join(lun['wwid'] for lun in unknown)} "
            f"after {_NODE_TIMEOUT} s",
            "`dmesg` shows why",
        )


def _tell_kernel(host: Host, luns: Sequence[Lun]) -> None:
    for lun in luns:
        if lun["multipath"]:
            # As Debian's 60-kpartx.rules does it, so that the names are the same as after a reboot.
            host.run("kpartx", "-u", "-n", "-p", "-part", lun["device"])
        else:
            host.run("partx", "--update", lun["device"])
