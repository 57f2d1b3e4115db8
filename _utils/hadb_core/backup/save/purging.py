"""Removing archived binlogs from the volume: the old ones, and more where it is short of space.

The server's own limits of age and size do not know what is archived. Its ``PURGE`` keeps what a connected replica
or a crash recovery needs.
"""

from __future__ import annotations

import math
import shutil
import time
from pathlib import Path

from hadb_core import files, mounts, untrusted
from hadb_core.backup.store import binlog, instance, share, timelines
from hadb_core.backup.store.settings import Settings
from hadb_core.database import db_binlog, db_config, db_sql
from hadb_core.effects import db_client, reserve_file
from hadb_core.process import RunAll

# Percent of the volume in use. The status warns from 85 on.
CROWDED = 80
_TIMEOUT = 30  # s
_INDEX = "SELECT JSON_OBJECT('path', @@log_bin_index);\n"
_REPLICAS = (
    "SELECT JSON_OBJECT('count', COUNT(*)) FROM information_schema.PROCESSLIST"
    " WHERE COMMAND LIKE 'Binlog Dump%';\n"
)
# MariaDB remembers that a replica has needed a binlog, also when the replica has left. Setting this variable makes it
# look again (can_purge_log in log.cc).
_FORGET_REFUSAL = (
    "SET @purging = 1"
    " /*M!110401 , GLOBAL slave_connections_needed_for_purge = @@slave_connections_needed_for_purge */;\n"
)
_LARGEST_INDEX = 1 << 26  # bytes


def purge(run_all: RunAll, volume: instance.Volume, site: Settings) -> list[str]:
    """Purge old binlogs, and more until a fifth of the volume is free; return the names of those that went.

    It stops at the first one that the archive still needs.
    """
    _, used, free = shutil.disk_usage(volume.datadir)
    lacking, own = used - (used + free) * CROWDED // 100, instance.logs_of(volume)
    if len(own) < 2 or (lacking <= 0 and not _is_old(own[0], site)):
        return []
    directory = Path(site.directory)
    here = instance.look(volume, share.Catalog(directory), note=False)
    if not here:
        return []

    def may_go(log: Path) -> bool:
        return (lacking > 0 and _is_archived(log, here, directory)) or (
            _is_old(log, site) and _is_done_with(log, here, directory)
        )

    # The server is not asked every second while the share is away.
    if lacking <= 0 and not may_go(own[0]):
        return []
    logs, count = _indexed(run_all, volume, site.socket), 0
    while count < len(logs) - 1 and may_go(logs[count]):
        lacking -= logs[count].stat().st_size
        count += 1
    if count and (free >= mounts.NO_ROOM or _release_reserve(run_all, volume, site.socket)):
        statement = f"{_FORGET_REFUSAL}PURGE BINARY LOGS TO {db_sql.text(logs[count].name)};\n"
        db_client.execute(run_all, statement, site.socket, timeout=_TIMEOUT)
    return [log.name for log in logs[:count] if not log.exists()]


def _is_old(log: Path, site: Settings) -> bool:
    return time.time() - log.stat().st_mtime > db_binlog.KEPT and db_binlog.is_purged_by_hadb(
        db_config.of_server(files.read(site.config) or "")
    )


def _is_done_with(log: Path, here: instance.Instance, directory: Path) -> bool:
    """Return whether the archive has all that it will ever get of a binlog.

    Of a damaged one that is a part. Of one from before the timeline began, as when the binlog was off, it may be
    nothing. Either would keep all later ones on the volume for ever.
    """
    number = binlog.number(log.name)
    return number < share.recorded(directory, here.timeline.name).position.number and (
        number < here.timeline.first or _is_archived(log, here, directory) or bool(binlog.scan(log).fault)
    )


def _release_reserve(run_all: RunAll, volume: instance.Volume, socket: str) -> bool:
    """Make room for a PURGE, which would hang on a full volume, and return whether there is room.

    A replica may keep it from freeing anything. The reserve then stays for the operator.
    """
    reserve = reserve_file.path_of(volume.datadir)
    if not reserve.exists() or db_client.query(run_all, _REPLICAS, socket)[0]["count"]:
        return False
    reserve.unlink()
    return True


def _indexed(run_all: RunAll, volume: instance.Volume, socket: str) -> list[Path]:
    """Return the binlogs that the server would purge, in order. ``SHOW BINARY LOGS`` would wait behind a commit."""
    (index,) = db_client.query(run_all, _INDEX, socket)
    listed = untrusted.text(volume.datadir / index["path"], _LARGEST_INDEX)
    return [volume.datadir / line for line in listed.splitlines()]


def _is_archived(log: Path, here: instance.Instance, directory: Path) -> bool:
    # The data that an undo has brought back still has the binlogs of an earlier timeline.
    lines = timelines.seen(here.history, here.volume.filesystem, math.inf)
    copies = (directory / one.name / log.name for one in lines if one.first <= binlog.number(log.name))
    if binlog.is_encrypted(log):
        # Its copy is decrypted, so only the timeline says that it is the same.
        copy = next(copies, None)
    else:
        head = binlog.head(log)
        copy = next((one for one in copies if binlog.head(one) == head), None)
    return bool(copy and copy.exists() and binlog.glance(copy).closed)
