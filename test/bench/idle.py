"""Waits for this machine's processors to be idle, so that what is measured has them to itself."""

from __future__ import annotations

import os
import time
from pathlib import Path

_STAT = Path("/proc/stat")
# The share of a second for which a processor is idle beside a cluster at rest, at least; and for how many seconds that is waited for.
_QUIET, _QUIET_LOOKS = 0.7, 20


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
