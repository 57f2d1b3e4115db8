"""The plan: the same for the same seed and tables, complete, and continued where it was left."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

from scenario.chaos.chaos_faults import FAULTS, TABLE, WEIGHTS
from scenario.chaos.chaos_plan import (
    ALONE,
    THEN,
    TOGETHER,
    Table,
    fingerprint,
    lines,
    plan,
)
from scenario.chaos.chaos_rules import Pair, follows, together
from scenario.faults import fault_cases
from scenario.faults.scenarios import ALL as SCENARIOS
from scenario.scenario import Scenario

ROOT = Path(__file__).parents[3]


def scenario(name: str) -> Scenario:
    return Scenario(name, lambda _stage: None)


def test_same_seed_and_count_give_the_same_plan_and_another_seed_another() -> None:
    assert lines(plan(7, 50, TABLE)) == lines(plan(7, 50, TABLE))
    assert lines(plan(7, 50, TABLE)) != lines(plan(8, 50, TABLE))


def test_plan_of_a_smaller_count_is_the_beginning_of_the_greater_one() -> None:
    # So FROM=83 goes on with the very steps that a run of all 200 would have come to.
    whole = plan(7, 200, TABLE)
    assert lines(plan(7, 83, TABLE)) == lines(whole)[:83]
    assert [step.number for step in whole] == list(range(1, 201))


def test_plan_is_the_same_in_another_process_with_other_hashes() -> None:
    path = os.pathsep.join(str(ROOT / part) for part in ("_utils", "test/lab", "test", "test/tool"))
    said = {
        subprocess.run([sys.executable, "-m", "scenario.chaos", "--seed", "3", "--count", "40", "--dry-run"], check=True, cwd=ROOT,
                       capture_output=True, text=True, env={**os.environ, "PYTHONHASHSEED": hashes, "PYTHONPATH": path}).stdout
        for hashes in ("1", "2")
    }  # fmt: skip
    assert len(said) == 1
    assert f"plan {fingerprint(plan(3, 40, TABLE))}: 40 steps, about 31 min" in said.pop()


def test_other_table_has_another_fingerprint() -> None:
    other = Table([*TABLE.alone, (scenario("one more"), 50.0)], FAULTS)
    assert fingerprint(plan(7, 50, TABLE)) != fingerprint(plan(7, 50, other))


def test_every_pair_of_a_long_plan_is_one_that_may_come() -> None:
    for step in plan(23, 2000, TABLE):
        if step.kind == TOGETHER:
            assert isinstance(step.what, Pair) and step.what.moment is None
            assert together(step.what.first, step.what.second)
        elif step.kind == THEN:
            assert isinstance(step.what, Pair) and step.what.moment
            assert follows(step.what.first, step.what.moment, step.what.second)


def test_long_plan_comes_to_every_scenario_and_every_fault() -> None:
    steps = plan(1, 3000, TABLE)
    drawn = {found.name for found in SCENARIOS if WEIGHTS.get(found.name, 1.0)}
    assert {step.text for step in steps if step.kind == ALONE} == drawn
    pairs = [step.what for step in steps if isinstance(step.what, Pair)]
    assert {one.name for pair in pairs for one in (pair.first, pair.second)} == {fault.name for fault in FAULTS}


def test_weights_and_cases_are_of_scenarios_and_cases_that_there_are() -> None:
    assert set(WEIGHTS) <= {found.name for found in SCENARIOS}
    assert {case for fault in FAULTS for case in fault.cases} <= set(fault_cases.CASES)
    assert len({fault.name for fault in FAULTS}) == len(FAULTS)
    assert all(fault.weight > 0 for fault in FAULTS)
