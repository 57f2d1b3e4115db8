"""What ``hadb-log.service`` does by itself beside archiving: it keeps room on the volume, and makes up a backup."""

from __future__ import annotations

import contextlib
import time
from pathlib import Path

from hadb_core import files
from hadb_core.backup.save import purging
from hadb_core.backup.store import attempts, instance, schedule, settings, share
from hadb_core.backup.tables import swap
from hadb_core.database import db_datadir
from hadb_core.effects import reserve_file, site_role, turn, unfinished
from hadb_core.errors import HadbError, Refused, reason
from hadb_core.process import ANY_ANSWER, directly, run

_TICK = 1  # s
_RECHECK = 300  # s after a backup seemed to be missed
_TIMER, _SERVICE = "hadb-backup.timer", "hadb-backup.service"


class Caretaker:
    """Looks after the server of this node.

    at
        ``hadb:backup:at``. Without it, no backup is made up.
    """

    def __init__(self, site: settings.Settings, at: str) -> None:
        self._site, self._at = site, at
        self._server, self._last_error = 0, ""
        self._volume: instance.Volume | None = None
        self._quiet_from = self._quiet_until = 0.0

    def run(self) -> None:
        """Work for ever."""
        while True:
            try:
                self._look()
                self._last_error = ""
            except (HadbError, OSError) as error:
                if reason(error) != self._last_error:
                    self._last_error = reason(error)
                    print(self._last_error, flush=True)
            time.sleep(_TICK)

    def _look(self) -> None:
        site = self._site
        if (server := site.server()) != self._server:
            self._server, self._volume = server, None
            self._start_no_backup_for(schedule.GRACE)
        if not server:
            return
        volume = self._volume = self._volume or instance.running(directly, site.socket)
        reserve_file.keep(volume.datadir)
        if volume.basename and (purged := purging.purge(directly, volume, site)):
            print(f"purged the archived {', '.join(purged)} from the volume", flush=True)
        if self._at and not self._quiet_from <= time.time() < self._quiet_until:
            self._make_up(volume)
        self._finish_restore(volume)

    def _finish_restore(self, volume: instance.Volume) -> None:
        # A standby has that database while its source restores.
        if not (volume.datadir / unfinished.WORK).exists() or site_role.is_standby(volume.datadir):
            return
        # A restore that is still running has the turn.
        with contextlib.suppress(Refused), turn.scope():
            turn.take(Path(settings.LOCK), within=0)
            print(
                "clearing up after an interrupted restore",
                *swap.finish(self._site.socket),
                sep="\n",
                flush=True,
            )

    def _make_up(self, volume: instance.Volume) -> None:
        # The node may have got another time zone.
        time.tzset()
        now, attempt = time.time(), attempts.counted(volume.datadir)
        # Most nights the record of the attempt settles it, without a look at the share.
        if not schedule.is_missed(self._at, now, (), attempt) or "process" in attempts.last(volume.datadir):
            return
        self._start_no_backup_for(_RECHECK)
        backups = share.catalog(self._site.directory).backups.values()
        made = [one.copied for one in backups if one.filesystem == volume.filesystem]
        # A rebuilt cluster is about to be restored, and a backup of its empty database would be in the way.
        created = files.changed(volume.datadir / db_datadir.MARKER) / 1e9
        if not schedule.is_missed(self._at, now, made or [created], attempt):
            return
        # Who has stopped the timer wants no backups.
        if not run(directly, ["systemctl", "is-active", "--quiet", _TIMER], answers=ANY_ANSWER).code:
            print(f"the backup of {self._at} was missed: starting {_SERVICE}", flush=True)
            run(directly, ["systemctl", "start", "--no-block", _SERVICE])

    def _start_no_backup_for(self, seconds: int) -> None:
        # Both ends, so that a clock which is put back does not lengthen it.
        self._quiet_from = time.time()
        self._quiet_until = self._quiet_from + seconds
