"""What the server needs to write a binlog that can be archived."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from hadb_core.database import db_settings

SETTINGS: Mapping[str, Any] = {
    "log_bin": "binlog",
    # After a crash the server reads the last one whole before it serves.
    "max_binlog_size": "64M",
    "binlog_expire_logs_seconds": 2 * 86400,
    # Later servers keep all logs as long as nobody fetches them, until the volume is full.
    "loose_slave_connections_needed_for_purge": 0,
}
"""What the server needs for it, on top of what every server of hadb has."""
PROGRAMS = ("mariadb-binlog", "mysqlbinlog")


def switched_off(settings: Mapping[Any, Any]) -> bool:
    """Return whether a site has the server write no binary log; ``settings`` as the schema takes them."""
    read = (db_settings.canonical(str(key), value) for key, value in settings.items())
    return any(name == "skip_log_bin" and not db_settings.is_off(said) for name, said in read)
