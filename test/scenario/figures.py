"""``python -m scenario.figures``: what ``make reliability`` runs.

Puts the figures of the last `make faults`, `make controls` and `make chaos` into test/results/reliability.md, and the results that
they were made from beside it. What was not run since the build directory was made keeps the figures that it has,
so the scenarios can be played in parts.
"""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Callable, Iterable, Mapping
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from pages import filled, table

from scenario.chaos import chaos_record
from scenario.faults import fault_cases
from scenario.lab import CHECKOUT
from scenario.results import RELEASE, clock
from scenario.verdict.verdicts import verdict

PAGE = CHECKOUT / "test/results/reliability.md"
BUILD = CHECKOUT / "build"
KEPT = CHECKOUT / "test/results"


def faults(path: Path) -> str:
    """Return the figures of `make faults` from its results. Raises FileNotFoundError when there are none."""
    known = json.loads(path.read_text(encoding="utf-8"))
    played = {one["name"]: one for one in known}.values()
    verdicts = fault_cases.verdicts_of([(one["cases"], verdict(one["findings"])) for one in played], {})
    met = [(one["name"], one["commit"], one["findings"][0].splitlines()[0]) for one in known if one["findings"]]
    rows = [(one["name"], ", ".join(one["cases"]) or "-", _seconds(one["outage"]), ", ".join(one["fenced"]) or "-", one["writes"],
             "held" if not one["findings"] else "FAILED", one["commit"]) for one in played]  # fmt: skip
    held = sum(not one["findings"] for one in played)
    writes, samples, took = (sum(one[key] for one in played) for key in ("writes", "samples", "took"))
    return "\n".join([
        _origin(path, (one["commit"] for one in played)),
        f"{fault_cases.report(verdicts, everything=False)[-1]}.",
        f"{held} of {len(played)} scenarios held, in {clock(took)}: {writes} acknowledged writes, {samples} samples.", "",
        table(("scenario", "cases", "outage", "fenced", "acknowledged writes", "verdict", "code"), rows),
        *(["", table(("violation of this release, also of a scenario that held later", "code", "first finding"), met)] if met else []),
    ])  # fmt: skip


def why(path: Path) -> str:
    """Return how often `hadb.why` named the cause that was played, and what it said otherwise. Raises FileNotFoundError when it was not asked."""
    asked = json.loads(path.read_text(encoding="utf-8"))
    if not asked:
        raise FileNotFoundError(path)
    missed = [(one["scenario"], one["said"]) for one in asked if not one["named"]]
    score = f"{len(asked) - len(missed)} of {len(asked)} causes were named."
    return "\n".join([
        _origin(path, (one["commit"] for one in asked)), score,
        *(["", table(("not named", "what it said"), missed)] if missed else []),
    ])  # fmt: skip


def controls(path: Path) -> str:
    """Return the figures of `make controls` from its results. Raises FileNotFoundError when there are none."""
    played = json.loads(path.read_text(encoding="utf-8"))
    rows = [(one["broken"], one["catcher"], one["verdict"]) for one in played]
    caught = sum(one["verdict"] == "caught" for one in played)
    return "\n".join([
        _origin(path, (one["commit"] for one in played)),
        f"{caught} of {len(played)} were caught, in {clock(sum(one['took'] for one in played))}.", "",
        table(("broken", "by", "verdict"), rows),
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
    origin = _origin(path, (one.commit for one in outcomes))
    return "\n".join([origin, *chaos_record.summary(records), "", f"In {took}, with {writes} acknowledged writes{longest}."])


# Where a command's results are below build/, and what makes figures of them.
PARTS: Mapping[str, tuple[str, Callable[[Path], str]]] = {
    "faults": ("scenario/results.json", faults),
    "why": ("scenario/causes.json", why),
    "controls": ("controls/results.json", controls),
    "chaos": ("chaos/results.json", chaos),
}
# Of what is played in parts: the key that names a row's scenario.
_NAMED_BY = {"faults": "name", "why": "scenario"}


def fill(build: Path = BUILD, page: Path = PAGE, kept: Path = KEPT) -> list[str]:
    """Put all figures that there are into the page, what they are made from into ``kept``, and return their names.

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
        if name in _NAMED_BY:
            _add(path, known, _NAMED_BY[name])
        else:
            rows = json.loads(path.read_text(encoding="utf-8"))
            _keep([one for one in rows[:-1] if name != "chaos" or one.get("release") == RELEASE] + rows[-1:], known, path)
        text = filled(text, name, part(known))
        done.append(name)
    page.write_text(text, encoding="utf-8")
    return done


def _add(path: Path, kept: Path, key: str) -> None:
    """Add a run's rows to the kept ones. Those of scenarios that it did not play stay, and this release's violations."""
    new = [{**one, "release": RELEASE} for one in json.loads(path.read_text(encoding="utf-8"))]
    old = json.loads(kept.read_text(encoding="utf-8")) if kept.exists() else []
    last = {one[key]: one for one in (*old, *new)}
    stay = [one for one in old if one is last[one[key]] or (one.get("findings") and one.get("release") == RELEASE)]
    _keep([*(one for one in stay if one not in new), *new], kept, path)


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


def _origin(path: Path, commits: Iterable[str]) -> str:
    """Return with what code a run's results came about, and on what day they were written."""
    day = datetime.fromtimestamp(path.stat().st_mtime, timezone.utc)
    return f"Code {', '.join(dict.fromkeys(commits))}, {day:%Y-%m-%d}."


def _seconds(outage: float | None) -> str:
    return "-" if outage is None else f"{outage:.1f} s"


if __name__ == "__main__":
    filled_in = fill()
    print(f"test/results/reliability.md has the figures of: {', '.join(filled_in) or 'nothing, there are none in build/'}")
    sys.exit(0 if filled_in else 1)
