"""Copies of InnoDB's files that somebody has left in MariaDB's data directory.

mariadb-backup takes every ``*.ibd`` for a table's, fails at the second one of a tablespace, and cannot be told to
pass over it. So such a file gets another extension, where it is certain that the server does not use it.
"""

from __future__ import annotations

import contextlib
import time
from collections.abc import Iterator
from pathlib import Path

from hadb_core import untrusted
from hadb_core.backup.store import progress
from hadb_core.effects import db_client
from hadb_core.process import RunAll

# These are names of files: `shop/sold`, with `@002e` for a dot.
_SPACES = "SELECT JSON_OBJECT('id', SPACE, 'name', NAME) FROM information_schema.INNODB_SYS_TABLES;\n"
_ID = slice(34, 38)  # bytes of a page that say whose it is


def rename(run_all: RunAll, socket: str, datadir: Path, tell: progress.Tell) -> None:
    """Rename them, and tell of each."""
    # No table's file has a second dot.
    for path in sorted({*datadir.glob("*/*.*.ibd"), *_copies(run_all, socket, datadir)}):
        other = path.rename(path.with_name(f"{path.name}.stray-{time.time():.0f}"))
        tell(f"{path} belongs to no table, and mariadb-backup would fail at it: renamed to {other.name}")


def _copies(run_all: RunAll, socket: str, datadir: Path) -> Iterator[Path]:
    # By inode, because the listing may have a table under two names while it is renamed.
    spaces: dict[int, dict[int, Path]] = {}
    for path in datadir.glob("*/*.ibd"):
        with contextlib.suppress(OSError), untrusted.opened(path) as file:
            space = int.from_bytes(file.read(_ID.stop)[_ID], "big")
            spaces.setdefault(space, {})[path.lstat().st_ino] = path
    # The first page of a new table is still blank.
    doubled = {space: [*paths.values()] for space, paths in spaces.items() if space and len(paths) > 1}
    rows = db_client.query(run_all, _SPACES, socket) if doubled else []
    used = {row["id"]: datadir / f"{row['name']}.ibd" for row in rows}
    for space, paths in doubled.items():
        if space not in used or used[space] in paths:
            yield from (path for path in paths if path != used.get(space))
