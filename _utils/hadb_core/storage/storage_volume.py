"""The logical volume on this node: its filesystem, and mounting it by hand before Pacemaker owns it."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TypedDict

from hadb_core.errors import Refused
from hadb_core.plan import Plan, Step
from hadb_core.storage.lvm_report import FoundFilesystem


class Volume(TypedDict):
    """A logical volume on one node. ``system_id`` is the host that owns its group, ``local`` whether that is this one."""

    vg: str
    lv: str
    vg_uuid: str | None
    exists: bool
    size: int
    system_id: str
    local: bool
    active: bool
    device: str
    mounted_at: list[str]
    fs: FoundFilesystem | None


class MountPoint(TypedDict):
    """``entries`` are the files that a mount would hide; ``resolved`` is the path without symbolic links."""

    exists: bool
    mounted: bool
    resolved: str
    entries: list[str]


MKFS = {"ext4": ("mkfs.ext4", "-q", "-e", "remount-ro"), "xfs": ("mkfs.xfs", "-q")}
"""How each filesystem that hadb offers is made."""

PACKAGE_DATADIR = "/var/lib/mysql"
"""Where the server's package makes an instance of its own on each node."""
_SYSTEM_SCHEMAS = {"mysql", "performance_schema", "sys", "test", "lost+found", "#innodb_redo", "#innodb_temp"}

CLUSTER_REMARK = "Pacemaker owns the volume, so nothing is done"


def hidden(path: str, entries: Mapping[str, bool]) -> list[str]:
    """Return what a mount would hide and somebody may miss: not the package's own instance, while that has no database.

    entries
        Each name in the directory, and whether it is a directory itself.
    """
    if path == PACKAGE_DATADIR and ("ibdata1" in entries or all(name.endswith(".flag") for name in entries)):
        return sorted(name for name, is_directory in entries.items() if is_directory and name not in _SYSTEM_SCHEMAS)
    return sorted(entries)


def plan_mount_point(path: str, found: MountPoint) -> Plan:
    """Return what makes the mount point; refuse one that hides files."""
    if found["resolved"] != path:
        raise Refused(f"{path} leads to {found['resolved']} by a symbolic link, so the cluster cannot mount the volume there",
                      f"make {path} a directory of its own, or set hadb:storage:filesystem:mount_point to {found['resolved']}")
    if found["entries"]:
        raise Refused(
            f"{path} is not mounted and not empty: {', '.join(found['entries'][:5])}",
            "move these files away: they are on the local disk, and the volume would hide them",
        )
    if found["exists"]:
        return Plan()
    return Plan((Step("make_directory", f"directory {path}", None, "present", {"path": path}),))


def plan_format(volume: Volume, fstype: str) -> Plan:
    """Return what makes the filesystem; anything else that is on the volume is refused."""
    if fstype not in MKFS:
        raise Refused(f"hadb:storage:filesystem:type: unknown type {fstype!r}", f"choose one of {', '.join(MKFS)}")
    name = f"{volume['vg']}/{volume['lv']}"
    if volume["fs"]:
        if volume["fs"]["type"] == fstype:
            return Plan()
        raise Refused(
            f"{name} holds {volume['fs']['type']} (uuid {volume['fs']['uuid']}), hadb:storage:filesystem:type wants "
            f"{fstype}",
            "set hadb:storage:filesystem:type to what is there; hadb never erases anything",
        )
    if volume["exists"]:
        _mine(volume)
    return Plan((Step("mkfs", f"filesystem on {name}", None, fstype,
                      {"vg": volume["vg"], "lv": volume["lv"], "fstype": fstype}),))


def plan_mount(volume: Volume, mount_point: str, fstype: str, options: str, *, occupant: str, managed: bool) -> Plan:
    """Return what mounts the volume on this node.

    occupant
        What is mounted at ``mount_point`` now, ``""`` for nothing.
    managed
        Pacemaker owns the volume: nothing is planned.
    """
    if managed:
        return Plan(remarks=(CLUSTER_REMARK,))
    if mount_point in volume["mounted_at"]:
        return Plan()
    if volume["mounted_at"]:
        raise Refused(f"{volume['device']} is mounted at {', '.join(volume['mounted_at'])}",
                      f"unmount it; hadb mounts it at {mount_point}")
    if occupant:
        raise Refused(f"{occupant} is mounted at {mount_point}", "unmount it, or change hadb:storage:filesystem")
    if volume["exists"]:
        _mine(volume)
    return Plan((Step("mount", f"mount {mount_point}", None, f"{volume['device']} ({fstype}, {options})",
                      {"vg": volume["vg"], "lv": volume["lv"], "mount_point": mount_point, "fstype": fstype,
                       "options": options}),))


def plan_release(volume: Volume, mount_point: str, *, managed: bool, expect_mounted: bool) -> Plan:
    """Return what unmounts and deactivates the volume, so that only Pacemaker brings it back.

    expect_mounted
        Plan as if it were mounted: the same run mounts it earlier, and a test run did not.
    """
    if managed:
        return Plan(remarks=(CLUSTER_REMARK,))
    elsewhere = [point for point in volume["mounted_at"] if point != mount_point]
    if elsewhere:
        raise Refused(f"{volume['device']} is mounted at {', '.join(elsewhere)}", "unmount it by hand")
    steps = []
    names = {"vg": volume["vg"], "lv": volume["lv"]}
    if volume["mounted_at"] or expect_mounted:
        steps.append(Step("umount", f"mount {mount_point}", volume["device"], None,
                          {**names, "mount_point": mount_point}))
    if volume["active"] or expect_mounted:
        steps.append(Step("deactivate", f"lv {volume['vg']}/{volume['lv']}", "active", "inactive", names))
    return Plan(tuple(steps))


def _mine(volume: Volume) -> None:
    if not volume["local"]:
        raise Refused(
            f"volume group {volume['vg']} belongs to {volume['system_id'] or 'nobody'}, not to this node",
            f"run this on {volume['system_id'] or 'the node that owns it'}",
        )
