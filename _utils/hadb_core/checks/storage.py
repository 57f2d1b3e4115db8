"""Checks of LUNs, volume group, mount point and filesystems."""

from __future__ import annotations

import contextlib
import shutil
import time
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, TypedDict

from hadb_core import files, resources, timeouts
from hadb_core.checks.node import Node
from hadb_core.effects import block, places, reserve_file, sizes, transport, write_protection
from hadb_core.errors import CommandFailed, Refused
from hadb_core.findings import Finding
from hadb_core.process import ANY_ANSWER, run
from hadb_core.space import forecast, warning, with_present
from hadb_core.storage import lvm_report, lvm_site, read_only, storage_ready

EXT4 = Path("/sys/fs/ext4")
_TIMEOUT = 10  # s


class _MountedFilesystem(TypedDict):
    type: str
    errors: int


class StorageReadiness(_MountedFilesystem):
    """What a failover needs of a node's storage; ``halvm.readiness`` describes the keys."""

    luns: dict[str, Any]
    volume: dict[str, Any] | None
    mount_point: dict[str, Any]
    space: list[dict[str, Any]]


def paths(node: Node) -> Iterator[Finding]:
    """Each LUN has all its paths and a multipath map, and would take the passive node's writes."""
    luns = block.paths(node.run_all, node.luns)
    try:
        luns = block.with_dead_paths(node.run_all, luns)
    except CommandFailed:
        # What the kernel knows holds without multipathd too.
        yield from _of_paths(node, luns)
        raise
    yield from _of_paths(node, luns)


def watched(node: Node) -> Iterator[Finding]:
    """Each LUN's paths are of a kind that :func:`paths` and :func:`patience` can judge."""
    for wwid, lun in block.paths(node.run_all, node.luns).items():
        stateless = [name for name in lun["paths"] if not block.has_state(name)]
        # Where hadb manages multipath, a missing map is a finding of its own.
        unjoined = [] if lun["multipath"] or node.multipath else sorted(set(map(block.disk_of, lun["paths"])))
        yield from storage_ready.unwatched(wwid, stateless, unjoined)


def patience(node: Node) -> list[Finding]:
    """Whatever waits for the volume outlasts a path failover."""
    seconds = transport.path_failover(node.run_all, node.luns)
    timers = timeouts.Timers(**node.timers)._replace(path_failover=seconds)
    return timeouts.violated(timeouts.OF_VOLUME, timers)


def volume_group(node: Node) -> Iterator[Finding]:
    """LVM sees the whole volume group, and a node of the cluster owns it."""
    if volume := _volume(node, block.paths(node.run_all, node.luns)):
        yield from storage_ready.group(node.volume.partition("/")[0], node.nodes, volume)


def mount_point(node: Node) -> Iterator[Finding]:
    """Nothing is in the volume's way."""
    return storage_ready.mount_point(node.mount_point, _mount_point(node))


def filesystem(node: Node) -> Iterator[Finding]:
    """The mounted volume has the pillar's filesystem, without errors."""
    return storage_ready.filesystem(node.mount_point, node.filesystem, _filesystem(node))


def space(node: Node) -> Iterator[Finding]:
    """The node's own disk and the volume have free space."""
    for place in _space(node):
        yield from storage_ready.crowded(place, node.mount_point)


def room_for_writes(node: Node) -> Iterator[Finding]:
    """The volume is not full. This asks no server, because one may hang with it."""
    if node.has_volume() and places.mounted(node.mount_point):
        reserve = reserve_file.path_of(Path(node.database["datadir"]))
        free = files.room(node.mount_point)
        yield from storage_ready.exhausted(node.mount_point, free, str(reserve) if reserve.exists() else "")


def room_ahead(node: Node) -> Iterator[Finding]:
    """At its lasting growth, the volume has room for another week."""
    if record := sizes.recorded(Path(node.mount_point, sizes.OF_VOLUME)):
        _, used, free = shutil.disk_usage(node.mount_point)
        record = with_present(record, time.time(), used, free)
    node.notes.forecast = forecast(record)
    if found := warning(node.mount_point, record, node.notes.forecast):
        yield storage_ready.outgrown(found)


def readiness(node: Node) -> StorageReadiness:
    """Return what these checks read, as ``halvm.readiness`` describes it."""
    luns = block.paths(node.run_all, node.luns)
    with contextlib.suppress(CommandFailed):
        luns = block.with_dead_paths(node.run_all, luns)
    volume, point = _volume(node, luns), _mount_point(node)
    return {"luns": luns, "volume": volume, "mount_point": point, **_filesystem(node), "space": _space(node)}


def _of_paths(node: Node, luns: Mapping[str, Any]) -> Iterator[Finding]:
    notes = node.notes
    notes.failed_paths = sum(state != "running" for lun in luns.values() for state in lun["paths"].values())
    for wwid, lun in luns.items():
        notes.most_paths[wwid] = max(notes.most_paths.get(wwid, 0), len(lun["paths"]))
    for wwid in node.luns:
        yield from storage_ready.paths(wwid, luns.get(wwid), node.multipath, notes.most_paths.get(wwid, 0))
    # The active node's own writes show whether it can write.
    if not node.has_volume():
        yield from _read_only(luns)


def _read_only(luns: Mapping[str, Any]) -> Iterator[Finding]:
    protections = write_protection.read(luns)
    for wwid, protection in protections.items():
        yield from read_only.findings(wwid, protection)
    if unknown := [wwid for wwid, protection in protections.items() if protection.is_unknown]:
        raise Refused(f"no path of LUN {', '.join(unknown)} answers whether it is write-protected")


def _volume(node: Node, luns: Mapping[str, Any]) -> dict[str, Any] | None:
    """Ask LVM, unless it would wait for a LUN without a path, or the volume is still being made."""
    vg, cib = node.volume.partition("/")[0], files.read(resources.CIB_FILE)
    all_alive = storage_ready.all_alive(node.luns, luns)
    if not (all_alive and cib and resources.owns_volume(cib, vg, node.mount_point)):
        return None
    # Without a lock, so that a failover never waits for this.
    argv = ["vgs", "--nolocking", "--foreign", "--reportformat", "json"]
    argv += ["--options", "vg_name,vg_systemid,vg_missing_pv_count", vg]
    answer = run(node.run_all, argv, answers=ANY_ANSWER, env=lvm_report.ENV, timeout=_TIMEOUT)
    if answer.code:
        return {"exists": False, "missing": 0, "system_id": "", "hidden": _hiding_filter(node, vg)}
    return {**storage_ready.parse_group(answer.out, vg), "hidden": ""}


def _hiding_filter(node: Node, vg: str) -> str:
    try:
        lvm_site.check(block.lvm_lists(node.run_all), node.luns if node.multipath else [], vg)
    except (Refused, CommandFailed) as error:
        return str(error)
    return ""


def _mount_point(node: Node) -> dict[str, Any]:
    mount = places.mounted(node.mount_point)
    return {
        "foreign": (mount.source or mount.type) if mount and not _is_volume(node, mount.dev) else "",
        "link": places.link(node.mount_point),
        "entries": [] if mount else places.hidden(node.mount_point),
    }


def _filesystem(node: Node) -> _MountedFilesystem:
    mount, volume = places.mounted(node.mount_point), block.device(node.volume)
    if not (mount and volume and _is_volume(node, mount.dev)):
        return {"type": "", "errors": 0}
    return {"type": mount.type, "errors": int(files.read(EXT4 / volume.name / "errors_count") or 0)}


def _space(node: Node) -> list[dict[str, Any]]:
    is_mounted = node.has_volume() and places.mounted(node.mount_point)
    return places.space(["/", "/var", "/run", *([node.mount_point] if is_mounted else [])])


def _is_volume(node: Node, dev: str) -> bool:
    volume = block.device(node.volume)
    return volume is not None and files.stripped(volume / "dev") == dev
