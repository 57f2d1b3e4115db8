"""Which parts a bench measures, and in which order."""

from __future__ import annotations

import pytest
from bench.cases import CALM, FORMULA, PARTS, PEER, chosen


def test_formula_is_measured_before_anything_is_broken() -> None:
    assert chosen("calm, peer,formula") == [FORMULA, PEER, CALM]


def test_the_peer_is_the_default_and_all_is_every_part() -> None:
    assert (chosen(""), chosen("all")) == ([PEER], list(PARTS))


def test_unknown_part_is_refused() -> None:
    with pytest.raises(ValueError, match="no such case: killed; there are formula"):
        chosen("killed")
