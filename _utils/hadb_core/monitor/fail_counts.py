"""Clearing fail counts that would keep the database from the only node that can serve it, or a fence device stopped.

No rule can: a resource at its migration threshold is banned, whatever else the CIB says.
"""

from __future__ import annotations

import contextlib
import re
import time
import xml.etree.ElementTree as ET
from pathlib import Path

from hadb_core import AGENT_STATE
from hadb_core.checks import obstacles
from hadb_core.effects import attributes, cluster
from hadb_core.errors import HadbError
from hadb_core.monitor import fencing
from hadb_core.monitor.node import Node
from hadb_core.notices import BAD, DEGRADED
from hadb_core.pacemaker.cib_xml import transient_attributes
from hadb_core.process import ANY_ANSWER, directly, run
from hadb_core.resources import SERVER

_FIRST_PAUSE, _LONGEST_PAUSE = 10, 160  # s between two starts of a server that keeps crashing
_CALM = 900  # s without a crash that end a crash loop
_CRASHES = (f"fail-count-{SERVER}#monitor", f"fail-count-{SERVER}#asyncmon")
# ocf:hadb:lvm leaves RESOURCE.delayed there when its start has lacked the LUNs.
_AGENT_STATE = Path(AGENT_STATE)
_DELAYED_INTERVAL = 5  # s
_DEVICE_INTERVAL = 60  # s
_AFTER_A_WRONG_PASSWORD = 600  # s; a BMC may lock the account after a few of them in a row
_OF_A_DEVICE = re.compile(r'name="(fail-count-(fence-[^#"]+)#[^"]+)" value="[^0]')


class FailCounts:
    """Costs nothing unless a server has ended or a start has failed here lately."""

    def __init__(self, node: Node) -> None:
        self._node = node
        self._situation: object = None
        self._pause = _FIRST_PAUSE
        self._served_at = self._cleared_at = float(-_CALM)
        self._next_crash_loop = self._next_delayed = 0.0

    def act(self) -> None:
        """Take one look. Raises HadbError where Pacemaker does not answer."""
        if self._node.in_cluster:
            self._beside_an_unfit_peer()
            self._in_a_crash_loop()
            self._after_missing_luns()

    def _beside_an_unfit_peer(self) -> None:
        node = self._node
        situation = (node.server(), node.peer_health)
        if situation != self._situation and node.peer_health in (BAD, DEGRADED):
            for name in self._crashes(cluster.cib(directly)):
                _clear(name, f"{node.other} could not serve clients")
        self._situation = situation

    def _in_a_crash_loop(self) -> None:
        now = self._node.now
        if now - self._cleared_at > _CALM:
            self._pause = _FIRST_PAUSE
        if self._node.server():
            self._served_at = now
            self._next_crash_loop = now + self._pause
        elif self._next_crash_loop <= now < self._served_at + _CALM:
            self._next_crash_loop = now + self._pause
            if names := self._crashes_without_a_node():
                for name in names:
                    _clear(name, f"no node is left for {SERVER}")
                self._cleared_at = now
                self._pause = min(2 * self._pause, _LONGEST_PAUSE)

    def _crashes_without_a_node(self) -> list[str]:
        server = cluster.status(directly)["resources"].get(SERVER)
        if not server or server["active"] or server["held"]:
            return []
        root = cluster.cib(directly)
        is_placed = any(one.target == SERVER for one in cluster.simulated(directly, root))
        return [] if is_placed else self._crashes(root)

    def _crashes(self, root: ET.Element) -> list[str]:
        # Without a failure-timeout the site wants failures left to its operators.
        if not obstacles.failure_timeout(root):
            return []
        return [name for name, _ in transient_attributes(root, self._node.name) if name.startswith(_CRASHES)]

    def _after_missing_luns(self) -> None:
        """After a power failure the array may be slower than its servers, and nothing else is wrong with them."""
        node = self._node
        if node.has_volume() or not node.is_fit or node.now < self._next_delayed:
            return
        self._next_delayed = node.now + _DELAYED_INTERVAL
        for mark in _AGENT_STATE.glob("*.delayed"):
            name = f"fail-count-{mark.stem}#start_0"
            # Without a count the start is still under way.
            if attributes.asked(directly, name) not in ("", "0"):
                _clear(name, "all LUNs are there")
                mark.unlink(missing_ok=True)


def follow_fence_devices(node: Node) -> None:
    """Call :func:`release_fence_devices` for ever. A silent BMC takes its time, so this needs a thread of its own."""
    pause = _DEVICE_INTERVAL
    while True:
        time.sleep(pause)
        with contextlib.suppress(HadbError, OSError):
            pause = release_fence_devices(node)


def release_fence_devices(node: Node) -> int:
    """Let Pacemaker start a device again that has failed here and answers; return the seconds until the next look.

    A short failure-timeout would do that too, but each start that waits for a dead BMC holds up a failover.
    """
    path = f"//node_state[@uname='{node.name}']//nvpair[starts-with(@name,'fail-count-fence-')]"
    counts = _OF_A_DEVICE.findall(
        run(directly, ["cibadmin", "--query", "--xpath", path], answers=ANY_ANSWER).out
    )
    devices = {device for _, device in counts}
    faults = {device: fencing.fault(node, device, cluster.cib(directly)) for device in devices}
    for name, device in counts:
        if not faults[device]:
            _clear(name, f"{device} answers again")
    return _AFTER_A_WRONG_PASSWORD if any("password" in one for one in faults.values()) else _DEVICE_INTERVAL


def _clear(name: str, why: str) -> None:
    print(f"{why}: clearing {name}", flush=True)
    # No cleanup: that takes the resource from the node's executor for a moment, which a start must not meet.
    run(directly, ["attrd_updater", "--delete", "--name", name])
