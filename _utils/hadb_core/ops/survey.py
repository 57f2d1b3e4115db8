"""What a pillar can be written from, seen without one: a blank node, or a cluster built by hand."""

from __future__ import annotations

import contextlib
import grp
import ipaddress
import json
import pwd
import select
import socket
import time
from pathlib import Path
from typing import Any

from hadb_core.adoption import items, of_cluster, of_corosync, of_server
from hadb_core.corosync import corosync_conf
from hadb_core.database import db_memory
from hadb_core.effects import cluster, places
from hadb_core.errors import Refused
from hadb_core.host import Host, remote
from hadb_core.ops import bmc, corosync_files, existing_server, volume
from hadb_core.ops import cib as cib_ops
from hadb_core.ops import facts as facts_ops
from hadb_core.pacemaker import cib_wanted
from hadb_core.pillar import discovery
from hadb_core.process import run
from hadb_core.storage import block_lun, lvm_report

_CLASS = Path("/sys/class/net")
_ISCSI = Path("/sys/class/iscsi_connection")
# IEEE 802: "local experimental ethertype 1"; no switch and no system minds it.
_TYPE = 0x88B5
_EVERYBODY, _MARK = b"\xff" * 6, b"hadb looks for the other end:"
_ETHERNET = "1"  # ARPHRD_ETHER
_PAUSE = 0.5  # s between two calls down a cable
_LARGEST = 1600
_USER = "mysql"


@remote("hadb.surroundings")
def surroundings(host: Host, seconds: int = 10) -> dict[str, Any]:
    """Return what this node has that the pillar will have to say: its address, cables, shared LUNs, BMC and memory.

    seconds
        For how long it calls down its cables. The other node has to do the same meanwhile, to be heard.

    An interface that is off is switched on for that time. Nothing else is changed, and no pillar is needed.
    ``salt-run hadb.discover db1 db2`` joins what both nodes tell.
    """
    links = json.loads(_said(host, ["ip", "-json", "address", "show"]))
    addresses = {
        link["ifname"]: [
            f"{one['local']}/{one['prefixlen']}"
            for one in link.get("addr_info", ())
            if one["scope"] == "global"
        ]
        for link in links
    }
    return {
        "hostname": socket.gethostname(),
        "address": discovery.own_address(_towards(str(__opts__["master_ip"])), _named(), addresses),
        "interfaces": addresses,
        "heard": _heard(host, seconds),
        "luns": [
            {
                "wwid": lun["wwid"],
                "size": lun["size"],
                "holds": sorted(
                    {one["type"] for one in lun["signatures"]} | {*lun["holders"], *lun["mounts"]}
                ),
            }
            for lun in volume.luns(host)
        ],
        "portals": _portals(),
        "bmc": _bmc(host),
        "memory": db_memory.total(Path("/proc/meminfo").read_text(encoding="ascii")),
        "uids": {str(one.pw_uid): one.pw_name for one in pwd.getpwall()},
    }


def _said(host: Host, argv: list[str]) -> str:
    return run(host.run_all, argv).out


def _portals() -> list[str]:
    """Return the addresses of the arrays to which this node has iSCSI sessions."""
    found = set()
    for file in _ISCSI.glob("*/address"):
        # A session that ends, or a card that does not tell.
        with contextlib.suppress(OSError, ValueError):
            found.add(str(ipaddress.ip_address(file.read_text(encoding="ascii").strip())))
    return sorted(found)


def _named() -> list[str]:
    """Return the addresses that this node's name stands for."""
    with contextlib.suppress(OSError):
        return [str(found[4][0]) for found in socket.getaddrinfo(socket.gethostname(), None)]
    return []


def _towards(host: str) -> str:
    """Return the address with which this node speaks to a host; nothing is sent."""
    with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET, socket.SOCK_DGRAM) as probe:
        probe.connect((host, 9))
        return str(probe.getsockname()[0])


def _heard(host: Host, seconds: int) -> dict[str, list[list[str]]]:
    """Call down every cable, and return who was heard at each: ``{"eth2": [["db2", "eth2"]]}``."""
    names = [entry.name for entry in sorted(_CLASS.iterdir()) if _is_a_cable(entry)]
    off = [name for name in names if int((_CLASS / name / "flags").read_text(), 16) & 1 == 0]
    for name in off:
        _said(host, ["ip", "link", "set", "dev", name, "up"])
    try:
        return _called(names, seconds)
    finally:
        for name in off:
            _said(host, ["ip", "link", "set", "dev", name, "down"])


def _is_a_cable(entry: Path) -> bool:
    """Return whether an interface is Ethernet and no part of a bond or bridge; bridges and VLANs have no device."""
    return (
        (entry / "type").is_file()
        and (entry / "type").read_text().strip() == _ETHERNET
        and not (entry / "master").exists()
        and not (entry / "bridge").exists()
        and not list(entry.glob("lower_*"))
    )


def _called(names: list[str], seconds: int) -> dict[str, list[list[str]]]:
    heard: dict[str, set[tuple[str, str]]] = {name: set() for name in names}
    with contextlib.ExitStack() as stack:
        sockets = {}
        for name in names:
            line = stack.enter_context(socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(_TYPE)))
            line.bind((name, _TYPE))
            sockets[line] = name
        me, now = socket.gethostname(), time.monotonic()
        until, call = now + seconds, now
        while True:
            now = time.monotonic()
            if now >= until:
                break
            # By the clock, not by what is heard: two ends that answer each other would never rest.
            if now >= call:
                call = now + _PAUSE
                for line, name in sockets.items():
                    words = _MARK + json.dumps([me, name]).encode()
                    with contextlib.suppress(OSError):  # no carrier
                        line.send(
                            _EVERYBODY
                            + line.getsockname()[4]
                            + _TYPE.to_bytes(2, "big")
                            + words.ljust(46, b"\0")
                        )
            for line in select.select(list(sockets), [], [], max(0.0, call - now))[0]:
                frame = line.recv(_LARGEST)[14:]
                if frame.startswith(_MARK):
                    host, port = json.loads(frame.removeprefix(_MARK).rstrip(b"\0"))
                    heard[sockets[line]].add((str(host), str(port)))
    return {name: sorted([host, port] for host, port in ends if host != me) for name, ends in heard.items()}


def _bmc(host: Host) -> str:
    """Return the address of this node's own BMC, ``""`` where the system does not know it."""
    address = bmc.local_address(host)
    return "" if address in (None, "0.0.0.0") else str(address)  # noqa: S104


@remote("hadb.living")
def living(host: Host) -> dict[str, Any]:
    """Return the cluster, the volume groups and the server's options of a node that hadb did not build; no pillar is needed.

    ``objects`` (as in ``pacemaker.configuration``, secrets hidden), ``corosync`` (its file), ``luns`` (WWID and volume group),
    ``addresses`` (what the host names in that file stand for here), ``server`` (``dbliving.server``), its ``options`` (nothing
    where it does not run), ``types`` (of the cluster's filesystems that are mounted here) and ``user`` (the server's account).
    ``salt-run hadb.discover db1 db2`` makes a pillar of it.
    """
    objects = cib_ops.configuration(host)["objects"]
    points = [
        facts["param directory"].rstrip("/") for facts in objects.values() if "param directory" in facts
    ]
    server, text = existing_server.server(host, points), corosync_files.configuration(host)
    options = server.get("options", {})
    mounts = ((point, places.mounted(point)) for point in points)
    return {
        "objects": objects,
        "corosync": text,
        "addresses": _addresses(text or ""),
        "luns": _volume_groups(host, points),
        "server": server,
        "options": options,
        "types": {point: mount.type for point, mount in mounts if mount},
        "user": _account(options.get("user") or _USER),
    }


def _volume_groups(host: Host, points: list[str]) -> dict[str, str | None]:
    """Return the volume group of each LUN. Refuses if one below these mount points cannot be read."""
    luns = volume.luns(host)
    for lun in luns:
        if "error" in lun and set(lun["mounts"]) & set(points):
            raise Refused(f"the cluster needs LUN {lun['wwid']}, but {lun['error']}", block_lun.CHECK_PATHS)
    return {lun["wwid"]: lun["pv"]["vg"] for lun in luns if lun["pv"]}


@remote("hadb.adoption")
def adoption(host: Host) -> dict[str, list[str]]:
    """Return what an adoption would keep, change or refuse of this node: ``{"refused": [...], "changed": [...], "kept": [...]}``.

    The CIB, corosync.conf and whether the server takes the pillar's settings; where the database runs also its mount, variables and
    accounts, and ``mounted`` lists the mount point. Nothing is changed.
    """
    settings = host.document()
    storage, cib = settings["storage"], cluster.cib(host.run_all)
    faults = facts_ops.facts(host, ["settings"])["settings"]
    found = [
        *of_cluster.items(cib, cib_wanted.wanted(settings)),
        *of_corosync.items(corosync_files.configuration(host) or "", settings),
        *(
            items.refused(socket.gethostname(), None, one)
            for one in (faults.values() if isinstance(faults, dict) else faults)
        ),
    ]
    if not volume.occupant(storage["filesystem"]["mount_point"]):
        return items.by_fate(found)
    devices = (
        f"/dev/{storage['vg']}/{storage['lv']}",
        f"/dev/mapper/{lvm_report.dm_name(storage['vg'], storage['lv'])}",
    )
    found += of_server.mount(places.mount_table(), storage, devices)
    fates = items.joined({"node": items.by_fate(found), "server": existing_server.adoption(host, settings)})
    return {**fates, items.HAS_VOLUME: [storage["filesystem"]["mount_point"]]}


def _addresses(text: str) -> dict[str, list[str]]:
    found: dict[str, list[str]] = {}
    for path, name in corosync_conf.flatten(corosync_conf.parse(text)).items():
        if path.endswith("_addr"):
            with contextlib.suppress(OSError):
                found[name] = [
                    str(one[4][0]) for one in socket.getaddrinfo(name, None, type=socket.SOCK_DGRAM)
                ]
    return found


def _account(name: str) -> dict[str, Any]:
    try:
        known = pwd.getpwnam(name)
    except KeyError:
        return {}
    return {
        "name": known.pw_name,
        "group": grp.getgrgid(known.pw_gid).gr_name,
        "uid": known.pw_uid,
        "gid": known.pw_gid,
        "home": known.pw_dir,
    }
