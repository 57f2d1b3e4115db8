"""A figure beside its target. Pure."""

from __future__ import annotations

from dataclasses import dataclass

PASS, SHORT, OPEN = "PASS", "SHORT", "OPEN"


@dataclass(frozen=True)
class Check:
    """One figure beside its target.

    value
        As shown; ``<`` before it means that the true value is lower.
    reached
        None: it could not be measured.
    """

    name: str
    value: str
    target: str
    reached: bool | None
