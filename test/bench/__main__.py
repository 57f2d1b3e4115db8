"""``python -m bench [--rounds N] [--cases a,b] [--minutes M] [--resume] [--dry-run] [--document]``: ``make bench``."""

from __future__ import annotations

import argparse
import sys
from functools import partial

from scenario import long_run
from scenario.long_run import FAILED, INTERRUPTED, TROUBLE, USAGE, said
from scenario.results import clock

from bench import cases, document, results, table
from bench.bench import Bench

ROUNDS, MINUTES = 3, 30
_say = partial(long_run.say, "bench")


def main(words: list[str]) -> int:
    """Carry out one command line; return 0 when everything could be measured."""
    chosen = _parser().parse_args(words)
    if chosen.rounds < 1:
        return _say("--rounds: at least 1", USAGE)
    if chosen.minutes <= 0:
        return _say("--minutes: more than 0", USAGE)
    try:
        parts = cases.chosen(chosen.cases)
        if chosen.document:
            document.keep()
            return 0
    except ValueError as error:
        return _say(str(error), USAGE)
    if chosen.dry_run:
        print(*parts, f"about {clock(cases.seconds(parts))} beside starting the lab", sep="\n")
        return 0
    long_run.prepare("bench")
    return _measure(Bench(parts, chosen.rounds, chosen.minutes, long_run.progress(), chosen.resume))


def _measure(bench: Bench) -> int:
    status = 0
    try:
        bench.run()
    except KeyboardInterrupt:
        status = _say("interrupted", INTERRUPTED)
    except TROUBLE as error:
        status = _say(said(error), FAILED)
    print(table.text(bench.results), end="")
    print(f"figures, plot, logs of each run: {results.BUILD}/")
    return status or (FAILED if table.problems(bench.results) else 0)


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="bench", description="Measures hadb beside Galera, and what its own work costs.", allow_abbrev=False)
    parser.add_argument("--rounds", type=int, default=ROUNDS, metavar="N", help=f"of each measurement ({ROUNDS})")
    parser.add_argument("--cases", default="", metavar="a,b", help=f"of {', '.join(cases.PARTS)}, or all ({cases.PEER})")
    parser.add_argument("--minutes", type=float, default=MINUTES, metavar="M", help=f"of each part of the calm ({MINUTES})")
    parser.add_argument("--resume", action="store_true", help="measure only what the last comparison with the peer lacks")
    parser.add_argument("--dry-run", action="store_true", help="only print what would be done, in order")
    parser.add_argument("--document", action="store_true", help="put the last figures into test/results/performance.md")
    return parser


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
