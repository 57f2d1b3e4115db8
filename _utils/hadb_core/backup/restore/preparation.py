"""What every kind of restore begins with: the lock, a look at what can be restored, and the operator's consent."""

from __future__ import annotations

import contextlib
from collections.abc import Mapping, Sequence
from pathlib import Path

from hadb_core.backup.restore import replaced, staging
from hadb_core.backup.routes import recovery
from hadb_core.backup.save import archive
from hadb_core.backup.store import settings
from hadb_core.effects import turn
from hadb_core.errors import HadbError, Refused
from hadb_core.process import RunAll


def begin(run_all: RunAll, directory: str, datadir: str, test: bool) -> recovery.Recovery:
    """Return what can be restored. Except in a dry run, first take the lock and clear up after a killed restore."""
    if test:
        return recovery.of(run_all, directory, datadir, note=False)
    turn.take(Path(settings.LOCK), within=0)
    staging.discard(datadir)
    restorable = recovery.of(run_all, directory, datadir, note=True)
    # After a restore that was killed in its downtime no archiver has run. If this fails, a route reports its hole.
    if restorable.instance and restorable.site.log:
        with contextlib.suppress(HadbError, OSError):
            archiver = archive.Archiver(run_all, restorable.catalog.directory, restorable.site.socket)
            if replaced.archive_last_binlogs(archiver, restorable.catalog, restorable.instance):
                return recovery.of(run_all, directory, datadir, note=True)
    return restorable


def require_consent(tables: Mapping[str, Sequence[str]] | None, replace: bool, test: bool) -> list[str]:
    """Refuse to replace live data without consent; a dry run only warns. Asked once there is a backup to restore.

    tables
        Those that would be replaced, by database; ``None`` where no server answers.
    """
    if replace or tables == {}:
        return []
    if tables:
        listed = ", ".join(f"{name} with {len(some)} tables" for name, some in sorted(tables.items()))
        found = f"the database holds {listed}"
    else:
        found = "the database is not running, so its contents are unknown"
    refusal = Refused(found, "replace=True puts the backup in its place, and keeps the old data")
    if not test:
        raise refusal
    return [str(refusal)]
