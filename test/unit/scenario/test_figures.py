"""What test/results/reliability.md is filled with."""

from __future__ import annotations

from pathlib import Path

import pytest
from scenario import figures
from scenario.chaos import chaos_record
from scenario.chaos.chaos_record import Outcome, Record
from scenario.controls import control
from scenario.verdict.verdicts import PASS

PAGE = "".join(f"<!-- {name}: begin -->\nold {name}\n<!-- {name}: end -->\n" for name in figures.PARTS)


def test_chaos_of_an_earlier_release_is_left_to_git(tmp_path: Path) -> None:
    page = tmp_path / "reliability.md"
    page.write_text(PAGE, encoding="utf-8")
    step = [Outcome(1, "alone", "server killed", PASS)]
    chaos_record.write([Record(1, 1, "a", step, release="0.9"), Record(2, 1, "b", step), Record(3, 1, "c", step)], tmp_path / "chaos")
    figures.fill(tmp_path, page, tmp_path)
    assert [one.seed for one in chaos_record.read(tmp_path / "chaos.json")] == [2, 3]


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
    assert "1 of 1 were caught" in text and "| stonith-enabled is false | active powered off | caught | abc1234 |" in text
    assert "2 of 200 steps, seed 1, 1 of 73 fault cases" in text and "2 passed, 0 failed, 0 unknown" in text
    assert "with 20 acknowledged writes; the longest outage of a client was 2 s" in text


def test_a_replay_of_one_control_keeps_the_outcomes_of_the_others(tmp_path: Path) -> None:
    def after(commit, verdicts):
        outcomes = [control.Outcome(name, "fencing", name, "a scenario", "", verdict, "", commit=commit) for name, verdict in verdicts.items()]
        control.write(outcomes, tmp_path / "controls")
        figures.fill(tmp_path, page, tmp_path)
        return page.read_text(encoding="utf-8")

    page = tmp_path / "reliability.md"
    page.write_text(PAGE, encoding="utf-8")
    assert "1 of 2 were caught" in after("v1", {"fencing-off": control.MISSED, "cipher-zero": control.CAUGHT})
    text = after("v2", {"fencing-off": control.CAUGHT})
    assert "2 of 2 were caught" in text and "| cipher-zero | a scenario | caught | v1 |" in text


def test_nothing_measured_leaves_the_page_alone(tmp_path: Path) -> None:
    page = tmp_path / "reliability.md"
    page.write_text(PAGE, encoding="utf-8")
    assert figures.fill(tmp_path, page, tmp_path) == []
    assert page.read_text(encoding="utf-8") == PAGE


def test_shipped_page_has_a_place_for_each(tmp_path: Path) -> None:
    page = tmp_path / "reliability.md"
    page.write_text(figures.PAGE.read_text(encoding="utf-8"), encoding="utf-8")
    figures.fill_faults(page)
    control.write([], tmp_path / "controls")
    chaos_record.write([Record(1, 1, "f00")], tmp_path / "chaos")
    assert figures.fill(tmp_path, page, tmp_path) == list(figures.PARTS)


def test_page_without_a_place_is_refused(tmp_path: Path) -> None:
    page = tmp_path / "reliability.md"
    page.write_text("", encoding="utf-8")
    control.write([], tmp_path / "controls")
    with pytest.raises(ValueError, match="once each"):
        figures.fill(tmp_path, page, tmp_path)
