"""The page of results, and what is kept for the next bench."""

from __future__ import annotations

from pathlib import Path

from bench import document, results, table
from bench.cases import CALM, FORMULA, TOLD
from bench.results import Results
from pages import filled

RESULTS = Results(
    machine={"machine": "2 cores"}, formula={"seconds": {"test.ping": [1.0], "state.apply hadb": [2.5]}}
)


def test_page_gets_its_figures_between_its_marks_and_keeps_the_rest(tmp_path: Path) -> None:
    page = tmp_path / "performance.md"
    page.write_text("# before\n<!-- bench: begin -->\nold\n<!-- bench: end -->\nafter\n", encoding="utf-8")
    results.write(RESULTS, tmp_path / "b/results.json")
    document.fill(tmp_path / "b", page, tmp_path / "kept.json")
    text = page.read_text(encoding="utf-8")
    assert text.startswith("# before\n") and text.endswith("after\n") and "old" not in text
    assert "| no-op state.apply hadb / test.ping | 2.5" in text
    document.fill(tmp_path / "b", page, tmp_path / "kept.json")
    assert page.read_text(encoding="utf-8") == text
    # A fresh checkout that measures only a part keeps the rest.
    assert results.last([tmp_path / "none.json", tmp_path / "kept.json"]) == RESULTS


def test_shipped_page_has_a_place_for_the_figures() -> None:
    assert "figures" in filled(document.PAGE.read_text(encoding="utf-8"), "bench", "figures")


def test_what_is_not_measured_is_kept_from_the_bench_before_and_says_so() -> None:
    before = Results(
        machine={"when": "yesterday", "commit": "abc"},
        formula=RESULTS.formula,
        calm={"load": {"minutes": 30}},
    )
    now = Results(machine={"when": "today", "commit": "def"})
    now.keep(before, {FORMULA})
    assert now.formula == {}
    assert (now.calm, now.kept) == (before.calm, {CALM: before.machine})
    later = Results(machine={"when": "tomorrow"})
    later.keep(now, {TOLD})
    assert later.kept == {CALM: before.machine}, "the moment it was measured, not the one it was kept"
    table_lines = table.markdown(Results(machine=now.machine, kept=now.kept)).splitlines()
    assert "calm: measured yesterday, commit abc  " in table_lines


def test_a_part_that_was_never_measured_is_not_kept() -> None:
    now = Results()
    now.keep(Results(machine={"when": "yesterday"}), {CALM})
    assert now.kept == {}
