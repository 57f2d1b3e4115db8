"""This node's part in the cluster."""

from __future__ import annotations

import socket
from pathlib import Path

from hadb_core import resources
from hadb_core.host import Host, remote
from hadb_core.ops import cib, corosync_files, volume
from hadb_core.orch.duty import duty as decide_duty
from hadb_core.pillar import document as documents
from hadb_core.pillar import interfaces as named_interfaces
from hadb_core.pillar import services
from hadb_core.storage import lvm_report


def interfaces(host: Host):
    """Return what this node calls each interface that the pillar names, as ``{"eth2": "ens2f0"}``."""
    settings = host.document()
    return named_interfaces.own(settings, _own_name(host, settings))


def _own_name(host: Host, settings):
    return next(
        (name for name, minion in documents.minion_ids(settings).items() if minion == host.minion_id), ""
    )


def service_settings(host: Host):
    """Return the settings of hadb's services on this node, as ``state.apply hadb`` writes them to ``/etc/hadb/monitor.json``."""
    settings = host.document()
    return services.settings(settings, _own_name(host, settings))


def duty(host: Host):
    """Return whether the once-only steps are this node's job: ``{"here": bool, "reason": str}``."""
    settings, cluster = host.document(), cib.status(host)
    storage = settings["storage"]
    configured = volume.managed_by_cluster(storage["vg"], storage["filesystem"]["mount_point"])
    # A cluster that has the volume knows where it is; to read LVM takes longer than all the rest.
    owner = "" if resources.in_cluster(cluster) else _owner(host, storage["vg"])
    return decide_duty(socket.gethostname(), settings["bootstrap_node"], cluster, configured, owner)._asdict()


def _owner(host: Host, vg):
    """Return the system ID of the host that a volume group belongs to, ``""`` without one."""
    found = lvm_report.find_vg(volume.report(host), vg)
    return found["system_id"] if found else ""


def lacking(host: Host):
    """Return what this node still lacks until it is part of the cluster, as sentences."""
    settings = host.document()
    missing = []
    if corosync_files.authkey_fingerprint(host) is None:
        missing.append("the Corosync key, which `salt-run state.orchestrate hadb.orch` makes and shares")
    cluster = cib.status(host)
    configured = resources.SERVER in cluster["resources"]
    # A cluster with a database has its volume; that this node cannot see it would be another matter.
    if (
        not configured
        and not volume.volume(host, settings["storage"]["vg"], settings["storage"]["lv"])["exists"]
    ):
        missing.append(
            f"the volume {settings['storage']['vg']}/{settings['storage']['lv']}, which hadb.orch makes"
        )
    if not cluster["running"]:
        missing.append("Pacemaker does not run here")
    elif not configured:
        missing.append("the database is not in the cluster's configuration, which hadb.orch adds")
    return missing


@remote("hadb.half_installed")
def half_installed(host: Host):
    """Return whether an installation was interrupted, so that dpkg refuses to go on by itself."""
    # dpkg journals into this directory and empties it when it ends; `--audit` knows the packages between.
    journal = any(Path("/var/lib/dpkg/updates").iterdir())
    return journal or bool(host.run("dpkg", "--audit", answers=(0, 1)).out.strip())
