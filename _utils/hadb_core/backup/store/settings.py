"""What the pillar says about backups, as the node keeps it: timer and archiver work without a Salt master."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from hadb_core.effects import places, service_settings

SOCKET = "/run/mysqld/mysqld.sock"
CONFIG = "/etc/hadb/my.cnf"
DATADIR = "/dbmnt/mysql"
LOCK = "/run/hadb-backup.lock"  # one backup or restore at a time


class Settings(NamedTuple):
    """Without ``directory`` the site has no backups, without ``offsite_every`` no restic repository."""

    directory: str = ""
    cluster: str = ""
    nodes: Sequence[str] = ()
    keep_days: int = 0
    log: bool = True
    socket: str = SOCKET
    keep: int = 7
    config: str = CONFIG
    datadir: str = ""
    offsite_every: int = 0

    def server(self) -> int:
        """Return what tells the cluster's server on this node from an earlier one; 0 where there is none.

        A server that somebody has started on the passive node has the same socket, but not the volume.
        """
        started = places.socket_made(self.socket)
        return started if started and (not self.datadir or places.is_on_volume(Path(self.datadir))) else 0


def read() -> Settings:
    """Return the node's settings. A site without ``keep_days`` keeps as many days as backups."""
    site = Settings(**service_settings.of_backups())
    return site._replace(keep_days=site.keep_days or site.keep)
