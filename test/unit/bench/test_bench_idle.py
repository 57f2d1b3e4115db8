"""How long a processor was idle, from what the kernel counts."""

from __future__ import annotations

import os

from bench import idle

# Captured on two processors, but for the counters of interrupts.
STAT = """cpu  2560128 25 1283400 3560112 30112 0 10204 0 0 0
cpu0 1280064 12 641700 1780000 15000 0 5102 0 0 0
cpu1 1280064 13 641700 1780112 15112 0 5102 0 0 0
intr 1
ctxt 9
"""


def test_idle_time_is_read_by_processor_and_has_the_waits_for_disks() -> None:
    ticks = os.sysconf("SC_CLK_TCK")
    assert idle.parse(STAT) == {0: 1795000 / ticks, 1: 1795224 / ticks}
