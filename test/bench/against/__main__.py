"""``python -m bench.against COMMIT [--rounds N] [--cases a,b]``: ``make bench AGAINST=commit``."""

from __future__ import annotations

import argparse
import json
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from functools import partial
from pathlib import Path

from scenario import long_run
from scenario.formula import released
from scenario.lab import Lab

from bench import results
from bench.against import report, run
from bench.against.report import FAULTS, TODAY, Run
from bench.against.sides import Sides
from bench.peer import strike
from bench.peer.cases import BOUND, SWITCHOVER, TENFOLD, Fault
from bench.peer.crowd import TEN_TIMES, Size
from bench.peer.ours import Ours
from bench.stand import Stand, machine

_DIRECTORY = results.AGAINST.parent
# Switchovers in one boot, there and back twice. Single ones differ by seconds, which would hide any change.
_MOVES = 4
_say = partial(long_run.say, "bench")


def main(words: list[str]) -> int:
    """Carry out one command line; return 0 when everything was measured, and nothing lost."""
    chosen = _parser().parse_args(words)
    if chosen.rounds < 1:
        return _say("--rounds: at least 1", long_run.USAGE)
    try:
        release = released.unpack(_DIRECTORY / chosen.commit, chosen.commit)
    except released.NotThereError as error:
        return _say(str(error), long_run.USAGE)
    long_run.prepare("bench")
    runs: dict[str, list[Run]] = {}
    compare = partial(_compare, release, chosen.cases, chosen.rounds, runs, long_run.progress())
    status = long_run.carry_out("bench", compare)
    print(f"{report.markdown(runs, release.name)}\n\nlogs of each run: {_DIRECTORY}/")
    return status


def _compare(
    release: Path,
    faults: Sequence[Fault],
    rounds: int,
    runs: dict[str, list[Run]],
    tell: Callable[[str], None],
) -> list[str]:
    """Add to ``runs``, write the tables after each one, and return the problems."""
    tell(f"{release.name} builds the cluster")
    with released.in_place(release):
        stand = Stand(_DIRECTORY)
    with closing(stand):
        sides = Sides(stand.lab, release)
        sides.build_release()
        tell("today's code upgrades it")
        sides.upgrade()
        heading = "Measured {when} at commit {commit}, on Linux {kernel}.".format(
            kernel=stand.lab.kernel, **machine(stand.lab)
        )
        for number in range(1, rounds + 1):
            for side in (TODAY, release.name)[:: 1 if number % 2 else -1]:
                with sides.booted(side):
                    for key, found in _turn(stand.lab, side, faults, number):
                        tell(f"round {number}, {key}: {json.dumps(found._asdict())}")
                        runs.setdefault(key, []).append(found)
                        tables = report.markdown(runs, release.name)
                        results.AGAINST.write_text(
                            f"{heading} Rounds: {number}.\n\n{tables}\n", encoding="utf-8"
                        )
    return report.problems(runs)


def _turn(lab: Lab, side: str, faults: Sequence[Fault], number: int) -> Iterator[tuple[str, Run]]:
    for fault in faults:
        strike.mend(lab, Ours(lab))
        _move_to_the_dc(lab)
        size = TEN_TIMES if fault is TENFOLD else Size()
        for repeat in range(_MOVES if fault is SWITCHOVER else 1):
            log = _DIRECTORY / f"{number}-{repeat + 1}-{fault.id}-{side}.jsonl"
            yield f"{fault.id}/{side}", run.of_fault(lab, fault, size, log)


def _move_to_the_dc(lab: Lab) -> None:
    """Give both sides the slower case: the loss of Pacemaker's DC costs an election."""
    status = lab.status(lab.nodes[0])
    if status.dc != status.home("db-server"):
        where = f"--resource db --node {status.dc}"
        script = f"crm_resource --move {where} && crm_resource --wait && crm_resource --clear {where}"
        lab.ask(lab.nodes[0], script, timeout=BOUND)


def _faults(names: str) -> list[Fault]:
    known = {fault.id: fault for fault in FAULTS}
    try:
        return [known[name.strip()] for name in names.split(",")]
    except KeyError as error:
        raise argparse.ArgumentTypeError(
            f"there is no case {error}; choose from {', '.join(known)}"
        ) from error


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="bench", description="Measures today's code beside a release.")
    parser.add_argument("commit", help="of the release; the changelog names them")
    parser.add_argument("--rounds", type=int, default=3, metavar="N", help="of each case and side (3)")
    parser.add_argument("--cases", type=_faults, default=FAULTS, metavar="a,b", help="only these")
    return parser


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
