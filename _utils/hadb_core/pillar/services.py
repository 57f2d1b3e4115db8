"""The settings of a node's services, which work without Salt. ``checks/node.py`` describes the keys."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from hadb_core import timeouts
from hadb_core.fencing import ipmi_access
from hadb_core.pacemaker import cib_fencing
from hadb_core.pillar import interfaces
from hadb_core.pillar.document import peer_of
from hadb_core.storage import sbd
from hadb_core.storage.storage_plan import staying

# Not the server's own settings: the services restart when theirs change.
_OF_DATABASE = (
    "flavour",
    "port",
    "datadir",
    "socket",
    "pid_file",
    "error_log",
    "config_file",
    "binary",
    "user",
)


def settings(document: Mapping[str, Any], node: str) -> dict[str, Any]:
    """Return them for one node, without secrets."""
    storage, database, vips = document["storage"], document["database"], document["vips"]
    nics, heartbeat = interfaces.own(document, node), interfaces.heartbeat(document, node)
    return {
        "nodes": sorted(document["nodes"]),
        "luns": [lun["wwid"] for lun in staying(storage["luns"])],
        "multipath": storage["multipath"]["manage"],
        "volume": f"{storage['vg']}/{storage['lv']}",
        "filesystem": storage["filesystem"]["type"],
        "mount_point": storage["filesystem"]["mount_point"],
        "failover_after": storage.get("failover_after", 0),
        "database": {key: database[key] for key in _OF_DATABASE}
        | {"node_addresses": {name: one["address"] for name, one in document["nodes"].items()}}
        # Not at the top: after a downgrade, 1.3.0 would fail on a key there that it does not know.
        | {"cluster": document["cluster_name"]}
        | ({"has_other_site": True} if "other_site" in document else {})
        | ({"tls": True} if "tls" in database else {}),
        "backup": _of_backups(document),
        "vips": {name: [vip["address"], nics[vip["interface"]]] for name, vip in vips.items()},
        "witnesses": {name: vip.get("witnesses", []) for name, vip in vips.items()},
        "links": interfaces.links(heartbeat),
        "relay": _of_relay(document, node),
        "ours": sorted(address for one in document["nodes"].values() for address in _addresses(one)),
        "sbd": _of_sbd(document),
        "timers": {
            name: seconds for name, seconds in timeouts.of_pillar(document)._asdict().items() if seconds
        },
        "agents": document["pacemaker"]["agents"],
        **_of_redfish(document, node),
    }


def _of_redfish(document: Mapping[str, Any], node: str) -> dict[str, Any]:
    peer = peer_of(document, node)
    bmc = document["nodes"][peer].get("bmc")
    if not bmc or not ipmi_access.speaks_redfish(document["fencing"]):
        return {}
    return {
        "redfish": {"address": bmc["address"], "is_only_level": cib_fencing.has_one_level(document, peer)}
    }


def _addresses(node: Mapping[str, Any]) -> list[str]:
    return [node["address"], *node["links"], *([node["bmc"]["address"]] if "bmc" in node else [])]


def relay_port(document: Mapping[str, Any]) -> int:
    """Return the port below Corosync's: firewalls that were set up for Corosync 1 or 2 allow it."""
    return int(document["corosync"]["port"]) - 1


def _of_relay(document: Mapping[str, Any], node: str) -> list[list[str | int]]:
    peer = document["nodes"][peer_of(document, node)]
    pairs = zip(document["nodes"][node]["links"], peer["links"], strict=True)
    return [[own, other, relay_port(document)] for own, other in pairs]


def _of_sbd(document: Mapping[str, Any]) -> dict[str, Any]:
    wanted = sbd.wanted(document)
    return {key: getattr(wanted, key) for key in ("wwid", "watchdog", "allows_software")} if wanted else {}


def _of_backups(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return the fields of ``backup.settings.Settings``; none for a site without backups."""
    backup, database = document["backup"], document["database"]
    if "directory" not in backup:
        return {}
    return {
        **{key: backup[key] for key in ("directory", "keep", "log")},
        "keep_days": backup.get("keep_days", 0),
        "offsite_every": backup.get("offsite", {}).get("every", 0),
        "cluster": document["cluster_name"],
        "nodes": sorted(document["nodes"]),
        "config": database["config_file"],
        "datadir": database["datadir"],
        "socket": database["socket"],
    }
