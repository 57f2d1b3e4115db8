"""The verdicts of the bench in containers."""

from __future__ import annotations

from bench.native.report import markdown, problems


def rounds(*outages, failed=0):
    return [{"outage": one, "failed": failed, "steps": {}} for one in outages]


def test_a_target_is_judged_by_the_medians_and_only_throughput_has_to_be_higher():
    found = {"switchover/today": rounds(1, 2, 9), "switchover/floor": rounds(4)}
    found |= {"throughput/today": [500], "throughput/unwatched": [1000]}
    _, _, switchover, throughput, *_ = markdown(found).splitlines()
    assert "| 2.00 (1.00-9.00) |" in switchover and switchover.endswith("| 0.50 | 1.2, met |")
    assert throughput.endswith("| 0.50 | 0.97, short |")


def test_a_transaction_that_fails_in_todays_switchover_is_a_problem():
    found = {key: rounds(1, failed=2) for key in ("switchover/mysql", "switchover/floor", "killed/today")}
    assert problems(found) == ["switchover/mysql: 2 transactions failed"]


def test_the_production_size_is_held_against_the_small_one():
    found = {"switchover/today": rounds(1), "large switchover/today": rounds(2)}
    assert markdown(found).splitlines()[2].endswith("| the small one | 1.00 | 2.00 | 1.5, short |")
