"""What the server needs to write a binlog that can be archived."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from hadb_core.database import db_settings

SETTINGS: Mapping[str, Any] = {
    "log_bin": "binlog",
    # A statement that is run again later may give other rows.
    "binlog_format": "ROW",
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


def omissions(settings: Mapping[Any, Any]) -> list[str]:
    """Return the settings that keep commits out of the binlog, as the running server is asked for them."""
    said = dict(db_settings.canonical(str(key), value) for key, value in settings.items())
    filters = {
        name: (said.get(name) or "").replace("\n", ",") for name in ("binlog_do_db", "binlog_ignore_db")
    }
    found = [f"{name}={value}" for name, value in filters.items() if value]
    if "sql_log_bin" in (said.get("init_connect") or "").lower():
        found.append("sql_log_bin in init_connect")
    return found


def remarks(settings: Mapping[Any, Any]) -> Iterator[str]:
    """Yield what of a site's settings makes a point-in-time recovery incomplete or inexact."""
    for setting in omissions(settings):
        yield f"{db_settings.WHERE}: {setting} keeps commits out of the binlog, and of every restore; remove it"
    said = dict(db_settings.canonical(str(key), value) for key, value in settings.items())
    if (written := said.get("binlog_format") or "ROW").upper() != "ROW":
        yield (
            f"{db_settings.WHERE}:binlog_format: is {written}, and a replayed statement may give other rows; "
            "remove this line, hadb sets ROW"
        )
