"""How long a node's processor had nothing to do: seen from this machine, as nothing is asked of the nodes meanwhile."""

from __future__ import annotations

import os
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from threading import Event, Thread

from scenario.client.client_log import Gap
from scenario.lab import Lab

from hadblab import kernel, power

_STAT = Path("/proc/stat")
_PAUSE_SECONDS = 0.1
# The share of a second for which a processor is idle beside a cluster at rest, at least; and for how many seconds that is waited for.
_QUIET, _QUIET_LOOKS = 0.7, 20

Look = tuple[float, Mapping[int, float]]
"""When it was looked, and for how many seconds each processor has been idle so far."""


class Processors:
    """This machine's processors, looked at from ``with`` on until its end."""

    def __init__(self) -> None:
        self._looks: list[Look] = []
        self._end = Event()
        self._thread = Thread(target=self._watch, daemon=True)

    def __enter__(self) -> Processors:
        self._thread.start()
        return self

    def __exit__(self, *_error: object) -> None:
        self._end.set()
        self._thread.join()

    def idle(self, processor: int, gap: Gap) -> float:
        """Return for how many seconds of an outage a processor was idle."""
        return idle(self._looks, processor, gap)

    def _watch(self) -> None:
        while not self._end.wait(_PAUSE_SECONDS):
            self._looks.append((time.monotonic(), _read()))


def wait_quiet() -> None:
    """Wait until all processors have had a quiet second; a machine that stays busy is measured as it is.

    A node joins the cluster in the middle of its boot, whose rest would count as a part of the next takeover.
    """
    for _ in range(_QUIET_LOOKS):
        before = _read()
        time.sleep(1.0)
        if all(seconds - before[processor] >= _QUIET for processor, seconds in _read().items()):
            return


def _read() -> dict[int, float]:
    return parse(_STAT.read_text(encoding="ascii"))


def parse(stat: str) -> dict[int, float]:
    """Return the seconds for which each processor has been idle, from ``/proc/stat``; who waits for a disk is idle too."""
    ticks = os.sysconf("SC_CLK_TCK")
    lines = (line.split() for line in stat.splitlines() if line.startswith("cpu") and line[3].isdigit())
    return {int(name[3:]): (int(words[3]) + int(words[4])) / ticks for name, *words in lines}


def idle(looks: Sequence[Look], processor: int, gap: Gap) -> float:
    """Return the idle seconds between those looks that are nearest to an outage's beginning and end.

    Raises ValueError when nobody looked.
    """
    first, last = (min(looks, key=lambda look: abs(look[0] - moment)) for moment in (gap.start, gap.end))
    return round(last[1][processor] - first[1][processor], 2)


def processor_of(lab: Lab, node: str) -> int | None:
    """Return the one processor that a node keeps to, or None where this machine has more to share out."""
    pid = kernel.pid_of(power.load(str(lab.run.root), node)[0])
    kept = os.sched_getaffinity(pid) if pid else set()
    return kept.pop() if len(kept) == 1 else None
