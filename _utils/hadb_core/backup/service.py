"""``hadb-log.service``: on the active node archives the binlogs, and tells the cluster what could be restored.

One thread uses the share and may hang with it. The other one reports.
"""

from __future__ import annotations

import contextlib
import dataclasses
import os
import socket
import sys
import threading
import time
from pathlib import Path

from hadb_core import files, notices
from hadb_core.backup import archive, attempts, health, instance, recovery, settings, share
from hadb_core.errors import HadbError, Refused
from hadb_core.process import directly, run

# Where Debian's node-exporter looks for metrics of others.
METRICS = Path("/var/lib/prometheus/node-exporter/hadb-backup.prom")
_TICK = 1  # s
_REPORT = 10  # s; Pacemaker forgets the attribute when it restarts
_SURVEY = 300  # s between two looks at the whole backup directory


class Watch:
    """Follows the server of this node; ``health`` is ``None`` while there is none."""

    def __init__(self, site: settings.Settings) -> None:
        self.health: health.Health | None = None
        self._site = site

    def run(self) -> None:
        """Work for ever."""
        while True:
            if server := _changed(Path(self._site.socket)):
                known = self.health = self.health or health.Health(time.time())
                try:
                    volume = instance.running(directly, self._site.socket)
                    while server == _changed(Path(self._site.socket)):
                        self._follow(volume, server, known)
                except (HadbError, OSError) as error:
                    known.error = error.reason if isinstance(error, Refused) else str(error)
            else:
                self.health = None
            time.sleep(_TICK)

    def _follow(self, volume: instance.Volume, server: int, known: health.Health) -> None:
        """Survey the backup directory, and archive until it or the server may have changed."""
        site, attempt = self._site, attempts.last(volume.datadir)
        known.failure, known.unlogged = attempt.get("error", ""), site.log and not volume.basename
        catalog = share.catalog(site.directory)
        archiver, surveyed = archive.Archiver(directly, catalog.directory, site.socket), ""
        for tick in range(_SURVEY // _TICK):
            here = instance.look(volume, catalog)
            if server != _changed(Path(site.socket)) or attempt != attempts.last(volume.datadir):
                return
            if not here:
                raise HadbError(f"{volume.datadir} holds no instance")
            if site.log and volume.basename:
                share.refuse_unmounted(site.directory)
                archiver.catch_up(here)
            known.through, known.error = here.at, ""
            # A restore archives the end of the old timeline only after the new one has begun.
            if surveyed != here.timeline.name or (known.hole and tick % _REPORT == 0):
                surveyed = here.timeline.name
                self._survey(here, known)
            time.sleep(_TICK)

    def _survey(self, here: instance.Instance, known: health.Health) -> None:
        # By the archive alone: it is what is left when the volume is lost.
        filesystem = here.volume.filesystem
        able = recovery.Recovery(
            share.catalog(self._site.directory), self._site, here.volume, here._replace(logs=[])
        )
        known.made = max((one.copied for one in able.current(filesystem)), default=0)
        known.hole = able.hole(here.timeline) if self._site.log else ""


def main() -> None:
    """Report until hadb's code is replaced; systemd starts the new one."""
    site, code = settings.read(), _code()
    watch = Watch(site)
    worker = threading.Thread(target=watch.run, daemon=True)
    worker.start()
    before, due = "", 0.0
    while worker.is_alive():
        known = watch.health and dataclasses.replace(watch.health)
        fault = known and health.verdict(known, site.directory, time.time())
        said = notices.written(*fault) if fault else health.WELL
        if said != before:
            print(said, flush=True)
        if said != before or time.monotonic() >= due:
            if code != _code():
                return
            _report(said, known)
            before, due = said, time.monotonic() + _REPORT
        worker.join(_TICK)
    sys.exit(1)


def _report(said: str, known: health.Health | None) -> None:
    # Neither a stopped cluster nor a full /var may end the archiving.
    with contextlib.suppress(HadbError):
        run(
            directly, ["attrd_updater", "--private", "--name", health.ATTRIBUTE, "--update", said], timeout=10
        )
    with contextlib.suppress(OSError):
        if not known:
            METRICS.unlink(missing_ok=True)
        elif METRICS.parent.is_dir():
            files.replace(METRICS, health.metrics(known, time.time()))
    if systemd := os.environ.get("NOTIFY_SOCKET"):
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as watchdog:
            watchdog.sendto(b"WATCHDOG=1", systemd)


def _code() -> list[int]:
    ours = (module for name, module in list(sys.modules.items()) if name.startswith("hadb_core"))
    return [_changed(Path(path or "")) for path in (__file__, *(module.__file__ for module in ours))]


def _changed(path: Path) -> int:
    try:
        return path.stat().st_mtime_ns
    except FileNotFoundError:
        return 0


if __name__ == "__main__":
    main()
