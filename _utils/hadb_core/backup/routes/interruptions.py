"""What a route has of unfinished restores, by the binlogs' marks, the backups' manifests and the live record."""

from __future__ import annotations

import math
import shlex
from collections.abc import Mapping, Sequence

from hadb_core.backup.routes.route import Route
from hadb_core.backup.store import loads, share, timelines
from hadb_core.backup.store.binlog import Position
from hadb_core.backup.store.instance import Instance
from hadb_core.backup.store.loads import Load
from hadb_core.backup.store.timelines import LIST, History, Timeline
from hadb_core.effects import unfinished
from hadb_core.errors import Refused


class Interruptions:
    """The unfinished restores of a cluster; ``here`` is the instance on its volume, unless that is lost."""

    def __init__(self, history: History, catalog: share.Catalog, here: Instance | None) -> None:
        self._history, self._backups = history, list(catalog.backups.values())
        self._live: dict[str, Load] = {}
        self._live_timelines: set[str] = set()
        if here:
            datadir = here.volume.datadir
            self._live = loads.recorded(unfinished.read(datadir), unfinished.since(datadir))
            self._live_timelines = {one.name for one in timelines.ancestry(history, here.timeline)}

    def at_end(self, route: Route) -> dict[str, Load]:
        """Return the databases that are half loaded where a route ends."""
        if not route.segments:
            return loads.recorded(route.backup.about.get("unfinished", {}))
        end = Timeline("", parent=route.timeline, fork=route.end)
        on_the_way = [*timelines.bases(self._history, self._backups, end, math.inf), route.backup]
        backups = {self._order(one.timeline, one.position): one for one in on_the_way}
        statements = {
            self._order(timeline, Position(one.number, one.commit.end)): one
            for timeline, one in route.on_databases
        }
        found: dict[str, Load] = {}
        # A backup knows better than the marks before it: an operator may have repaired a database by hand.
        for place in sorted(backups):
            marked = loads.after(found, [statements.pop(one) for one in sorted(statements) if one <= place])
            listed = loads.recorded(backups[place].about.get("unfinished", {}))
            found = {name: marked.get(name, load) for name, load in listed.items()}
        live = self._live if route.timeline in self._live_timelines else {}
        found = loads.after(found, statements.values(), live, route.through)
        # A route that ends with the mark itself has none of the load.
        last = statements.get(self._order(route.timeline, route.end))
        return {name: load for name, load in found.items() if not last or load.before != last.commit.name}

    def is_repeated(self, route: Route, databases: Sequence[str]) -> bool:
        """Return whether all these databases are half loaded by the one restore that the status reports."""
        live, half = self._live, route.half_loaded
        if not all(name in live and name in half for name in databases):
            return False
        dumps = {half[name].dump for name in databases} | ({live[name].dump for name in databases} - {""})
        return len(dumps) == 1

    def refusal(self, route: Route, half: Mapping[str, Load], until: float | str | None) -> Refused:
        """Return why databases that are half loaded at the end of a route are not restored, and what would do."""
        names, first = ", ".join(half), next(iter(half.values()))
        if not until:
            found = f"backup {route.backup.name} was made while {names} was half restored"
            return Refused(found, f"name an earlier one; {LIST}")
        same = shlex.quote(",".join(name for name, load in half.items() if load.dump == first.dump))
        command = f"`salt-run hadb.restore database={same} {first.until} replace=True`"
        remedy = (
            f"{command} restores what was there before it" if first.before else f"go further back; {LIST}"
        )
        if until == math.inf:
            remedy += f"; if you have repaired it by hand, {self._step_after_repair(half)}"
        return Refused(
            f"an earlier restore of {names} has not finished at that point, so tables or rows are missing",
            remedy,
        )

    def _step_after_repair(self, half: Mapping[str, Load]) -> str:
        for name, load in half.items():
            # A later restore, which is unfinished too, has saved the repaired data.
            if name in self._live and (dump := self._live[name].dump) not in ("", load.dump):
                return f"{unfinished.undo_command(dump)} brings that back"
        return "run `salt-run hadb.backup` first"

    def _order(self, timeline: str, position: Position | None) -> tuple[float, Position]:
        """Return what sorts the places along a route."""
        return timelines.began(self._history, timeline), position or Position(0, 0)
