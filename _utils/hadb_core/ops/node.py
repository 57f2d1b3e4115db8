"""This node's part in the cluster."""

from __future__ import annotations

import socket
from typing import Any, TypedDict

from hadb_core import resources
from hadb_core.host import Host
from hadb_core.ops import cib, corosync_key, volume
from hadb_core.orch.duty import duty
from hadb_core.pillar import document as documents
from hadb_core.pillar import interfaces as named_interfaces
from hadb_core.pillar import services
from hadb_core.settings import Document
from hadb_core.storage import lvm_report


class OnceOnly(TypedDict):
    """Whether the steps that only one node may take are taken ``here``, and why or why not."""

    here: bool
    reason: str


def interfaces(host: Host) -> dict[str, str]:
    """Return what this node calls each interface that the pillar names, as ``{"eth2": "ens2f0"}``."""
    settings = host.document()
    return named_interfaces.own(settings, _own_name(host, settings))


def service_settings(host: Host) -> dict[str, Any]:
    """Return what ``/etc/hadb/monitor.json`` has to hold."""
    settings = host.document()
    return services.settings(settings, _own_name(host, settings))


def once_only(host: Host) -> OnceOnly:
    """Decide, without asking the other node, whether the once-only steps are this node's job."""
    settings, cluster = host.document(), cib.status(host)
    storage = settings["storage"]
    configured = volume.managed_by_cluster(storage["vg"], storage["filesystem"]["mount_point"])
    # A cluster that has the volume knows where it is; to read LVM takes longer than all the rest.
    owner = "" if resources.in_cluster(cluster) else _system_id(host, storage["vg"])
    here, reason = duty(socket.gethostname(), settings["bootstrap_node"], cluster, configured, owner)
    return {"here": here, "reason": reason}


def missing_parts(host: Host) -> list[str]:
    """Return what this node still lacks until it is part of the cluster, as sentences."""
    storage = host.document()["storage"]
    missing = []
    if corosync_key.authkey_fingerprint(host) is None:
        missing.append("the Corosync key, which `salt-run state.orchestrate hadb.orch` makes and shares")
    cluster = cib.status(host)
    configured = resources.SERVER in cluster["resources"]
    # A cluster with a database has its volume; that this node cannot see it would be another matter.
    if not configured and not volume.volume(host, storage["vg"], storage["lv"])["exists"]:
        missing.append(f"the volume {storage['vg']}/{storage['lv']}, which hadb.orch makes")
    if not cluster["running"]:
        missing.append("Pacemaker does not run here")
    elif not configured:
        missing.append("the database is not in the cluster's configuration, which hadb.orch adds")
    return missing


def _own_name(host: Host, settings: Document) -> str:
    minions = documents.minion_ids(settings)
    return next((name for name, minion in minions.items() if minion == host.minion_id), "")


def _system_id(host: Host, vg: str) -> str:
    """Return the system ID of the host that a volume group belongs to, ``""`` without one."""
    found = lvm_report.find_vg(volume.report(host), vg)
    return found["system_id"] if found else ""
