"""What a run of Salt did."""

from __future__ import annotations

import pytest
from scenario.formula.salt_result import changed, failed, minions, orchestration

STATES = {
    "file_|-hadb a_|-/etc/a_|-managed": {"result": True, "changes": {"diff": "x"}, "comment": ""},
    "file_|-hadb b_|-/etc/b_|-managed": {"result": False, "changes": {}, "comment": "no such file"},
    "file_|-hadb c_|-/etc/c_|-managed": {"result": True, "changes": {}, "comment": "as it should be"},
}


def test_changes_and_failures_are_told_by_the_states_names() -> None:
    assert changed(STATES) == {"hadb a": {"diff": "x"}}
    assert failed(STATES) == {"hadb b": "no such file"}


def test_a_failed_step_tells_what_failed_on_the_minions() -> None:
    step = {"result": False, "comment": "Run failed on minions: db1", "changes": {"ret": {"db1": STATES}}}
    assert failed({"salt_|-prepared_|-x_|-state": step}) == {
        "prepared": "Run failed on minions: db1: {'db1': {'hadb b': 'no such file'}}"
    }


def test_orchestration_is_read_from_the_runner() -> None:
    assert orchestration({"data": {"salt_master": STATES}, "outputter": "highstate", "retcode": 0}) == STATES


@pytest.mark.parametrize("answer", [{}, {"data": {}}, {"data": {"salt_master": ["Rendering failed"]}}, "text", None])
def test_what_is_no_orchestration_is_an_error_and_not_an_empty_result(answer: object) -> None:
    with pytest.raises(AssertionError):
        orchestration(answer)


@pytest.mark.parametrize("answer", [{}, {"db1": False}, {"db1": ["The function is running"]}, {"db1": {}}])
def test_minion_without_states_is_an_error_and_not_an_unchanged_minion(answer: object) -> None:
    with pytest.raises(AssertionError):
        minions(answer)
