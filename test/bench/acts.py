"""What the benches do to the lab's power, and read of it."""

from __future__ import annotations

from scenario.lab import Lab
from scenario.verdict import events

from hadblab import kernel, power


def hurry(lab: Lab) -> None:
    """Let nodes boot that are still in their firmware, once there is no takeover that they could disturb."""
    for node in lab.nodes:
        kernel.end_firmware(power.load(str(lab.run.root), node)[0])


def fenced(lab: Lab, began: float) -> list[str]:
    """Return which nodes' power a BMC cut since a moment."""
    return sorted({one.node for one in events.powers(lab.events(began)) if one.source == "bmc" and one.cut})
