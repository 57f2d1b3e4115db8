"""hadb's own words about an outage, beside what a client saw."""

from __future__ import annotations

import pytest
from bench import told, told_verdict


@pytest.mark.parametrize(
    ("words", "found"),
    [
        ("4.2 s", 4.2),
        ("2026-12-23 13:05:11 db1 -> db2, 78.7 s, db1 fenced: db1 had to be fenced", 78.7),
        ("2026-12-23 13:05:11 db1 -> db2, 5 s: a planned move", 5.0),
    ],
)
def test_the_outage_is_found_in_what_a_verb_says(words: str, found: float) -> None:
    assert told.seconds(words) == found


def test_words_without_an_outage_cannot_be_compared() -> None:
    with pytest.raises(AssertionError, match="not seen"):
        told.seconds("not seen: 10.20.0.50 cannot be reached from this master")


def test_each_verb_has_to_come_close_to_the_client() -> None:
    found = told_verdict.checks(
        {"client": [4.0, 5.0, 4.0], "close": [4.4, 5.0, 9.0], "far": [2.0, 2.5, 4.0], "none": []}
    )
    assert [(check.value, check.reached) for check in found] == [
        ("1.10 (5.0 s, 3 switchovers)", True),
        ("0.50 (2.5 s, 3 switchovers)", False),
    ]
    assert told_verdict.checks({}) == []


def test_of_outages_in_one_line_the_last_one_counts() -> None:
    line = "2026-12-25 01:56:11 db2 -> db1, at least 54 s, db1 -> db2, 4.1 s: no answer within 3 s"
    assert told.seconds(line) == 4.1
