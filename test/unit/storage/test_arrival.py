"""What many LUNs wait for: as long as something comes, nobody loses patience."""

from __future__ import annotations

from collections.abc import Sequence

import pytest

from hadb_core.effects import arrival
from support import own_clock


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> list[float]:
    """Return the only entry that tells the time; a pause takes a second of it."""
    now = [0.0]
    own_clock(monkeypatch, arrival, monotonic=lambda: now[0])
    own_clock(monkeypatch, arrival, sleep=lambda _: now.__setitem__(0, now[0] + 1))
    return now


def test_a_slow_row_of_arrivals_is_neither_nudged_nor_given_up(clock: list[float]) -> None:
    nudged: list[Sequence[int]] = []
    left = arrival.outstanding(
        lambda: range(int(clock[0]) // 2, 20), patience=3, timeout=5, nudge=nudged.append
    )
    assert (list(left), nudged, clock[0]) == ([], [], 40)


def test_what_does_not_come_is_nudged_once_and_then_told(clock: list[float]) -> None:
    nudged: list[Sequence[str]] = []
    left = arrival.outstanding(lambda: ["lun1"], patience=3, timeout=5, nudge=nudged.append)
    assert (left, nudged, clock[0]) == (["lun1"], [["lun1"]], 6)
