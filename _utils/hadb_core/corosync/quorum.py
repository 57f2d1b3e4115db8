"""Quorum of two nodes: by ``two_node``, or with the vote of a quorum device (docs/howto/quorum-device.md). Pure."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, TypedDict

from hadb_core import timeouts
from hadb_core.corosync.corosync_conf import Entry, Section
from hadb_core.errors import Refused
from hadb_core.plan import Plan, Step

PORT = 5403
WHERE = "hadb:corosync:quorum_device"
# A member's line of corosync-quorumtool: alive, casts its vote, name.
_MEMBER = re.compile(r"^\s*(?:0x)?[0-9a-f]+\s+\d+\s+(NR|N?A,N?V,N?MW)\s+(\S+)", re.MULTILINE)


class DeviceStatus(TypedDict):
    """How a node stands with the device; ``ca`` is ``""`` unless the node has a certificate for the cluster."""

    connected: bool
    reachable: bool
    ca: str


def section(device: Mapping[str, Any] | None) -> Section:
    """Return the section ``quorum``; ``device`` is the pillar's, with the site's ``mount_point`` and ``sbd``."""
    provider = Entry("provider", "corosync_votequorum")
    if not device:
        return Section("quorum", (provider, Entry("two_node", "1"), Entry("wait_for_all", "1")))
    net = {
        "host": device["address"],
        "port": device.get("port", PORT),
        "algorithm": "ffsplit",
        "tls": "required" if device.get("tls", True) else "off",
        # A fenced node that returns behind cut cables gets no vote.
        "keep_active_partition_tie_breaker": "on",
    }
    # In a split the vote goes to the node with the database. The filesystem itself is not asked: it may hang.
    heuristics = {
        "mode": "sync",
        "exec_database": f'/usr/bin/grep -qF " {device["mount_point"]} " /proc/mounts',
    }
    own = _entries({"model": "net", "votes": 1, "timeout": timeouts.device_timeout_ms(device)})
    if device.get("sbd"):
        own += _entries({"sync_timeout": 1000 * timeouts.sync_timeout(device, device["sbd"])})
    inner = Section(
        "device", (*own, Section("net", _entries(net)), Section("heuristics", _entries(heuristics)))
    )
    # Said, not left out: a reload keeps what a file does not say.
    return Section("quorum", (provider, Entry("two_node", "0"), Entry("wait_for_all", "0"), inner))


def _entries(values: Mapping[str, Any]) -> tuple[Entry, ...]:
    return tuple(Entry(key, str(value)) for key, value in values.items())


def without_vote(told: str) -> list[str]:
    """Return the members that do not have the device's vote, from ``corosync-quorumtool -s``."""
    return [name for flags, name in _MEMBER.findall(told) if not flags.startswith("A,V")]


def is_connected(told: str, address: str, port: int) -> bool:
    """Return whether ``corosync-qdevice-tool -s`` says that the daemon is connected to this device."""
    said = {key: value.strip() for key, _, value in (line.partition(":") for line in told.splitlines())}
    return said.get("State") == "Connected" and said.get("QNetd host") == f"{address}:{port}"


def plan(device: Mapping[str, Any], nodes: Mapping[str, Mapping[str, Any]], authority: str | None) -> Plan:
    """Return what lets the nodes log in to the device.

    nodes
        What ``qdevice.status`` answers on each.
    authority
        The device's CA, ``""`` where its daemon is not installed, ``None`` where no minion can be asked.
    """
    silent = sorted(node for node, found in nodes.items() if not found["reachable"])
    where = f"the quorum device {device['address']}, TCP port {device.get('port', PORT)}"
    lacking = [
        node
        for node, found in sorted(nodes.items())
        if device.get("tls", True) and (not found["ca"] or authority not in (None, found["ca"]))
    ]
    if authority is None:
        if lacking:
            raise Refused(
                f"{' and '.join(lacking)}: no certificate for {where}",
                f"write its minion id to {WHERE}:minion; or on a node: "
                f"`corosync-qdevice-net-certutil -Q -n CLUSTER {device['address']} {' '.join(nodes)}`",
            )
        return Plan(remarks=tuple(f"{node} cannot reach {where}." for node in silent))
    steps = (
        [Step("serve", f"corosync-qnetd on {device['minion']}", None, "running")]
        if silent or not authority
        else []
    )
    steps += [
        Step("certify", f"certificate of {node} for the quorum device", None, "signed", {"node": node})
        for node in lacking
    ]
    return Plan(tuple(steps))
