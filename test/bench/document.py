"""Fills test/results/performance.md from build/bench/results.json, and keeps that for the next bench, which may measure only a part."""

from __future__ import annotations

import shutil
from pathlib import Path

from pages import filled

from bench import results, table

PAGE = Path(__file__).resolve().parents[2] / "test/results/performance.md"
MANUAL = PAGE.parents[2] / "docs/performance.md"
PLOT, POWER_CUT = "timeline.svg", "power-cut.svg"


def put(name: str, block: str, page: Path = PAGE) -> None:
    """Replace one block of a page."""
    page.write_text(filled(page.read_text(encoding="utf-8"), name, block), encoding="utf-8")


def keep() -> None:
    """Put the last comparison with a release into the page, and the last other bench. Raises as :func:`fill`."""
    is_compared = results.AGAINST.exists()
    if is_compared:
        put("against", results.AGAINST.read_text(encoding="utf-8"))
    if not is_compared or (results.BUILD / "results.json").exists():
        fill()


def fill(build: Path = results.BUILD, page: Path = PAGE, kept: Path = results.KEPT) -> None:
    """Put the figures and the plots of the last bench into their page.

    Raises ValueError when there are no results, or the page has no place for them.
    """
    found = results.read(build / "results.json")
    block = f"![timeline of the outages]({PLOT})\n\n{table.markdown(found)}"
    text = filled(page.read_text(encoding="utf-8"), "bench", block)
    if found.peer:
        text = filled(
            text, "peer", f"{table.comparison(found)}\n![commits a second through a power cut]({POWER_CUT})"
        )
        shutil.copyfile(build / POWER_CUT, page.parent / POWER_CUT)
    shutil.copyfile(build / PLOT, page.parent / PLOT)
    shutil.copyfile(build / "results.json", kept)
    page.write_text(text, encoding="utf-8")
