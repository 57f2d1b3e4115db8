"""The storage array's configuration, and the nodes' way to it. Pure."""

from __future__ import annotations

import json

from hadblab.addresses import initiator, portals
from hadblab.seed_files import File, Files
from hadblab.topology import Node, Topology
from hadblab.uml import lun_device

LOGIN_UNIT = "hadb-lab-iscsi.service"
_PORT = 3260
_FILES = "/var/lib/hadb-lab/luns"


def initiator_files(topology: Topology, node: Node) -> Files:
    """Return what makes a node see the array's LUNs by itself at every boot, as behind an HBA."""
    unit = f"etc/systemd/system/{LOGIN_UNIT}"
    return {
        "etc/iscsi/initiatorname.iscsi": File(f"InitiatorName={initiator(topology, node)}\n", 0o600),
        "usr/lib/hadb-lab/iscsi-login": File(_login_script(topology, node), 0o755),
        unit: File(_LOGIN_SERVICE),
        f"etc/systemd/system/multi-user.target.wants/{LOGIN_UNIT}": File(f"/{unit}", link=True),
    }


def target_files(topology: Topology) -> Files:
    """Return the array's saved LIO configuration and a place for persistent reservations."""
    return {
        "etc/rtslib-fb-target/saveconfig.json": File(json.dumps(_saveconfig(topology), indent=1) + "\n", 0o600),
        # Where the kernel keeps reservations that outlive power; without it they "are not ready".
        "etc/rtslib-fb-target/pr/.keep": File(""),
        # The kernel makes the files themselves.
        f"{_FILES[1:]}/.keep": File(""),
    }


def _login_script(topology: Topology, node: Node) -> str:
    addresses = " ".join(f"{address}:{_PORT}" for address in portals(topology))
    ports = "".join(
        f"ip link set vec{position} up\n"
        f"ip address replace {card.address}/{topology.networks[card.network].prefix} dev vec{position}\n"
        for position, card in enumerate(node.interfaces)
        if card.network in topology.iscsi.portals
    )
    replacement = f"-n node.session.timeo.replacement_timeout -v {topology.iscsi.replacement_timeout_seconds}"
    return f"""\
#!/bin/sh
# Log in to every portal of the array, and go on trying where it is late or cut off.
# Once a session exists the kernel and iscsid keep it alive by themselves.
{ports}target={topology.iscsi.target}
describe() {{
    iscsiadm -m node -T "$target" -p "$1" -o new
    iscsiadm -m node -T "$target" -p "$1" -o update {replacement}
}}
log_in() {{
    iscsiadm -m node -T "$target" -p "$1" --login
    # 15: there is such a session already.
    case $? in 0|15) ;; *) return 1 ;; esac
}}
for portal in {addresses}; do
    iscsiadm -m node -T "$target" -p "$portal" >/dev/null 2>&1 || describe "$portal"
    until log_in "$portal"; do sleep 1; done &
done
wait
"""


_LOGIN_SERVICE = """\
[Unit]
Description=The server's storage adapter: log in to the array
After=iscsid.socket
Wants=iscsid.socket

[Service]
ExecStart=/usr/lib/hadb-lab/iscsi-login
RemainAfterExit=yes

[Install]
WantedBy=multi-user.target
"""


def _saveconfig(topology: Topology) -> dict[str, object]:
    objects = [_storage_object(topology, number) for number in range(len(topology.luns))]
    group = {
        "tag": 1,
        "enable": True,
        "attributes": {"authentication": 0, "generate_node_acls": 0, "demo_mode_write_protect": 0},
        "luns": [{"index": i, "storage_object": f"/backstores/{one['plugin']}/{one['name']}"} for i, one in enumerate(objects)],
        "node_acls": [
            {
                "node_wwn": initiator(topology, node),
                "mapped_luns": [
                    {"index": i, "tpg_lun": i, "write_protect": False}
                    for i, lun in enumerate(topology.luns)
                    if lun in topology.luns_of(node)
                ],
            }
            for node in topology.of_role("node")
        ],
        "portals": [{"ip_address": a, "port": _PORT, "iser": False} for a in portals(topology)],
    }
    return {
        "fabric_modules": [],
        "storage_objects": objects,
        "targets": [{"fabric": "iscsi", "wwn": topology.iscsi.target, "tpgs": [group]}],
    }


def _storage_object(topology: Topology, position: int) -> dict[str, object]:
    lun = topology.luns[position]
    common: dict[str, object] = {"name": lun.name, "wwn": lun.serial, "write_back": False, "attributes": {}}
    if lun not in topology.disks:
        return {**common, "plugin": "fileio", "dev": f"{_FILES}/{lun.name}", "size": lun.size_mib << 20}
    # A block object has no cache of its own: what it acknowledges, and flushes, the disk did.
    return {**common, "plugin": "block", "dev": lun_device(position), "readonly": False}
