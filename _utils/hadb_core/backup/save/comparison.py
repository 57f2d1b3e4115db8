"""Which of the server's tables a copy lacks, or has damaged."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from pathlib import Path

from hadb_core.backup.save import copying
from hadb_core.backup.servers import trial
from hadb_core.backup.servers.connection import Connection, Table
from hadb_core.backup.store import manifest
from hadb_core.backup.tables import kept
from hadb_core.effects import db_client
from hadb_core.process import RunAll

# The flag DICT_TF_MASK_DATA_DIR.
_ELSEWHERE = "SELECT JSON_OBJECT('file', NAME) FROM information_schema.INNODB_SYS_TABLES WHERE FLAG & 64;\n"
_NAMES = (
    "SELECT JSON_OBJECT('database', CONVERT(CONVERT(X'{}' USING filename) USING utf8mb4),"
    " 'name', CONVERT(CONVERT(X'{}' USING filename) USING utf8mb4));\n"
)


def examine(
    run_all: RunAll, draft: Path, config: str, copy: copying.Copy
) -> tuple[list[str], list[dict[str, str]]]:
    """Start a server from a copy and have it read every table; return ``databases`` and ``damaged`` of the manifest.

    Raises ``manifest.Damaged`` where the damage is not that of single tables.
    """
    with trial.serving(run_all, draft, config):
        there = trial.listed(run_all, trial.SOCKET)
        absent = set(copy.expected).difference(there)
        damaged = dict.fromkeys(absent - copying.made_since(copy, absent), "the copy lacks it")
        # Any other file is a stray one, unless it is a part of a full-text index.
        known, of_files = {*there, *copy.expected}, _of_files(run_all, copy.bad_files)
        damaged |= {one: why for one, why in of_files if one in known or one.name.startswith("FTS_")}
        unread = [one for one in trial.listed(run_all, trial.SOCKET, views=False) if not _is_kept(one)]
        failure = _read(run_all, unread, damaged)
        if trial.flavour() == "mariadb" and not failure:
            _move_in(run_all, damaged)
    # A damaged page can end the server. So can a lack of memory, so a table has to do it twice.
    while unread:
        suspect = unread[0]
        with trial.serving(run_all, draft, config):
            failure = _read(run_all, unread, damaged)
        if unread[:1] == [suspect]:
            damaged.setdefault(unread.pop(0), f"CHECK TABLE does not come to its end: {failure}")
    if failure:
        # A backup is what a clean shutdown has left.
        with trial.serving(run_all, draft, config):
            pass
    listed = (one for one in sorted(damaged) if not _is_kept(one))
    return sorted({one.database for one in there}), [
        {"database": one.database, "table": one.name, "why": damaged[one]} for one in listed
    ]


def _move_in(run_all: RunAll, damaged: Collection[Table]) -> None:
    """Rebuild the InnoDB tables that had a DATA DIRECTORY. Their files would not follow a RENAME."""
    files = dict.fromkeys((row["file"] for row in db_client.query(run_all, _ELSEWHERE, trial.SOCKET)), "")
    for table in {one for one, _ in _of_files(run_all, files)}.difference(damaged):
        with Connection(trial.SOCKET) as server:
            # A part of a full-text index is no table.
            server.rejection(f"ALTER TABLE {table.sql} FORCE, ALGORITHM = COPY")


def _is_kept(table: Table) -> bool:
    # A restore has replaced it, often because it was damaged.
    return table.database.startswith(kept.PREFIX)


def _read(run_all: RunAll, unread: list[Table], damaged: dict[Table, str]) -> str:
    """Take tables from the head of a list as the server checks them, and return why some are left."""
    faults, failure = trial.faults(run_all, unread)
    for why in faults:
        table = unread.pop(0)
        if why:
            damaged.setdefault(table, why)
    return failure


def _of_files(run_all: RunAll, bad_files: Mapping[str, str]) -> Iterator[tuple[Table, str]]:
    for file, why in bad_files.items():
        folder, _, name = file.partition("#P#")[0].partition("/")
        if not name or folder in ("", ".", "mysql"):
            raise manifest.Damaged(f"the server's own {file}: {why}")
        (row,) = db_client.query(
            run_all, _NAMES.format(folder.encode().hex(), name.encode().hex()), trial.SOCKET
        )
        yield Table(row["database"], row["name"] or name), why
