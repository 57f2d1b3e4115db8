"""The faults of ``hadb.drill``, begun over ssh. They need nothing of hadb on a node, so it may have any release."""

from __future__ import annotations

import shlex
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress

from hadb_core.drill import faults
from hadb_core.drill.faults import Fault
from hadblab import up
from hadblab.errors import LabError
from scenario.lab import Lab

# Seconds; longer than a scenario waits for what is to come of a fault.
_LASTS = 400
_UNIT = "hadb-test-fault-"


def script(fault: Fault, lead: int = 0, unit: str = "") -> str:
    """Return the shell command that begins a fault."""
    return shlex.join(faults.start_command(unit or _new_unit(), fault, _LASTS, lead))


@contextmanager
def injected(lab: Lab, node: str, fault: Fault) -> Iterator[None]:
    """Have a fault on a node that is to survive it."""
    unit = _new_unit()
    lab.ask(node, script(fault, unit=unit))
    try:
        yield
    finally:
        lab.ask(node, f"systemctl stop {unit}", check=False)


def take_back(lab: Lab, node: str) -> None:
    """End all faults of a node that may have been fenced. One that does not answer boots without them."""
    with suppress(LabError):
        lab.ask(node, f"systemctl stop '{_UNIT}*'", check=False)


def killed_server(lab: Lab) -> str:
    """Return the shell command that kills the server."""
    return script(faults.killed_server(lab.database["pid_file"], "mysql"))


def hung_server(lab: Lab) -> str:
    """Return the shell command that stops the server in its tracks."""
    # Nothing stops this unit, and its undoing would wake the server that a later scenario has stopped.
    return script(faults.hung_server(lab.database["pid_file"], "mysql")._replace(undo=()))


def silent(lab: Lab, node: str, *networks: str) -> Fault:
    """Return the fault in which a node's cards in these networks of the lab lose all frames."""
    cards = [card.network for card in up.running(lab.run)[1].node(node).interfaces]
    return faults.silenced(f"vec{cards.index(network)}" for network in networks)


def lost_paths(lab: Lab, node: str, networks: Iterable[str]) -> Fault:
    """Return the fault in which a node's sessions with the array get no packet out on these networks."""
    topology = up.running(lab.run)[1]
    own, portals = (
        {card.network: card.address for card in one.interfaces} for one in (topology.node(node), topology.san)
    )
    return faults.lost_paths(
        faults.Connection(str(own[name]), str(portals[name]), "3260") for name in networks
    )


def _new_unit() -> str:
    return f"{_UNIT}{time.monotonic_ns()}"
