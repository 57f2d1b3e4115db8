"""Medians of outages of which some never ended, and targets."""

from __future__ import annotations

from math import inf
from pathlib import Path

import pytest
from bench import formula_verdict, results
from bench.results import Results
from bench.stats import summary, typical
from bench.verdict import OPEN, PASS, SHORT


def test_median_and_spread() -> None:
    found = summary([3.0, 5.0, 4.0], 60)
    assert found and (found.median, found.low, found.high, found.text) == (4.0, 3.0, 5.0, "4.0 s (3.0-5.0)")
    even = summary([3.0, 4.0], 60)
    assert even and even.median == 3.5


def test_outage_that_never_ended_counts_as_longer_than_any() -> None:
    found = summary([3.0, None, 4.0], 60)
    assert found and (found.median, found.high, found.text) == (4.0, inf, "4.0 s (3.0-never)")
    most = summary([None, 3.0, None, None], 60)
    assert most and most.median == inf and most.text == ">60 s (3.0-never)"
    never = summary([None, None], 60)
    assert never and never.text == "never (>60 s)"
    half = summary([3.0, None], 60)
    assert half and half.median == inf


def test_nothing_measured_has_no_median() -> None:
    assert summary([], 60) is None
    with pytest.raises(ValueError, match="no run"):
        typical([])


def test_run_in_the_middle_is_a_real_one() -> None:
    assert typical([9.0, 3.0, None, 4.0]) == 3
    assert typical([None]) == 0


def test_results_survive_the_way_through_their_file(tmp_path: Path) -> None:
    found = Results(machine={"when": "today"}, formula=FORMULA, problems=["calm: LabError"])
    results.write(found, tmp_path / "r.json")
    assert results.read(tmp_path / "r.json") == found
    (tmp_path / "r.json").write_text('{"colour": 1}')
    with pytest.raises(ValueError, match="not results of this bench"):
        results.read(tmp_path / "r.json")
    with pytest.raises(ValueError, match="make bench"):
        results.read(tmp_path / "none.json")


FORMULA = {
    "seconds": {"test.ping": [1.0, 1.2], "empty state": [1.5], "state.apply hadb": [2.5, 2.7],
                "state.apply hadb, 20 VIPs and databases": [3.3], "cibadmin -Q": [0.020], "hadb cluster is configured": [0.075],
                "hadb.orch": [11.0], "test.ping of all": [2.0], "hadb.status": [3.5], "hadb.status with a silent minion": [8.0]},
    "programs": {"state.apply hadb": {"dpkg-query": 1}, "hadb cluster is configured": {"cibadmin": 1}},
    "processes": {"test.ping": 4}, "change": {"epochs": 1, "transitions": 1}, "plan": {"1": 0.001, "20": 0.003},
}  # fmt: skip


def verdicts(formula: dict[str, object]) -> dict[str, str]:
    return {check.name: formula_verdict.word(check) for check in formula_verdict.checks(formula)}


def test_figures_of_the_formula_meet_their_targets() -> None:
    assert set(verdicts(FORMULA).values()) == {PASS}
    assert formula_verdict.checks({}) == []


@pytest.mark.parametrize(
    ("key", "value", "name", "verdict"),
    [("seconds", {"test.ping": [1.0], "state.apply hadb": [3.1]}, "no-op state.apply hadb / test.ping", SHORT),
     ("seconds", {"cibadmin -Q": [0.02], "hadb cluster is configured": [0.09]}, "cluster part of a no-op beyond one cibadmin -Q", SHORT),
     ("seconds", {"hadb.status": [3.5], "hadb.status with a silent minion": [12.0]}, "hadb.status with a silent minion / hadb.status", SHORT),
     ("seconds", {}, "no-op state.apply hadb / test.ping", OPEN),
     ("change", {"epochs": 2, "transitions": 1}, "CIB epochs for one change of the pillar", SHORT),
     ("change", {}, "transitions for one change of the pillar", OPEN),
     ("programs", {"state.apply hadb": {"crm": 1}, "hadb cluster is configured": {}},
      "crm and pcs processes of a no-op, node and cluster part", SHORT),
     ("programs", {"state.apply hadb": {}}, "crm and pcs processes of a no-op, node and cluster part", OPEN)],
)  # fmt: skip
def test_figure_of_the_formula_that_misses_its_target_or_is_missing_says_so(
    key: str, value: object, name: str, verdict: str
) -> None:
    assert verdicts({**FORMULA, key: value})[name] == verdict
