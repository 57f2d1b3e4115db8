"""Where a route does not give what clients saw: tables that are damaged in its backup, and unrepeatable statements.

``databases`` are those that are restored; none stands for all.
"""

from __future__ import annotations

from collections.abc import Sequence

from hadb_core.backup.routes.route import Route
from hadb_core.backup.store import commits, timelines
from hadb_core.backup.store.binlog import Unrepeatable
from hadb_core.backup.store.timelines import Backup
from hadb_core.errors import Refused
from hadb_core.findings import first_few


def damaged_tables(backup: Backup, databases: Sequence[str] = ()) -> list[str]:
    """Return the names of a backup's damaged tables, for people."""
    return [".".join(table) for table in backup.damaged(databases)]


def unrepeatable(route: Route, databases: Sequence[str]) -> list[Unrepeatable]:
    """Return the statements of a route that give other values in a replay."""
    # A server may ignore the case of names.
    wanted = {name.lower() for name in databases}
    return [one for one in route.unrepeatable if not wanted or wanted & set(map(str.lower, one.databases))]


def described(route: Route, databases: Sequence[str]) -> list[str]:
    """Return a sentence for each kind of flaw that a route has."""
    found = []
    if tables := damaged_tables(route.backup, databases):
        later = ", and no later change of their rows is replayed" if route.segments else ""
        found.append(f"backup {route.backup.name} has damaged tables{later}: {', '.join(tables)}")
    if statements := [commits.described(one.commit, one.text) for one in unrepeatable(route, databases)]:
        found.append(f"a replay gives other values than clients saw for {first_few(statements)}")
    return found


def refusal(route: Route, databases: Sequence[str], backups: Sequence[Backup]) -> Refused:
    """Return why a flawed route is not taken, and the ways on; ``backups`` are its volume's, the newest first."""
    sound = [one for one in backups if not one.damaged(databases)]
    ways = []
    if statements := unrepeatable(route, databases):
        first = statements[0]
        at = [one.path for one in route.segments].index(first.path)
        before = [*route.segments[:at], route.segments[at]._replace(end=first.commit.start)]
        ways.append(commits.way_before(before, route.backup.name))
        later = [one.name for one in sound if one.copied > max(first.commit.time, route.backup.copied)]
        ways.append(
            f"a later backup has the values: {timelines.alone(later[-1])}"
            if later
            else "if the database still has the values, `salt-run hadb.backup` saves them"
        )
    elif sound:
        nearest = min(sound, key=lambda one: abs(one.copied - route.through))
        ways.append(f"backup {nearest.name} has no such damage: {timelines.alone(nearest.name)}")
    ways.append("allow_damaged=True restores it all the same")
    return Refused("; ".join(described(route, databases)), "; ".join(ways))
