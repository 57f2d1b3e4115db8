"""The parts of ``make bench`` in the lab. Pure."""

from __future__ import annotations

OURS = "ours"
FORMULA, CALM, BACKUP, TOLD, PEER = "formula", "calm", "backup", "told", "peer"
ALL = "all"
# The seconds that each takes, in the order of a bench: the formula first, while nothing was broken yet.
PARTS = {FORMULA: 600.0, TOLD: 300.0, BACKUP: 400.0, PEER: 9600.0, CALM: 3660.0}


def chosen(words: str) -> list[str]:
    """Return the parts that ``CASES=a,b`` means, in the order of ``PARTS``.

    words
        Names with commas, or ``all``; empty: the comparison with the peer.

    Raises ValueError for a name that there is not.
    """
    wanted = [word.strip() for word in words.split(",") if word.strip()] or [PEER]
    if ALL in wanted:
        return list(PARTS)
    unknown = [word for word in wanted if word not in PARTS]
    if unknown:
        raise ValueError(f"no such case: {', '.join(unknown)}; there are {', '.join(PARTS)}")
    return [part for part in PARTS if part in wanted]


def seconds(parts: list[str]) -> float:
    """Return the estimate of how long the parts take."""
    return sum(PARTS[part] for part in parts)
