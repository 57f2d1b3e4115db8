"""What minions answered is told from what went wrong, whatever form Salt gives it."""

from __future__ import annotations

import pytest
from facts import READY, cluster
from inline_snapshot import snapshot

from hadb_core.orch.remote import SILENT, in_time, read

GOOD = {"ret": {"a": 1}, "retcode": 0}


@pytest.mark.parametrize("returned", [{}, {"m2": False}, {"m2": "no"}, {"m2": {}}])
def test_silence_has_many_forms(returned):
    found = read(["m1", "m2"], {"m1": GOOD, **returned})
    assert (found.found, found.failed) == ({"m1": {"a": 1}}, {"m2": SILENT})


@pytest.mark.parametrize(
    "answer",
    [
        {"ret": "Traceback\n  x\nno\n\n", "retcode": 1},
        {"ret": "Traceback\n  x\nno", "failed": True},
        {"ret": "no", "success": False},
    ],
)
def test_a_function_that_failed_is_told_by_its_last_line(answer):
    assert read(["m1"], {"m1": answer}).failed == {"m1": "no"}


def test_of_several_faults_at_once_all_are_told():
    ret = "ERROR: one\ntwo\n"
    assert read(["m1"], {"m1": {"ret": ret, "retcode": 1}}).failed == {"m1": "one\ntwo"}


@pytest.mark.parametrize("message", ["no", "one\ntwo", "see hadb_core.errors.Refused: there"])
def test_a_refusal_is_reported_whole_and_without_the_prefix_of_the_minion(message):
    assert read(["m1"], {"m1": {"ret": f"ERROR: {message}", "retcode": 1}}).failed == {"m1": message}


def test_a_failure_without_a_word_is_one_too():
    assert read(["m1"], {"m1": {"ret": "", "retcode": 2}}).failed == snapshot({"m1": "it gave no reason"})


@pytest.mark.parametrize(
    ("first", "other", "waited", "found"),
    [
        # The one that is silent is given up after four seconds, or after twice the time of the first.
        (1, None, 5, {"m1"}),
        (8, None, 17, {"m1"}),
        (8, 15, 15, {"m1", "m2"}),
        # Nobody is given up before somebody has answered: the minions are busy, or the master is.
        (30, 31, 31, {"m1", "m2"}),
    ],
)
def test_a_silent_minion_is_waited_for_as_long_again_as_the_other_one_took(first, other, waited, found):
    clock = [0]

    def answers():
        for clock[0] in range(1, 60):
            yield {first: {"m1": GOOD}, other: {"m2": GOOD}}.get(clock[0])

    assert set(in_time(answers(), ["m1", "m2"], lambda: clock[0])) == found
    assert clock[0] == waited


@pytest.mark.parametrize(
    ("at_once", "waited"),
    [
        ({"ret": {"cluster": {"running": True, "nodes": {"db2": {"online": False}}}}}, 5),
        ({"ret": {"cluster": cluster(), "takeover": {**READY, "ready": False}}}, 5),
        ({"ret": {"cluster": cluster(), "switchover": {"takeover": {**READY, "ready": False}}}}, 5),
        ({"ret": {"cluster": cluster(), "switchover": {"takeover": READY}}}, 16),
        ({"ret": {"cluster": cluster(), "takeover": READY}}, 16),
        ({"ret": {"cluster": cluster()}}, 16),
        ({"ret": "OK: database on db1, db2 can take over"}, 5),
        ({"ret": {"cluster": {"running": False}}}, 16),
        ({"ret": {"cluster": {"error": "crm_mon failed"}}}, 16),
        ({"ret": "UNKNOWN: cannot tell where the database is"}, 16),
        ({"ret": "'hadb.facts' is not available.", "retcode": 254}, 16),
    ],
)
def test_a_node_is_given_up_early_only_where_the_other_one_sees_trouble(at_once, waited):
    clock = [0]

    def answers():
        for clock[0] in range(1, 60):
            yield {"m1": at_once} if clock[0] == 1 else None

    assert list(in_time(answers(), ["m1", "m2"], lambda: clock[0])) == ["m1"]
    assert clock[0] == waited


def test_many_minions_are_waited_for_while_answers_come():
    clock = [0]

    def answers():
        for clock[0] in range(1, 60):
            yield {f"m{clock[0]}": GOOD} if clock[0] % 3 == 0 and clock[0] < 20 else None

    asked = [f"m{number}" for number in (3, 6, 9, 12, 15, 18, 99)]
    assert sorted(in_time(answers(), asked, lambda: clock[0])) == sorted(asked[:-1])
    assert clock[0] == 37
