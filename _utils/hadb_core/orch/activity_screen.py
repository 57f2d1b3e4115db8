"""The result of ``hadb.activity`` on one screen. Pure."""

from __future__ import annotations

import textwrap
from collections.abc import Iterator

from hadb_core import space
from hadb_core.database.db_overview import MOST, Chain, Overview, Sessions, Table
from hadb_core.orch.tables import columns

_NEARLY_FULL = 0.9  # of the connections; from there on they stand before the transactions


def screen(node: str, found: Overview, width: int, height: int) -> str:
    """Return as many entries of each list as fit, with a line left for the prompt."""
    for most in range(MOST, 0, -1):
        lines = "\n\n".join(filter(None, _parts(node, found, most, width))).splitlines()
        if len(lines) < height:
            break
    return "\n".join(line if len(line) <= width else f"{line[: width - 3]}..." for line in lines)


def _parts(node: str, found: Overview, most: int, width: int) -> Iterator[str]:
    sessions, summary = found.get("sessions"), []
    if sessions:
        summary.append(f"{sessions['waiting']} waiting")
        summary.append(f"{sessions['connections']} of {sessions['max_connections']} connections")
    if "commit_seconds" in found:
        summary.append(f"a commit takes {found['commit_seconds'] * 1000:.1f} ms")
    unread = (
        textwrap.fill(f"Not read, {part}: {why}", width) for part, why in found.get("unread", {}).items()
    )
    yield "\n".join((f"{node}: {', '.join(summary)}", *unread))
    if sessions:
        chains = [_chain(one, most, width) for one in sessions["blockers"][:most]]
        left = len(sessions["blockers"]) - len(chains)
        yield "\n".join([*chains, *([f"More sessions block: {left} in --out=json"] if left else [])])
        lists = [_transactions(sessions, most), _clients(sessions, most)]
        is_tight = sessions["connections"] >= _NEARLY_FULL * sessions["max_connections"]
        yield from reversed(lists) if is_tight else lists
    yield columns(("TABLE", "SIZE", "PER DAY"), map(_table, found.get("tables", [])[:most]))


def _chain(one: Chain, most: int, width: int) -> str:
    # The line that an ALTER waits, and that of those behind it.
    behind = one["behind"][: most + 1]
    told, remedy = (
        textwrap.fill(text, width, subsequent_indent="  ") for text in (one["told"], f"  {one['remedy']}")
    )
    return "\n".join((told, *behind, remedy))


def _transactions(sessions: Sessions, most: int) -> str:
    rows = (
        (
            str(one["session"]),
            one["client"] or "-",
            f"{one['seconds']} s",
            str(one["rows_locked"]),
            str(one["rows_changed"]),
            one["statement"] or "(idle)",
        )
        for one in sessions["transactions"][:most]
    )
    return columns(("TRANSACTION", "CLIENT", "OPEN", "LOCKED", "CHANGED", "RUNS"), rows)


def _clients(sessions: Sessions, most: int) -> str:
    rows = ((one["client"], str(one["connections"]), str(one["idle"])) for one in sessions["clients"][:most])
    return columns(("CLIENT", "CONNECTIONS", "IDLE"), rows)


def _table(one: Table) -> tuple[str, ...]:
    growth = one["bytes_per_day"]
    per_day = "unknown" if growth is None else f"{'-' if growth < 0 else '+'}{space.amount(abs(growth))}"
    return one["table"], space.amount(one["bytes"]), per_day
