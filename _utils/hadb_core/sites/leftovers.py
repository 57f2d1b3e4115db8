"""The commits that a lost source has archived, but no longer sent."""

from __future__ import annotations

import subprocess
from pathlib import Path

from hadb_core.backup.store import binlog, share
from hadb_core.database import db_binlog, db_server
from hadb_core.effects import db_client
from hadb_core.errors import CommandFailed
from hadb_core.process import start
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
    if link.flavour == "mysql":
        lacking, writing = f"--exclude-gtids={own.commits}", "SET GLOBAL super_read_only = OFF"
    else:
        # The last entry of each domain is its position.
        position = {one.partition("-")[0]: one for one in own.commits.split(",")}
        lacking, writing = (
            f"--start-position={','.join(position.values())}",
            "SET SESSION TRANSACTION READ WRITE",
        )
    read = [db_client.which(db_binlog.PROGRAMS), "--no-defaults", lacking, *map(str, logs)]
    write = [*db_server.local_client(db_client.program(), link.socket), "--max-allowed-packet=1G"]
    reader = start(read, stdin=subprocess.DEVNULL)
    assert reader.stdout and reader.stderr
    writer = start([*write, f"--init-command={writing}"], stdin=reader.stdout, stdout=subprocess.DEVNULL)
    reader.stdout.close()
    _, said = writer.communicate()
    complaint = reader.stderr.read().decode(errors="replace")
    if reader.wait() and not writer.returncode:
        raise CommandFailed(read[:1], reader.returncode, err=complaint)
    if writer.returncode:
        raise CommandFailed(write[:1], writer.returncode, err=db_server.said(said.decode(errors="replace")))
