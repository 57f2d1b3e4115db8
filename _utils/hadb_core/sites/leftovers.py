"""The commits that a lost source has archived, but no longer sent."""

from __future__ import annotations

from pathlib import Path

from hadb_core.backup.store import binlog, share
from hadb_core.database import db_binlog
from hadb_core.effects import db_client
from hadb_core.sites import pipes
from hadb_core.sites.link import Link
from hadb_core.sites.state import State


def archived(catalog: share.Catalog, own: State) -> list[Path]:
    """Return the source's binlogs from the one on that the standby was applying; none if the archive lacks that one."""
    of_source = [one for one in catalog.backups.values() if one.about.get("server_id") == own.term.writer]
    if not (of_source and own.channel and own.channel.needs):
        return []
    logs = catalog.logs(max(of_source, key=lambda one: one.copied).timeline)
    first, by_number = binlog.number(own.channel.needs), {binlog.number(one.name): one for one in logs}
    unbroken: list[Path] = []
    while first + len(unbroken) in by_number:
        unbroken.append(by_number[first + len(unbroken)])
    return unbroken


def apply(link: Link, own: State, logs: list[Path]) -> None:
    """Commit what the closed server lacks of them, under the source's GTIDs. Clients still cannot write."""
    is_mysql = link.flavour == "mysql"
    lacking = f"--exclude-gtids={own.commits}" if is_mysql else f"--start-position={own.position}"
    read = [db_client.which(db_binlog.PROGRAMS), "--no-defaults", lacking, *map(str, logs)]
    pipes.pour(read, link, is_logged=True)
