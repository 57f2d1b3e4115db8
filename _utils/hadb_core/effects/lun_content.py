"""What is on LUNs, read from the devices themselves. Changes nothing.

Of programs that take several devices one is started for all: a site can have dozens of LUNs.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from pathlib import Path

from hadb_core.effects import block
from hadb_core.errors import HadbError, Refused, Unreadable, reason
from hadb_core.process import RunAll, run
from hadb_core.storage import block_devices, block_lun, lvm_report
from hadb_core.storage.block_devices import LunNodes, Node
from hadb_core.storage.block_lun import LunContent, LunUsage, Partition, Signature

# Bytes: signatures lie within the first 128 KiB (btrfs: 64 KiB, UFS: 256 KiB; libblkid superblocks/*.c).
_SIGNATURES = 2**20


def read(
    run_all: RunAll,
    shapes: Sequence[LunNodes],
    known: Mapping[str, Node],
    mounts: Mapping[str, list[str]],
    swaps: Collection[str],
) -> list[tuple[LunNodes, LunContent]]:
    """Return each LUN with ``{devs, signatures, partitions, holders, mounts, pv: None}``, as ``halvm.luns`` tells them.

    known, mounts, swaps
        All block devices, and the device numbers of what is mounted and swapped to.
    """
    shapes = [_through_working_path(shape) for shape in shapes]
    usage = {shape.wwid: _usage(shape, known, mounts, swaps) for shape in shapes}
    # The other node may have written; drop what this kernel remembers of the devices.
    if stale := [file for shape in shapes if not usage[shape.wwid]["mounts"] for file in _files(shape)]:
        run(run_all, ["blockdev", "--flushbufs", *stale])
    whole = _signatures(run_all, [shape.head for shape in shapes])
    tables = {shape.wwid: _table(run_all, shape, whole[shape.head.name]) for shape in shapes}
    inside = _signatures(
        run_all,
        [
            node
            for shape in shapes
            for part in tables[shape.wwid]
            if (node := shape.partitions.get(part["number"]))
        ],
    )
    return [
        (
            shape,
            {
                **usage[shape.wwid],
                "signatures": whole[shape.head.name] + _inside(run_all, shape, tables[shape.wwid], inside),
                "partitions": tables[shape.wwid],
                "pv": None,
            },
        )
        for shape in shapes
    ]


def survey(
    run_all: RunAll,
    shapes: Sequence[LunNodes],
    known: Mapping[str, Node],
    mounts: Mapping[str, list[str]],
    swaps: Collection[str],
) -> list[tuple[LunNodes, LunContent]]:
    """Return what :func:`read` does, but a LUN that cannot be read has an ``error`` instead of failing the others."""

    def unread(shape: LunNodes, why: str) -> tuple[LunNodes, LunContent]:
        # With a signature, no caller can take it for blank.
        signature = Signature(type="unreadable", offset=0, device=shape.head.path, uuid="", label="")
        usage = _usage(shape, known, mounts, swaps)
        return shape, {**usage, "signatures": [signature], "partitions": [], "pv": None, "error": why}

    def attempt(some: Sequence[LunNodes]) -> list[tuple[LunNodes, LunContent]]:
        try:
            return read(run_all, some, known, mounts, swaps)
        except HadbError as error:
            if len(some) > 1:
                return [found for shape in some for found in attempt([shape])]
            if block.nodes() != known:
                raise  # Devices have come or gone meanwhile, so the caller reads again.
            return [unread(shape, reason(error)) for shape in some]

    # A map without a path may queue a read for ever.
    dead = [shape for shape in shapes if shape.map and block.is_pathless(shape.map, known)]
    found = [unread(shape, f"{shape.head.path} has no working path") for shape in dead]
    found += attempt([shape for shape in shapes if shape not in dead])
    return sorted(found, key=lambda one: one[0].wwid)


def _through_working_path(shape: LunNodes) -> LunNodes:
    """Return a LUN without a map with a readable path as its head: an array's standby paths refuse reads."""
    if shape.map:
        return shape
    errors = []
    for path in shape.paths:
        try:
            _readable(path.kernel_path, 0, path.size)
        except HadbError as error:
            errors.append(reason(error))
        else:
            return shape.through(path)
    raise Refused(", ".join(errors), block_lun.CHECK_PATHS)


def _usage(
    shape: LunNodes, known: Mapping[str, Node], mounts: Mapping[str, list[str]], swaps: Collection[str]
) -> LunUsage:
    """Return ``{devs, holders, mounts}`` of a LUN, which the kernel knows without reading it."""
    above = block_devices.holders(shape.family, known)
    return {
        "devs": sorted(node.dev for node in shape.family),
        "holders": [node.dm_name or node.name for node in above],
        "mounts": block_devices.used_by([*shape.family, *above], mounts, swaps),
    }


def _files(shape: LunNodes) -> list[str]:
    """Return the kernel's names for a LUN and its partitions: those by udev come later, long after a boot with many paths."""
    return [shape.head.kernel_path, *(node.kernel_path for node in shape.partitions.values())]


def _table(run_all: RunAll, shape: LunNodes, signatures: list[Signature]) -> list[Partition]:
    """Return a LUN's partitions; data without a signature is added to ``signatures``."""
    if not signatures:
        signatures += _data(shape.head, 0)
    if not any(one["type"] in ("gpt", "dos") for one in signatures):
        return []
    columns = "NR,NAME,START,SIZE,UUID,TYPE"
    told = run(run_all, ["partx", "--bytes", "--pairs", "--output", columns, shape.head.kernel_path])
    entries = block_lun.parse_partx(told.out)
    if not entries:
        # The table itself lies in the first and the last MiB.
        signatures += _data(shape.head, block_lun.ALIGNMENT)
    partitions: list[Partition] = []
    for part in entries:
        node = shape.partitions.get(part["number"])
        # The kernel may still have it as it was before somebody enlarged it.
        partitions.append({**part, "device": node.path if node and node.size >= part["size"] else ""})
    return partitions


def _inside(
    run_all: RunAll,
    shape: LunNodes,
    partitions: Sequence[Partition],
    signatures: Mapping[str, list[Signature]],
) -> list[Signature]:
    """Return what is in partitions: it counts, whether this kernel has noticed the partition or not."""
    found: list[Signature] = []
    for part in partitions:
        node = shape.partitions.get(part["number"])
        found += signatures[node.name] if node else _unnoticed(run_all, shape.head, part)
    return found


def _unnoticed(run_all: RunAll, head: Node, part: Partition) -> list[Signature]:
    found = filesystem(run_all, head.kernel_path, part["start"], part["size"])
    where = f"{head.path} partition {part['number']}"
    return [{**found, "offset": part["start"], "device": where}] if found else []


def _signatures(run_all: RunAll, devices: Sequence[Node]) -> dict[str, list[Signature]]:
    """Return the signatures on each device by its kernel's name."""
    if not devices:
        return {}
    for node in devices:
        _readable(node.kernel_path, 0, node.size)
    told = run(run_all, ["wipefs", "--json", "--no-act", *(node.kernel_path for node in devices)])
    return block_lun.parse_wipefs(told.out, {node.name: node.path for node in devices})


def _data(node: Node, begin: int) -> list[Signature]:
    """Return a signature of type ``data`` where a disk without a known one is not empty: a raw volume, or what is left of one.

    Looked at are the beginning, where filesystems keep their tables, and pieces all over the disk.
    """
    try:
        with Path(node.kernel_path).open("rb", buffering=0) as stream:
            for offset, length in block_lun.samples(begin, node.size - begin):
                stream.seek(offset)
                if stream.read(length).strip(b"\0"):
                    return [
                        {
                            "type": block_lun.DATA,
                            "offset": offset,
                            "device": node.path,
                            "uuid": "",
                            "label": "",
                        }
                    ]
    except OSError as error:
        raise _io_error(node.path, error) from error
    return []


def filesystem(run_all: RunAll, device: str, offset: int, size: int) -> lvm_report.FoundFilesystem | None:
    """Return the filesystem in a range of a device, None for none."""
    _readable(device, offset, size)
    probe = ["blkid", "--probe", "--output", "export", "--offset", str(offset), "--size", str(size), device]
    return lvm_report.filesystem(run(run_all, probe, answers=(0, 2)))


def _readable(device: str, offset: int, size: int) -> None:
    """Raise when both ends of a range of a device, where signatures lie, cannot be read.

    blkid and wipefs answer the same way for "nothing there" and for an I/O error.
    """
    length = min(size, _SIGNATURES)
    try:
        with Path(device).open("rb") as stream:
            for start in (offset, offset + size - length):
                stream.seek(start)
                if len(stream.read(length)) < length:
                    raise Unreadable(device, f"it ends before byte {start + length}")
    except OSError as error:
        raise _io_error(device, error) from error


def _io_error(device: str, error: OSError) -> Refused:
    return Refused(f"{device} cannot be read: {error.strerror}", block_lun.CHECK_PATHS)
