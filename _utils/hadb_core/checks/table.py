"""The table of checks. Monitor, status, verify, check, planned moves, metrics and the runbook's index come from it.

A new check is a row here, a function that yields its findings, and an entry in docs/runbook.md.
"""

from __future__ import annotations

import enum
from collections.abc import Callable, Iterable
from typing import NamedTuple

from hadb_core.checks import (
    activation,
    bmc,
    data,
    heartbeat,
    holders,
    host,
    network,
    pacemaker,
    sbd,
    server,
    storage,
    system_disk,
)
from hadb_core.checks.node import Node
from hadb_core.findings import DOWN, ERROR, WARNING, Finding, ReturnedFinding

Function = Callable[[Node], Iterable[Finding]]
"""Yields findings, and raises where it cannot tell."""
ACTIVE, PASSIVE, BOTH = "active", "passive", "both"


class By(enum.Enum):
    """Who looks, where the monitor does not run a function at an interval."""

    PROBES = "continuously"
    ARCHIVER = "continuously, by the archiver"
    STATUS = "by each status"
    VERIFY = "only by verify and check"


class Check(NamedTuple):
    """One row.

    severity
        ``DOWN``: on the active node, clients are not served. ``ERROR``: the node could not run the database.
    role
        The node that it concerns. The active one has the volume.
    every
        Seconds between the monitor's runs of the function at most, or who looks instead.
    function
        Verify runs each one anew. Rows may share one. There is none where ``every`` names who measures.
    """

    code: str
    severity: str
    role: str
    every: int | By
    function: Function | None = None

    def concerns(self, is_active: bool) -> bool:
        """Return whether it applies to a node in this role."""
        return self.role in (BOTH, ACTIVE if is_active else PASSIVE)


# The status line shows the first finding in this order.
CHECKS = (
    # Clients are not served.
    Check("storage-stalled", DOWN, BOTH, By.PROBES),
    Check("network-lost", DOWN, BOTH, By.PROBES),
    Check("network-lost", DOWN, PASSIVE, 5, network.interfaces),
    Check("volume-full", DOWN, ACTIVE, 5, storage.room_for_writes),
    Check("server-silent", DOWN, ACTIVE, By.PROBES),
    Check("commits-stalled", DOWN, ACTIVE, By.PROBES),
    # Pacemaker would not fail over.
    Check("standby", ERROR, PASSIVE, By.STATUS, pacemaker.failover),
    Check("maintenance", ERROR, PASSIVE, By.STATUS, pacemaker.failover),
    Check("held", ERROR, PASSIVE, By.STATUS, pacemaker.failover),
    Check("node-offline", ERROR, PASSIVE, By.STATUS, pacemaker.failover),
    Check("node-joining", ERROR, PASSIVE, By.STATUS, pacemaker.failover),
    Check("resource-failed", ERROR, PASSIVE, By.STATUS, pacemaker.failover),
    Check("probe-failed", ERROR, PASSIVE, By.STATUS, pacemaker.failover),
    Check("not-placed", ERROR, PASSIVE, By.STATUS, pacemaker.failover),
    Check("node-outdated", ERROR, PASSIVE, By.STATUS),
    Check("heartbeat-silent", ERROR, PASSIVE, By.STATUS),
    Check("fence-device", ERROR, BOTH, By.STATUS),
    Check("bmc-key", ERROR, BOTH, 10, bmc.recognised),
    # The node could not run the database.
    Check("files-removed", ERROR, ACTIVE, 30, data.needed_files),
    Check("files-forbidden", ERROR, ACTIVE, 30, data.needed_files),
    Check("volume-held", ERROR, ACTIVE, 30, holders.held),
    Check("network-unsteady", ERROR, PASSIVE, By.PROBES),
    Check("lun-unseen", ERROR, BOTH, 30, storage.paths),
    Check("lun-read-only", ERROR, PASSIVE, 30, storage.paths),
    Check("volume-unseen", ERROR, BOTH, 30, storage.volume_group),
    Check("volume-foreign", ERROR, BOTH, 300, storage.volume_group),
    Check("volume-untakeable", ERROR, PASSIVE, 300, activation.driver),
    Check("volume-untakeable", ERROR, PASSIVE, By.VERIFY, activation.rehearsal),
    Check("mount-point", ERROR, BOTH, 5, storage.mount_point),
    Check("filesystem-type", ERROR, ACTIVE, 30, storage.filesystem),
    Check("agent-missing", ERROR, BOTH, 5, pacemaker.own_agents),
    Check("agent-missing", ERROR, BOTH, By.VERIFY, pacemaker.other_agents),
    Check("server-unstartable", ERROR, BOTH, 5, server.startable),
    Check("server-unstartable", ERROR, PASSIVE, 30, server.local_directories),
    Check("port-taken", ERROR, PASSIVE, 5, server.port),
    Check("port-closed", ERROR, PASSIVE, By.PROBES),
    Check("root-read-only", ERROR, BOTH, By.PROBES, system_disk.takes_writes),
    Check("system-disk-hung", ERROR, BOTH, By.PROBES),
    Check("disk-full", ERROR, BOTH, 5, storage.space),
    Check("server-older", ERROR, PASSIVE, 5, server.release),
    Check("apparmor", ERROR, BOTH, 5, server.apparmor),
    Check("key-differs", ERROR, PASSIVE, 10, server.shared_files),
    # The service is impaired.
    Check("restore-unfinished", WARNING, ACTIVE, 5, server.restore),
    Check("writes-blocked", WARNING, ACTIVE, By.PROBES),
    Check("rows-blocked", WARNING, ACTIVE, By.PROBES),
    Check("disk-slow", WARNING, ACTIVE, By.PROBES),
    Check("connections-full", WARNING, ACTIVE, By.PROBES),
    Check("overloaded", WARNING, ACTIVE, By.PROBES),
    Check("two-writers", WARNING, ACTIVE, By.PROBES),
    Check("no-writer", WARNING, ACTIVE, By.PROBES),
    Check("role-unkept", WARNING, ACTIVE, By.PROBES),
    Check("standby-needs", WARNING, ACTIVE, By.PROBES),
    Check("site-silent", WARNING, ACTIVE, By.PROBES),
    Check("standby-diverged", WARNING, ACTIVE, By.PROBES),
    Check("standby-stopped", WARNING, ACTIVE, By.PROBES),
    Check("standby-behind", WARNING, ACTIVE, By.PROBES),
    Check("read-only", WARNING, ACTIVE, By.PROBES),
    Check("server-refuses", WARNING, ACTIVE, By.PROBES),
    Check("open-files-low", WARNING, ACTIVE, 300, server.file_limit),
    Check("root-unusable", WARNING, ACTIVE, 120, server.root_account),
    Check("upgrade-due", WARNING, ACTIVE, By.PROBES),
    Check("off-volume", WARNING, ACTIVE, By.PROBES),
    Check("gateway-lost", WARNING, BOTH, By.PROBES),
    Check("vip-conflict", WARNING, ACTIVE, By.PROBES),
    Check("vip-is-source", WARNING, ACTIVE, 30, network.sources),
    Check("vip-unreachable", WARNING, PASSIVE, By.PROBES),
    Check("certificate-expired", WARNING, BOTH, 10, server.certificate),
    Check("filesystem-errors", WARNING, ACTIVE, 30, storage.filesystem),
    # The next fault would hurt more.
    Check("quorum-device", WARNING, ACTIVE, 5, heartbeat.quorum_device),
    Check("bmc-key-bypassed", WARNING, BOTH, 10, bmc.recognised),
    Check("bmc-unpinned", WARNING, BOTH, 10, bmc.recognised),
    Check("sbd-stopped", WARNING, BOTH, 10, sbd.daemon),
    Check("sbd-lun", WARNING, BOTH, 60, sbd.lun),
    Check("watchdog-unsafe", WARNING, BOTH, 300, sbd.safety),
    Check("msgwait-below-watchdog", WARNING, BOTH, 300, sbd.safety),
    Check("watchdog-below-path", WARNING, BOTH, 300, sbd.safety),
    Check("watchdog-below-token", WARNING, BOTH, 300, sbd.safety),
    Check("watchdog-below-sync", WARNING, BOTH, 300, sbd.safety),
    Check("sync-below-vote", WARNING, BOTH, 300, sbd.safety),
    Check("fencing-below-msgwait", WARNING, BOTH, 300, sbd.safety),
    Check("sockets-forbidden", WARNING, BOTH, 60, server.shared_sockets),
    Check("server-newer", WARNING, PASSIVE, 60, server.release),
    Check("file-differs", WARNING, BOTH, 10, server.shared_files),
    Check("path-lost", WARNING, BOTH, 30, storage.paths),
    Check("no-multipath", WARNING, BOTH, 30, storage.paths),
    Check("link-down", WARNING, PASSIVE, 30, heartbeat.links),
    Check("relay-silent", WARNING, BOTH, By.PROBES),
    Check("bond-cable-lost", WARNING, BOTH, 30, network.bonds),
    Check("corosync-restart-due", WARNING, BOTH, 30, heartbeat.configuration),
    Check("token-below-bond", WARNING, BOTH, 30, heartbeat.configuration),
    Check("cib-unsaved", WARNING, BOTH, 600, pacemaker.saved_cib),
    Check("disk-filling", WARNING, BOTH, 5, storage.space),
    Check("volume-growing", WARNING, ACTIVE, 600, storage.room_ahead),
    Check("hidden-files", WARNING, PASSIVE, 30, storage.mount_point),
    Check("certificate-expiring", WARNING, BOTH, 10, server.certificate),
    Check("directory-taken", WARNING, BOTH, 600, server.directories),
    Check("collation", WARNING, ACTIVE, 3600, server.collation),
    Check("check-failed", WARNING, BOTH, By.PROBES),
    Check("monitor-stopped", WARNING, BOTH, By.STATUS),
    Check("rule-missing", WARNING, ACTIVE, By.STATUS),
    Check("pinned", WARNING, ACTIVE, By.STATUS),
    # Backups.
    Check("archive-stopped", WARNING, ACTIVE, By.STATUS),
    Check("archive-lag", WARNING, ACTIVE, By.ARCHIVER),
    Check("backup-failed", WARNING, ACTIVE, By.ARCHIVER),
    Check("binlog-off", WARNING, ACTIVE, By.ARCHIVER),
    Check("backup-missing", WARNING, ACTIVE, By.ARCHIVER),
    Check("backup-late", WARNING, ACTIVE, By.ARCHIVER),
    Check("archive-hole", WARNING, ACTIVE, By.ARCHIVER),
    Check("binlog-filtered", WARNING, ACTIVE, By.ARCHIVER),
    Check("backup-damaged", WARNING, ACTIVE, By.ARCHIVER),
    Check("replay-failed", WARNING, ACTIVE, By.ARCHIVER),
    Check("offsite-lost", WARNING, ACTIVE, By.ARCHIVER),
    Check("offsite-failed", WARNING, ACTIVE, By.ARCHIVER),
    Check("offsite-late", WARNING, ACTIVE, By.ARCHIVER),
    Check("offsite-check", WARNING, ACTIVE, By.ARCHIVER),
    Check("offsite-prune", WARNING, ACTIVE, By.ARCHIVER),
    Check("share-growing", WARNING, ACTIVE, By.ARCHIVER),
    Check("share-filling", WARNING, ACTIVE, By.ARCHIVER),
    # A site may have chosen these, so they must not keep its status at WARNING.
    Check("single-path", WARNING, BOTH, By.VERIFY, storage.paths),
    Check("paths-unwatched", WARNING, BOTH, By.VERIFY, storage.watched),
    Check("bond-unwatched", WARNING, BOTH, By.VERIFY, heartbeat.bond_monitoring),
    Check("link-unwatched", WARNING, BOTH, By.VERIFY, heartbeat.bond_monitoring),
    Check("delay-below-pill", WARNING, ACTIVE, By.VERIFY, sbd.safety),
    Check("operation-below-path", WARNING, BOTH, By.VERIFY, storage.patience),
    Check("reservation-below-path", WARNING, BOTH, By.VERIFY, storage.patience),
    Check("buffer-pool-small", WARNING, ACTIVE, By.VERIFY, server.buffer_pool),
    Check("redo-log-small", WARNING, ACTIVE, By.VERIFY, server.redo_log),
    Check("multipath-overruled", WARNING, BOTH, By.VERIFY, host.multipath),
    Check("lvm-old", WARNING, BOTH, By.VERIFY, host.lvm),
    Check("updates-waiting", WARNING, BOTH, By.VERIFY, host.updates),
    Check("kdump-cut-off", WARNING, BOTH, By.VERIFY, host.crash_kernel),
    Check("one-fencing-level", WARNING, BOTH, By.VERIFY),
    Check("bmc-address", WARNING, BOTH, By.VERIFY),
    # These log in with the pillar's passwords, which only Salt has. A BMC that fails is a fence-device in the status.
    Check("time-zone", WARNING, BOTH, By.VERIFY, server.time_zone),
    Check("bmc-login", ERROR, BOTH, By.VERIFY),
    Check("bmc-of-another", ERROR, BOTH, By.VERIFY),
    Check("bmc-password-changing", WARNING, BOTH, By.VERIFY),
)
_BY_CODE = {row.code: row for row in reversed(CHECKS)}
_PLACE = {row.code: CHECKS.index(row) for row in _BY_CODE.values()}

DECISIVE = frozenset(
    {
        *(
            "storage-stalled",
            "network-lost",
            "network-unsteady",
            "gateway-lost",
            "volume-unseen",
            "mount-point",
        ),
        *("agent-missing", "server-unstartable", "port-taken", "root-read-only", "disk-full", "server-older"),
        *("apparmor", "key-differs", "system-disk-hung"),
    }
)
"""What degrades a passive node's ``hadb-health``, and keeps the active one from giving up its LUNs."""

OF_THE_DATA = frozenset({"files-removed", "files-forbidden", "filesystem-type"})
"""What the active node finds, and keeps every node from starting the database again."""

AGAINST_A_MOVE = OF_THE_DATA | {"storage-stalled", "volume-full", "volume-held"}
"""What the active node finds, and would end a planned move in an outage or a fencing."""


def row(code: str) -> Check | None:
    """Return a code's first row. The codes of preflight and proofs have none, nor have those of a later release."""
    return _BY_CODE.get(code)


def severity(code: str) -> str:
    """Return a code's severity; one without a row is an error."""
    return _BY_CODE[code].severity if code in _BY_CODE else ERROR


def only_informs(code: str) -> bool:
    """Return whether a code is one of the monitor's that neither the health nor giving up LUNs depends on."""
    return code in _BY_CODE and _BY_CODE[code].every is not By.STATUS and code not in DECISIVE


def concerning(is_active: bool, found: Iterable[Finding]) -> list[Finding]:
    """Return the findings that apply to a node in this role, in the table's order."""
    applying = (one for one in found if one.code in _BY_CODE and _BY_CODE[one.code].concerns(is_active))
    return sorted(applying, key=lambda one: _PLACE[one.code])


def returned(one: Finding) -> ReturnedFinding:
    """Return a finding as execution functions do."""
    return {
        "code": one.code,
        "found": one.found,
        "remedy": one.remedy,
        "warning": severity(one.code) == WARNING,
    }
