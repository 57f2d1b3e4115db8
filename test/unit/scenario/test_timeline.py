"""A timeline's head gives the verdict and the outage's phases, and wrong clocks are seen."""

from __future__ import annotations

import re
from dataclasses import replace

import frozen_run
import pytest
from scenario.timeline import doubts, journal, report


def test_head_says_fault_verdict_outage_with_its_phases_and_who_was_active() -> None:
    head = report.text(frozen_run.HEAD, frozen_run.records()).split("\n\n")[0]
    assert head.splitlines()[:3] == [
        "scenario  active frozen", "fault     The active node's kernel stops in its tracks.", "verdict   every invariant held",
    ]  # fmt: skip
    assert re.search(r"^outage    9\.52 s, from 0\.426 to 9\.949: detection 1\.\d+, fencing 3\.\d+, lvm", head, re.M)
    assert "active    db1, passive db2, designated controller db1" in head
    assert "second 0  2026-11-26 10:19:53.944 UTC; 726.000 of the host's monotonic clock" in head
    assert "clock     db1 booted at 6.085" in head
    assert "doubt" not in head


def test_head_of_a_failed_scenario_has_each_finding_in_a_line() -> None:
    failed = replace(frozen_run.RESULT, findings=["I1: lost\nrows", "I5: not whole"], outage=None)
    head = report.text(replace(frozen_run.HEAD, result=failed), frozen_run.records(client=[]))
    assert "verdict   FAILED, 2 findings" in head
    assert "finding   I1: lost rows\nfinding   I5: not whole" in head
    assert "outage    could not be measured" in head


def doubted(**other: object) -> list[str]:
    return [line for line in report.text(frozen_run.HEAD, frozen_run.records(**other)).splitlines() if line.startswith("doubt")]


def test_clock_of_the_wrong_sign_is_seen() -> None:
    wrong = {boot: -at for boot, at in frozen_run.clocks().items()}
    assert any("no node had asked" in line for line in doubted(clocks=wrong))


@pytest.mark.parametrize(("shift", "words"), [(4.0, "no node had asked for that before"), (-3.0, "no node knew of it afterwards")])
def test_clock_that_is_seconds_off_is_seen_by_a_fencing_out_of_order(shift: float, words: str) -> None:
    wrong = {(node, boot): at + (shift if node == "db2" else 0.0) for (node, boot), at in frozen_run.clocks().items()}
    assert any(words in line for line in doubted(clocks=wrong))


def test_lines_from_a_time_in_which_a_node_had_no_power_are_seen() -> None:
    wrong = {(node, boot): at - (5.5 if node == "db1" else 0.0) for (node, boot), at in frozen_run.clocks().items()}
    assert any("of db1's journal are from a time in which it did not run" in line for line in doubted(clocks=wrong))


def test_boot_that_nobody_heard_is_placed_by_its_wall_clock_and_said() -> None:
    known = {key: at for key, at in frozen_run.clocks().items() if at < frozen_run.BEGAN}
    text = report.text(frozen_run.HEAD, frozen_run.records(clocks=known))
    assert "nobody heard db1's boot 45ce1cf8 while it ran" in text
    assert re.search(r" 13\.5\d\d  db1      corosync: \[MAIN \] Corosync Cluster Engine", text)


def test_node_that_is_off_to_the_end_may_not_say_anything() -> None:
    off = [{"event": "power", "node": "db1", "action": "off", "source": "operator", "before": "on", "monotonic": 5.0}]
    said = journal.Entry("db1", "b", 8.0, 0.0, "kernel", 6, "hello")
    assert len(doubts.doubts([said], [], off, 10.0)) == 1
    assert doubts.doubts([replace(said, at=5.1)], [], off, 10.0) == []
    on = {"event": "power", "node": "db1", "action": "on", "source": "bmc", "before": "off", "monotonic": 7.0}
    assert doubts.doubts([said], [], [*off, on], 10.0) == []
