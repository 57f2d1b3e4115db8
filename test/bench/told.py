"""How long hadb says that clients waited, beside how long one of them did."""

from __future__ import annotations

import re
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from scenario.client.writer import Writer
from scenario.lab import Lab, document
from scenario.stage import wait_whole

from bench.results import Keep

# The whole verb, with the look at both nodes before it moves anything.
_VERB_SECONDS = 300.0
_SERVED_SECONDS = 60.0
_SECONDS = re.compile(r"\b(\d+(?:\.\d+)?) s\b")


def measure(lab: Lab, rounds: int, directory: Path, keep: Keep, tell: Callable[[str], None]) -> None:
    """Move the database there and back while a client writes, and ask afterwards what has happened.

    keep
        Takes what :mod:`bench.told_verdict` reads.

    Raises LabError or AssertionError when it cannot be measured.
    """
    directory.mkdir(parents=True, exist_ok=True)
    found: dict[str, Any] = {"client": [], "hadb.switchover": [], "hadb.history": []}
    for number in range(1, 2 * rounds + 1):
        tell(f"told: switchover {number} of {2 * rounds}")
        wait_whole(lab)
        writer = Writer(lab, f"bench told {number}", directory)
        writer.start()
        try:
            moved = _said(lab, "switchover")["outage"]
            writer.wait_writing(time.monotonic(), _SERVED_SECONDS)
        finally:
            end = writer.stop()
        # Younger than the switchover before.
        past = _said(lab, "history", "days=0.02")["history"]
        found["client"].append(round(writer.read().longest_gap(end).seconds, 2))
        found["hadb.switchover"].append(seconds(moved))
        found["hadb.history"].append(seconds(past[-1]))
        keep(found)


def seconds(words: str) -> float:
    """Return the last time that is told before the cause: outages that follow each other closely are in one line.

    Raises AssertionError when there is none.
    """
    told = _SECONDS.findall(words.partition(": ")[0])
    assert told, f"no outage is told: {words}"
    return float(told[-1])


def _said(lab: Lab, verb: str, *words: str) -> dict[str, Any]:
    said: dict[str, Any] = document(
        lab.verb("salt-run", "--out=json", f"hadb.{verb}", *words, timeout=_VERB_SECONDS)
    )
    return said
