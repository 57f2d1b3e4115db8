"""Fills test/results/performance.md from build/bench/results.json, and keeps that for the next bench, which may measure only a part."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

from pages import filled

from bench import results, table
from bench.cases import PARTS, PEER
from bench.native import report

PAGE = Path(__file__).resolve().parents[2] / "test/results/performance.md"
POWER_CUT = "power-cut.svg"


def put(name: str, block: str, page: Path = PAGE) -> None:
    """Replace one block of a page."""
    page.write_text(filled(page.read_text(encoding="utf-8"), name, block), encoding="utf-8")


def keep() -> None:
    """Put the last bench of each kind into the page. Raises as :func:`fill`."""
    is_compared, is_native = results.AGAINST.exists(), results.NATIVE.exists()
    if is_compared:
        put("against", results.AGAINST.read_text(encoding="utf-8"))
    if is_native:
        _keep_native()
    if not (is_compared or is_native) or (results.BUILD / "results.json").exists():
        fill()


def _keep_native() -> None:
    kept, last = (
        json.loads(file.read_text(encoding="utf-8")) for file in (results.KEPT_NATIVE, results.NATIVE)
    )
    both = {part: kept[part] | last[part] for part in ("about", "found")}
    results.KEPT_NATIVE.write_text(json.dumps(both) + "\n", encoding="utf-8")
    release = ", beside the release {release}" if report.RELEASE in both["about"] else ""
    heading = f"Measured {{when}} at commit {{commit}}{release}. {{machine}}.".format(**both["about"])
    put("native", f"{heading}\n\n{report.markdown(both['found'])}")


def fill(build: Path = results.BUILD, page: Path = PAGE, kept: Path = results.KEPT) -> None:
    """Put the figures and the plot of the last bench into their page.

    Raises ValueError when there are no results, or the page has no place for them.
    """
    found = results.read(build / "results.json")
    text = page.read_text(encoding="utf-8")
    if any(getattr(found, part) for part in PARTS if part != PEER):
        text = filled(text, "bench", table.markdown(found))
    if found.peer:
        text = filled(
            text, "peer", f"{table.comparison(found)}\n![commits a second through a power cut]({POWER_CUT})"
        )
        shutil.copyfile(build / POWER_CUT, page.parent / POWER_CUT)
    shutil.copyfile(build / "results.json", kept)
    page.write_text(text, encoding="utf-8")
