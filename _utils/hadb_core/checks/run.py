"""Running a check's function once."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from hadb_core.checks.node import Node
from hadb_core.checks.table import CHECKS, Check, Function
from hadb_core.errors import HadbError
from hadb_core.findings import Finding, finding


class Outcome(NamedTuple):
    """What a function found, and why it could not tell the rest."""

    found: tuple[Finding, ...] = ()
    error: str = ""


def by_function(rows: Iterable[Check]) -> dict[Function, list[Check]]:
    """Return the rows of each function."""
    grouped: dict[Function, list[Check]] = {}
    for row in rows:
        if row.function:
            grouped.setdefault(row.function, []).append(row)
    return grouped


def attempt(function: Function, rows: Iterable[Check], node: Node) -> Outcome:
    """Run a function, and keep its findings with the codes of these rows. One that no row expects of it is a bug."""
    codes, found, why = {row.code for row in rows}, [], ""
    try:
        for one in function(node):
            found.append(one)
    except (HadbError, OSError) as error:
        why = str(error)
    # A bug in one check must neither hide the others nor end the monitor.
    except Exception as error:
        why = f"{type(error).__name__}: {error}"
    if (
        strays := {one.code for one in found}
        - codes
        - {row.code for row in CHECKS if row.function is function}
    ):
        why = why or f"the table of checks has no row for its finding {', '.join(sorted(strays))}"
    return Outcome(tuple(one for one in found if one.code in codes), why)


def cannot_tell(rows: Iterable[Check], why: str) -> Finding:
    """Return that the check of these rows has no answer."""
    found = f"the check for {', '.join(row.code for row in rows)} cannot tell: {why}"
    return finding("check-failed", found, "fix that, then `salt-run hadb.verify`")
