"""What the pillar says about backups, as the node keeps it: timer and archiver work without a Salt master."""

from __future__ import annotations

from typing import NamedTuple

from hadb_core import files, notices

PATH = notices.OF_BACKUP
SOCKET = "/run/mysqld/mysqld.sock"
LOCK = "/run/hadb-backup.lock"  # one backup or restore at a time


class Settings(NamedTuple):
    """Without ``directory`` the site has no backups."""

    directory: str = ""
    cluster: str = ""
    nodes: tuple[str, ...] = ()
    keep_days: int = 0
    log: bool = True
    socket: str = SOCKET


def read() -> Settings:
    """Return the node's settings."""
    said = dict(line.partition("=")[::2] for line in (files.read(PATH) or "").splitlines())
    return Settings(
        said.get("directory", ""),
        said.get("cluster", ""),
        tuple(said.get("nodes", "").split()),
        int(said.get("keep_days", 0)),
        said.get("log") != "False",
        said.get("socket", SOCKET),
    )
