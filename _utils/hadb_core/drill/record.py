"""What has been proven of a site, and with which kernel, multipath settings and firmware. Pure.

Each node keeps the last result of every step, so the record outlasts the replacement of one of them.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from typing import TypedDict

from hadb_core.drill.steps import Step, Survey
from hadb_core.drill.verdict import FAIL, Result
from hadb_core.errors import Refused
from hadb_core.findings import first_few

PATH = "/var/lib/hadb/drill.json"
_FORMAT = 1
# The parts of a node's setup on which only some steps depend, by how the names of these begin.
_ONLY_FOR = {
    "multipath settings": ("path", "controller"),
    "storage firmware": ("path", "controller", "fence", "watchdog"),
    "fence devices": ("fence", "watchdog", "heartbeat", "paths", "crash", "plug"),
}


class Entry(Result):
    """A result with its time in UTC, and the setup of both nodes."""

    at: str
    setup: dict[str, dict[str, str]]


class Site(TypedDict):
    """The topic ``drill`` of one node."""

    survey: Survey
    record: list[Entry]


def parse(text: str | None) -> list[Entry]:
    """Return the entries of a node's file, none where it has no such file."""
    try:
        return list(json.loads(text)["steps"]) if text else []
    except (ValueError, LookupError, TypeError) as error:
        raise Refused(
            f"{PATH} cannot be read: {error}", "remove it; the other node has the record too"
        ) from error


def text(entries: Iterable[Entry]) -> str:
    """Return the file for entries."""
    return json.dumps({"format": _FORMAT, "steps": list(latest(entries).values())}, indent=2) + "\n"


def latest(entries: Iterable[Entry]) -> dict[str, Entry]:
    """Return the last entry of each step."""
    return {entry["step"]: entry for entry in sorted(entries, key=lambda entry: entry["at"])}


def summary(steps: Sequence[Step], sites: Mapping[str, Site]) -> list[str]:
    """Return in a few lines which steps have failed, are unproven, or were proven before a change."""
    entries = latest(entry for site in sites.values() for entry in site["record"])
    tried = [entries[step.name] for step in steps if step.name in entries]
    lines = [
        f"failed on {entry['at'][:10]}: {entry['step']}: {entry['why']}"
        for entry in tried
        if entry["verdict"] == FAIL
    ]
    if unproven := [step.name for step in steps if step.name not in entries]:
        which = first_few(unproven) if tried else f"all {len(steps)} steps"
        lines.append(f"unproven: {which}; `salt-run hadb.drill all=True` shows the plan")
    by_change: dict[str, list[str]] = {}
    for entry in tried:
        if entry["verdict"] != FAIL and (changed := _changes(entry, sites)):
            by_change.setdefault(" and ".join(changed), []).append(entry["step"])
    lines += [
        f"proven before a change of the {what}: {first_few(names)}" for what, names in by_change.items()
    ]
    return lines or [
        f"all {len(steps)} steps are proven, the oldest on {min(one['at'] for one in tried)[:10]}"
    ]


def _changes(entry: Entry, sites: Mapping[str, Site]) -> list[str]:
    """What a node cannot read at the moment, such as the firmware of an array that is away, is no change."""
    return [
        f"{part} of {node}"
        for node, site in sorted(sites.items())
        for part, value in site["survey"]["setup"].items()
        if value
        and value != entry["setup"].get(node, {}).get(part, value)
        and entry["step"].startswith(_ONLY_FOR.get(part, ""))
    ]
