"""Adding to the record of the volume's sizes, once an hour. ``checks/storage.py`` makes the forecast from it."""

from __future__ import annotations

import re
import shutil
import time
from collections import Counter
from pathlib import Path

from hadb_core import space
from hadb_core.database import db_binlog
from hadb_core.effects import sizes
from hadb_core.monitor.node import Node

_PAUSE = 120  # s; also what a server that has just started gets for itself
_TABLES = 20
_BINLOGS = "binlogs"
# By a file's path below the mount point; the first that fits counts.
_KINDS = {
    "old data of restores": re.compile(r"\.before-|/hadb_kept_"),
    _BINLOGS: re.compile(r"\.\d{6,}$"),
    "logs": re.compile(r"\.log(\.\w+)?$|\.old$|/mysql/(general|slow)_log\.CSV$"),
    "undo and system tablespaces": re.compile(r"/(undo_?\d+|ibdata\d+|mysql\.ibd|[^/]+\.ibu)$"),
}
_ANY_KIND = re.compile("|".join(kind.pattern for kind in _KINDS.values()))


def keep_record(node: Node) -> None:
    """Work for ever."""
    while True:
        server = node.server()
        time.sleep(_PAUSE)
        try:
            if server and server == node.server():
                note(node, time.time())
        except OSError as error:
            print(f"the volume's sizes are not recorded: {error}", flush=True)


def note(node: Node, now: float) -> None:
    """Add a sample if one is due."""
    path = Path(node.mount_point, sizes.OF_VOLUME)
    if space.is_due(record := sizes.recorded(path), now):
        sample = _measure(node, now)
        # Never into the empty mount point of a volume that has left meanwhile.
        if node.is_mounted():
            sizes.record(path, space.extended(record, sample))


def _measure(node: Node, now: float) -> space.Sample:
    datadir, parts, tables, young = node.database["datadir"], Counter[str](), Counter[str](), 0
    for folder, name, status in sizes.files_below(node.mount_point):
        path, size = f"{folder.removeprefix(node.mount_point)}/{name}", status.st_blocks * 512
        if _ANY_KIND.search(path):
            kind = next(kind for kind, pattern in _KINDS.items() if pattern.search(path))
            parts[kind] += size
            young += size if kind == _BINLOGS and now - status.st_mtime < db_binlog.KEPT else 0
        elif table := sizes.table_of(datadir, folder, name):
            parts["tables"] += size
            tables[table] += size
    _, used, free = shutil.disk_usage(node.mount_point)
    parts["other files"] = max(0, used - parts.total())
    # The archiver purges them early where room is short. Older ones are still there because it cannot.
    due = -young if node.backup.get("log") else 0
    return space.Sample(now, used, free, due, parts, dict(tables.most_common(_TABLES)))
