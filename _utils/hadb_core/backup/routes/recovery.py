"""Which backup and which binlogs give the database as its clients saw it at a moment, or why none do."""

from __future__ import annotations

import contextlib
import itertools
import math
import shlex
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple, TypedDict

from hadb_core import files
from hadb_core.backup.routes import flaws
from hadb_core.backup.routes.interruptions import Interruptions
from hadb_core.backup.routes.route import Route
from hadb_core.backup.store import commits, continuity, instance, manifest, settings, share, timelines
from hadb_core.backup.store.binlog import Position
from hadb_core.backup.store.instance import Instance, Volume
from hadb_core.backup.store.settings import Settings
from hadb_core.backup.store.timelines import LIST, Backup, Timeline, format_time
from hadb_core.database import db_binlog, db_config
from hadb_core.errors import Refused
from hadb_core.process import RunAll

LATEST = math.inf
"""As a moment: all that was written."""


class Window(NamedTuple):
    """From when to when a point-in-time recovery is possible, and why not for longer."""

    start: float
    end: float
    hole: str

    @property
    def line(self) -> str:
        """The same for people, in whole seconds."""
        end = f"{format_time(self.end)}; then {self.hole}" if self.hole else format_time(self.end)
        return f"from {format_time(min(math.ceil(self.start), self.end))} to {end}"


class Summary(TypedDict):
    """What a backup directory can restore.

    backups, rows
        By name a line for each backup, and the same in cells.
    skipped
        By name why others cannot be read.
    origin
        The volume that a restore on this node means; ``""`` where a backup has to be named.
    windows
        By volume, each as the list of a :class:`Window`'s fields.
    """

    backups: dict[str, str]
    rows: dict[str, list[str]]
    skipped: dict[str, str]
    origin: str
    windows: dict[str, list[list[Any]]]


class Report(TypedDict, total=False):
    """The route that a restore or a copy has taken.

    name, origin, damaged
        Of its backup.
    through
        The moment that the data is of, in seconds since 1970.
    latest, incomplete
        No commit is left out; a setting has kept commits out of the binlog.
    half_restored, stops_early
        As ``half_loaded`` and ``stops_early`` of a route.
    """

    name: str
    origin: str
    through: float
    latest: bool
    incomplete: bool
    half_restored: list[str]
    damaged: list[str]
    stops_early: bool
    warnings: list[str]


class Recovery:
    """What a cluster can restore.

    volume, here
        Its data directory, and the instance in it unless that is lost.
    """

    def __init__(self, catalog: share.Catalog, site: Settings, volume: Volume, here: Instance | None) -> None:
        self.catalog, self.instance = catalog, here
        self.site, self.volume, self._filesystem = site, volume, volume.filesystem
        self.history = {**catalog.history, **(here.history if here else {})}
        self.skipped = dict(catalog.unreadable)

    def choose(
        self,
        name: str,
        until: float | str | None,
        accept: Callable[[Route], object],
        intact: Sequence[str] = (),
        *,
        allow_damaged: bool = False,
        is_copy: bool = False,
    ) -> Route:
        """Return the route to a moment, or through a commit; without either, that of a backup alone.

        name
            Of the backup to begin with; default: the newest that leads there, if possible without damaged tables.
        accept
            Tries a route. Where it raises ``manifest.Damaged``, an older backup may lead to the same moment.
        intact
            The databases that are restored, unless all are. They must not be half loaded at its end. While their
            restore is unfinished, the last commit is the last one before that restore.
        allow_damaged
            Also a route that does not give all of them as clients saw them.
        is_copy
            It replaces nothing, so it needs no consent.

        Raises Refused where there is none, or where it would leave out commits without being told to.
        """
        if name and name not in self.catalog.backups:
            why = f": {self.skipped[name]}" if name in self.skipped else ""
            raise Refused(f"{self.catalog.directory} has no usable backup {name}{why}", LIST)
        for route in self._routes(name, until, intact):
            if route.backup.name in self.skipped:
                continue
            if not (name or until or is_copy):
                self._refuse_leaving_out(route.backup, intact)
            if flaws.described(route, intact) and not (allow_damaged or is_copy):
                raise flaws.refusal(route, intact, self.current(self._origin_of(route.backup, LATEST)))
            try:
                accept(route)
                return route
            except manifest.Damaged as damage:
                self.skipped[route.backup.name] = str(damage)
        raise Refused(f"the backup is damaged{self._skipped()}", f"name another one; {LIST}")

    def summary(self) -> Summary:
        """Return what ``dbbackup.catalog`` does."""
        origin = ""
        with contextlib.suppress(Refused):
            origin = self.origin()
        volumes = {one.filesystem for one in self.history.values()}
        present = {one.name for volume in volumes for one in self.current(volume)}
        backups, rows = {}, {}
        for name, one in self.catalog.backups.items():
            size, server = f"{one.about['bytes'] >> 20} MiB", one.about["server"]
            earlier = "" if name in present else "; of an earlier timeline"
            tables = ", ".join(flaws.damaged_tables(one))
            remarks = earlier + (tables and f"; damaged: {tables}")
            backups[name] = f"{size} of {one.origin}, {server}{remarks}"
            rows[name] = [size, server, f"{one.origin}{remarks}"]
        windows = {volume: [list(one) for one in self.windows(volume)] for volume in volumes}
        return {
            "backups": backups,
            "rows": rows,
            "skipped": self.skipped,
            "origin": origin,
            "windows": windows,
        }

    def current(self, filesystem: str) -> list[Backup]:
        """Return the backups of a volume's present history, the newest first; none that a restore abandoned."""
        for timeline in timelines.seen(self.history, filesystem, LATEST):
            found = [
                one
                for one in self.catalog.backups.values()
                if one.timeline == timeline.name or timelines.legs(self.history, one, timeline)
            ]
            if found or timeline.parent:
                return sorted(found, key=lambda one: one.copied, reverse=True)
        return []

    def timelines_of(self, filesystem: str) -> set[str]:
        """Return the names of the timelines that a volume has been on, and of those that they descend from."""
        seen = timelines.seen(self.history, filesystem, LATEST)
        return {one.name for timeline in seen for one in timelines.ancestry(self.history, timeline)}

    def windows(self, filesystem: str) -> list[Window]:
        """Return the times that a volume's database can be restored to, the earliest first."""
        logs, found, ended = continuity.Logs(self.catalog, self.instance, quick=True), [], LATEST
        for timeline in timelines.seen(self.history, filesystem, LATEST):
            for backup in timelines.bases(self.history, self.catalog.backups.values(), timeline, ended):
                route = self._route(logs, backup, timeline, LATEST)
                if route.timeline == timeline.name:
                    found.append(
                        Window(max(backup.copied, timeline.began), min(route.through, ended), route.hole)
                    )
            ended = timeline.began
        joined: list[Window] = []
        for window in sorted(found):
            if not joined or window.start > joined[-1].end:
                joined.append(window)
            elif window.end >= joined[-1].end:
                joined[-1] = window._replace(start=joined[-1].start)
        return joined

    def hole(self, timeline: Timeline) -> str:
        """Return why the end of a timeline cannot be reached, ``""`` where it can."""
        logs = continuity.Logs(self.catalog, self.instance, quick=True)
        for backup in timelines.bases(self.history, self.catalog.backups.values(), timeline, LATEST):
            return self._route(logs, backup, timeline, LATEST).hole
        return "no backup was made since the binlog was reset"

    def leading_to(self, backup: Backup) -> list[Backup]:
        """Return the other backups from which binlogs lead to the place of one, the newest first."""
        others = (one for one in self.catalog.backups.values() if one.name != backup.name)
        return timelines.bases(self.history, others, _fork_at(backup.timeline, backup.position), LATEST)

    def between(self, base: Backup, backup: Backup) -> Route:
        """Return the route to a backup from one that is :meth:`leading_to` it. Raises Refused where it has a hole."""
        logs = continuity.Logs(self.catalog, self.instance)
        route = self._up_to(logs, base, _fork_at(backup.timeline, backup.position))
        if route.hole:
            raise Refused(route.hole)
        return route

    def report(
        self, route: Route, until: float | str | None, warnings: list[str], databases: Sequence[str] = ()
    ) -> Report:
        """Return what every kind of restore answers of its route; ``databases`` if it is only of some."""
        half = {name: load for name, load in route.half_loaded.items() if name in databases or not databases}
        omissions = self._omissions(route) if until else []
        lacking = f"the binlog lacks the commits that {', '.join(omissions)} left out: that data is as in the backup"
        return {
            "name": route.backup.name,
            "origin": route.backup.origin,
            "through": route.through,
            "latest": not isinstance(until, str) and self.is_live(route) and not omissions,
            "incomplete": bool(omissions),
            "half_restored": sorted(half),
            "damaged": flaws.damaged_tables(route.backup, databases),
            "stops_early": route.stops_early,
            "warnings": [
                *(f"{name} is skipped: {why}" for name, why in self.skipped.items()),
                *([lacking] if omissions else []),
                *flaws.described(route, databases),
                *(
                    f"{name} is half restored at that point, so tables or rows are missing"
                    + (f"; {load.until} stops before that restore" if load.before else "")
                    for name, load in half.items()
                ),
                *warnings,
            ],
        }

    def _routes(self, name: str, until: float | str | None, databases: Sequence[str]) -> Iterator[Route]:
        """Yield the routes that lead there, the best first."""
        every = [self.catalog.backups[name]] if name else list(self.catalog.backups.values())
        sound = [one for one in every if not one.damaged(databases)]
        if until and sound and len(sound) < len(every):
            with contextlib.suppress(Refused):
                routes = self._leaving_intact(databases, sound, name, until)
                yield from itertools.takewhile(lambda one: not flaws.unrepeatable(one, databases), routes)
        yield from self._leaving_intact(databases, every, name, until)

    def _refuse_leaving_out(self, backup: Backup, databases: Sequence[str]) -> None:
        """Raise Refused where the binlogs have commits that a backup lacks."""
        logs = continuity.Logs(self.catalog, self.instance, quick=True)
        lines = timelines.seen(self.history, self.origin(), LATEST)
        last = next((one for one in lines if timelines.legs(self.history, backup, one)), None)
        legs = timelines.legs(self.history, backup, last) if last else []
        # No binlogs lead to these, as after the binlog was reset.
        apart = [one for one in lines if one.began > max(backup.copied, last.began if last else 0)]
        legs += [timelines.Leg(one.name, Position(one.first, 0), None) for one in apart]
        if not any(map(logs.has_commits, legs)):
            return
        some = f" database={shlex.quote(','.join(databases))}" if databases else ""
        route, replaying = self._route(logs, backup, last, LATEST) if last else None, ""
        if route and not route.hole and not apart:
            replaying = f"`salt-run hadb.restore{some} until=now replace=True` restores them too; "
        elif route and (reached := commits.last(route.segments)):
            replaying = (
                f"`salt-run hadb.restore{some} until={reached.name} replace=True` restores those up to "
                f"{format_time(reached.time)}, where the binlogs break off; "
            )
        raise Refused(
            f"backup {backup.name} is of {format_time(backup.copied)}, and the binlogs have later commits",
            f"{replaying}`salt-run hadb.restore {backup.name}{some} replace=True` restores the backup without them",
        )

    def _leaving_intact(
        self,
        databases: Sequence[str],
        backups: list[Backup],
        name: str,
        until: float | str | None,
        on: Sequence[str] = (),
    ) -> Iterator[Route]:
        """Yield routes with what is half loaded at their end. Raises Refused where one of ``databases`` is."""
        interruptions = Interruptions(self.history, self.catalog, self.instance)
        if isinstance(until, str):
            routes = self._through(until, backups, name, on)
        else:
            routes = self._to(until, backups, name) if until else iter([self._alone(name, databases)])
        route: Route | None = next(routes)
        while route:
            route = route._replace(half_loaded=interruptions.at_end(route))
            half = {one: load for one, load in route.half_loaded.items() if one in databases}
            if not half:
                yield route
                route = next(routes, None)
                continue
            before = next(iter(half.values())).before
            # A backup that was made during the load comes after its mark, which says exactly where to stop.
            if route.backup.about.get("unfinished") and (older := _next_unless_refused(routes)):
                route = older
                continue
            if until != LATEST or not before or not interruptions.is_repeated(route, databases):
                raise interruptions.refusal(route, half, until)
            # Another timeline may have a commit of that name.
            on = [timeline for timeline, one in route.on_databases if one.commit.name == before]
            for one in self._leaving_intact(databases, backups, name, before, on[-1:]):
                yield one._replace(stops_early=True)
            return

    def _omissions(self, route: Route) -> list[str]:
        """Return the settings that have kept commits out of the binlogs of a route."""
        # Releases before 1.1 recorded none, so the option file stands in.
        found = db_binlog.omissions(db_config.of_server(files.read(self.site.config) or ""))
        for one in timelines.ancestry(
            self.history, self.history.get(route.timeline, timelines.by_name(route.timeline))
        ):
            omitted = self.catalog.archived.get(one.name, share.Archived()).omitted
            found += [setting for setting, seen in omitted if seen >= route.backup.copied]
        return sorted(set(found))

    def origin(self, moment: float = LATEST) -> str:
        """Return the volume whose backups are meant where none is named.

        That is this cluster's, or the one that it had before it was rebuilt. Raises Refused where that is open.
        """
        lines = timelines.seen(self.history, self._filesystem, moment)
        if any(one.parent for one in lines):
            return self._filesystem
        made = [one for one in self.catalog.backups.values() if one.copied <= moment]
        newest = {one.filesystem: one for one in made if self._may_be_ours(one)}
        for one in self.history.values():
            before = timelines.by_name(one.parent).filesystem
            if one.parent and one.began <= moment and before != one.filesystem and one.filesystem in newest:
                newest.pop(before, None)
        if len(newest) == 1:
            return next(iter(newest))
        others = newest or {one.filesystem: one for one in made}
        listed = " or ".join(f"{one.name} ({one.origin})" for one in others.values())
        when = "" if moment == LATEST else f" that was complete by {format_time(moment)}"
        what = "backups of several volumes" if newest else f"no backup of this cluster{when}"
        remedy = f"name the backup that you mean, such as {listed}" if others else LIST
        raise Refused(f"{self.catalog.directory} has {what}{self._skipped()}", remedy)

    def _may_be_ours(self, backup: Backup) -> bool:
        same_name = backup.about.get("cluster", "") in ("", self.site.cluster)
        return backup.filesystem == self._filesystem or (
            same_name and backup.about["node"] in self.site.nodes
        )

    def _alone(self, name: str, intact: Sequence[str]) -> Route:
        found = [self.catalog.backups[name]] if name else self.current(self.origin())
        found = [one for one in found if one.about.get("unfinished", {}).keys().isdisjoint(intact)] or found
        if not found:
            raise Refused(
                f"no backup belongs to the database's current timeline{self._skipped()}", f"name one; {LIST}"
            )
        return Route.of_backup(found[0])

    def _through(self, commit: str, backups: list[Backup], name: str, on: Sequence[str]) -> Iterator[Route]:
        filesystem = self._origin_of(backups[0], LATEST) if name else self.origin()
        logs, every = continuity.Logs(self.catalog, self.instance), on or self.timelines_of(filesystem)
        hits = {one: hit for one in sorted(every) if (hit := commits.find(logs.paths(one), commit))}
        if not hits:
            raise Refused(f"no binlog has a commit {commit}{self._skipped()}", LIST)
        if len(hits) > 1:
            # Before 1.1 each restore began the GTIDs again.
            dates = " and ".join(format_time(found.time) for _, found in hits.values())
            raise Refused(f"several timelines have a commit {commit}, of {dates}", "write a time instead")
        ((timeline, (position, found)),) = hits.items()
        target = _fork_at(timeline, position)
        bases = timelines.bases(self.history, backups, target, LATEST)
        if not bases:
            source = f"backup {name}" if name else "any backup"
            raise Refused(f"no binlogs lead from {source} to commit {commit}{self._skipped()}", LIST)
        for backup in bases:
            route = self._up_to(logs, backup, target)
            if route.hole:
                raise Refused(
                    f"commit {commit} cannot be reached: {route.hole}{self._skipped()}", self._nearest(route)
                )
            yield route._replace(through=found.time)

    def _to(self, until: float, backups: list[Backup], name: str) -> Iterator[Route]:
        if time.time() + commits.SLACK < until < LATEST:
            raise Refused(
                f"{format_time(until)} is in the future: it is {format_time(time.time())}",
                "check the time zone, or write until=now",
            )
        filesystem = self._origin_of(backups[0], until) if name else self.origin(until)
        target = next(iter(timelines.seen(self.history, filesystem, until)), None)
        bases = timelines.bases(self.history, backups, target, until) if target else []
        when = "the latest commit" if until == LATEST else format_time(until)
        if not target or not bases:
            ends = [one.end for one in self.windows(filesystem) if one.end <= until]
            raise Refused(
                f"no binlogs lead from {f'backup {name}' if name else 'any backup'} to {when}{self._skipped()}",
                _instead(ends[-1]) if ends else LIST,
            )
        logs = continuity.Logs(self.catalog, self.instance)
        for backup in bases:
            route = self._route(logs, backup, target, until)
            is_all = not route.hole and (until == LATEST or self.is_live(route))
            if not is_all and (route.through < until or route.timeline != target.name):
                raise Refused(
                    f"{when} cannot be reached: {route.hole or 'the binlog archive ends before'}{self._skipped()}",
                    self._nearest(route),
                )
            if route.doubt:
                commit, why = route.doubt
                before = commits.last(route.segments, but=commit)
                raise Refused(
                    f"the binlog does not show where {when} is: "
                    f"commit {commit.name} is dated {format_time(commit.time)}, {why}",
                    f"until={commit.name} goes through that commit"
                    + (f", until={before.name} stops before the dates go wrong" if before else ""),
                )
            yield route

    def is_live(self, route: Route) -> bool:
        """Return whether a route ends with the last commit of the instance on the volume."""
        here = self.instance
        return bool(here and route.timeline == here.timeline.name and route.through >= here.at)

    def _origin_of(self, backup: Backup, moment: float) -> str:
        """Return whose history goes on from a named backup: this cluster's, if it descends from it."""
        ours = timelines.seen(self.history, self._filesystem, moment)
        return (
            self._filesystem if ours and timelines.legs(self.history, backup, ours[0]) else backup.filesystem
        )

    def _route(self, logs: continuity.Logs, backup: Backup, target: Timeline, until: float) -> Route:
        return self._along(logs, backup, timelines.legs(self.history, backup, target), until)

    def _up_to(self, logs: continuity.Logs, backup: Backup, fork: Timeline) -> Route:
        return self._along(logs, backup, timelines.legs(self.history, backup, fork)[:-1], LATEST)

    def _along(self, logs: continuity.Logs, backup: Backup, legs: list[timelines.Leg], until: float) -> Route:
        route = Route.of_backup(backup)
        for leg in legs:
            got = logs.follow(leg, LATEST if leg.stop else until, sealed="format" in backup.about)
            through = max(got.through, backup.copied, timelines.began(self.history, leg.timeline))
            segments = route.segments + got.segments
            on_databases = (*route.on_databases, *((leg.timeline, one) for one in got.on_databases))
            unrepeatable = (*route.unrepeatable, *got.unrepeatable)
            route = Route(backup, segments, leg.timeline, got.end, through, got.hole, got.doubt, on_databases)
            route = route._replace(unrepeatable=unrepeatable)
            if got.hole:
                break
        return route

    def _nearest(self, route: Route) -> str:
        """Return what can be restored where a route ends too early."""
        last, began = commits.last(route.segments), timelines.began(self.history, route.timeline)
        # A second before its timeline began, clients saw other data.
        whole_seconds = (
            _instead(route.through)
            if int(route.through) >= max(route.backup.copied, began)
            else timelines.alone(route.backup.name)
        )
        return whole_seconds + (f"; until={last.name} has all that is there" if last else "")

    def _skipped(self) -> str:
        return "".join(f"; {name} is skipped: {why}" for name, why in self.skipped.items())


def of(run_all: RunAll, directory: str, datadir: str, *, note: bool) -> Recovery:
    """Read a backup directory and a data directory; ``note`` as for ``instance.look``."""
    catalog, volume = share.catalog(directory), instance.stopped(run_all, datadir)
    return Recovery(catalog, settings.read(), volume, instance.look(volume, catalog, note=note))


def _fork_at(timeline: str, position: Position | None) -> Timeline:
    """Return a place in the binlogs as a target: as if a restore had forked there."""
    return Timeline("", parent=timeline, fork=position)


def _next_unless_refused(routes: Iterator[Route]) -> Route | None:
    with contextlib.suppress(Refused):
        return next(routes, None)
    return None


def _instead(moment: float) -> str:
    return f"the latest recovery point is until='{format_time(moment)}'"
