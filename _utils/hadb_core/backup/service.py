"""``hadb-log.service``: on the active node archives the binlogs, and tells the cluster what could be restored.

Three threads use the share and may hang with it: the archiver, the forecast and the caretaker. The fourth one reports.
"""

from __future__ import annotations

import dataclasses
import functools
import sys
import time

from hadb_core import files, mounts, notices, space
from hadb_core.backup import caretaker, offsite, share_sizes
from hadb_core.backup.restore import replaced
from hadb_core.backup.routes import recovery
from hadb_core.backup.save import archive, making
from hadb_core.backup.store import (
    attempts,
    commits,
    health,
    instance,
    manifest,
    omissions,
    rehearsals,
    room,
    settings,
    share,
    timelines,
)
from hadb_core.checks import listing
from hadb_core.effects import daemon, places
from hadb_core.errors import HadbError, reason
from hadb_core.process import directly

_TICK = 1  # s
_REPUBLISH = 10  # s; Pacemaker forgets attributes when it restarts
_GLANCE = 10  # s between two looks at a hole, the list of backups, free space, the rehearsal and the copy off the site
_SURVEY = 300  # s between two looks at the whole backup directory
_FORECAST = 60  # s between two forecasts of its space


class Watch:
    """Follows the server of this node; ``health`` is ``None`` while there is none."""

    def __init__(self, site: settings.Settings) -> None:
        self.health: health.Health | None = None
        self._site = site
        self._volume: instance.Volume | None = None

    def run(self) -> None:
        """Work for ever."""
        while True:
            if server := self._site.server():
                known = self.health = self.health or health.Health(
                    time.time(), offsite_every=self._site.offsite_every
                )
                try:
                    volume = self._volume = instance.running(directly, self._site.socket)
                    while server == places.socket_made(self._site.socket):
                        self._follow(volume, server, known)
                except (HadbError, OSError) as error:
                    known.error = reason(error)
            else:
                self.health = None
            time.sleep(_TICK)

    def foresee(self) -> None:
        """Keep the forecast of the share's space, for ever."""
        said = ""
        while True:
            while not (known := self.health) or not self._volume:
                time.sleep(_TICK)
            try:
                record = share_sizes.up_to(time.time(), self._site, self._volume)
                known.forecast, said = space.forecast(record), ""
                known.outgrown = space.warning(self._site.directory, record, known.forecast)
            except (HadbError, OSError) as error:
                # The last forecast stands. A share that fails is the archiver's to report, a full volume the monitor's.
                if said != (said := f"the share's sizes are not recorded: {reason(error)}"):
                    print(said, flush=True)
            time.sleep(_FORECAST)

    def _follow(self, volume: instance.Volume, server: int, known: health.Health) -> None:
        """Survey the backup directory, and archive until it or the server may have changed."""
        site, attempt = self._site, attempts.last(volume.datadir)
        known.failure, known.unlogged = attempt.get("error", ""), site.log and not volume.basename
        is_archived = site.log and bool(volume.basename)
        # On a full volume this question would hang behind a commit, just when archiving is the way out.
        if files.room(volume.datadir) >= mounts.NO_ROOM:
            known.omissions = tuple(omissions.of_server(directly, site.socket)) if is_archived else ()
        catalog, needed = share.catalog(site.directory), making.size_of(volume)
        names = {name for name in (*catalog.backups, *catalog.unreadable) if timelines.STAMP.fullmatch(name)}
        archiver, surveyed = archive.Archiver(directly, catalog.directory, site.socket), ""
        for tick in range(_SURVEY // _TICK):
            is_glance = tick % _GLANCE == 0
            # Somebody has removed or fetched backups.
            if is_glance and share.backup_names(catalog.directory) != names:
                return
            here = instance.look(volume, catalog)
            if server != places.socket_made(site.socket) or attempt != attempts.last(volume.datadir):
                return
            if not here:
                raise HadbError(f"{volume.datadir} holds no instance")
            if is_archived:
                share.refuse_unmounted(site.directory)
                archiver.catch_up(here, known.omissions)
            known.through, known.error = here.at, ""
            # A restore archives the end of the old timeline only after the new one has begun.
            if surveyed != here.timeline.name or (known.hole and is_glance):
                surveyed = here.timeline.name
                if is_archived:
                    replaced.archive_last_binlogs(archiver, catalog, here)
                self._survey(here, known)
            if is_glance:
                # What a backup under way has taken, retention gives back.
                draft = room.length(making.draft_in(catalog.directory, volume.filesystem))
                known.spare, known.needed = room.Disk(catalog.directory).spare() + draft, needed
                place = catalog.directory, volume.filesystem
                known.rehearsal_file = rehearsals.path(*place)
                known.rehearsal = rehearsals.last(*place) if is_archived else rehearsals.Rehearsal()
            if site.offsite_every and is_glance:
                known.offsite = offsite.last(catalog.directory, volume.filesystem)
            time.sleep(_TICK)

    def _survey(self, here: instance.Instance, known: health.Health) -> None:
        # By the archive alone: it is what is left when the volume is lost.
        filesystem = here.volume.filesystem
        able = recovery.Recovery(
            share.catalog(self._site.directory), self._site, here.volume, here._replace(logs=[])
        )
        # A backup that a wrong clock has dated in the future must not hide that no others are made.
        made = able.current(filesystem)
        past = [one for one in made if one.copied <= time.time() + commits.SLACK]
        newest = max(past or made, key=lambda one: one.copied, default=None)
        known.made = newest.copied if newest else 0
        known.damaged = tuple(manifest.damage(newest.about)) if newest else ()
        known.hole = able.hole(here.timeline) if self._site.log else ""


def gauges(known: health.Health | None, now: float) -> daemon.Gauges:
    """Return the metrics of backups; none where the server does not run."""
    if not known:
        return {}
    return {
        **health.gauges(known, now),
        **listing.gauges(health.faults(known, "", now), True),
    }


def main() -> None:
    """Report once a second. The argument is ``hadb:backup:at``, a key that 1.2 would refuse in the settings."""
    site = settings.read()
    reporter, before = daemon.Reporter("hadb-backup.prom"), ""
    watch, care = Watch(site), caretaker.Caretaker(site, at="".join(sys.argv[1:2]))
    for second, _ in enumerate(daemon.seconds(watch.run, watch.foresee, care.run)):
        if second % _REPUBLISH == 0:
            reporter.forget()
        known, now = watch.health and dataclasses.replace(watch.health), time.time()
        said = notices.written(*(health.faults(known, site.directory, now) if known else ()))
        if said != before:
            print(before := said, flush=True)
        copied = {notices.OFFSITE: f"{known.offsite.copied:.0f}" if known and known.offsite else ""}
        reporter.publish({notices.BACKUP: said} | (copied if site.offsite_every else {}))
        reporter.export(functools.partial(gauges, known, now))


if __name__ == "__main__":
    main()
