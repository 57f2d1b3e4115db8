"""``python -m bench.native [COMMIT] [--rounds N] [--cases a,b]``: ``make bench CASES=native AGAINST=commit``."""

from __future__ import annotations

import argparse
import json
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any

from scenario import containers, debian, long_run
from scenario.cloud.events import ready
from scenario.formula import pillars, released
from scenario.lab import Lab
from scenario.session import build, down, patient

from bench import results
from bench.against.report import TODAY
from bench.against.sides import boot
from bench.native import cuts, report, switchovers
from bench.native.loads import POOL, PRODUCTION, SMALL
from bench.native.report import CLOUD, CUTS, EVENTS, GALERA, LARGE, MYSQL, RELEASE, THROUGHPUT
from bench.native.turns import Turns
from bench.peer import data, sysbench
from bench.peer.cases import FAST, FROZEN, KILLED, POWER, SWITCHOVER
from bench.peer.galera import Galera
from bench.peer.ours import Ours
from bench.peer.programs import Programs
from bench.stand import machine

_DIRECTORY = results.NATIVE.parent
_USUAL = (SWITCHOVER.id, KILLED.id, POWER.id, THROUGHPUT)
_CASES = (*_USUAL, LARGE, CUTS, MYSQL, CLOUD)
_CUTS = 10
# MySQL has no tables of sequences.
_ROWS_OF_MYSQL = f"""SET cte_max_recursion_depth = {SMALL.size.rows}; USE bench; INSERT INTO sbtest1
WITH RECURSIVE seq (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM seq WHERE n < {SMALL.size.rows})
SELECT n, 0, REPEAT('c', 119), REPEAT('p', 59) FROM seq;"""
_say = partial(long_run.say, "bench")


class Bench:
    """One run. Each side is a snapshot of the same containers: the release builds, and today's code upgrades."""

    def __init__(self, commit: str, cases: list[str], rounds: int) -> None:
        self.found: dict[str, list[Any]] = {}
        self._cases, self._rounds, self._tell = cases, range(1, rounds + 1), long_run.progress()
        self._about = {RELEASE: commit} if commit else {}
        sides = {RELEASE: commit, TODAY: ""} if commit else {TODAY: ""}
        self._formulas = {side: released.copy(_DIRECTORY / side, of) for side, of in sides.items()}

    def run(self) -> list[str]:
        """Measure the cases, and return the problems. Raises LabError or AssertionError."""
        lab = containers.described(_DIRECTORY)
        try:
            if set(self._cases) - {MYSQL}:
                self._build(lab)
            if set(self._cases) & set(_USUAL):
                self._compare(lab)
            if CLOUD in self._cases:
                with released.in_place(self._formulas[TODAY]):
                    boot(lab, TODAY)
                    switchovers.under_the_cloud(lab, _DIRECTORY / CLOUD, 5 * len(self._rounds), self._tell)
            if MYSQL in self._cases:
                self._of_mysql()
            if {LARGE, CUTS} & set(self._cases):
                self._at_production_size(lab)
        finally:
            down(lab)
        return report.problems(self.found)

    def _build(self, lab: Lab) -> None:
        for number, (side, formula) in enumerate(self._formulas.items()):
            self._tell(f"{side}: hadb.orch")
            with released.in_place(formula):
                if number == 0:
                    containers.start(lab)
                build(lab)
                if number == 0:
                    Ours(lab).sql(data.ACCOUNTS + data.TABLE + data.grown(0, sysbench.ROWS))
                with patient(lab):
                    lab.verb("snapshot", side)
        self._about |= machine(lab)

    def _compare(self, lab: Lab) -> None:
        """Give each side half of the rounds, then the other half in the opposite order."""
        turns = Turns(lab, _DIRECTORY, [one for one in EVENTS if one.id in self._cases], self._note)
        programs = Programs(lab, "debian13", self._tell)
        half = (len(self._rounds) + 1) // 2
        first, second = (
            [(side, some) for side in self._formulas] for some in (self._rounds[:half], self._rounds[half:])
        )
        for side, rounds in (*first, (GALERA, self._rounds), *reversed(second)):
            if side == GALERA:
                with _instead_of_hadb(lab, programs) as galera:
                    turns.of_galera(galera, self._rounds)
                    if THROUGHPUT in self._cases:
                        with galera.serving(FAST):
                            turns.throughput(programs, galera.login, GALERA, self._rounds)
            elif rounds:
                with released.in_place(self._formulas[side]):
                    boot(lab, side)
                    turns.of_hadb(side, rounds)
                if side == TODAY:
                    turns.of_floor(rounds)
                    if THROUGHPUT in self._cases:
                        turns.of_monitors(programs, side, rounds)

    def _at_production_size(self, lab: Lab) -> None:
        """The sides follow each other on the same data, with a third of the rounds: each takes minutes."""
        turns, rounds = Turns(lab, _DIRECTORY, EVENTS, self._note, PRODUCTION), self._rounds[::3]
        sides = list(self._formulas) if LARGE in self._cases else [TODAY]
        for side in sides:
            with released.in_place(self._formulas[side]):
                if side == sides[0]:
                    boot(lab, side)
                with pillars.saying(lab, POOL):
                    self._tell(f"{side}: hadb.orch with {POOL}")
                    build(lab)
                    # For the pool, and so that this side's agent has started the server.
                    ready(lab)
                    Ours(lab).switch_over()
                    if side == sides[0]:
                        self._tell(f"{PRODUCTION.size.rows:,} rows")
                        Ours(lab).sql(data.grown(sysbench.ROWS, PRODUCTION.size.rows), data.FILL_SECONDS)
                    if LARGE in self._cases:
                        turns.of_hadb(side, rounds, but=[KILLED, POWER, FROZEN] if side == RELEASE else [])
                    if CUTS in self._cases and side == TODAY:
                        cuts.during_switchovers(lab, _DIRECTORY, _CUTS, self._tell)
        if LARGE in self._cases:
            with _instead_of_hadb(lab, Programs(lab, "debian13", self._tell)) as galera:
                turns.of_galera(galera, rounds, but=[SWITCHOVER])

    def _of_mysql(self) -> None:
        self._tell("MySQL 8.4: hadb.orch")
        lab = containers.described(_DIRECTORY / MYSQL, {"hadb:database:flavour": "mysql"})
        with released.in_place(self._formulas[TODAY]):
            containers.start(lab)
            debian.offer_mysql(lab)
            build(lab)
            Ours(lab).sql(data.ACCOUNTS + data.TABLE + _ROWS_OF_MYSQL)
            Turns(lab, _DIRECTORY, [SWITCHOVER], self._note).of_hadb(MYSQL, self._rounds)

    def _note(self, key: str, figure: Any) -> None:
        self.found.setdefault(key, []).append(figure)
        results.NATIVE.write_text(json.dumps({"about": self._about, "found": self.found}), encoding="utf-8")
        self._tell(f"{key}: {figure}")


@contextmanager
def _instead_of_hadb(lab: Lab, programs: Programs) -> Iterator[Galera]:
    """Let Galera have the nodes, with a copy of the data."""
    ours, galera = Ours(lab), Galera(lab, programs, _DIRECTORY)
    galera.install(ours.whole())
    with ours.down(), galera.up():
        galera.whole()
        yield galera


def main(words: list[str]) -> int:
    """Carry out one command line; return 0 when everything was measured, and no switchover has failed a request."""
    parser = argparse.ArgumentParser(prog="bench", description="Measures the pause with containers as nodes.")
    parser.add_argument("commit", nargs="?", default="", help="of a release to compare with")
    parser.add_argument(
        "--rounds",
        type=int,
        default=10,
        metavar="N",
        help=f"of each case (10); of {CLOUD} five times as many",
    )
    parser.add_argument("--cases", default="", metavar="a,b", help=f"of {', '.join(_CASES)} (the first four)")
    chosen = parser.parse_args(words)
    cases = [case for case in map(str.strip, chosen.cases.split(",")) if case not in ("", "native")]
    if unknown := set(cases) - set(_CASES):
        return _say(
            f"no such case: {', '.join(sorted(unknown))}; there are {', '.join(_CASES)}", long_run.USAGE
        )
    if chosen.rounds < 1:
        return _say("--rounds: at least 1", long_run.USAGE)
    long_run.prepare("native")
    try:
        bench = Bench(chosen.commit, cases or list(_USUAL), chosen.rounds)
    except released.NotThereError as error:
        return _say(str(error), long_run.USAGE)
    status = long_run.carry_out("bench", bench.run)
    print(f"{report.markdown(bench.found) if bench.found else ''}\n\nlogs of each run: {_DIRECTORY}/")
    return status


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
