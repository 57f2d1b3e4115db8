"""The score of `hadb.why`."""

from __future__ import annotations

import pytest
from scenario import causes
from scenario.faults import faults_sbd
from scenario.faults.scenarios import BY_NAME


def test_each_scenario_has_a_cause_and_each_cause_a_scenario() -> None:
    asked = {*BY_NAME, *(one.name for one in faults_sbd.SCENARIOS)}
    assert set(causes.CAUSES) == {name for name in asked if not name.startswith("unfit,")}


@pytest.mark.parametrize(
    ("scenario", "said", "named"),
    [
        ("server killed", "... the server on db1 was killed (signal 9)", True),
        ("server hung", "db1 had lost its power", False),
        ("unfit, in standby", "db1 had lost its power", True),
        ("a new one", "anything", False),
    ],
)
def test_a_scenario_without_a_cause_counts_as_missed(scenario: str, said: str, named: bool) -> None:
    assert causes.names(scenario, said) == named


def test_nine_of_ten_are_enough() -> None:
    assert causes.enough(9, 1) and not causes.enough(8, 1)
