"""What the scenarios with an unfit standby demand, and that each demand can fail."""

from __future__ import annotations

import json
from functools import partial

import pytest
from fake_stage import FakeLab, play
from scenario.faults import faults_unfit as faults
from scenario.wait import TooLateError

BAN = next(way for way in faults.WAYS if way.name == "a forgotten ban")
CABLE = next(way for way in faults.HARMLESS if way.name == "a cable cut")
WELL = "OK: database on db1, db2 can take over"
UNFIT = "WARNING: database on db1, db2 cannot take over: db is banned from db2"


def tells(lab: FakeLab, *headlines: str, proofs: str = "proven") -> None:
    """Let hadb.status say these headlines, the last one for good, and hadb.verify always the same."""
    said = list(headlines)
    lab.answers += [
        ("hadb.status", lambda lab: json.dumps({"cluster": said.pop(0) if len(said) > 1 else said[0]})),
        ("hadb.verify", proofs),
        ("hadb.switchover", json.dumps({"error" if said[-1] == UNFIT else "result": ""})),
        ("power db1 off", lambda lab: lab.fenced("db1")),
    ]


def test_there_are_twenty_three_ways_and_each_has_a_name_of_its_own() -> None:
    names = [scenario.name for scenario in faults.SCENARIOS]
    assert len(faults.WAYS) == 23 and len(set(names)) == len(names) == 23 + len(faults.HARMLESS)


def test_the_node_is_spoilt_and_mended_before_the_other_one_has_power_again(lab: FakeLab) -> None:
    tells(lab, WELL, UNFIT, proofs="db is banned from db2")
    play(lab, partial(faults.become_unfit, way=BAN))
    deeds = [done for done in lab.done if "crm resource" in done or done.startswith("power")]
    assert deeds == [
        "db2: crm resource ban db db2",
        "power db1 off",
        "db2: crm resource clear db",
        "power db1 on",
    ]


@pytest.mark.parametrize(("headline", "proofs"), [(WELL, "db is banned from db2"), (UNFIT, "proven")])
def test_what_only_one_of_both_names_is_not_enough(lab: FakeLab, headline: str, proofs: str) -> None:
    tells(lab, WELL, headline, proofs=proofs)
    with pytest.raises(TooLateError, match="banned from db2 is not told"):
        play(lab, partial(faults.become_unfit, way=BAN))
    assert lab.done[-1] == "db2: crm resource clear db"


def test_a_switchover_that_disagrees_with_the_status_is_found(lab: FakeLab) -> None:
    tells(lab, WELL, UNFIT, proofs="db is banned from db2")
    lab.answers.insert(0, ("hadb.switchover", '{"result": "db2 can take over"}'))
    with pytest.raises(AssertionError, match="db2 can take over"):
        play(lab, partial(faults.become_unfit, way=BAN))


def test_a_takeover_that_hadb_did_not_expect_is_found(lab: FakeLab) -> None:
    tells(lab, WELL, UNFIT, proofs="db is banned from db2")
    lab.answers.insert(0, ("db2: pidof mariadbd", "815"))
    with pytest.raises(AssertionError, match="and it has"):
        play(lab, partial(faults.become_unfit, way=BAN))


def test_harmless_faults_are_told_and_the_database_moves(lab: FakeLab) -> None:
    tells(lab, WELL, proofs="link 0 (192.168.1.1) connected to db2")
    lab.answers.insert(0, ("power db1 off", lambda lab: lab.moves_to("db2")))
    play(lab, partial(faults.become_unfit, way=CABLE))
    assert [done for done in lab.done if " hb1" in done] == ["cut hb1", "heal hb1"]
    lab.moves_to("db1")
    lab.answers = []
    tells(lab, WELL, UNFIT, proofs="link 0")
    with pytest.raises(AssertionError, match="cannot take over"):
        play(lab, partial(faults.become_unfit, way=CABLE))
