"""Each side's turn on the containers: some rounds of each event under the same clients, and the throughput."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from contextlib import AbstractContextManager, ExitStack
from pathlib import Path
from typing import Any

from scenario.client.client_log import Gap
from scenario.cloud.events import ready
from scenario.lab import Lab
from scenario.stage import forget
from scenario.timeline.phases import Span

from bench.acts import hurry
from bench.against import run, steps
from bench.clocks import calibrate
from bench.native.bare import Bare
from bench.native.loads import SMALL, Clients, Load
from bench.native.report import BACK, FLOOR, GALERA, MEMORY, THROUGHPUT, UNWATCHED
from bench.peer import strike, sysbench
from bench.peer.cases import FAST, FROZEN, KILLED, POWER, SWITCHOVER, Fault
from bench.peer.clients import Login
from bench.peer.galera import Galera
from bench.peer.ours import Ours
from bench.peer.programs import Programs

_THREADS, _SYSBENCH_WARM, _SYSBENCH_MEASURED = 8, 2, 5  # the last two in s
_AROUND = 0.5  # s before a pause from which a failed transaction counts as its own
_PSS = """cd /proc; for pid in $(systemctl show --property=MainPID --value hadb-monitor) $(pgrep -x hadb-port); do
grep ^Pss: $pid/smaps_rollup; done"""


class Turns:
    """Measures some events at one size, and gives ``note`` each figure by ``CASE/SIDE``."""

    def __init__(
        self,
        lab: Lab,
        directory: Path,
        events: Sequence[Fault],
        note: Callable[[str, Any], None],
        load: Load = SMALL,
    ) -> None:
        self._lab, self._directory, self._events, self._load = lab, directory, events, load
        self._note = lambda key, figure: note(load.prefix + key, figure)
        self._ours = Ours(lab)

    def of_hadb(self, side: str, rounds: range, but: Collection[Fault] = ()) -> None:
        """Measure the release that the containers have."""
        lab = self._lab
        ready(lab)
        with self._clients(self._ours.login, side) as clients:
            for event in (one for one in self._events if one not in but):
                for number in rounds:
                    active, offsets = ready(lab), calibrate(lab)
                    if event is SWITCHOVER:
                        kibibytes = map(int, lab.ask(active, _PSS).stdout.split()[1::3])
                        self._note(f"{MEMORY}/{side}", round(sum(kibibytes) / 1024, 1))
                    began = clients.wait_warm(active)
                    strike.act(lab, self._ours, event, active)
                    gap = run.longest_wait(clients, began)
                    if event is SWITCHOVER and self._load is not SMALL:
                        self._note(f"{BACK}/{side}", clients.recovery(began, gap.start))
                    if event in (POWER, FROZEN):
                        del offsets[active]
                    log = self._directory / f"{self._load.prefix}{number}-{event.id}-{side}".replace(" ", "-")
                    self._outage(event, side, clients, gap, run.actions_of(lab, offsets, began, gap, log))
                    if event is KILLED:
                        forget(lab, active)
                    self._power_on(event, active)

    def of_floor(self, rounds: range) -> None:
        """Measure switchovers by bare commands."""
        if SWITCHOVER not in self._events:
            return
        bare = Bare(self._lab, ready(self._lab))
        with bare.unmanaged(), self._clients(self._ours.login, FLOOR) as clients:
            for _ in rounds:
                offsets, began = calibrate(self._lab), clients.wait_warm(bare.active)
                actions = bare.move(offsets)
                self._outage(SWITCHOVER, FLOOR, clients, run.longest_wait(clients, began), actions)

    def of_galera(self, galera: Galera, rounds: range, but: Collection[Fault] = ()) -> None:
        """Measure Galera, which is up, with fast checks."""
        with ExitStack() as proxy:
            proxy.enter_context(galera.serving(FAST))
            with self._clients(galera.login, GALERA) as clients:
                for event in (one for one in self._events if one not in but):
                    for _ in rounds:
                        writer = galera.whole()
                        # Else the pools would stay with the server that the last event left them.
                        proxy.close()
                        proxy.enter_context(galera.serving(FAST))
                        began = clients.wait_warm(writer)
                        strike.act(self._lab, galera, event, writer)
                        self._outage(event, GALERA, clients, run.longest_wait(clients, began), [])
                        if event is FROZEN:
                            self._lab.verb("power", writer, "off")
                        self._power_on(event, writer)
                galera.whole()

    def of_monitors(self, programs: Programs, side: str, rounds: range) -> None:
        """Measure the throughput with the monitors and without them, in the order A B B A."""
        sysbench.warm_up(programs, self._ours.login, _THREADS, 2 * _SYSBENCH_MEASURED)
        for pair in (rounds[at : at + 2] for at in range(0, len(rounds), 2)):
            self.throughput(programs, self._ours.login, side, pair[:1])
            with self._ours.unwatched():
                self.throughput(programs, self._ours.login, UNWATCHED, pair)
            ready(self._lab)
            self.throughput(programs, self._ours.login, side, pair[1:])

    def throughput(self, programs: Programs, login: Login, side: str, rounds: range) -> None:
        """Measure sysbench's transactions a second."""
        for _ in rounds:
            rate = sysbench.throughput(programs, login, _THREADS, _SYSBENCH_WARM, _SYSBENCH_MEASURED)
            self._note(f"{THROUGHPUT}/{side}", rate)

    def _clients(self, login: Login, side: str) -> AbstractContextManager[Clients]:
        return Clients(self._lab, login, self._load, self._directory / f"clients-{side}.jsonl").counted()

    def _outage(self, event: Fault, side: str, clients: Clients, gap: Gap, actions: Sequence[Span]) -> None:
        parts = steps.of_outage(gap, actions, is_planned=event is SWITCHOVER and side != FLOOR)
        failed = sum(bool(one.error) for one in clients.attempts() if one.ended > gap.start - _AROUND)
        figures = {"outage": round(gap.seconds, 2), "failed": failed, "steps": parts if actions else {}}
        self._note(f"{event.id}/{side}", figures)

    def _power_on(self, event: Fault, node: str) -> None:
        if event in (POWER, FROZEN):
            self._lab.verb("power", node, "on")
            hurry(self._lab)
