"""Having the server reopen its logs after logrotate has renamed them.

MySQL's own rule does that only for ``mysql.service``, and MariaDB's only at the package's socket.
"""

from __future__ import annotations

import contextlib
from pathlib import Path

from hadb_core.effects.db_session import DbSession
from hadb_core.errors import CommandFailed

_PLACES = "SELECT @@datadir, @@log_error, @@slow_query_log_file, @@general_log_file"
_REOPEN = "FLUSH LOCAL ERROR LOGS, SLOW LOGS, GENERAL LOGS"


class Logs:
    """The log files of one running server."""

    def __init__(self) -> None:
        self._inodes: dict[Path, int] = {}

    def reopen_rotated(self, session: DbSession) -> None:
        """Reopen them if a name leads to another file than at the last call, or to none."""
        if not self._inodes:
            ((datadir, *names),) = session.rows(_PLACES)
            self._inodes = {path: _inode(path) for path in map(Path(datadir).joinpath, names)}
        elif (present := {path: _inode(path) for path in self._inodes}) != self._inodes:
            self._inodes = present
            # Where it may not open the new file, the server goes on with the old one.
            with contextlib.suppress(CommandFailed):
                session.rows(_REOPEN)


def _inode(path: Path) -> int:
    try:
        return path.stat().st_ino
    except OSError:
        return 0
