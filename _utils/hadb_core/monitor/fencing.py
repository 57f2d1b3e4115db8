"""The monitor's part in fencing: proving that the peer could be fenced, and finishing a reboot of it."""

from __future__ import annotations

import contextlib
import math
import time
import xml.etree.ElementTree as ET
from pathlib import Path

from hadb_core import files
from hadb_core.checks import sbd
from hadb_core.effects import cluster, fence_devices
from hadb_core.errors import CommandFailed, HadbError
from hadb_core.monitor import reach
from hadb_core.monitor.node import Node
from hadb_core.pacemaker import cib_holds
from hadb_core.process import directly, run
from hadb_core.status import headline

ATTRIBUTE, PROVEN = "hadb-can-fence", "yes"
_TEST_INTERVAL = 4  # s
_TEST_TIMEOUT = 20  # s
_PROOF_LIFETIME = 10  # s
# fence_hadb leaves its options there until the node that it has powered off is on again.
_PENDING_POWER_ON = Path("/var/lib/hadb")
_PENDING_LIFETIME = 900  # s; a node that has been off for longer may be off on purpose
_POWER_ON_TRIES, _POWER_ON_INTERVAL = 12, 10


class FenceTest:
    """While the active node reports lost LUNs, tries the devices that would fence it.

    Pacemaker's own monitor of a device is up to a minute old.
    """

    def __init__(self, node: Node) -> None:
        self._node = node
        self._proven_at = -math.inf

    @property
    def is_proven(self) -> bool:
        """Whether all devices of one fencing level have answered in the last few seconds."""
        return self._node.now - self._proven_at < _PROOF_LIFETIME

    def run(self) -> None:
        """Work for ever."""
        node = self._node
        while True:
            if node.failover_after and node.peer.storage == reach.LOST and not node.has_volume():
                with contextlib.suppress(HadbError, OSError):
                    self._proven_at = node.now if can_fence(node) else -math.inf
                time.sleep(_TEST_INTERVAL - 1)
            time.sleep(1)


def can_fence(node: Node) -> bool:
    """Return whether all devices of one fencing level for the peer stand ready, and answer at this moment."""
    state, cib = cluster.status(directly), cluster.cib(directly)
    ready = {name for name, one in state["resources"].items() if one["active"] and not one["failed"]}
    levels = cib.iterfind(f"configuration/fencing-topology/*[@target='{node.other}']")
    ways = [level.get("devices", "").split(",") for level in levels]
    ways = ways or [[device] for device in headline.fences(state, node.other)]
    return any(all(device in ready and not fault(node, device, cib) for device in way) for way in ways)


def fault(node: Node, device: str, cib: ET.Element) -> str:
    """Return why a fence device does not work from this node, ``""`` where it does. Pacemaker is not involved."""
    try:
        primitive = fence_devices.primitive(cib, device)
    except HadbError as error:
        return str(error)
    # Its agent's monitor leaves the LUN to this check.
    if device == f"fence-{node.other}-sbd":
        return "; ".join(one.found for one in (*sbd.daemon(node), *sbd.lun(node)))
    # Not `stonith_admin --query`: the fencer of Pacemaker 3.0.0 aborts when that meets the device's own monitor.
    try:
        fence_devices.call(directly, primitive, "monitor", timeout=_TEST_TIMEOUT)
    except CommandFailed as error:
        return str(error)
    return ""


def finish_reboot(node: Node) -> None:
    """Power the peer on, where this node lost its own power in the middle of rebooting it."""
    now = time.time()
    booted = now - time.monotonic()
    for note in _PENDING_POWER_ON.glob("power-on-*"):
        written = files.changed(note) / 1e9
        if written >= booted:
            continue
        with contextlib.suppress(HadbError, OSError):
            if now - written < _PENDING_LIFETIME and not _is_held(node.other):
                _power_on(files.text(note))
        note.unlink(missing_ok=True)
        files.sync(_PENDING_POWER_ON)


def _is_held(name: str) -> bool:
    holds = cib_holds.held(cluster.last_cib(directly)[0])
    return any(hold.node == name and hold.code in ("standby", "maintenance") for hold in holds)


def _power_on(options: str) -> None:
    # Again and again, because a slow BMC may cut the power only after the first time.
    for _ in range(_POWER_ON_TRIES):
        with contextlib.suppress(HadbError):
            run(directly, ["fence_hadb"], stdin=f"{options}action=on\n")
        with contextlib.suppress(HadbError):
            if cluster.status(directly)["cluster"]["with_quorum"]:
                return
        time.sleep(_POWER_ON_INTERVAL)
