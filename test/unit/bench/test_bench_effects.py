"""What does not count as a measurement of the formula."""

from __future__ import annotations

import json
from types import SimpleNamespace

import pytest
from bench import formula

from hadblab.errors import LabError

LAB = SimpleNamespace(run=None)


def answered(monkeypatch: pytest.MonkeyPatch, **answer: object) -> None:
    whole = {"exit": 0, "error": "", "out": "", **answer}
    monkeypatch.setattr(formula.ssh, "call", lambda *_w, **_h: SimpleNamespace(stdout=json.dumps(whole)))


def test_no_op_that_changes_something_is_no_measurement(monkeypatch: pytest.MonkeyPatch) -> None:
    states = {"local": {"file_|-conf_|-conf_|-managed": {"result": True, "changes": {"diff": "x"}}}}
    answered(monkeypatch, out=json.dumps(states))
    with pytest.raises(LabError, match="state.apply hadb on db1 is no no-op"):
        formula._timed(LAB, "db1", ["salt-call"], formula.APPLY)


def test_command_that_fails_is_no_measurement(monkeypatch: pytest.MonkeyPatch) -> None:
    answered(monkeypatch, exit=1, error="no master")
    with pytest.raises(LabError, match="test.ping on db1: exit status 1: no master"):
        formula._timed(LAB, "db1", ["salt-call"], formula.PING)


def test_state_of_the_cluster_is_timed_without_the_start_of_salt() -> None:
    states = {"local": {"pacemaker_|-x_|-x_|-configured": {"result": True, "changes": {}, "duration": 61.5}}}
    assert formula._seconds(formula.CIB_STATE, {"out": json.dumps(states), "seconds": 2.0}) == 0.0615
    assert formula._seconds(formula.PING, {"out": "", "seconds": 2.0}) == 2.0
