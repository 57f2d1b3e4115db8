"""Whether the files that the server needs for its next start are the ones that it has open. Pure.

A server works on with a file that somebody has removed, moved or replaced, until it stops.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Collection, Iterator, Mapping

from hadb_core.findings import Finding, finding, first_few

DELETED = " (deleted)"
"""What the kernel adds to the path of an open file that has lost its name."""
# Tables, undo logs and redo logs. Temporary files and rotated logs may be deleted while they are open.
_HOLDS_DATA = re.compile(
    r"(?!#sql).*\.(ibd|ibu|M[AY][DI])|ibdata\d+|undo_?\d+|#ib_redo\d+|ib_logfile[0-9]|aria_log_control"
)
ACCOUNTS = {"mariadb": "mysql/db.frm", "mysql": "mysql.ibd"}
"""A file of the system tables. The server does not keep those open."""
_NAMED = 3  # files in a message
_SAVE = (
    "do not stop it; move back what was moved, or save what it still has (`mariadb-dump --all-databases`), "
    "then `salt-run hadb.restore until=now replace=True`"
)


def lost(settings: Mapping[str, str], opened: Collection[str], mount_point: str) -> list[str]:
    """Return the files that the next start would miss, or find with other content.

    settings
        Those of the option file.
    opened
        The paths of the server's open files, as the kernel has them.
    """
    datadir = settings["datadir"]
    data_home = posixpath.join(datadir, settings.get("innodb_data_home_dir", ""))
    system_tablespace = posixpath.join(
        data_home, settings.get("innodb_data_file_path", "ibdata1").partition(":")[0]
    )
    redo_home = posixpath.normpath(posixpath.join(datadir, settings.get("innodb_log_group_home_dir", "")))
    needed = {posixpath.normpath(system_tablespace)}
    # MySQL since 8.0.30 has a directory of redo logs, whose names change.
    if not any("/#innodb_redo/" in path for path in opened):
        needed.add(f"{redo_home}/ib_logfile0")
    deleted = {
        path.removesuffix(DELETED)
        for path in opened
        if path.endswith(DELETED) and path.startswith(f"{mount_point}/")
    }
    with_data = {path for path in deleted if _HOLDS_DATA.fullmatch(posixpath.basename(path))}
    return sorted(needed.difference(opened) | with_data)


def is_of_instance(path: str, mount_point: str) -> bool:
    """Return whether an open file is one that each start writes to."""
    name = posixpath.basename(path)
    is_needed = (
        name.endswith(".index")
        or name == ACCOUNTS["mysql"]
        or ("." not in name and _HOLDS_DATA.fullmatch(name))
    )
    return bool(is_needed) and path.startswith(f"{mount_point}/")


def indexes(opened: Collection[str]) -> list[str]:
    """Return the lists of binlogs and relay logs among the open files."""
    return [path for path in opened if path.removesuffix(DELETED).endswith(".index")]


def newest_log(content: str, datadir: str) -> str:
    """Return the path of the last file in such a list, which a start reads; ``""`` where it is empty."""
    names = content.splitlines()
    return posixpath.normpath(posixpath.join(datadir, names[-1])) if names else ""


def of_data(paths: Collection[str]) -> Iterator[Finding]:
    """Yield that these files were removed, moved or replaced."""
    if paths:
        found = f"the files of the running database are gone or replaced ({_named(paths)})"
        yield finding("files-removed", f"{found}: no node could start it again", _SAVE)


def of_access(paths: Collection[str], user: str) -> Iterator[Finding]:
    """Yield that the server's account could not open these again."""
    if paths:
        found = f"user {user} has lost its access to {_named(paths)}: no node could start the database again"
        yield finding(
            "files-forbidden", found, "`ls -ld` there shows owner and mode; undo the chown or chmod"
        )


def of_binlog(path: str) -> Finding:
    """Return that the binlog which the server writes has lost its name."""
    found = f"the binlog {path} is gone while the server writes to it: no node could start the database again"
    return finding(
        "files-removed", found, "do not stop it; `FLUSH LOGS` there begins a new one, then make a backup"
    )


def _named(paths: Collection[str]) -> str:
    return first_few(sorted(paths), _NAMED)
