"""Journals of the lab's nodes, for the tests of what hadb tells of the past."""

from __future__ import annotations

import json

from documents import ROOT
from hadb_core.past.signs import Said

FROZEN = ROOT / "test/unit/scenario/fixtures/frozen"


def frozen() -> list[Said]:
    """Return both journals of a scenario in which db1 was frozen, and fenced."""
    entries = [
        (node, json.loads(text))
        for node in ("db1", "db2")
        for text in (FROZEN / f"{node}.jsonl").open()
        if "{" in text
    ]
    return [
        Said(
            int(entry["__REALTIME_TIMESTAMP"]) / 1e6,
            node,
            str(entry.get("SYSLOG_IDENTIFIER")),
            str(entry.get("MESSAGE")),
        )
        for node, entry in entries
        if "__REALTIME_TIMESTAMP" in entry
    ]
