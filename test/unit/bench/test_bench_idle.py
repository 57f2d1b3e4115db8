"""How long a processor was idle, from what the kernel counts."""

from __future__ import annotations

import os
from types import SimpleNamespace

import pytest
from bench import idle
from bench.idle import Processors
from scenario.client.client_log import Gap
from scenario.wait import until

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


def test_idle_time_is_that_between_the_looks_nearest_to_the_outage() -> None:
    looks = [(0.0, {1: 5.0}), (1.0, {1: 5.5}), (2.0, {1: 6.5}), (3.0, {1: 6.75}), (9.0, {1: 12.0})]
    assert idle.idle(looks, 1, Gap(1.1, 3.2)) == 1.25
    with pytest.raises(ValueError, match="empty"):
        idle.idle([], 1, Gap(1.1, 3.2))


def test_this_machine_is_looked_at_until_the_end() -> None:
    with Processors() as processors:
        until(lambda: len(processors._looks) > 1, 30, "nobody looks")
    (began, first), *_, (ended, _) = processors._looks
    processor = min(first)
    # The counters have hundredths, and are read a moment after the clock.
    assert 0 <= processors.idle(processor, Gap(began, ended)) <= ended - began + 0.1


@pytest.mark.parametrize(("kept", "processor"), [({3}, 3), ({0, 1}, None)])
def test_only_a_node_with_a_processor_of_its_own_can_be_told(
    monkeypatch: pytest.MonkeyPatch, kept: set[int], processor: int | None
) -> None:
    monkeypatch.setattr(idle.power, "load", lambda run, name: ((run, name), 0.0))
    monkeypatch.setattr(idle.kernel, "pid_of", lambda found: 7 if found == ("/run", "db2") else None)
    monkeypatch.setattr(idle.os, "sched_getaffinity", lambda _pid: set(kept))
    assert idle.processor_of(SimpleNamespace(run=SimpleNamespace(root="/run")), "db2") == processor
    assert idle.processor_of(SimpleNamespace(run=SimpleNamespace(root="/run")), "db1") is None


@pytest.mark.parametrize(("busy", "waited"), [(0, 1), (3, 4), (1000, 20)])
def test_a_fault_waits_for_a_quiet_second_of_all_processors_but_not_for_ever(monkeypatch, busy, waited):
    seconds = []
    monkeypatch.setattr(idle, "time", SimpleNamespace(sleep=seconds.append))
    monkeypatch.setattr(idle, "_read", lambda: {0: sum(seconds), 1: sum(seconds[busy:])})
    idle.wait_quiet()
    assert sum(seconds) == waited
