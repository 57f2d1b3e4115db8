"""Checks of SBD, where the pillar has it: the daemon, its LUN, the watchdog, and the timeouts around them."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from hadb_core import files, timeouts
from hadb_core.checks import heartbeat
from hadb_core.checks.node import Node
from hadb_core.effects import block, sbd_lun, transport, watchdog
from hadb_core.findings import Finding, finding
from hadb_core.storage import sbd, sbd_plan, storage_ready

PID_FILE = Path("/run/sbd.pid")
# Corosync's own, where its file has none.
_DEVICE_TIMEOUT_MS, _SYNC_TIMEOUT_MS = 10_000, 30_000


def daemon(node: Node) -> Iterator[Finding]:
    """sbd runs."""
    if node.sbd and not _runs():
        found = f"sbd does not run on {node.name}, so a poison pill would not reset that node"
        yield finding("sbd-stopped", found, "`salt-run hadb.deploy` starts it")


def lun(node: Node) -> Iterator[Finding]:
    """This node could write a poison pill."""
    if not (wanted := _in_use(node)):
        return
    if not _has_path(node, wanted):
        yield finding("sbd-lun", *sbd_plan.unwritable(wanted, "no path to it works"))
    elif not sbd.header(sbd_lun.start(wanted.device)):
        found = f"LUN {wanted.wwid} has lost its SBD header, so fencing by SBD would fail"
        yield finding("sbd-lun", found, "follow docs/howto/sbd.md#write-a-new-header")
    elif why := sbd_lun.write_error(wanted.device):
        yield finding("sbd-lun", *sbd_plan.unwritable(wanted, why))


def safety(node: Node) -> Iterator[Finding]:
    """The watchdog would reset the node, and the timeouts that are in force nest."""
    if not (wanted := _in_use(node)):
        return
    # sbd has the watchdog open, and the kernel lets no second program open it.
    device = watchdog.described(node.run_all, wanted.watchdog, find_holder=False)
    yield from (finding("watchdog-unsafe", *fault) for fault in sbd_plan.of_watchdog(wanted, device))
    if _has_path(node, wanted) and (header := sbd.header(sbd_lun.start(wanted.device))):
        seen = {"watchdog": device, "path_failover": transport.path_failover(node.run_all, [wanted.wwid])}
        timers = sbd_plan.with_header(sbd_plan.measured(_of_corosync(node), [seen]), header)
        yield from timeouts.violated(timeouts.OF_SBD, timers)


def _runs() -> bool:
    return Path("/proc", files.stripped(PID_FILE) or "none").exists()


def _in_use(node: Node) -> sbd.Wanted | None:
    """Return the pillar's SBD once sbd runs. Until then the preflight judges it."""
    return sbd.Wanted(**node.sbd, nodes=tuple(node.nodes)) if node.sbd and _runs() else None


def _has_path(node: Node, wanted: sbd.Wanted) -> bool:
    """Return whether the LUN can be read without waiting for ``max_pause``."""
    return storage_ready.all_alive([wanted.wwid], block.paths(node.run_all, [wanted.wwid]))


def _of_corosync(node: Node) -> timeouts.Timers:
    """Return the pillar's timers, with those of the running Corosync in their place."""
    timers, totem = timeouts.Timers(**node.timers), "runtime.config.totem."
    if not (cmap := heartbeat.cmap(node, "icmap", totem, "quorum.device.")):
        return timers
    membership = timeouts.membership(int(cmap[f"{totem}token"]), int(cmap[f"{totem}consensus"]))
    if "quorum.device.model" not in cmap:
        return timers._replace(membership=membership, vote=0, sync_timeout=0)
    return timers._replace(
        membership=membership,
        vote=timeouts.vote(int(cmap.get("quorum.device.timeout", _DEVICE_TIMEOUT_MS))),
        sync_timeout=int(cmap.get("quorum.device.sync_timeout", _SYNC_TIMEOUT_MS)) // 1000,
    )
