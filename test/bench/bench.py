"""Measures the parts: one after the other, each kept at once, with the time left."""

from __future__ import annotations

import shutil
from collections.abc import Callable
from typing import Any

from scenario.results import clock

from bench import backup, calm, cases, formula, results, table, told
from bench.cases import BACKUP, CALM, FORMULA, PEER, TOLD
from bench.peer import plot
from bench.peer.rounds import Comparison
from bench.results import BUILD, Keep, Results
from bench.stand import Stand, machine
from hadblab.errors import LabError

_FAULTS = (LabError, AssertionError, ValueError, OSError)
# A lab that cannot even be restored twice in a row measures nothing any more.
_MOST_RESTORES_IN_A_ROW = 2


class Bench:
    """A bench under way.

    minutes
        How long each part of the calm lasts.
    tell
        Takes lines for whoever watches.
    resume
        Go on with the last comparison with the peer, instead of beginning another.
    """

    def __init__(self, parts: list[str], rounds: int, minutes: float, tell: Callable[[str], None], resume: bool = False) -> None:
        self._parts = parts
        self._rounds = rounds
        self._minutes = minutes
        self.results = Results()
        self.results.keep(results.last(), parts)
        self._earlier = results.last().peer if resume else {}
        self._tell = tell

    def run(self) -> Results:
        """Measure everything and return it. Raises LabError or AssertionError when there is no lab to measure in."""
        shutil.rmtree(BUILD / "runs", ignore_errors=True)
        self._tell("lab: starting, and building the cluster unless a kept one is there (10 min)")
        stand = Stand(BUILD)
        try:
            stand.converged()
            self.results.machine = machine(stand.lab)
            self._carry_out(stand)
        finally:
            self.keep()
            stand.close()
        return self.results

    def keep(self) -> None:
        """Write down what there is: figures, table and plot."""
        results.write(self.results)
        (BUILD / "table.txt").write_text(table.text(self.results), encoding="utf-8")
        (BUILD / "power-cut.svg").write_text(plot.svg(self.results.peer), encoding="utf-8")

    def _carry_out(self, stand: Stand) -> None:
        restores = 0
        for number, part in enumerate(self._parts):
            left = cases.seconds(self._parts[number:])
            self._tell(f"{number + 1}/{len(self._parts)} {part}, {clock(left)} left")
            whole = self._do(part, stand)
            self.keep()
            restores = 0 if whole else restores + 1
            if not whole and number + 1 < len(self._parts):
                if restores > _MOST_RESTORES_IN_A_ROW:
                    raise LabError(f"{restores} failures in a row, the lab restored after each: see {BUILD / 'table.txt'}")
                self._tell("the cluster is not whole: going back to the one that was built")
                stand.back()

    def _do(self, part: str, stand: Stand) -> bool:
        """Measure one part and return whether the cluster is whole afterwards."""
        try:
            if part == FORMULA:
                formula.measure(stand.lab, self._rounds, self._kept(part), self._tell)
            elif part == TOLD:
                told.measure(stand.lab, self._rounds, BUILD / "runs" / TOLD, self._kept(part), self._tell)
            elif part == BACKUP:
                backup.measure(stand.lab, self._rounds, BUILD / "runs" / BACKUP, self._kept(part), self._tell)
            elif part == CALM:
                calm.measure(stand.lab, self._minutes, BUILD / "runs" / CALM, self._kept(part), self._tell)
            elif part == PEER:
                Comparison(stand, BUILD / "runs" / PEER, self._kept(part), self._tell).measure(self._rounds, self._earlier)
        except _FAULTS as error:
            problem = f"{part}: {type(error).__name__}: {error}"
            self._tell(problem)
            self.results.problems.append(problem)
            return False
        return True

    def _kept(self, part: str) -> Keep:
        """Return what takes the figures of a part while it is measured."""

        def keep(found: dict[str, Any]) -> None:
            setattr(self.results, part, found)
            self.keep()

        return keep
