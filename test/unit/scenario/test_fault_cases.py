"""The table of faults: scenarios play cases that there are, and what is not played is told."""

from __future__ import annotations

import importlib
import re
from pathlib import Path

import pytest
import scenario
from scenario import sites
from scenario.budgets import Pace
from scenario.faults import scenarios
from scenario.faults.fault_cases import CASES, coverage, report, verdicts_of
from scenario.faults.faults import RESOURCES
from scenario.lab import Lab
from scenario.verdict.verdicts import FAIL, PASS, UNKNOWN

FOLDER = Path(scenario.__file__).parent
MODULES = [importlib.import_module(f"scenario.faults.{path.stem}") for path in sorted(FOLDER.glob("faults/faults*.py"))]
SCENARIOS = scenarios.ALL


def test_there_are_73_cases_and_scenarios_play_nothing_else() -> None:
    assert len(CASES) == 73
    assert {case for one in SCENARIOS for case in one.cases} <= set(CASES)


def test_make_test_all_plays_at_least_30_cases() -> None:
    played = {case for one in SCENARIOS if one.tier != "faults" for case in one.cases}
    # test_build.py interrupts the formula, also with a node down, and applies it twice.
    assert len(played | {"M2", "M4", "M5"}) >= 30


def _tables(module):
    return (*module.SCENARIOS, *getattr(module, "OF_A_BOND", ()))


def test_every_table_of_scenarios_is_played() -> None:
    played = (*SCENARIOS, *(one for site in sites.SITES for one in site.more))
    assert sorted(one.name for one in played) == sorted(one.name for module in MODULES for one in _tables(module))


def test_each_scenario_has_a_name_of_its_own() -> None:
    names = [one.name for one in SCENARIOS]
    assert len(set(names)) == len(names)
    assert [name for name in names if len(name) > 42 or not re.fullmatch(r"[a-zA-Z0-9%, -]+", name)] == []


def test_every_case_is_played() -> None:
    played = {case for one in SCENARIOS for case in one.cases}
    assert [case for case in CASES if case not in played] == []


def test_resources_are_those_that_the_lab_has() -> None:
    lab = Lab()
    assert {*lab.group, *lab.fences} == set(RESOURCES)


@pytest.mark.parametrize("one", SCENARIOS, ids=lambda one: one.name)
def test_scenario_names_parts_and_resources_that_there_are(one) -> None:
    assert {*one.fenced, *one.perhaps} <= {"active", "passive"}
    assert not set(one.fenced) & set(one.perhaps)
    assert set(one.fencing_fails) <= {*one.fenced, *one.perhaps}
    assert set(one.refused) <= set(one.fenced)
    assert set(one.explained) <= set(RESOURCES)
    assert Pace().seconds(one.budget) > 0


def test_worst_verdict_on_a_case_counts() -> None:
    assert verdicts_of([(("A1", "S12"), PASS)]) == {"A1": PASS, "S12": PASS}
    assert verdicts_of([(("A1",), PASS), (("A1", "A2"), FAIL)]) == {"A1": FAIL, "A2": FAIL}
    assert verdicts_of([(("A1",), UNKNOWN), (("A1",), PASS)]) == {"A1": UNKNOWN}


def test_report_has_a_line_for_each_case_and_counts() -> None:
    found = report({"A1": PASS, "A2": FAIL, "D1": UNKNOWN, "D2": PASS})
    assert [line.split()[:2] for line in found[:-1]] == [["A1", PASS], ["A2", FAIL], ["D1", UNKNOWN], ["D2", PASS]]
    assert found[-1].startswith("4 of 73 fault cases; not: A3, ")
    assert found[-1].endswith(": 2 passed, 1 failed, 1 unknown")


def test_what_was_not_played_is_named() -> None:
    assert coverage([]).startswith("0 of 73 fault cases; not: A1, A2, ")
    assert coverage([*list(CASES)[1:], "D1", "D1"]) == "72 of 73 fault cases; not: A1"
    assert coverage(CASES) == coverage(case for case in CASES) == "73 of 73 fault cases"
