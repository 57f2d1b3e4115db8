"""Which databases are half loaded at a point in the binlogs. Pure.

Up to release 1.3 a restore of some databases dropped and loaded them on the live server, so its half-done work is in
the binlog like any client's. Two statements that change nothing mark where that begins and ends.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import NamedTuple

from hadb_core.backup.store import timelines
from hadb_core.backup.store.binlog import Statement
from hadb_core.database import db_sql

_BEGINS, _ENDS = "begins", "ends"
# The database is taken from the statement itself, so a client can mark only those that it may create or drop.
_STATEMENT = re.compile(
    r"(?P<verb>DROP|CREATE) DATABASE IF (?:NOT )?EXISTS `(?P<database>(?:[^`]|``)+)`"
    rf"(?: /\* hadb restore (?P<edge>{_BEGINS}|{_ENDS})(?: (?P<dump>[\w.%~-]+\.sql))? \*/)?",
    re.ASCII,
)
_SAVED_AT = re.compile(rf"-before-({timelines.STAMP.pattern})\.")


class Load(NamedTuple):
    """A restore that has not finished.

    dump
        The file name of its safety dump, if it has one.
    before
        The last commit or moment at which the database was intact; ``None`` where that is unknown.
    is_marked
        The binlog has its beginning, and will have its end. Releases up to 1.2 marked neither.
    """

    dump: str
    before: float | str | None
    is_marked: bool = False

    @property
    def until(self) -> str:
        """The argument of a restore that stops before this one."""
        before = self.before if isinstance(self.before, str) else timelines.format_time(self.before or 0)
        return f"until={shlex.quote(before)}"


def end(database: str, exists: bool) -> str:
    """Return the statement that marks the end of a load."""
    # Both servers log these although they change nothing, and under the same filters as the database's rows.
    statement = "CREATE DATABASE IF NOT EXISTS" if exists else "DROP DATABASE IF EXISTS"
    return f"{statement} {db_sql.identifier(database)} /* hadb restore {_ENDS} */"


def recorded(dumps: Mapping[str, str], written: float | None = None) -> dict[str, Load]:
    """Return the loads in a manifest's or a data directory's record, which was ``written`` then."""
    return {name: Load(Path(dump).name, _saved_at(dump) or written) for name, dump in dumps.items()}


def after(
    at_start: Mapping[str, Load],
    statements: Iterable[Statement],
    live: Mapping[str, Load] | None = None,
    through: float = 0.0,
) -> dict[str, Load]:
    """Return by database the loads that are under way after some binlogs, given those at their start.

    live, through
        The loads that the data directory records, which alone knows of one without marks; and when the binlogs end.
    """
    found, unmarked = dict(at_start), dict(live or {})
    for statement in statements:
        if not (parts := _STATEMENT.fullmatch(statement.text)):
            continue
        name, dump = parts["database"].replace("``", "`"), parts["dump"] or ""
        if parts["edge"] == _ENDS:
            found.pop(name, None)
        elif parts["edge"] == _BEGINS:
            unmarked = {other: load for other, load in unmarked.items() if load.dump != dump}
            # After a repeated restore the data from before the first one is still the last that was intact.
            found[name] = found.get(name, Load(dump, statement.commit.name))._replace(is_marked=True)
        elif parts["verb"] == "DROP" and not (name in found and found[name].is_marked):
            # An earlier release loads it again. Unless that load is still on record, it has finished.
            found.pop(name, None)
            if name in unmarked and not _is_before(statement.commit.time + 1, unmarked[name]):
                found[name] = unmarked[name]
    begun = {name: load for name, load in unmarked.items() if not _is_before(through, load)}
    return {**begun, **found}


def _saved_at(dump: str) -> float | None:
    try:
        return timelines.stamped(_SAVED_AT.findall(dump)[-1])
    except (IndexError, ValueError):
        return None


def _is_before(moment: float, load: Load) -> bool:
    return isinstance(load.before, float) and moment <= load.before
