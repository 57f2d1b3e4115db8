"""Keeping the server's logs small, and having it reopen those that were renamed, also by logrotate.

The slow and the general log are in the data directory, where no rule of logrotate looks, and one run a day could not
keep them from filling the volume. MySQL's own rule has logs reopened only for ``mysql.service``, and MariaDB's only at
the package's socket. The audit log and the log of SQL errors are rotated by their plugins.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import stat
import threading
from collections.abc import Iterator
from pathlib import Path

from hadb_core import space
from hadb_core.effects import server_paths
from hadb_core.effects.db_session import DbSession
from hadb_core.errors import CommandFailed

_PLACES = """SELECT @@socket, @@datadir, @@log_output, @@log_error,
    IF(@@slow_query_log, @@slow_query_log_file, ''), IF(@@general_log, @@general_log_file, '')"""
_REOPEN = "FLUSH LOCAL ERROR LOGS, SLOW LOGS, GENERAL LOGS"
# A backup may hold the table; the next look tries again.
_EMPTY = """SET SESSION TRANSACTION READ WRITE;
SET SESSION sql_log_bin = 0, lock_wait_timeout = 1; TRUNCATE TABLE mysql.{}"""
_TABLES = ("slow_log", "general_log")
_ASKED_EVERY = 5  # looks; SET GLOBAL turns a log on or moves it
# Two logs of two nodes, each with its older file, then take 4 % of the volume.
_SHARE, _SMALLEST, _LARGEST = 200, 1 << 20, 256 << 20
_KEPT_FREE = 5  # a fifth of a node's own filesystem
# Not `.1`, which is logrotate's.
_OLDER = ".old"


class Logs:
    """The logs of one running server; ``config`` is its option file."""

    def __init__(self, config: str) -> None:
        self._config, self._of_myisam = config, ""
        self._inodes: dict[Path, int] = {}
        self._tables: tuple[str, ...] = ()
        self._socket, self._datadir = "", Path()
        self._looks, self._last_error = 0, ""

    def rotate(self, session: DbSession) -> None:
        """Rotate those that are too large. Have all reopened if a name now leads to another file, or to none."""
        if self._looks % _ASKED_EVERY == 0:
            self._ask(session)
        self._looks += 1
        for path in self._inodes:
            with self._trying(path):
                if self._is_too_large(path):
                    _set_aside(path, self._datadir.stat().st_uid)
        if self._look_at_files() != self._inodes:
            # Where it may not open the new file, the server goes on with the old one.
            with contextlib.suppress(CommandFailed):
                session.rows(_REOPEN)
            self._inodes = self._look_at_files()
        self._empty_others()

    def _ask(self, session: DbSession) -> None:
        ((self._socket, datadir, output, *names),) = session.rows(_PLACES)
        self._datadir, self._tables = Path(datadir), _TABLES if "TABLE" in output else ()
        if not self._looks:
            # No variable shows this one.
            named = server_paths.configured(self._config).get("log_isam")
            self._of_myisam = "" if named is None else named or "myisam.log"
        paths = (self._datadir / name for name in names if name)
        self._inodes = {path: self._inodes.get(path, _inode(path)) for path in paths}

    def _look_at_files(self) -> dict[Path, int]:
        return {path: _inode(path) for path in self._inodes}

    def _empty_others(self) -> None:
        """Empty the logs that the server cannot begin anew under their names."""
        for table in self._tables:
            with self._trying(path := self._datadir / "mysql" / f"{table}.CSV"):
                if self._is_too_large(path):
                    with contextlib.closing(DbSession(self._socket)) as own:
                        own.rows(_EMPTY.format(table))
        if self._of_myisam:
            with self._trying(path := self._datadir / self._of_myisam):
                if self._is_too_large(path):
                    _truncate(path, self._datadir.stat().st_uid)

    def _is_too_large(self, path: Path) -> bool:
        found = path.lstat()
        if found.st_size < _SMALLEST:
            return False
        total, _, free = shutil.disk_usage(path)
        # Off the volume a site has chosen the place, and may keep its logs by rules of its own.
        is_ours = found.st_dev == self._datadir.stat().st_dev or free < total // _KEPT_FREE
        return is_ours and found.st_size >= min(total // _SHARE, _LARGEST)

    @contextlib.contextmanager
    def _trying(self, path: Path) -> Iterator[None]:
        """Keep trouble with a log from passing for trouble with the server, and tell it once."""
        try:
            yield
        except FileNotFoundError:
            pass
        except (OSError, CommandFailed) as error:
            if (said := f"{path} is not rotated: {error}") != self._last_error:
                self._last_error = said
                print(said, flush=True)


def _set_aside(path: Path, owner: int) -> None:
    """Make a log the older one, and put an empty file in its place: the server may not be allowed to make one."""
    older = path.name + _OLDER
    with contextlib.ExitStack() as stack:
        # The server's account could exchange a directory of the path for a link.
        folder = os.open(path.parent, os.O_RDONLY | os.O_DIRECTORY)
        stack.callback(os.close, folder)
        found = _of_server(os.lstat(path.name, dir_fd=folder), owner)
        with contextlib.suppress(FileNotFoundError):
            # Freeing a huge file takes seconds, in which the server would pass for silent. Its last close does that.
            doomed = os.open(older, os.O_PATH | os.O_NOFOLLOW, dir_fd=folder)
            stack.callback(threading.Thread(target=os.close, args=(doomed,), daemon=True).start)
        os.rename(path.name, older, src_dir_fd=folder, dst_dir_fd=folder)
        new = os.open(path.name, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600, dir_fd=folder)
        stack.callback(os.close, new)
        os.fchown(new, found.st_uid, found.st_gid)
        os.fchmod(new, found.st_mode & 0o666)
    print(f"rotated {path} at {space.amount(found.st_size)}", flush=True)


def _truncate(path: Path, owner: int) -> None:
    with os.fdopen(os.open(path, os.O_WRONLY | os.O_NOFOLLOW | os.O_NONBLOCK), "wb") as file:
        _of_server(os.fstat(file.fileno()), owner)
        file.truncate(0)


def _of_server(found: os.stat_result, owner: int) -> os.stat_result:
    if not stat.S_ISREG(found.st_mode) or found.st_uid != owner:
        raise PermissionError("it is no regular file of the server's account")
    return found


def _inode(path: Path) -> int:
    try:
        return path.stat().st_ino
    except OSError:
        return 0
