"""This node's block devices, and its paths to LUNs. Nothing here reads from a LUN, so it answers when they do not."""

from __future__ import annotations

import contextlib
import errno
import re
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from hadb_core import files
from hadb_core.errors import Unreadable
from hadb_core.process import RunAll, run
from hadb_core.storage import block_devices, lvm_report, lvm_site, storage_ready

BLOCK, DEV = Path("/sys/class/block"), Path("/dev")
_TIMEOUT = 10  # s
# Under NVMe's own multipath the disk nvme0n1 has the hidden paths nvme0c0n1, nvme0c1n1, ..., one for each controller
# (drivers/nvme/host/core.c).
_NVME_DISK, _NVME_PATH = re.compile(r"(nvme\d+)(n\d+)"), re.compile(r"(nvme\d+)c\d+(n\d+)")


def nodes() -> dict[str, block_devices.Node]:
    """Return all block devices by kernel name. One that goes away meanwhile is left out."""
    found = {}
    for entry in sorted(BLOCK.iterdir()):
        try:
            node = _node(entry)
        except OSError as error:
            # What sysfs answers while a device goes away.
            if error.errno not in (errno.ENOENT, errno.ENODEV, errno.EINVAL):
                raise
            continue
        if node:
            found[node.name] = node
    return found


def shapes(
    run_all: RunAll, known: Mapping[str, block_devices.Node], wwids: Any
) -> list[block_devices.LunNodes]:
    """Return the devices of these LUNs, or with ``None`` of all that could be on a SAN."""
    disks = block_devices.disks(known)
    # Not --export-db: it lists every terminal and NIC too, which takes 26 times as long. 1: a disk is gone.
    told = run(
        run_all, ["udevadm", "info", "--query=all", *(f"{BLOCK}/{name}" for name in disks)], answers=(0, 1)
    )
    udev = block_devices.parse_udev(told.out)
    if silent := [name for name in disks if name not in udev and (BLOCK / name).exists()]:
        raise Unreadable("udevadm", f"it does not report {', '.join(silent)}: {told.err}")
    return block_devices.group(known, udev, None if wwids is None else block_devices.listed(wwids))


def paths(run_all: RunAll, wwids: Sequence[str]) -> dict[str, Any]:
    """Return ``{wwid: {"paths": {"sda": the kernel's state}, "multipath": name or None}}`` of those that are seen."""
    # sysfs lists the paths of a map; only a LUN without one costs a question to udev.
    maps = {wwid: device(f"disk/by-id/dm-uuid-mpath-{wwid}") for wwid in wwids}
    seen: dict[str, tuple[list[str], str | None]] = {
        wwid: ([one.name for one in (entry / "slaves").iterdir()], files.stripped(entry / "dm/name"))
        for wwid, entry in maps.items()
        if entry
    }
    if others := [wwid for wwid in wwids if wwid not in seen]:
        for lun in shapes(run_all, nodes(), others):
            names = [name for disk in lun.paths for name in _paths_of(disk.name)]
            seen[lun.wwid] = names, lun.map.dm_name if lun.map else None
    return {
        wwid: {"paths": {name: _state(name) for name in sorted(names)}, "multipath": map_name}
        for wwid, (names, map_name) in seen.items()
    }


def with_dead_paths(run_all: RunAll, luns: Mapping[str, Any]) -> dict[str, Any]:
    """Return the result of :func:`paths` with the paths that multipathd has given up: it notices first."""
    if not any(lun["multipath"] for lun in luns.values()):
        return dict(luns)
    argv = ["multipathd", "show", "paths", "raw", "format", "%d %T"]
    dead = storage_ready.dead_paths(run(run_all, argv, timeout=_TIMEOUT).out)
    return {
        wwid: {**lun, "paths": {name: dead.get(name, state) for name, state in lun["paths"].items()}}
        for wwid, lun in luns.items()
    }


def lvm_lists(run_all: RunAll, path: str = "/etc/lvm/lvm.conf") -> dict[str, list[str]]:
    """Return the filters in the site's own ``lvm.conf``, without hadb's ``lvmlocal.conf``."""
    with tempfile.TemporaryDirectory(prefix="hadb-lvm-") as directory:
        Path(directory, "lvm.conf").write_text(files.read(path) or "", encoding="utf-8")
        said = run(run_all, ["lvmconfig"], env={**lvm_report.ENV, "LVM_SYSTEM_DIR": directory}).out
    return lvm_site.parse(said)


def is_lvm_able(run_all: RunAll) -> bool:
    """Return whether LVM can keep a volume group inactive at boot, and knows devices files. Both came with 2.03.12."""
    said = run(run_all, ["lvm", "vgcreate", "--longhelp"], env=lvm_report.ENV).out
    return "--setautoactivation" in said and "--devicesfile" in said


def device(link: str) -> Path | None:
    """Return the directory in sysfs of the device that a link below ``/dev`` leads to, if it exists."""
    return BLOCK / (DEV / link).resolve().name if (DEV / link).exists() else None


def sector_size(disk: str) -> int:
    """Return the bytes of a disk's logical sector."""
    return int(files.text(BLOCK / disk / "queue/logical_block_size"))


def disk_of(path: str) -> str:
    """Return the disk through which a path is used: itself, unless it is a path of NVMe's own multipath."""
    return "".join(match.groups()) if (match := _NVME_PATH.fullmatch(path)) else path


def has_state(path: str) -> bool:
    """Return whether the kernel reports if this path works. :func:`paths` calls any other one running."""
    return (BLOCK / path / "device/state").exists()


def access_state(path: str) -> str:
    """Return what the array says of a path, such as ``active/optimized`` or ``standby``; ``""`` where it does not."""
    # SCSI has that file for every disk, and fails its read for one without a device handler.
    with contextlib.suppress(OSError):
        return files.stripped(BLOCK / path / "ana_state") or files.stripped(
            BLOCK / path / "device/access_state"
        )
    return ""


def is_pathless(whole: block_devices.Node, known: Mapping[str, block_devices.Node]) -> bool:
    """Return whether the kernel has removed or given up all paths of a multipath map."""
    below = (node.name for node in known.values() if whole.name in node.holders)
    return all(_state(name) in ("offline", "transport-offline") for name in below)


def _paths_of(disk: str) -> list[str]:
    match = _NVME_DISK.fullmatch(disk)
    hidden = [entry.name for entry in BLOCK.glob(f"{match[1]}c*{match[2]}")] if match else []
    return hidden or [disk]


def _state(disk: str) -> str:
    # Not "inaccessible", which is the passive side of an array.
    if disk.startswith("nvme") and files.stripped(BLOCK / disk / "ana_state") == "persistent-loss":
        return "persistent-loss"
    # Only SCSI disks have that file; NVMe has its controller's there.
    state = files.stripped(BLOCK / disk / "device/state")
    return "running" if state in ("", "live") else state


def _node(entry: Path) -> block_devices.Node | None:
    size, dev = files.stripped(entry / "size"), files.stripped(entry / "dev")
    if not (size and dev):
        return None
    # With hundreds of paths each file that is not asked for counts.
    mapped = entry.name.startswith("dm-")
    number = 0 if mapped else int(files.stripped(entry / "partition") or 0)
    holders = entry / "holders"
    return block_devices.Node(
        name=entry.name,
        dev=dev,
        size=int(size) * 512,
        partition=number,
        parent=entry.resolve().parent.name if number else "",
        holders=tuple(sorted(one.name for one in holders.iterdir())) if holders.is_dir() else (),
        dm_name=files.stripped(entry / "dm/name") if mapped else "",
        dm_uuid=files.stripped(entry / "dm/uuid") if mapped else "",
    )
