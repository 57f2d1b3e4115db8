"""Findings as data, for scripts and for Prometheus. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterable

from hadb_core.checks import table
from hadb_core.findings import DOWN, ERROR, Finding

Entry = dict[str, str]

# What `str` makes of a Finding; a plain sentence has neither node nor code.
_SENTENCE = re.compile(r"(?:([\w.-]+), ([a-z-]+): )?(.*?)(?:\. What to do: (.*))?", re.DOTALL)


def severity(code: str, is_active: bool) -> str:
    """Return a code's severity on a node. What is an outage on the active one only keeps the other from taking over."""
    of_row, row = table.severity(code), table.row(code)
    is_of_passive = not is_active and row is not None and row.concerns(is_active=False)
    return ERROR if of_row == DOWN and is_of_passive else of_row


def entries(found: Iterable[Finding], usual: str) -> list[Entry]:
    """Return findings for a runner's result. ``usual`` is the severity of codes without a row; only it can be down."""
    return [
        {
            "code": one.code,
            "severity": severity(one.code, usual == DOWN) if table.row(one.code) else usual,
            "node": one.node,
            "found": f"expected {one.expected}; found {one.found}" if one.expected else one.found,
            "remedy": one.remedy,
        }
        for one in found
    ]


def of_sentences(sentences: Iterable[str], code: str) -> list[Finding]:
    """Return findings for messages that were made as text; ``code`` is for those that name none."""
    matches = filter(None, map(_SENTENCE.fullmatch, sentences))
    return [
        Finding(parts[1] or "cluster", parts[2] or code, "", parts[3], parts[4] or "") for parts in matches
    ]


def gauges(found: Iterable[Finding], is_active: bool) -> dict[str, tuple[float, str]]:
    """Return one series of ``hadb_finding`` for each code."""
    labels = (f'code="{one.code}",severity="{severity(one.code, is_active)}"' for one in found)
    return {
        f"finding{{{label}}}": (1, "A finding on this node; docs/runbook.md has its code.")
        for label in labels
    }
