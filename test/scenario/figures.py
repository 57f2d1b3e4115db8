"""``python -m scenario.figures``: what ``make reliability`` runs.

Writes test/results/reliability.md from the tries of `make faults`, and from `make controls` and `make chaos`, whose
results it keeps beside the page. What was not run since the build directory was made keeps the figures that it has.
"""

from __future__ import annotations

import json
import os
from collections.abc import Callable, Iterable, Mapping
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from pages import filled, table

from scenario import product
from scenario.chaos import chaos_record
from scenario.controls.controls import CONTROLS
from scenario.gate import tries
from scenario.gate.report import Report
from scenario.gate.shards import SHARDS
from scenario.lab import CHECKOUT
from scenario.results import KEPT, RELEASE, clock

PAGE = CHECKOUT / "test/results/reliability.md"
BUILD = CHECKOUT / "build"


def fill_faults(page: Path = PAGE) -> None:
    """Put the tries of `make faults` into the page."""
    report = Report([one.name for one in SHARDS], tries.read(), product.fingerprint())
    page.write_text(filled(page.read_text(encoding="utf-8"), "faults", report.markdown()), encoding="utf-8")


def controls(path: Path) -> str:
    """Return the figures of `make controls` from its results. Raises FileNotFoundError when there are none."""
    played = json.loads(path.read_text(encoding="utf-8"))
    rows = [(one["broken"], one["catcher"], one["verdict"], one["commit"]) for one in played]
    caught = sum(one["verdict"] == "caught" for one in played)
    return "\n".join([
        _origin(path, (one["commit"] for one in played), (one.get("kernel", "") for one in played)),
        f"{caught} of {len(played)} were caught, in {clock(sum(one['took'] for one in played))}.", "",
        table(("broken", "by", "verdict", "code"), rows),
    ])  # fmt: skip


def chaos(path: Path) -> str:
    """Return the figures of `make chaos` from its results. Raises FileNotFoundError when there are none."""
    records = chaos_record.read(path)
    if not records:
        raise FileNotFoundError(path)
    outcomes = [one for record in records for one in record.outcomes]
    took = clock(sum(one.took for one in outcomes))
    outages = [one.outage for one in outcomes if one.outage is not None]
    longest = f"; the longest outage of a client was {max(outages):.0f} s" if outages else ""
    writes = sum(one.writes for one in outcomes)
    origin = _origin(path, (one.commit for one in outcomes), (one.kernel for one in outcomes))
    return "\n".join([origin, *chaos_record.summary(records), "", f"In {took}, with {writes} acknowledged writes{longest}."])


# Where a command's results are below build/, and what makes figures of them.
PARTS: Mapping[str, tuple[str, Callable[[Path], str]]] = {
    "controls": ("controls/results.json", controls),
    "chaos": ("chaos/results.json", chaos),
}


def fill(build: Path = BUILD, page: Path = PAGE, kept: Path = KEPT) -> list[str]:
    """Put the figures of the controls and of chaos into the page, what they are made from into ``kept``, and return their names.

    Raises ValueError when the page has no place for them.
    """
    text, done = page.read_text(encoding="utf-8"), []
    for name, (place, part) in PARTS.items():
        path, known = build / place, kept / f"{name}.json"
        try:
            # Results that give no figures must not take the place of the kept ones.
            part(path)
        except FileNotFoundError:
            continue
        rows = json.loads(path.read_text(encoding="utf-8"))
        _keep(_of_this_release(rows) if name == "chaos" else _last_of_each_control(rows, known), known, path)
        text = filled(text, name, part(known))
        done.append(name)
    page.write_text(text, encoding="utf-8")
    return done


def _of_this_release(runs: list[Any]) -> list[Any]:
    """Return this release's runs of chaos, and the last run in any case."""
    return [one for one in runs[:-1] if one.get("release") == RELEASE] + runs[-1:]


def _last_of_each_control(played: list[Any], kept: Path) -> list[Any]:
    """Return each control's last outcome, so that a replay of one keeps those of the others."""
    earlier = json.loads(kept.read_text(encoding="utf-8")) if kept.exists() else []
    last = {one["name"]: one for one in [*earlier, *played]}
    return [last[one.name] for one in CONTROLS if one.name in last]


def _keep(rows: list[Any], kept: Path, source: Path) -> None:
    """Write results with the date of their run."""
    written = source.stat()
    kept.write_text(_by_line(rows) + "\n", encoding="utf-8")
    os.utime(kept, ns=(written.st_atime_ns, written.st_mtime_ns))


def _by_line(value: Any) -> str:
    """Return JSON with one line for each scenario or step, so that a diff can be read."""
    if isinstance(value, list) and value and isinstance(value[0], dict):
        return "[\n" + ",\n".join(map(_by_line, value)) + "\n]"
    if isinstance(value, dict):
        return "{" + ", ".join(f"{json.dumps(key)}: {_by_line(item)}" for key, item in value.items()) + "}"
    return json.dumps(value)


def _origin(path: Path, commits: Iterable[str], kernels: Iterable[str]) -> str:
    """Return with what code and kernel a run's results came about, and on what day they were written."""
    day = datetime.fromtimestamp(path.stat().st_mtime, timezone.utc)
    on = "".join(f", Linux {release}" for release in dict.fromkeys(kernels) if release)
    return f"Code {', '.join(dict.fromkeys(commits))}{on}, {day:%Y-%m-%d}."


if __name__ == "__main__":
    fill_faults()
    print(f"test/results/reliability.md has new figures of: {', '.join(['faults', *fill()])}")
