"""This node's paths, cables and firmware, from sysfs. Nothing here waits for a LUN or a BMC."""

from __future__ import annotations

import contextlib
import json
import platform
from collections.abc import Iterable, Iterator
from pathlib import Path

from hadb_core import files
from hadb_core.checks import network
from hadb_core.checks.node import Node
from hadb_core.drill import faults
from hadb_core.drill.steps import Cable, Survey
from hadb_core.effects import block, transport
from hadb_core.errors import Refused
from hadb_core.pacemaker import cib_fencing
from hadb_core.settings import Document

CLASSES, ETC = Path("/sys/class"), Path("/etc")
# By driver: qla2xxx, lpfc and mpt3sas, and most others.
_HBA_FIRMWARE = ("fw_version", "fwrev", "version_fw", "firmware_version")


def survey(node: Node, settings: Document) -> Survey:
    """Return what this node has that a drill can make fail."""
    luns = _paths(node)
    is_scsi = all(disk.startswith("sd") and block.has_state(disk) for lun in luns for disk in lun.values())
    return {
        "paths": max((list(lun) for lun in luns), key=len, default=[]) if is_scsi else [],
        "path_failover": transport.path_failover(node.run_all, node.luns),
        "cables": cables(node),
        "setup": {
            "kernel": platform.release(),
            "firmware": _values(CLASSES / "dmi/id", ("product_name", "bios_version", "ec_firmware_release")),
            "storage firmware": _storage_firmware(disk for lun in luns for disk in lun.values()),
            "multipath settings": " ".join(_multipath_settings()),
            "fence devices": _fence_devices(settings, node.name),
        },
    }


def cables(node: Node) -> list[Cable]:
    """Return the NICs below the heartbeat links. One that carries several links, as by VLANs, is there once."""
    below = [list(_nics_below(link)) for link in node.links]
    found = {nic: len(nics) > 1 for nics in below for nic in nics}
    return [{"nic": nic, "is_bonded": is_bonded} for nic, is_bonded in found.items()]


def without_paths(node: Node, kept: int | None) -> faults.Fault:
    """Return the fault in which each LUN has only its path of this number, from 1, or none at all."""
    luns = [list(lun.values()) for lun in _paths(node)]
    left = [disks[(kept - 1) % len(disks)] for disks in luns if kept and disks]
    lost = {disk: _connection(disk) for disks in luns for disk in disks if disk not in left}
    if not lost:
        raise Refused(f"{node.name} has no path to lose", "`multipath -ll` there")
    # Two sessions between the same addresses cannot be told apart by their packets.
    needed = {None, *map(_connection, left)}
    connections = dict.fromkeys(one for one in lost.values() if one and one not in needed)
    return faults.lost_paths(connections, [disk for disk, one in lost.items() if one in needed])


def _paths(node: Node) -> list[dict[str, str]]:
    """Return the disks of each LUN by their names in /dev/disk/by-path. Unlike ``sdb``, these outlast a reboot."""
    names = {link.resolve().name: link.name for link in sorted(block.DEV.glob("disk/by-path/*"))}
    luns = block.paths(node.run_all, [*node.luns, *([node.sbd["wwid"]] if node.sbd else [])])
    return [dict(sorted((names.get(disk, disk), disk) for disk in lun["paths"])) for lun in luns.values()]


def _connection(disk: str) -> faults.Connection | None:
    """Return the ends of a path of the kernel's own iSCSI. An adapter's packets do not pass the kernel."""
    host = _scsi_host(disk)
    if files.stripped(CLASSES / "scsi_host" / host / "proc_name") != "iscsi_tcp":
        return None
    # That driver has one session, with one connection, for each host.
    (ends,) = (CLASSES / "scsi_host" / host).glob("device/session*/connection*/iscsi_connection/*")
    try:
        own = files.stripped(CLASSES / "iscsi_host" / host / "ipaddress")
        return faults.Connection(own, files.stripped(ends / "address"), files.stripped(ends / "port"))
    except OSError as error:
        # Its disk counts as running for a while. If it is the path that is to stay, the node would be left with none.
        raise Refused(
            f"the iSCSI session of {disk} does not tell its addresses ({error.strerror}), so no path was taken away",
            "`iscsiadm -m session -P 1` and `journalctl -k` there show whether it is connected",
        ) from error


def _scsi_host(disk: str) -> str:
    return "host" + (block.BLOCK / disk / "device").resolve().name.partition(":")[0]


def _nics_below(nic: str) -> Iterator[str]:
    below = [found for name in network.lower_of(nic) for found in _nics_below(name)]
    # A bridge's other ports are those of its guests.
    if (network.NICS / nic / "bridge").exists():
        below = [name for name in below if (network.NICS / name / "device").exists()]
    yield from below or [nic]


def _storage_firmware(disks: Iterable[str]) -> str:
    found = set()
    for disk in disks:
        found.add(_values(block.BLOCK / disk / "device", ("vendor", "model", "rev", "firmware_rev")))
        found.add(_values(CLASSES / "scsi_host" / _scsi_host(disk), _HBA_FIRMWARE))
    return "; ".join(sorted(found - {""}))


def _values(folder: Path, names: Iterable[str]) -> str:
    words = []
    for name in names:
        # A driver fails to answer for a device that is away.
        with contextlib.suppress(OSError):
            words += files.stripped(folder / name).split()
    return " ".join(words)


def _multipath_settings() -> Iterator[str]:
    for file in (ETC / "multipath.conf", *sorted(ETC.glob("multipath/conf.d/*.conf"))):
        for line in (files.read(file) or "").splitlines():
            yield from line.partition("#")[0].split()


def _fence_devices(settings: Document, name: str) -> str:
    its = settings["nodes"][name]
    options = {device: known.get("options", {}) for device, known in its.get("fencing", {}).items()}
    bmc = [its["bmc"]["address"], settings["fencing"].get("protocol", "")] if "bmc" in its else []
    others = [json.dumps(options, sort_keys=True)] if options else []
    return " ".join([*cib_fencing.levels_of(settings, name), *bmc, *others])
