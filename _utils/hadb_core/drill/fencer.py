"""Fences the other node by one level alone, past Pacemaker: ``python3 -m hadb_core.drill.fencer off|on NODE DEVICES``.

Pacemaker would stop at the first level that works, and it believes a device. It also tells the node, which then stops
or resets itself, so that a device that does nothing would look like one that works. Here the node must fall silent by
the device alone. Pacemaker then fences it as after any loss.
"""

from __future__ import annotations

import sys
import xml.etree.ElementTree as ET
from collections.abc import Sequence

from hadb_core import waiting
from hadb_core.drill import signs
from hadb_core.effects import cluster, fence_devices, service_settings
from hadb_core.errors import CommandFailed, HadbError
from hadb_core.pacemaker import cib_fencing
from hadb_core.pacemaker.cib_objections import parameters
from hadb_core.process import directly, run
from hadb_core.storage import sbd

# Seconds beyond Corosync's timers: a BMC may say "off" a moment before the power is gone.
_GRACE = 8


def switch_off(node: str, devices: Sequence[str]) -> None:
    """Raise HadbError unless the devices take a node out of the cluster."""
    primitives = [fence_devices.primitive(cluster.cib(directly), device) for device in devices]
    pills = [one for one in primitives if one.get("type") in sbd.AGENTS]
    # They count each joining, so they also tell of a node that is back before its agent has ended.
    members = signs.members(directly)
    for one in primitives:
        try:
            # After the pill `off`, nothing would switch the node on again.
            fence_devices.call(directly, one, "reboot" if one in pills else "off", node)
        except CommandFailed:
            # Pacemaker switches a lost node on again at once, so an agent that asks seldom may never see it off.
            if not _cuts_power(one) or signs.members(directly) == members:
                raise
    timers = service_settings.read()["timers"]
    patience = timers.get("membership", 0) + timers.get("vote", 0) + _GRACE
    if any(signs.members(directly) != members for _ in waiting.polls(patience, 0.2)):
        return
    # The node may read it later, when it has the database.
    for one in pills:
        run(directly, ["sbd", "-d", parameters(one)["devices"], "message", node, "clear"], timeout=None)
    raise HadbError(f"{' and '.join(devices)} reported success, but {node} went on running")


def switch_on(node: str, devices: Sequence[str]) -> None:
    """Give a node its power back. Pacemaker does that only for the level by which it has fenced."""
    for device in devices:
        one = fence_devices.primitive(cluster.last_cib(directly)[0], device)
        if _cuts_power(one):
            fence_devices.call(directly, one, "on", node)


def _cuts_power(device: ET.Element) -> bool:
    return device.get("id") != cib_fencing.RESERVATIONS and device.get("type") not in sbd.AGENTS


if __name__ == "__main__":
    action, target, level = sys.argv[1:]
    try:
        (switch_off if action == "off" else switch_on)(target, level.split(","))
    except HadbError as error:
        sys.exit(str(error))
