"""The oldest binlog that the standby still needs, and whether the source is about to purge it."""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from pathlib import Path

from hadb_core import files, untrusted
from hadb_core.backup.save import purging
from hadb_core.backup.store import instance
from hadb_core.database import db_binlog
from hadb_core.database.db_blockers import clock
from hadb_core.findings import Finding, finding
from hadb_core.process import RunAll
from hadb_core.sites import health
from hadb_core.sites.keeper import Sight
from hadb_core.sites.link import Link

# In the data directory, so that it outlasts a failover while the standby is silent, but no restore.
_NAME = ".hadb-standby-needs"
_NOTICE = 86400  # s before a binlog is old enough to be purged
_MARGIN = 10  # percent of the volume before it is purged for lack of room
_REMEDY = "have the standby follow again, or set binlog_expire_logs_seconds and `hadb.orch.grow` to keep more"


def endangered(run_all: RunAll, link: Link, sight: Sight, now: float, is_held_up: bool) -> Iterator[Finding]:
    """Note where the standby is. If it ``is_held_up``, yield that what it needs is gone, or soon will be."""
    record = Path(link.datadir, _NAME)
    needed = untrusted.text(record)
    if sight.other and sight.other.channel and sight.other.channel.needs not in ("", needed):
        files.replace(record, needed := sight.other.channel.needs, mode=0o600)
    if not (is_held_up and needed):
        return
    logs = {one.name: one for one in instance.logs_of(instance.running(run_all, link.socket))}
    _, used, free = shutil.disk_usage(link.datadir)
    if needed not in logs:
        yield finding("standby-needs", f"{needed}, which the standby needs, is purged", health.SEED)
    elif 100 * used >= (purging.CROWDED - _MARGIN) * (used + free):
        found = (
            f"the standby needs {needed}, which is purged when {purging.CROWDED} % of the volume are in use"
        )
        yield finding("standby-needs", found, _REMEDY)
    elif (due := logs[needed].stat().st_mtime + db_binlog.KEPT) - now < _NOTICE:
        yield finding(
            "standby-needs", f"the standby needs {needed}, which may be purged at {clock(due)}", _REMEDY
        )
