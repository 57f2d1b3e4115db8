"""Puts a new, blank machine in the place of a database node: same name, cards, BMC and cables."""

from __future__ import annotations

import time
from collections.abc import Callable

from hadblab import chassis, effects, ready, uml
from hadblab.errors import LabError
from hadblab.rundir import RunDir
from hadblab.topology import Topology


def replace(run: RunDir, topology: Topology, name: str, progress: Callable[[str], None]) -> None:
    """Switch a node off for good and start the new one; return when that answers and sees its LUNs.

    Nobody told the Salt master: it refuses the new machine's key while it has the old one's.

    :raises LabError: it is no database node, or the new one did not come up.
    """
    node = topology.node(name)
    if node.role != "node":
        raise LabError(f"{name} is no database node: what it has on its disk is the lab's own")
    effects.switch(run, name, chassis.OFF)
    # Before anything else: its peer may have it fenced, and switched on again by that.
    uml.overlay(run.node(name)).unlink(missing_ok=True)
    effects.make_own_disks(run, node)
    effects.make_seed(run, topology, node)
    effects.switch(run, name, chassis.ON)
    ready.reach(run, topology, node, time.monotonic() + ready.SECONDS, progress)
    effects.retire_seeds(run, topology)
