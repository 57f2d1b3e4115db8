"""What a backup may cost the clients that write meanwhile, and how long it and a restore may take. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from statistics import median
from typing import Any

from bench.verdict import Check

_LEAST, _MEMORY = 0.8, 200


def checks(backup: Mapping[str, Any]) -> list[Check]:
    """Return the figures, or nothing where no backup was measured.

    backup
        As :mod:`bench.backup` measured it: ``megabytes``, ``seconds``, acknowledged writes a second ``before`` and ``during``, and
        ``memory``, bytes; the rounds of ``idle`` by size, and of ``downtime``.
    """
    if not backup:
        return []
    share, memory = backup["during"] / backup["before"], backup["memory"] / 2**20
    of = f"a backup of {backup['megabytes']} MB, {backup['seconds']:.0f} s"
    return [
        Check(f"writes during {of} / before", f"{share:.2f}", f">= {_LEAST:g}", share >= _LEAST),
        Check(
            "memory of that backup, trial start included",
            f"{memory:.0f} MB",
            f"< {_MEMORY} MB",
            memory < _MEMORY,
        ),
        *(
            check
            for size, rounds in backup.get("idle", {}).items()
            for check in _twice(
                f"backup of an idle {size} MB, less the trial start / plain mariadb-backup",
                [(one["ours"] - one["trial"], one["plain"]) for one in rounds],
            )
        ),
        *_twice(
            "downtime of a whole restore / of a switchover",
            [(one["restore"], one["switchover"]) for one in backup.get("downtime", ())],
        ),
    ]


def _twice(what: str, pairs: list[tuple[float, float]]) -> list[Check]:
    if not pairs:
        return []
    ratios, seconds = [ours / other for ours, other in pairs], median(ours for ours, _ in pairs)
    measured = f"{median(ratios):.2f} ({min(ratios):.2f}-{max(ratios):.2f}; {seconds:.1f} s)"
    return [Check(what, measured, "<= 2", median(ratios) <= 2)]
