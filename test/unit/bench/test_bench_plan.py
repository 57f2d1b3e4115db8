"""The order of the runs."""

from __future__ import annotations

from bench.cases import BASELINE, BY_ID, CASES, FORMULA, OTHERS, OURS
from bench.plan import FLOOR, items


def test_configurations_take_turns_a_b_b_a() -> None:
    runs = [item for item in items([BY_ID["killed"], BY_ID["power"]], 4) if item.case]
    order = [item.config for item in runs][::2]
    assert order == [OURS, BASELINE, BASELINE, OURS, OURS, BASELINE, BASELINE, OURS]
    assert [item.case.id for item in runs if item.case][:2] == ["killed", "power"]


def test_every_case_has_its_rounds_with_both_configurations() -> None:
    runs = [(item.case.id, item.config, item.round) for item in items(CASES, 5, OTHERS) if item.case]
    assert len(runs) == len(set(runs)) == len(CASES) * 2 * 5


def test_formula_and_floor_are_measured_with_ours_before_anything_is_broken() -> None:
    found = items([BY_ID["hung"]], 1, [FORMULA])
    assert [(item.kind, item.config) for item in found[:2]] == [(FORMULA, OURS), (FLOOR, OURS)]
