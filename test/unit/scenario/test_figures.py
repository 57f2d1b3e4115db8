"""What test/results/reliability.md is filled with."""

from __future__ import annotations

import json
from datetime import datetime, timezone
from pathlib import Path

import pytest
from scenario import figures, results
from scenario.chaos import chaos_record
from scenario.chaos.chaos_record import Outcome, Record
from scenario.controls import control
from scenario.results import Result
from scenario.verdict.verdicts import PASS

PAGE = "".join(f"<!-- {name}: begin -->\nold {name}\n<!-- {name}: end -->\n" for name in figures.PARTS)


def measured(build: Path) -> None:
    played = [Result("server killed", 2.5, [], [], 20.0, 300, 500, ("D1",), "abc1234"),
              Result("active frozen", None, ["db1"], ["I6: late"], 70.0, 20, 900, ("A5",), "abc1234")]
    results.write(played, build / "scenario")


def test_page_is_filled_with_what_was_measured_and_keeps_the_rest(tmp_path: Path) -> None:
    page = tmp_path / "reliability.md"
    page.write_text(PAGE, encoding="utf-8")
    measured(tmp_path)
    assert figures.fill(tmp_path, page, tmp_path) == ["faults"]
    text = page.read_text(encoding="utf-8")
    assert "old faults" not in text and "old controls" in text and "old chaos" in text
    assert ": 1 passed, 1 failed, 0 unknown." in text
    assert "1 of 2 scenarios held, in 90 s: 320 acknowledged writes, 1400 samples." in text.replace("2 min", "90 s")
    assert json.loads((tmp_path / "faults.json").read_text(encoding="utf-8"))[0]["name"] == "server killed"
    assert f"Code abc1234, {datetime.now(timezone.utc):%Y-%m-%d}." in text
    assert "| server killed | D1 | 2.5 s | - | 300 | held |" in text
    assert "| active frozen | A5 | - | db1 | 20 | FAILED |" in text


def test_parts_add_up_and_a_violation_is_not_forgotten(tmp_path: Path) -> None:
    page = tmp_path / "reliability.md"
    page.write_text(PAGE, encoding="utf-8")
    measured(tmp_path)
    figures.fill(tmp_path, page, tmp_path)
    results.write([Result("active frozen", 9.0, ["db1"], [], 70.0, 20, 900, ("A5",), "def5678")], tmp_path / "scenario")
    run = (tmp_path / "scenario/results.json").read_bytes()
    figures.fill(tmp_path, page, tmp_path)
    assert (tmp_path / "scenario/results.json").read_bytes() == run
    text = page.read_text(encoding="utf-8")
    assert "2 of 2 scenarios held" in text and "Code abc1234, def5678, " in text
    assert "| active frozen | A5 | 9.0 s | db1 | 20 | held | def5678 |" in text
    assert text.count("| active frozen | abc1234 | I6: late |") == 1
    figures.fill(tmp_path, page, tmp_path)
    assert page.read_text(encoding="utf-8") == text


def test_runs_and_violations_of_an_earlier_release_are_left_to_git(tmp_path: Path) -> None:
    page = tmp_path / "reliability.md"
    page.write_text(PAGE, encoding="utf-8")
    measured(tmp_path)
    figures.fill(tmp_path, page, tmp_path)
    kept = tmp_path / "faults.json"
    kept.write_text(kept.read_text().replace(f'"{results.RELEASE}"', '"0.9"'))
    results.write([Result("active frozen", 9.0, ["db1"], [], 70.0, 20, 900, ("A5",), "def5678")], tmp_path / "scenario")
    step = [Outcome(1, "alone", "server killed", PASS)]
    chaos_record.write([Record(1, 1, "a", step, release="0.9"), Record(2, 1, "b", step), Record(3, 1, "c", step)], tmp_path / "chaos")
    figures.fill(tmp_path, page, tmp_path)
    rows = [(one["name"], one["release"]) for one in json.loads(kept.read_text())]
    assert rows == [("server killed", "0.9"), ("active frozen", results.RELEASE)]
    assert [one.seed for one in chaos_record.read(tmp_path / "chaos.json")] == [2, 3]


def test_the_causes_that_were_not_named_are_told(tmp_path: Path) -> None:
    asked = [{"scenario": "server killed", "said": "it was killed", "named": True, "commit": "abc1234"},
             {"scenario": "server hung", "said": "nothing", "named": False, "commit": "abc1234"}]  # fmt: skip
    (tmp_path / "causes.json").write_text(json.dumps(asked), encoding="utf-8")
    told = figures.why(tmp_path / "causes.json")
    assert "1 of 2 causes were named." in told and "| server hung | nothing |" in told and "server killed" not in told


def test_controls_and_chaos_are_told(tmp_path: Path) -> None:
    page = tmp_path / "reliability.md"
    page.write_text(PAGE, encoding="utf-8")
    one = control.Outcome("fencing-off", "fencing", "stonith-enabled is false", "active powered off", "I4", control.CAUGHT, "I4: none", took=60.0, commit="abc1234")
    control.write([one], tmp_path / "controls")
    steps = [Outcome(number, "alone", "server killed", PASS, outage=float(number), cases=["D1"], took=30.0, writes=10, commit=f"v{number}") for number in (1, 2)]
    chaos_record.write([Record(1, 200, "f00", steps)], tmp_path / "chaos")
    assert figures.fill(tmp_path, page, tmp_path) == ["controls", "chaos"]
    text = page.read_text(encoding="utf-8")
    assert "Code abc1234, " in text and "Code v1, v2, " in text
    assert "1 of 1 were caught" in text and "| stonith-enabled is false | active powered off | caught |" in text
    assert "2 of 200 steps, seed 1, 1 of 73 fault cases" in text and "2 passed, 0 failed, 0 unknown" in text
    assert "with 20 acknowledged writes; the longest outage of a client was 2 s" in text


def test_nothing_measured_leaves_the_page_alone(tmp_path: Path) -> None:
    page = tmp_path / "reliability.md"
    page.write_text(PAGE, encoding="utf-8")
    assert figures.fill(tmp_path, page, tmp_path) == []
    (tmp_path / "scenario").mkdir()
    (tmp_path / "scenario/causes.json").write_text("[]", encoding="utf-8")
    assert figures.fill(tmp_path, page, tmp_path) == []
    assert page.read_text(encoding="utf-8") == PAGE


def test_shipped_page_has_a_place_for_each(tmp_path: Path) -> None:
    page = tmp_path / "reliability.md"
    page.write_text(figures.PAGE.read_text(encoding="utf-8"), encoding="utf-8")
    measured(tmp_path)
    asked = [{"scenario": "server killed", "said": "it was killed", "named": True, "commit": "abc1234"}]
    (tmp_path / "scenario/causes.json").write_text(json.dumps(asked), encoding="utf-8")
    control.write([], tmp_path / "controls")
    chaos_record.write([Record(1, 1, "f00")], tmp_path / "chaos")
    assert figures.fill(tmp_path, page, tmp_path) == list(figures.PARTS)


def test_page_without_a_place_is_refused(tmp_path: Path) -> None:
    page = tmp_path / "reliability.md"
    page.write_text("", encoding="utf-8")
    measured(tmp_path)
    with pytest.raises(ValueError, match="once each"):
        figures.fill(tmp_path, page, tmp_path)
