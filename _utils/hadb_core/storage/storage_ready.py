"""Whether the storage would let this node run the database if the other one were lost now. Pure."""

from __future__ import annotations

import json
from collections.abc import Collection, Iterator, Mapping
from typing import Any

from hadb_core.errors import Unreadable
from hadb_core.findings import Finding, finding
from hadb_core.mounts import NO_ROOM

# Percent of a filesystem or of its inodes in use: worth a word, and as good as full.
_HIGH, _FULL = 85, 97
# Not "delete data": that frees no space, and writes more binlog.
_GROW = "add a LUN and run `salt-run state.orchestrate hadb.orch.grow`"
# multipathd's words for a path that its checker gave up (libmultipath/checkers.c).
_DEAD = frozenset({"faulty", "down", "shaky", "i/o timeout", "removed"})


def paths(wwid: str, lun: Mapping[str, Any] | None, multipath: bool, most: int = 0) -> Iterator[Finding]:
    """Yield what is wrong with the paths to a LUN; ``most`` is how many it has had."""
    if not lun:
        yield finding(
            "lun-unseen",
            f"LUN {wwid} is not seen",
            "check the cables, the zoning or the iSCSI login of this node",
        )
        return
    dead = sorted(name for name, state in lun["paths"].items() if state != "running")
    alive = len(lun["paths"]) - len(dead)
    if dead:
        yield finding(
            "path-lost" if alive else "lun-unseen",
            f"LUN {wwid} has {alive} of {len(lun['paths'])} paths: {', '.join(dead)} {'is' if len(dead) == 1 else 'are'} dead",
            "`multipath -ll` shows them; check the cable, the switch and the port of the array",
        )
    elif alive < most:
        # Fibre Channel removes the device of a dead path after dev_loss_tmo.
        yield finding(
            "path-lost" if alive else "lun-unseen",
            f"LUN {wwid} has {alive} of {most} paths: the kernel has removed the others",
            "check the cable, the switch and the port of the array, or if that is intended, `systemctl restart hadb-monitor`",
        )
    elif multipath and alive == 1:
        yield finding(
            "single-path",
            f"LUN {wwid} has one path only",
            "check the second cable or fabric; `multipath -ll` shows what is there",
        )
    if multipath and not lun["multipath"]:
        yield finding(
            "no-multipath",
            f"LUN {wwid} has no multipath map",
            "`salt NODE state.apply hadb.storage.multipath` makes it",
        )


def all_alive(wwids: Collection[str], luns: Mapping[str, Any]) -> bool:
    """Return whether each LUN has a path that works, so that LVM would not wait for one."""
    return all("running" in luns.get(wwid, {}).get("paths", {}).values() for wwid in wwids)


def unwatched(wwid: str, stateless: Collection[str], unjoined: Collection[str]) -> Iterator[Finding]:
    """Yield that hadb cannot judge a LUN's paths.

    stateless, unjoined
        Its disks whose driver reports no state; its disks if neither a multipath map nor NVMe joins them.
    """
    if stateless:
        why = f"the kernel reports no state for {', '.join(stateless)}"
    elif len(unjoined) > 1:
        why = f"no multipath map joins {', '.join(unjoined)}"
    else:
        return
    yield finding(
        "paths-unwatched",
        f"the paths of LUN {wwid} are not watched: {why}",
        "monitor them by other means, and keep hadb:storage:max_pause above the time of a path failover",
    )


def group(name: str, nodes: Collection[str], volume: Mapping[str, Any]) -> Iterator[Finding]:
    """Yield what is wrong with the volume group, given ``volume`` of ``halvm.readiness``."""
    if not volume["exists"]:
        yield finding(
            "volume-unseen",
            f"volume group {name} is not seen, although its LUNs are",
            volume["hidden"]
            or f"`vgs --foreign {name}` says why; `salt NODE state.apply hadb.storage` reads the partitions again",
        )
    elif volume["missing"]:
        found = f"volume group {name} lacks {volume['missing']} physical volumes"
        yield finding("volume-unseen", found, "compare hadb:storage:luns with `pvs --foreign`")
    elif volume["system_id"] not in nodes:
        found = f"volume group {name} belongs to {volume['system_id'] or 'nobody'}, which is not a node of this cluster"
        yield finding("volume-foreign", found, "`salt-run hadb.verify` says how to take it back")


def mount_point(point: str, seen: Mapping[str, Any]) -> Iterator[Finding]:
    """Yield what is in the volume's way, given ``mount_point`` of ``halvm.readiness``."""
    if seen["link"]:
        found = f"{point} leads to {seen['link']} by a symbolic link"
        yield finding("mount-point", found, f"make {point} a directory of its own")
    if seen["foreign"]:
        remedy = f"`umount {point}`: the database's volume needs that place"
        yield finding("mount-point", f"{seen['foreign']} is mounted at {point}", remedy)
    elif seen["entries"]:
        found = f"there are files in {point} on the local disk: {', '.join(seen['entries'][:3])}"
        yield finding("hidden-files", found, "move them away: the volume hides them once it is mounted")


def filesystem(point: str, wanted_type: str, seen: Mapping[str, Any]) -> Iterator[Finding]:
    """Yield what is wrong with the mounted volume, given ``type`` and ``errors`` of ``halvm.readiness``."""
    if seen["type"] not in ("", wanted_type):
        yield finding(
            "filesystem-type",
            f"the volume holds {seen['type']}, hadb:storage:filesystem:type is {wanted_type}: no node could mount it again",
            f"write `type: {seen['type']}`, then `salt-run hadb.deploy`",
        )
    if seen["errors"]:
        yield finding(
            "filesystem-errors",
            f"the filesystem at {point} has recorded {seen['errors']} errors",
            "check `journalctl -k -g EXT4-fs`; then stop the database and run `e2fsck -f` on the volume",
        )


def crowded(place: Mapping[str, Any], point: str) -> Iterator[Finding]:
    """Yield what is wrong with one answer of :func:`hadb_core.effects.places.space`."""
    # A takeover needs only some kilobytes there, and a full disk keeps a failover from being tried.
    full = 100 if place["path"] == "/run" else _FULL
    for what in ("space", "inodes"):
        used = place[what]
        if used >= _HIGH:
            remedy = (
                f"remove old data (*.before-*) from it, or {_GROW}"
                if place["path"] == point
                else f"`du -xh {place['path']} | sort -h | tail` shows what uses the space"
            )
            told = "is full" if used >= full else "is filling up"
            yield finding(
                "disk-full" if used >= full else "disk-filling",
                f"{place['path']} {told}: {used} % of its {what} is in use",
                remedy,
            )


def outgrown(found: str) -> Finding:
    """Return that the volume will be full within days."""
    return finding("volume-growing", found, f"stop what grows, or {_GROW}")


def exhausted(point: str, free: int, reserve: str) -> Iterator[Finding]:
    """Yield that the volume has no room left; ``reserve`` is the file that holds some back, if there is one."""
    if free < NO_ROOM:
        remedy = f"`rm {reserve}` there makes room" if reserve else _GROW
        yield finding("volume-full", f"{point} is full, so writes have stopped", remedy)


def dead_paths(said: str) -> dict[str, str]:
    """Return the state of each path that does not work, from ``multipathd show paths raw format '%d %T'``."""
    words = (line.split(None, 1) for line in said.splitlines())
    # A ghost is the passive side of an array; what is still being checked is not accused.
    return {found[0]: found[1].strip() for found in words if len(found) == 2 and found[1].strip() in _DEAD}


def parse_group(text: str, name: str) -> dict[str, Any]:
    """Return ``{exists, missing, system_id}`` of a volume group from the JSON of ``vgs``."""
    try:
        groups = [one for part in json.loads(text)["report"] for one in part["vg"] if one["vg_name"] == name]
        missing = sum(int(one["vg_missing_pv_count"]) for one in groups)
    except (ValueError, KeyError, TypeError) as error:
        raise Unreadable("vgs", f"not the JSON that was expected ({error!r})", text[:200]) from error
    return {
        "exists": bool(groups),
        "missing": missing,
        "system_id": groups[0]["vg_systemid"] if groups else "",
    }


def used(total: int, free: int) -> int:
    """Return the percentage in use, rounded up as df(1) does it; 0 where nothing is counted."""
    return -(-100 * (total - free) // total) if total else 0
