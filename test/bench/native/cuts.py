"""Switchovers at production size, each with a power cut of either node at a random moment."""

from __future__ import annotations

import random
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from scenario.cloud.events import ready
from scenario.lab import Lab
from scenario.stage import forget

from bench.acts import hurry
from bench.against import run
from bench.native.loads import PRODUCTION, Clients
from bench.peer.cases import BOUND
from bench.peer.ours import Ours
from hadb_core.port.instance import gate_file

_SEED = 131
# Seconds after which the cut comes at the latest. The pause is a small part of the command, and has two of three cuts.
_AFTER_THE_COMMAND, _AFTER_THE_GATE = 10.0, 2.0
_GATE = "timeout {seconds:.0f} sh -c 'until [ -e {gate} ]; do sleep 0.01; done'"


def during_switchovers(lab: Lab, directory: Path, times: int, tell: Callable[[str], None]) -> None:
    """Raises AssertionError where clients are not served again, or an acknowledged commit is lost."""
    dice, gate = random.Random(_SEED), _GATE.format(seconds=BOUND, gate=gate_file(lab.vip["address"]))
    ready(lab)
    with (
        Clients(lab, Ours(lab).login, PRODUCTION, directory / "clients-cuts.jsonl").counted() as clients,
        ThreadPoolExecutor() as beside,
    ):
        for number in range(1, times + 1):
            active = ready(lab)
            victim, is_in_pause = dice.choice((active, lab.peer(active))), bool(number % 3)
            seconds = dice.uniform(0, _AFTER_THE_GATE if is_in_pause else _AFTER_THE_COMMAND)
            began = clients.wait_warm(active)
            command = beside.submit(lab.runner, "switchover")
            if is_in_pause:
                lab.ask(active, gate, timeout=2 * BOUND)
            time.sleep(seconds)
            lab.verb("power", victim, "off")
            pause = run.longest_wait(clients, began).seconds
            lab.verb("power", victim, "on")
            hurry(lab)
            said = command.result()
            tell(
                f"cut {number}: the {'old' if victim == active else 'new'} node, {seconds:.2f} s after the "
                f"{'gate' if is_in_pause else 'command'}; pause {pause:.1f} s; {said.get('result') or said}"
            )
            forget(lab, lab.peer(victim))
            lab.wait_minions()
        tell(f"{sum(not one.error for one in clients.attempts()):,} acknowledged commits")
