"""``python -m scenario.gate [--minutes M] [--shards a,b]``: ``make faults``."""

from __future__ import annotations

import argparse
import math
import signal
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

import manual_figures

from scenario import figures, long_run, product
from scenario.gate import run, tries
from scenario.gate.report import Report
from scenario.gate.shards import SHARDS, Lane, Shard
from scenario.results import clock

_BY_NAME = {shard.name: shard for shard in SHARDS}
_OUTDATED = "outdated"
_POLL_SECONDS = 0.1


def main(words: list[str]) -> int:
    """Carry out one command line; return 0 when every shard that was asked for has passed."""
    chosen = _parser().parse_args(words)
    long_run.prepare("scenario")
    if chosen.shards == [_OUTDATED]:
        names = tries.outdated(_BY_NAME, tries.read(), product.fingerprint())
    else:
        names = chosen.shards or tries.due(_BY_NAME, tries.read(), product.fingerprint())
    ran = [] if chosen.dry_run else _run_within(names, 60 * chosen.minutes)
    report = Report(list(_BY_NAME), tries.read(), product.fingerprint())
    print("", report.of_shards(), "", report.summary(), sep="\n")
    if chosen.dry_run:
        seconds = _expected_seconds(names)
        return long_run.say("faults", f"would run {', '.join(names) or 'nothing'}: about {clock(seconds)}", 0)
    if any(one.is_interrupted for one in ran):
        return long_run.say("faults", "interrupted; the same command goes on", long_run.INTERRUPTED)
    if chosen.shards:
        problems = [f"{one.shard} has failed: {one.failures[0]}" for one in ran if one.failures]
        problems += [f"{name} has not run" for name in names if name not in {one.shard for one in ran}]
    else:
        problems = report.problems()
    return long_run.say("faults", "\n  ".join(problems), long_run.FAILED) if problems else 0


def _expected_seconds(names: Sequence[str]) -> float:
    kept, of_lane = tries.read(), dict.fromkeys(Lane, 0.0)
    for name in names:
        of_lane[_BY_NAME[name].lane] += tries.expected_seconds(name, kept)
    return of_lane[Lane.ALONE] + max(of_lane[Lane.CONTAINERS], of_lane[Lane.BACKGROUND])


def _run_within(names: Sequence[str], seconds: float) -> list[tries.Try]:
    """Run the first shard, and those that are expected to end in time. Keep each try at once."""
    waiting, end = [_BY_NAME[name] for name in names], time.monotonic() + seconds
    running: list[run.Running] = []
    ran: list[tries.Try] = []
    with _interrupts() as interrupts:
        while running or (waiting and not interrupts):
            if interrupts:
                for one in running:
                    one.interrupt()
            elif shard := next((one for one in waiting if _has_room(one, running)), None):
                waiting.remove(shard)
                running += _begin(shard, end - time.monotonic() if ran or running else math.inf)
                continue
            time.sleep(_POLL_SECONDS)
            for one in list(running):
                if found := one.ended():
                    running.remove(one)
                    ran.append(found)
                    _keep(found)
    return ran


def _has_room(shard: Shard, running: Sequence[run.Running]) -> bool:
    lanes = [shard.lane, *(one.shard.lane for one in running)]
    return len(lanes) == 1 or (len(lanes) == 2 and set(lanes) == {Lane.CONTAINERS, Lane.BACKGROUND})


def _begin(shard: Shard, seconds_left: float) -> list[run.Running]:
    """Start a shard, unless it would end too late or lacks a program."""
    expected = tries.expected_seconds(shard.name, tries.read())
    if expected > seconds_left:
        return []
    if lacking := run.lacking(shard):
        print(f"\n== {shard.name} cannot run: {lacking}; see docs/development.md")
        return []
    begun = run.Running(shard)
    place = f", in the background: {begun.log}" if shard.lane is Lane.BACKGROUND else ""
    print(f"\n== {shard.name}, about {clock(expected)}{place}", flush=True)
    return [begun]


def _keep(found: tries.Try) -> None:
    print(f"\n== {found.shard}: {found.passed} passed, {len(found.failures)} failed", flush=True)
    tries.add(found)
    figures.fill_faults()
    manual_figures.main()


@contextmanager
def _interrupts() -> Iterator[list[int]]:
    """Collect the signals that ask for the end.

    The handler also keeps pytest from inheriting that a shell's background job ignores SIGINT.
    """
    received: list[int] = []
    before = {
        number: signal.signal(number, lambda number, _frame: received.append(number))
        for number in (signal.SIGINT, signal.SIGTERM)
    }
    try:
        yield received
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)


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
