"""`hadb.history` and `hadb.why` on the journals of a scenario in which db1 was frozen, and fenced."""

from __future__ import annotations

import xml.etree.ElementTree as ElementTree

import pytest
from fake_master import SILENT, both, healthy
from frozen_journals import frozen

from support import load


def said(node):
    return [[one.at, one.speaker, one.text] for one in frozen() if one.node == node]


@pytest.fixture
def nodes(monkeypatch):
    return healthy(monkeypatch, hadb_said={node: said(node) for node in ("db1", "db2")})


@pytest.fixture
def runner(nodes):
    return load("_runners/hadb_history.py")


def test_why_explains_the_entry_of_the_history_and_draws_it(runner, tmp_path):
    (entry,) = runner.history()["history"]
    assert "db1 -> db2" in entry and "db1 fenced" in entry
    told = runner.why(1, picture=str(tmp_path / "outage.svg"))
    assert told["cause"] == entry and "not read" not in told
    assert entry in ElementTree.parse(tmp_path / "outage.svg").getroot().itertext()


def test_an_entry_that_does_not_exist_is_not_taken_for_another(runner):
    told = runner.why(2)
    assert told["cause"].endswith("days=... looks further back") and "journals" not in told


def test_a_silent_node_is_named_and_the_other_journal_still_tells_the_outage(nodes, runner):
    nodes.answers["hadb_said"]["db1"] = SILENT
    history, why = runner.history(), runner.why()
    assert list(history["not read"]) == list(why["not read"]) == ["db1"]
    assert history["history"] == [why["cause"]] and "db1 fenced" in why["cause"]


@pytest.mark.parametrize("verb", ["history", "why"])
def test_two_silent_nodes_are_an_error_and_no_empty_history(nodes, runner, verb):
    nodes.answers["hadb_said"] = both(SILENT)
    told = getattr(runner, verb)()
    assert "db1" in told["error"] and "db2" in told["error"]
    assert runner.__context__["retcode"] == 1
