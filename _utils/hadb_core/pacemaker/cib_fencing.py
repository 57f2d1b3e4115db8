"""The fencing devices of the CIB, and their levels."""

from __future__ import annotations

import xml.etree.ElementTree as ET
from collections.abc import Mapping
from typing import Any

from hadb_core import timeouts
from hadb_core.findings import Finding
from hadb_core.pacemaker import cib_devices
from hadb_core.pacemaker.cib_primitive import primitive, text
from hadb_core.storage import reservation, sbd

# The wrapper that adds the BMC's password from a 0600 file; hadb.fencing installs it.
IPMITOOL = "/usr/lib/hadb/ipmitool"
RESERVATIONS = "fence-reservations"
"""The device of the second fencing level, for all nodes."""


def properties(document: Mapping[str, Any]) -> dict[str, str]:
    """Return the cluster properties that follow from ``hadb:fencing`` and the nodes' devices."""
    fencing = document["fencing"]
    return {
        "stonith-enabled": "true",
        "stonith-timeout": f"{timeouts.power_limits(fencing)['reboot']}s",
        # fence_hadb itself gives the head start, and only to a rival that is alive (decision 0061).
        "priority-fencing-delay": f"{0 if gives_head_start(document) else fencing['delay']}s",
    }


def devices(document: Mapping[str, Any], node: str) -> list[ET.Element]:
    """Return the devices that fence ``node``; see :func:`hadb_core.pacemaker.cib_wanted.wanted` for the document."""
    bmc = [_bmc(document, node)] if "bmc" in document["nodes"][node] else []
    others = [_other(document, node, name) for name in cib_devices.others(document, node)]
    return [*bmc, *others, *_sbd(document, node)]


def _bmc(document: Mapping[str, Any], node: str) -> ET.Element:
    fencing, bmc = document["fencing"], document["nodes"][node]["bmc"]
    params = {
        "ip": bmc["address"],
        "username": bmc["username"],
        **_ipmi(fencing),
        **({"system": bmc["system"]} if _ours(fencing) and fencing.get("protocol") == "redfish" else {}),
        **(_own_parameters(document, node) if _ours(fencing) else {}),
        **(_one_try(fencing) if len(cib_devices.names(document, node)) > 1 else {}),
    }
    return _device(document, node, f"fence-{node}", fencing["agent"], params)


def _one_try(fencing: Mapping[str, Any]) -> dict[str, str]:
    """Return what keeps a BMC without power from holding up the next device: one try, also while its monitor waits for it."""
    once = {"pcmk_reboot_retries": "1", "pcmk_off_retries": "1", "pcmk_action_limit": "2"}
    return {**once, "fail_fast": "1"} if _ours(fencing) else once


def _other(document: Mapping[str, Any], node: str, name: str) -> ET.Element:
    """Return a device beside the BMC."""
    params = cib_devices.parameters(document, node, name)
    agent = cib_devices.others(document, node)[name]["agent"]
    return _device(document, node, f"fence-{node}-{name}", agent, params)


def _sbd(document: Mapping[str, Any], node: str) -> list[ET.Element]:
    """Return the device that sends a node its poison pill, or nothing."""
    wanted = sbd.wanted(document)
    if wanted is None:
        return []
    params, limits = {"devices": wanted.device, **_race(document, node)}, timeouts.pill_limits(document)
    return [_device(document, node, name, sbd.AGENT, params, limits) for name in cib_devices.of_sbd(document, node)]


def _device(
    document: Mapping[str, Any], node: str, name: str, agent: str, params: Mapping[str, str], limits: Mapping[str, int] | None = None
) -> ET.Element:
    fencing, limits = document["fencing"], limits or timeouts.power_limits({**document["fencing"], "agent": agent})
    every = {
        **params,
        "pcmk_host_list": node,
        "pcmk_host_check": "static-list",
        "pcmk_reboot_timeout": f"{limits['reboot']}s",
        "pcmk_off_timeout": f"{limits['off']}s",
        "pcmk_monitor_timeout": f"{limits['monitor']}s",
        "pcmk_status_timeout": f"{limits['monitor']}s",
        **({"pcmk_reboot_action": "off"} if fencing["action"] == "off" else {}),
    }
    bounded = {"timeout": limits["monitor"]}
    operations = {
        "start": bounded,
        "stop": bounded,
        "monitor": {"interval": fencing["monitor_interval"], **bounded},
    }
    return primitive(name, ("stonith", "", agent), every, operations)


def _ipmi(fencing: Mapping[str, Any]) -> dict[str, str]:
    return {"lanplus": "1", "cipher": text(fencing["cipher"]), "privlvl": fencing["privlvl"], "ipmitool_path": IPMITOOL}


def extra_properties(document: Mapping[str, Any]) -> dict[str, str]:
    """Return the cluster properties that come and go with ``hadb:fencing:reservations`` and ``hadb:fencing:sbd``."""
    # A node that hears that it was fenced, and lives, was lied about: it must not only stop its cluster.
    return {"fence-reaction": "panic"} if reservation.wanted(document) or sbd.wanted(document) else {}


def reservation_devices(document: Mapping[str, Any]) -> list[ET.Element]:
    """Return the device of the second fencing level, or nothing. It runs anywhere: the array is everybody's."""
    if not reservation.wanted(document):
        return []
    off, bounded = f"{timeouts.reservation_limit(document)}s", {"timeout": timeouts.MONITOR}
    params = {
        "vgname": document["storage"]["vg"],
        "reservation_keys": reservation.pairs(document),
        "settle": text(timeouts.reservation_settle(document)),
        "pcmk_host_list": " ".join(sorted(document["nodes"])),
        "pcmk_host_check": "static-list",
        # A node that nobody switched off is not switched on.
        "pcmk_reboot_action": "off",
        "pcmk_reboot_timeout": off,
        "pcmk_off_timeout": off,
        "pcmk_monitor_timeout": f"{timeouts.MONITOR}s",
        "pcmk_status_timeout": f"{timeouts.MONITOR}s",
    }
    operations = {"start": bounded, "stop": bounded, "monitor": {"interval": document["fencing"]["monitor_interval"], **bounded}}
    return [primitive(RESERVATIONS, ("stonith", "", "fence_hadb_reservation"), params, operations)]


def levels(document: Mapping[str, Any]) -> list[ET.Element]:
    """Return the fencing levels: each node's BMC, then what the pillar has beside it, SBD, and the array. One device needs none."""
    each = {node: levels_of(document, node) for node in sorted(document["nodes"])}
    if all(len(found) == 1 and "," not in found[0] for found in each.values()):
        return []
    return [
        ET.Element("fencing-level", {"id": f"level-{node}-{index}", "target": node, "index": str(index), "devices": found})
        for node, levels in each.items()
        for index, found in enumerate(levels, 1)
    ]


def levels_of(document: Mapping[str, Any], node: str) -> list[str]:
    """Return the devices of each of a node's levels, with commas between them."""
    pill, bmcs = cib_devices.of_sbd(document, node), int("bmc" in document["nodes"][node])
    found = [name for name in cib_devices.names(document, node) if name not in pill]
    array = [RESERVATIONS] if reservation.wanted(document) else []
    return [",".join(level) for level in (found[:bmcs], found[bmcs:], pill, array) if level]


def has_one_level(document: Mapping[str, Any], node: str) -> bool:
    """Return whether nothing else is tried when a node's first fencing level fails."""
    return len(levels_of(document, node)) == 1


def lone_level(document: Mapping[str, Any]) -> list[Finding]:
    """Return a warning where a BMC is all that can fence a node."""
    if not any("bmc" in known and has_one_level(document, node) for node, known in document["nodes"].items()):
        return []
    found = "only BMCs fence: when a server loses its power together with its BMC, the failover waits for manual confirmation"
    return [Finding("cluster", "one-fencing-level", "", found, f"add {sbd.KEY} (docs/howto/sbd.md)")]


def _ours(fencing: Mapping[str, Any]) -> bool:
    return bool(fencing["agent"] == "fence_hadb")


def gives_head_start(document: Mapping[str, Any]) -> bool:
    """Return whether the first device of every node is hadb's own agent."""
    return _ours(document["fencing"]) and all("bmc" in node for node in document.get("nodes", {}).values())


def _own_parameters(document: Mapping[str, Any], node: str) -> dict[str, str]:
    """Return the parameters that only fence_hadb has."""
    return {
        **_race(document, node),
        "power_timeout": text(timeouts.power_command(document["fencing"])),
        "preload": document["database"]["binary"],
        **({"hold_next": "1"} if cib_devices.others(document, node) else {}),
    }


def _race(document: Mapping[str, Any], node: str) -> dict[str, str]:
    """Return the parameters by which hadb's agents let the active node win a fence race."""
    # Where neither node has the database, as in a switchover, the first one is switched off later.
    tie = {"tie_break": text(document["fencing"]["delay"])} if node == min(document["nodes"]) else {}
    return {
        **tie,
        "head_start": text(document["fencing"]["delay"]),
        "database_mount": document["storage"]["filesystem"]["mount_point"],
        "target_address": document["nodes"][node]["address"],
    }
