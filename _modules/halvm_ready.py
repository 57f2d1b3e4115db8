"""Find out whether the storage would let this node run the database, as ``halvm.unfit`` and ``halvm.readiness``.

Changes nothing and writes nowhere; what cannot answer in time counts as what it would be in a takeover.
"""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from hadb_core import files
from hadb_core.errors import CommandFailed, Refused
from hadb_core.process import run
from hadb_core.storage import lvm_report, lvm_site, storage_ready

__virtualname__ = "halvm"

# s: LVM reads the LUNs; a path that hangs is not waited for.
_PATIENCE = 20
_FILESYSTEMS = "/sys/fs/ext4"


def __virtual__() -> str:
    return __virtualname__


def unfit(document: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return why the storage would keep this node from running the database if the other one were lost now.

    document
        The merged settings, as ``hadb.document`` returns them.

    ``[{"found": ..., "remedy": ..., "warning": True}]``; with ``warning`` the node could run it all the same. Nothing: all
    LUNs and paths are there, the volume group can be taken, and there is room.

    CLI Example:

    .. code-block:: bash

        salt db1 halvm.unfit "$(salt-call --local --out json hadb.document)"
    """
    return list(storage_ready.unfit(document, readiness(document)))


def readiness(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return what a takeover needs of this node's storage.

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

    CLI Example:

    .. code-block:: bash

        salt db1 halvm.readiness "$(salt-call --local --out json hadb.document)"
    """
    storage = document["storage"]
    point = storage["filesystem"]["mount_point"]
    luns = _luns([lun["wwid"] for lun in storage["luns"]])
    alive = len(luns) == len(storage["luns"]) and all(
        "running" in lun["paths"].values() for lun in luns.values()
    )
    owned = alive and __salt__["halvm.managed_by_cluster"](storage["vg"], point)
    nodes = list(__salt__["halvm.nodes"]().values())
    volume = next(
        (node for node in nodes if node.dm_name == lvm_report.dm_name(storage["vg"], storage["lv"])), None
    )
    there, ours = __salt__["halvm.occupant"](point), volume.dev if volume else ""
    mounted = bool(there) and there == ours
    return {
        "luns": luns,
        "volume": _group(storage) if owned else None,
        "mount_point": {
            "foreign": "" if mounted else next((node.path for node in nodes if node.dev == there), there),
            "link": storage_ready.link(point),
            "entries": [] if there else __salt__["hastorage.directory"](point)["entries"],
        },
        "type": storage_ready.mounted_type(files.text("/proc/self/mounts"), point) if mounted else "",
        "space": storage_ready.space(["/", "/var", *([point] if mounted else [])]),
        "errors": int(files.read(Path(_FILESYSTEMS, volume.name, "errors_count")) or 0)
        if mounted and volume
        else 0,
    }


def _luns(wwids: list[str]) -> dict[str, Any]:
    seen = __salt__["halvm.paths"](wwids)
    checked = _checked() if any(lun["multipath"] for lun in seen) else {}
    return {
        lun["wwid"]: {
            "paths": {name: checked.get(name) or _state(name) for name in lun["paths"]},
            "multipath": lun["multipath"],
        }
        for lun in seen
    }


def _checked() -> dict[str, str]:
    """Return the paths that multipathd found dead: it notices before the kernel does."""
    try:
        said = _run("multipathd", "show", "paths", "raw", "format", "%d %T").out
    except CommandFailed:
        return {}  # it does not run or is busy; the kernel's own word counts
    return storage_ready.dead_paths(said)


def _state(disk: str) -> str:
    # Only SCSI disks have one.
    return (files.read(f"/sys/class/block/{disk}/device/state") or "running").strip()


def _group(storage: Mapping[str, Any]) -> dict[str, Any]:
    argv = (
        "lvm",
        "vgs",
        "--foreign",
        "--reportformat",
        "json",
        "-o",
        "vg_name,vg_systemid,vg_missing_pv_count",
    )
    group = storage_ready.parse_group(_run(*argv, env=lvm_report.ENV).out, storage["vg"])
    return {**group, "hidden": "" if group["exists"] else _hidden(storage)}


def _hidden(storage: Mapping[str, Any]) -> str:
    wwids = [lun["wwid"] for lun in storage["luns"]] if storage["multipath"]["manage"] else []
    try:
        lvm_site.check(__salt__["hastorage.lvm_site"]()["lists"], wwids, storage["vg"])
    except Refused as error:
        return str(error)
    return ""


def _run(*argv: str, **how: Any) -> Any:
    return run(__salt__["cmd.run_all"], argv, timeout=_PATIENCE, **how)
