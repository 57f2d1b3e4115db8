"""A node of a cluster that was built by hand: what it has, and what an adoption would do to that. Reads only."""

from __future__ import annotations

import contextlib
import grp
import pwd
import socket
from collections.abc import Iterator
from typing import TypedDict

from hadb_core.adoption import items, of_cluster, of_corosync, of_server, of_volume
from hadb_core.corosync import corosync_conf, corosync_wanted
from hadb_core.effects import cluster, places
from hadb_core.errors import CommandFailed, Refused
from hadb_core.host import Host, remote
from hadb_core.ops import cib, cib_adoption, corosync_config, existing_server, volume
from hadb_core.pacemaker import cib_wanted
from hadb_core.settings import Document
from hadb_core.storage import block_lun, lvm_report

_USUAL_USER = "mysql"


class ServerUser(TypedDict, total=False):
    """The server's system account; empty where the node has none of that name."""

    name: str
    group: str
    uid: int
    gid: int
    home: str


class ExistingNode(TypedDict):
    """What a pillar is written from; ``hadb.living`` explains the keys."""

    objects: dict[str, dict[str, str]]
    corosync: str | None
    addresses: dict[str, list[str]]
    luns: dict[str, str | None]
    server: of_server.ExistingServer
    options: dict[str, str | list[str] | None]
    types: dict[str, str]
    user: ServerUser


@remote("hadb.living")
def describe(host: Host) -> ExistingNode:
    """Return this node's cluster, volume groups and server. No pillar is needed."""
    objects = cib.configuration(host)["objects"]
    mount_points = [
        one["param directory"].rstrip("/") for one in objects.values() if "param directory" in one
    ]
    server = existing_server.server(host, mount_points)
    corosync = corosync_config.configuration()
    options = server.get("options", {})
    return {
        "objects": objects,
        "corosync": corosync,
        "addresses": _link_addresses(corosync or ""),
        "luns": _volume_groups(host, mount_points),
        "server": server,
        "options": options,
        "types": {point: mount.type for point in mount_points if (mount := places.mounted(point))},
        "user": _server_user(str(options.get("user") or _USUAL_USER)),
    }


@remote("hadb.adoption")
def adoption(host: Host) -> dict[str, list[str]]:
    """Return what an adoption would refuse, change and keep of this node, as lines by their fate."""
    settings = host.document()
    storage, current = settings["storage"], cluster.cib(host.run_all)
    mount_point = storage["filesystem"]["mount_point"]
    found = [
        *of_cluster.items(current, cib_wanted.wanted(settings)),
        *of_corosync.items(corosync_config.configuration() or "", settings),
    ]
    # What is refused above would make these fail too, in less helpful words.
    if not any(item.fate == items.REFUSED for item in found):
        found += _refused_when_written(host, settings)
    if not volume.occupant(mount_point):
        return items.by_fate(found)
    devices = (
        f"/dev/{storage['vg']}/{storage['lv']}",
        f"/dev/mapper/{lvm_report.dm_name(storage['vg'], storage['lv'])}",
    )
    if guards := volume_guards(host, storage["vg"]):
        found += of_volume.items(storage["vg"], guards, settings["nodes"])
    found += of_server.mount(places.mount_table(), storage, devices)
    fates = items.joined({"node": items.by_fate(found), "server": existing_server.adoption(host, settings)})
    return {**fates, items.HAS_VOLUME: [mount_point]}


def volume_guards(host: Host, vg: str) -> of_volume.Guards | None:
    """Return what keeps a volume group to one node, or None where LVM knows no group of that name."""
    # These options also show a group of another system ID, or of a lock manager.
    options = ("--foreign", "--shared", "--readonly", "--noheadings", "--separator", "|")
    listed = volume.run_lvm(host, "vgs", *options, "--options", "vg_name,vg_systemid,vg_lock_type,vg_tags")
    for line in listed.splitlines():
        if line.strip().startswith(f"{vg}|"):
            _, system_id, lock_type, tags = line.strip().split("|")
            lock_type = "" if lock_type == "none" else lock_type
            return of_volume.Guards(system_id, lock_type, tuple(filter(None, tags.split(","))))
    return None


def _refused_when_written(host: Host, settings: Document) -> Iterator[items.Item]:
    """Yield what Corosync and Pacemaker say against hadb's configuration. A dry run of the states does not ask them."""
    try:
        corosync_config.check(host, corosync_conf.render(corosync_wanted.of_document(settings)))
    except (Refused, CommandFailed) as error:
        yield items.refused("hadb's corosync.conf", None, str(error))
    try:
        cib_adoption.rehearse(host, settings)
    except Refused as error:
        yield items.refused("cluster", error.reason, error.remedy)


def _volume_groups(host: Host, mount_points: list[str]) -> dict[str, str | None]:
    """Return the volume group of each LUN. Refuses if one below these mount points cannot be read."""
    luns = volume.luns(host)
    for lun in luns:
        if "error" in lun and set(lun["mounts"]) & set(mount_points):
            raise Refused(f"the cluster needs LUN {lun['wwid']}, but {lun['error']}", block_lun.CHECK_PATHS)
    return {lun["wwid"]: lun["pv"]["vg"] for lun in luns if lun["pv"]}


def _link_addresses(configuration: str) -> dict[str, list[str]]:
    """Return what each host name or address in a corosync.conf resolves to on this node."""
    found: dict[str, list[str]] = {}
    for path, name in corosync_conf.flatten(corosync_conf.parse(configuration)).items():
        if path.endswith("_addr"):
            with contextlib.suppress(OSError):
                found[name] = [
                    str(one[4][0]) for one in socket.getaddrinfo(name, None, type=socket.SOCK_DGRAM)
                ]
    return found


def _server_user(name: str) -> ServerUser:
    try:
        user = pwd.getpwnam(name)
    except KeyError:
        return {}
    return {
        "name": user.pw_name,
        "group": grp.getgrgid(user.pw_gid).gr_name,
        "uid": user.pw_uid,
        "gid": user.pw_gid,
        "home": user.pw_dir,
    }
