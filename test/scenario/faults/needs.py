"""The faults that containers cannot have, by what they lack. `make faults` plays all others in containers."""

from __future__ import annotations

from collections.abc import Iterable

from scenario.faults import (
    faults,
    faults_fencing,
    faults_node,
    faults_patience,
    faults_storage,
    faults_system_disk,
    faults_takeover,
    faults_unseen,
    faults_upgrade,
)
from scenario.scenario import Scenario


def _names(*tables: Iterable[Scenario], but: tuple[str, ...] = ()) -> tuple[str, ...]:
    """Return the names of scenarios, without those that begin with one of ``but``."""
    return tuple(one.name for table in tables for one in table if not one.name.startswith(but))


DOWNTIMES = (
    *_names(faults.SCENARIOS),
    "server hung",
    "clients of the active lost",
    "array pauses for two minutes",
    "bmc and power of the active lost together",
)
"""The commonest faults, and those whose outages in the lab the manual quotes."""
STORAGE = _names(faults_storage.SCENARIOS, faults_patience.SCENARIOS, but=("split brain",))
RESERVATIONS = _names(one for one in faults_fencing.SCENARIOS if "hadb:fencing:reservations" in one.pillar)
PATHS = (
    "switchover to a node without the array",
    "status, a path is down",
    "status, vgs hangs on the passive",
    "paths of the active lost, its bmc too",
    "unfit, without the array",
    "unfit, a filter hides the LUNs",
    "unfit, a path dead",
    "another lun mounted from its map",
    "formula interrupted",
    "node replaced by a blank machine",
    "hadb taken off and built again",
)
"""Faults of other subjects that need multipath or device-mapper."""
NODES = _names(
    faults_node.SCENARIOS,
    faults_takeover.SCENARIOS,
    but=("active starts anew", "both powered off", "fenced node comes back"),
)
DISKS = _names(faults_system_disk.SCENARIOS, faults_unseen.SCENARIOS, but=("unseen, the ",))
KERNEL = (
    # A container's power cut loses nothing that was written and not flushed.
    "power cut with a full redo log",
    "power lost right after a run",
    # Its processors, memory and filesystems are this machine's.
    "server overloaded",
    "unfit, too little memory",
    "target lost while clients wait at it",
    "disk full when the configuration changes",
    # They silence a card as the drill does, by filters that this machine's kernel need not have.
    "split brain, slow bmcs",
    "clients of the active lost after a move",
    "clients of the active lost without salt",
    # Its uptime is this machine's, so the monitor cannot tell that a fencing began before the boot.
    "split brain, bmcs slower than the delay",
    # It has no sysctl and no reboot, and its cards outlive it.
    "both cables cut, pings are dropped",
    *_names(faults_upgrade.SCENARIOS),
    "unfit, an interface has another name",
)
"""Faults of other subjects that need a kernel of the node's own."""

NOT_IN_CONTAINERS = frozenset((*DOWNTIMES, *STORAGE, *RESERVATIONS, *PATHS, *NODES, *DISKS, *KERNEL))
