"""``hadb-log.service``: on the active node archives the binlogs, and tells the cluster what could be restored.

One thread uses the share and may hang with it. The other one reports.
"""

from __future__ import annotations

import dataclasses
import functools
import time

from hadb_core import notices
from hadb_core.backup import (
    archive,
    attempts,
    health,
    instance,
    offsite,
    omissions,
    recovery,
    settings,
    share,
)
from hadb_core.checks import listing
from hadb_core.effects import daemon, places
from hadb_core.errors import HadbError, reason
from hadb_core.process import directly

_TICK = 1  # s
_REPUBLISH = 10  # s; Pacemaker forgets attributes when it restarts
_HOLE = 10  # s between two looks at a hole, and at the copy off the site
_SURVEY = 300  # s between two looks at the whole backup directory


class Watch:
    """Follows the server of this node; ``health`` is ``None`` while there is none."""

    def __init__(self, site: settings.Settings) -> None:
        self.health: health.Health | None = None
        self._site = site

    def run(self) -> None:
        """Work for ever."""
        while True:
            if server := self._site.server():
                known = self.health = self.health or health.Health(
                    time.time(), offsite_every=self._site.offsite_every
                )
                try:
                    volume = instance.running(directly, self._site.socket)
                    while server == places.socket_made(self._site.socket):
                        self._follow(volume, server, known)
                except (HadbError, OSError) as error:
                    known.error = reason(error)
            else:
                self.health = None
            time.sleep(_TICK)

    def _follow(self, volume: instance.Volume, server: int, known: health.Health) -> None:
        """Survey the backup directory, and archive until it or the server may have changed."""
        site, attempt = self._site, attempts.last(volume.datadir)
        known.failure, known.unlogged = attempt.get("error", ""), site.log and not volume.basename
        is_archived = site.log and bool(volume.basename)
        known.omissions = tuple(omissions.of_server(directly, site.socket)) if is_archived else ()
        catalog = share.catalog(site.directory)
        archiver, surveyed = archive.Archiver(directly, catalog.directory, site.socket), ""
        for tick in range(_SURVEY // _TICK):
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
            if surveyed != here.timeline.name or (known.hole and tick % _HOLE == 0):
                surveyed = here.timeline.name
                self._survey(here, known)
            if site.offsite_every and tick % _HOLE == 0:
                known.offsite = offsite.last(catalog.directory, volume.filesystem)
            time.sleep(_TICK)

    def _survey(self, here: instance.Instance, known: health.Health) -> None:
        # By the archive alone: it is what is left when the volume is lost.
        filesystem = here.volume.filesystem
        able = recovery.Recovery(
            share.catalog(self._site.directory), self._site, here.volume, here._replace(logs=[])
        )
        known.made = max((one.copied for one in able.current(filesystem)), default=0)
        known.hole = able.hole(here.timeline) if self._site.log else ""


def gauges(known: health.Health | None, now: float) -> daemon.Gauges:
    """Return the metrics of backups; none where the server does not run."""
    if not known:
        return {}
    return {
        **health.gauges(known, now),
        **listing.gauges(filter(None, [health.verdict(known, "", now)]), True),
    }


def main() -> None:
    """Report once a second."""
    site, reporter, before = settings.read(), daemon.Reporter("hadb-backup.prom"), ""
    watch = Watch(site)
    for second, _ in enumerate(daemon.seconds(watch.run)):
        if second % _REPUBLISH == 0:
            reporter.forget()
        known, now = watch.health and dataclasses.replace(watch.health), time.time()
        said = notices.written(health.verdict(known, site.directory, now) if known else None)
        if said != before:
            print(before := said, flush=True)
        copied = {notices.OFFSITE: f"{known.offsite.copied:.0f}" if known and known.offsite else ""}
        reporter.publish({notices.BACKUP: said} | (copied if site.offsite_every else {}))
        reporter.export(functools.partial(gauges, known, now))


if __name__ == "__main__":
    main()
