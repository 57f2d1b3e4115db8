"""Settings that an instance keeps from the day it was made: a server with another value does not start, or misses tables."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from hadb_core.database import db_pending

# With the value that a server takes where the option file says nothing.
_KEPT: Mapping[str, str] = {
    "innodb_page_size": "16k",
    "innodb_data_file_path": "ibdata1:12M:autoextend",
    "innodb_data_home_dir": "",
    "innodb_log_group_home_dir": "./",
    "innodb_undo_directory": "./",
    "lower_case_table_names": "0",
}


def changed(old: Mapping[str, str], new: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    """Yield each such setting that differs from the option file in force, and why it may not.

    old, new
        Settings of ``[mysqld]`` by name.
    """
    for name, usual in _KEPT.items():
        was = old.get(name, usual)
        if db_pending.plain(was) != db_pending.plain(new.get(name, usual)):
            yield (
                name,
                f"{name} was {was!r} when the database was made, and cannot be changed",
            )
