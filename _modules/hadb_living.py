"""What a cluster that somebody built by hand tells of itself, without a pillar. A part of the module ``hadb``: Salt's loader joins files of one virtual name."""

from __future__ import annotations

import contextlib
import grp
import pwd
import socket
from typing import Any

from hadb_core import files
from hadb_core.adoption import items, of_cluster, of_corosync, of_server
from hadb_core.corosync import corosync_conf
from hadb_core.pacemaker import cib_wanted, forecast
from hadb_core.storage import lvm_report, storage_ready

__virtualname__ = "hadb"

_USER = "mysql"
_MOUNTS = "/proc/self/mounts"


def __virtual__() -> str:
    return __virtualname__


def living() -> dict[str, Any]:
    """
    Return the cluster, the volume groups and the server's options of a node that hadb did not build; no pillar is needed.

    ``objects`` (as in ``pacemaker.configuration``, secrets hidden), ``corosync`` (its file), ``luns`` (WWID and volume group),
    ``addresses`` (what the host names in that file stand for here), ``server`` (``dbliving.server``), its ``options`` (nothing
    where it does not run), ``types`` (of the cluster's filesystems that are mounted here) and ``user`` (the server's account).
    ``salt-run hadb.discover db1 db2`` makes a pillar of it.

    CLI Example:

    .. code-block:: bash

        salt 'db*' hadb.living
    """
    objects = __salt__["pacemaker.configuration"]()["objects"]
    points = [
        facts["param directory"].rstrip("/") for facts in objects.values() if "param directory" in facts
    ]
    server, text = __salt__["dbliving.server"](points), __salt__["corosync.configuration"]()
    options, mounts = server.get("options", {}), files.text(_MOUNTS)
    return {
        "objects": objects,
        "corosync": text,
        "addresses": _addresses(text or ""),
        "luns": {lun["wwid"]: lun["pv"]["vg"] for lun in __salt__["halvm.luns"]() if lun["pv"]},
        "server": server,
        "options": options,
        "types": {point: kind for point in points if (kind := storage_ready.mounted_type(mounts, point))},
        "user": _account(options.get("user") or _USER),
    }


def adoption() -> dict[str, list[str]]:
    """
    Return what an adoption would keep, change or refuse of this node: ``{"refused": [...], "changed": [...], "kept": [...]}``.

    The CIB, corosync.conf and whether the server takes the pillar's settings; where the database runs also its mount, variables and
    accounts. Nothing is changed.

    CLI Example:

    .. code-block:: bash

        salt 'db*' hadb.adoption
    """
    settings = __salt__["hadb.document"]()
    storage, cib = settings["storage"], forecast.cib(__salt__["cmd.run_all"])
    faults = __salt__["hadb.facts"](["settings"])["settings"]
    found = [
        *of_cluster.items(cib, cib_wanted.wanted(settings)),
        *of_corosync.items(__salt__["corosync.configuration"]() or "", settings),
        *(
            items.refused(socket.gethostname(), None, one)
            for one in (faults.values() if isinstance(faults, dict) else faults)
        ),
    ]
    if not __salt__["halvm.occupant"](storage["filesystem"]["mount_point"]):
        return items.by_fate(found)
    devices = (
        f"/dev/{storage['vg']}/{storage['lv']}",
        f"/dev/mapper/{lvm_report.dm_name(storage['vg'], storage['lv'])}",
    )
    found += of_server.mount(files.text(_MOUNTS), storage, devices)
    return items.joined({"node": items.by_fate(found), "server": __salt__["dbliving.adoption"](settings)})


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
