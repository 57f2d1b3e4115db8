"""What keeps the volume group open and outlasts a stop (``effects/eviction.py``). Reads /proc and /sys only."""

from __future__ import annotations

import errno
import re
import shlex
from collections.abc import Iterator
from pathlib import Path

from hadb_core import mounts
from hadb_core.checks.node import Node
from hadb_core.effects import block
from hadb_core.findings import Finding, finding

SWAPS = Path("/proc/swaps")
# The exports that clients have used: only those hold their filesystem.
EXPORTS = Path("/proc/fs/nfs/exports")
TARGETS = Path("/sys/kernel/config/target/core")
_LAYERS = re.compile(r"(?:lowerdir\+?|upperdir|datadir\+)=(.*)")


def held(node: Node) -> Iterator[Finding]:
    """Nothing in the kernel would keep a stop from closing the volume group."""
    group = node.volume.partition("/")[0]
    volumes = _volumes(group)
    if not volumes:
        return
    table = mounts.parse(_read(Path(mounts.FILE)))
    numbers = {_read(volume / "dev") for volume in volumes}
    nodes = {f"/dev/{volume.name}" for volume in volumes}
    nodes |= {f"/dev/mapper/{_read(volume / 'dm/name')}" for volume in volumes}

    def is_ours(path: str) -> bool:
        above = [one for one in table if f"{path}/".startswith(f"{one.point.rstrip('/')}/")]
        mount = max(reversed(above), key=lambda one: len(one.point), default=None)
        return path in nodes or path.startswith(f"/dev/{group}/") or bool(mount and mount.dev in numbers)

    holders = [
        *_stacked(volumes),
        *((what, command) for path, what, command in _users(table) if is_ours(path)),
    ]
    for what, command in dict.fromkeys(holders):
        yield finding(
            "volume-held",
            f"{what} keeps volume group {group} open, so a stop would fail and the node would be fenced",
            f"release it with `{shlex.join(command)}`" if command else "stop that device",
        )


def _volumes(group: str) -> list[Path]:
    """Return the group's devices in /sys. LVM doubles the hyphens within names."""
    name = re.compile(re.escape(group.replace("-", "--")) + "-[^-]")
    devices = sorted(block.BLOCK.glob("dm-*"))
    return [
        one for one in devices if name.match(_read(one / "dm/name")) and _read(one / "dm/uuid")[:4] == "LVM-"
    ]


def _stacked(volumes: list[Path]) -> Iterator[tuple[str, tuple[str, ...]]]:
    """Yield the devices on top of the volumes, with the command for each. LVM closes its own, such as snapshots."""
    own = {volume.name for volume in volumes}
    for volume in volumes:
        for holder in sorted({one.name for one in volume.glob("holders/*")} - own):
            below = _read(volume / "dm/name")
            if name := _read(block.BLOCK / holder / "dm/name"):
                yield f"the device {name} on {below}", ("dmsetup", "remove", name)
            elif holder.startswith("md"):
                yield f"the array {holder} on {below}", ("mdadm", "--stop", f"/dev/{holder}")
            else:
                yield f"the device {holder} on {below}", ()


def _users(table: list[mounts.Mount]) -> Iterator[tuple[str, str, tuple[str, ...]]]:
    """Yield each path that the kernel itself has open, with its user and the command that releases it."""
    for loop in sorted(block.BLOCK.glob("loop*")):
        if path := _read(loop / "loop/backing_file"):
            yield path, f"the loop device {loop.name} on {path}", ("losetup", "--detach", f"/dev/{loop.name}")
    for line in _read(SWAPS).split("\n")[1:]:
        path = mounts.unescaped(line.split()[0])
        yield path, f"swap on {path}", ("swapoff", path)
    for escaped, client in re.findall(r"(?m)^(/\S*)\t([^(\n]*)\(", _read(EXPORTS)):
        path = mounts.unescaped(escaped)
        yield path, f"the NFS export of {path}", ("exportfs", "-u", f"{client}:{path}")
    for store in sorted(TARGETS.glob("*_*/*/udev_path")):
        if path := _read(store):
            kind, name = store.parts[-3].rpartition("_")[0].replace("iblock", "block"), store.parts[-2]
            yield (
                path,
                f"the SCSI target {name} on {path}",
                ("targetcli", f"/backstores/{kind}", "delete", name),
            )
    for mount in (one for one in table if one.type == "overlay"):
        for layers in filter(None, map(_LAYERS.fullmatch, mount.options)):
            for path in filter(None, mounts.unescaped(layers[1]).split(":")):
                yield path, f"the overlay at {mount.point}", ("umount", mount.point)


def _read(path: Path) -> str:
    """Return a file of the kernel; ``""`` if its device or module is not there, or is just going away."""
    try:
        return path.read_bytes().decode(errors="replace").strip()
    except OSError as error:
        if error.errno not in (errno.ENOENT, errno.ENOTDIR, errno.ENODEV, errno.ENXIO):
            raise
        return ""
