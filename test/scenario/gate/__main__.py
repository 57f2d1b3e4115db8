"""``python -m scenario.gate [--minutes M] [--shards a,b]``: ``make faults``."""

from __future__ import annotations

import argparse
import math
import signal
import sys
import time
from collections.abc import Sequence

import manual_figures

from scenario import figures, long_run, product
from scenario.gate import run, tries
from scenario.gate.report import Report
from scenario.gate.shards import SHARDS
from scenario.results import clock

_BY_NAME = {shard.name: shard for shard in SHARDS}
_OUTDATED = "outdated"


def main(words: list[str]) -> int:
    """Carry out one command line; return 0 when every shard that was asked for has passed."""
    chosen = _parser().parse_args(words)
    long_run.prepare("scenario")
    # A shell's background job ignores SIGINT, and pytest would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    if chosen.shards == [_OUTDATED]:
        names = tries.outdated(_BY_NAME, tries.read(), product.fingerprint())
    else:
        names = chosen.shards or tries.due(_BY_NAME, tries.read(), product.fingerprint())
    ran = [] if chosen.dry_run else _run_within(names, 60 * chosen.minutes)
    report = Report(list(_BY_NAME), tries.read(), product.fingerprint())
    print("", report.of_shards(), "", report.summary(), sep="\n")
    if chosen.dry_run:
        seconds = sum(tries.expected_seconds(name, tries.read()) for name in names)
        return long_run.say("faults", f"would run {', '.join(names) or 'nothing'}: about {clock(seconds)}", 0)
    if ran and ran[-1].is_interrupted:
        return long_run.say("faults", "interrupted; the same command goes on", long_run.INTERRUPTED)
    if chosen.shards:
        problems = [f"{one.shard} has failed: {one.failures[0]}" for one in ran if one.failures]
        problems += [f"{name} has not run" for name in names if name not in {one.shard for one in ran}]
    else:
        problems = report.problems()
    return long_run.say("faults", "\n  ".join(problems), long_run.FAILED) if problems else 0


def _run_within(names: Sequence[str], seconds: float) -> list[tries.Try]:
    """Run the first shard, and those that are expected to end in time. Keep each try at once."""
    ran: list[tries.Try] = []
    end = time.monotonic() + seconds
    for name in names:
        expected = tries.expected_seconds(name, tries.read())
        if ran and time.monotonic() + expected > end:
            continue
        if lacking := run.lacking(_BY_NAME[name]):
            print(f"\n== {name} cannot run: {lacking}; see docs/development.md")
            continue
        print(f"\n== {name}, about {clock(expected)}", flush=True)
        ran.append(run.try_once(_BY_NAME[name]))
        tries.add(ran[-1])
        figures.fill_faults()
        manual_figures.main()
        if ran[-1].is_interrupted:
            break
    return ran


def _shards(text: str) -> list[str]:
    names = text.replace(",", " ").split()
    if names != [_OUTDATED] and (unknown := [name for name in names if name not in _BY_NAME]):
        raise argparse.ArgumentTypeError(
            f"there is no shard {', '.join(unknown)}; give `{_OUTDATED}`, or some of {', '.join(_BY_NAME)}"
        )
    return list(dict.fromkeys(names))


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="faults", description="Runs the shards that have no result yet.")
    parser.add_argument(
        "--minutes",
        type=float,
        default=math.inf,
        metavar="M",
        help="begin no further shard that would end later",
    )
    parser.add_argument(
        "--shards",
        type=_shards,
        default=[],
        metavar="a,b",
        help=f"run these, whatever their results; `{_OUTDATED}`: those whose result is of other code",
    )
    parser.add_argument("--dry-run", action="store_true", help="only show the results, and what would run")
    return parser


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
