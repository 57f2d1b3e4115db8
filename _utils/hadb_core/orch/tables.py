"""Status, history and backups as a person reads them on a terminal. Pure."""

from __future__ import annotations

import textwrap
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

Row = Sequence[str]
_NARROWEST_CAUSE = 30  # columns


def status(found: Mapping[str, Any]) -> str:
    """Return the result of ``hadb.status``: its first line, a row for each node, and what else is to be told."""
    nodes, active = found["nodes"], found["database"]
    placed = {**found["vips"], **found["fencing"]}

    def row(node: str) -> Row:
        role = "-" if active not in nodes else "active" if node == active else "passive"
        runs = (
            ", ".join(sorted(name for name, at in found[kind].items() if at == node))
            for kind in ("vips", "fencing")
        )
        return (node, role, *(names or "-" for names in runs), nodes[node])

    return _parts(
        found["cluster"],
        columns(("NODE", "ROLE", "VIPS", "FENCE DEVICES", "STATE"), map(row, nodes)),
        f"This site is {found['site']}" if "site" in found else "",
        _listed("On no node", (f"{name}: {at}" for name, at in placed.items() if at not in nodes)),
        _listed("Waiting for", found["waits_for"]),
        _listed("Failed actions", found["failures"]),
        _listed("Held by an operator", found["holds"]),
        _listed("Last fenced while running", sorted(_pairs(found["fencing_proven"]))),
        _listed("Drill", found["drill"]),
        f"Newest off-site copy: {found['offsite']}" if "offsite" in found else "",
    )


def site(said: object) -> str:
    """Return a site's role and the lag, from the active node's attribute."""
    return said if isinstance(said, str) and said else "in an unknown role"


def offsite(copied: object, now: float) -> str:
    """Return the age of the newest copy off the site, from the active node's attribute."""
    if not str(copied).isdecimal():
        return "unknown"
    minutes = max(0, now - int(str(copied))) // 60
    return (
        "none"
        if copied == "0"
        else f"{minutes:.0f} min old"
        if minutes < 120
        else f"{minutes // 60:.0f} hours old"
    )


def history(rows: Sequence[Row], days: float, unread: Mapping[str, str], width: int = 80) -> str:
    """Return the rows of :func:`hadb_core.past.incidents.row`, and the nodes whose journal is missing."""
    table = "\n".join(_history_lines(rows, width)) if rows else ""
    return _parts(
        table or f"No outage or fencing in the last {days:g} days", _listed("Not read", _pairs(unread))
    )


def _history_lines(rows: Sequence[Row], width: int) -> Iterator[str]:
    """Yield the table with its causes wrapped: in a column where there is room for one, else below their rows."""
    head, *lines = columns(
        ("WHEN", "DATABASE", "DOWNTIME", "FENCED"), (row[:-1] for row in rows)
    ).splitlines()
    margin = max(map(len, (head, *lines))) + 2
    is_beside = width - margin >= _NARROWEST_CAUSE
    yield f"{head:{margin}}CAUSE" if is_beside else head
    indent = " " * (margin if is_beside else 4)
    for line, row in zip(lines, rows, strict=True):
        if not is_beside:
            yield line
        first = line.ljust(margin) if is_beside else indent
        yield textwrap.fill(
            row[-1], width, initial_indent=first, subsequent_indent=indent, break_on_hyphens=False
        )


def backups(found: Mapping[str, Any], rows: Mapping[str, Row]) -> str:
    """Return the result of ``hadb.backup``; ``rows`` has size, server and origin by name."""
    table = columns(("BACKUP", "SIZE", "SERVER", "ORIGIN"), ((name, *rows[name]) for name in sorted(rows)))
    return _parts(
        found.get("result", ""),
        _listed("Rehearsal", filter(None, [found.get("rehearsal")])),
        table or "No backups",
        _listed("Point-in-time recovery", found["restorable"]),
        _listed("Kept for an undo", found.get("kept", ())),
        _listed("Skipped", _pairs(found.get("skipped", {}))),
    )


def columns(heads: Row, rows: Iterable[Row]) -> str:
    """Return a table with its heads; nothing without a row."""
    lines = [heads, *rows]
    widths = [max(map(len, column)) for column in zip(*lines, strict=True)]
    padded = ("  ".join(map(str.ljust, line, widths)).rstrip() for line in lines)
    return "\n".join(padded) if len(lines) > 1 else ""


def _listed(title: str, items: Iterable[str]) -> str:
    lines = "".join(f"\n  {item}" for item in items)
    return lines and f"{title}:{lines}"


def _pairs(told: Mapping[str, str]) -> list[str]:
    return [f"{name}: {text}" for name, text in told.items()]


def _parts(*parts: str) -> str:
    return "\n\n".join(filter(None, parts))
