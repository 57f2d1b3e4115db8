"""What was measured, as one document; written after every run, so that an interrupted bench keeps what it has."""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

from bench.cases import PARTS

_CHECKOUT = Path(__file__).resolve().parents[2]
BUILD = _CHECKOUT / "build/bench"
KEPT = _CHECKOUT / "test/results/bench.json"
"""What the figures in the documentation are made from."""
AGAINST = BUILD / "against/tables.md"
"""What the last comparison with a release has found."""
NATIVE = BUILD / "native/results.json"
"""What the last bench in containers has found."""
KEPT_NATIVE = KEPT.with_name("native.json")
"""The same for the documentation, with the cases of earlier benches that it has not measured."""

Keep = Callable[[dict[str, Any]], None]
"""Takes the figures of a part while it is measured."""


@dataclass
class Results:
    """Everything that one ``make bench`` measured.

    machine
        What it ran on, and when.
    formula
        See :mod:`bench.formula`.
    calm
        See :mod:`bench.calm`.
    backup
        See :mod:`bench.backup`.
    told
        See :mod:`bench.told`.
    peer
        See :mod:`bench.peer.verdict`.
    kept
        By part (one of ``PARTS``) that an earlier bench measured: the machine and the moment then.
    """

    machine: dict[str, str] = field(default_factory=dict)
    formula: dict[str, Any] = field(default_factory=dict)
    calm: dict[str, Any] = field(default_factory=dict)
    backup: dict[str, Any] = field(default_factory=dict)
    told: dict[str, Any] = field(default_factory=dict)
    peer: dict[str, Any] = field(default_factory=dict)
    problems: list[str] = field(default_factory=list)
    kept: dict[str, dict[str, str]] = field(default_factory=dict)

    def keep(self, former: Results, measured: Collection[str]) -> None:
        """Take over from an earlier bench the parts that this one does not measure.

        measured
            Those of ``PARTS`` that it does.
        """
        for part in PARTS:
            if part not in measured and getattr(former, part):
                self.kept[part] = former.kept.get(part, former.machine)
                setattr(self, part, getattr(former, part))


def write(results: Results, path: Path = BUILD / "results.json") -> None:
    """Replace the file in one step."""
    path.parent.mkdir(parents=True, exist_ok=True)
    fresh = path.with_suffix(".new")
    fresh.write_text(json.dumps(asdict(results), indent=1) + "\n", encoding="utf-8")
    fresh.replace(path)


def last(paths: Sequence[Path] = (BUILD / "results.json", KEPT)) -> Results:
    """Return what the last bench wrote, in this checkout or in the one that made the documentation; nothing where there is none."""
    for path in paths:
        with suppress(ValueError):
            return read(path)
    return Results()


def read(path: Path = BUILD / "results.json") -> Results:
    """Return what a bench wrote.

    Raises ValueError when there is no such file, or it is not one of the bench.
    """
    try:
        return Results(**json.loads(path.read_text(encoding="utf-8")))
    except FileNotFoundError as error:
        raise ValueError(f"{path}: no such file; `make bench` writes it") from error
    except (TypeError, json.JSONDecodeError) as error:
        raise ValueError(f"{path}: not results of this bench: {error}") from error
