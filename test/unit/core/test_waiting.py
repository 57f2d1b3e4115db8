"""When `polls` looks, and when it gives up."""

from __future__ import annotations

import pytest

from hadb_core import waiting
from support import own_clock


@pytest.fixture
def spent(monkeypatch: pytest.MonkeyPatch) -> list[float]:
    """Return the pauses so far. The clock is their sum, so a test adds to it what a look takes."""
    seconds: list[float] = []
    own_clock(monkeypatch, waiting, monotonic=lambda: 100 + sum(seconds), sleep=seconds.append)
    return seconds


@pytest.mark.parametrize(
    ("within", "looks"),
    [(-1, [0]), (0, [0]), (4, [0, 2, 4]), (5, [0, 2, 4, 6])],
)
def test_it_looks_at_once_and_after_each_pause(spent: list[float], within: int, looks: list[int]) -> None:
    assert list(waiting.polls(within, pause=2)) == looks
    assert sum(spent) == looks[-1]


def test_no_pause_follows_the_look_that_finds_it(spent: list[float]) -> None:
    assert any(waited >= 2 for waited in waiting.polls(within=60, pause=1))
    assert spent == [1, 1]


def test_the_time_that_a_look_takes_counts(spent: list[float]) -> None:
    for _ in waiting.polls(within=10, pause=1):
        spent.append(6)
    assert spent == [6, 1, 6]


def test_the_time_begins_with_the_first_look(spent: list[float]) -> None:
    looks = waiting.polls(within=1, pause=1)
    spent.append(60)
    assert list(looks) == [0, 1]
