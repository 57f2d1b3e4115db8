"""Checks of the files on the volume: whether any node could start the database from them again."""

from __future__ import annotations

import contextlib
import os
import time
from collections.abc import Iterator
from pathlib import Path

from hadb_core import untrusted
from hadb_core.checks.node import Node
from hadb_core.database import db_needs
from hadb_core.effects import access, db_client, processes, server_paths
from hadb_core.findings import Finding

PROC = Path("/proc")
# The server itself deletes a file a moment before it closes it, and lists a binlog a moment before it opens it.
SECOND_LOOK = 1  # s
_LARGEST_INDEX = 1 << 24  # bytes


def needed_files(node: Node) -> list[Finding]:
    """The files that the server needs for its next start are the ones that it has open, and it may open them again."""
    if not (found := list(_missed(node))):
        return []
    time.sleep(SECOND_LOOK)
    # A server that is starting or stopping has closed them, and does not answer.
    is_running = db_client.ping(node.run_all, node.database["socket"])
    return [one for one in _missed(node) if one in found] if is_running else []


def _missed(node: Node) -> Iterator[Finding]:
    datadir = node.database["datadir"]
    accounts = f"{datadir}/{db_needs.ACCOUNTS[node.database['flavour']]}"
    lost = [] if Path(accounts).exists() else [accounts]
    opened = _open_files(processes.pid_in(node.database["pid_file"]))
    if any(path.startswith(f"{node.mount_point}/") for path in opened):
        settings = {"datadir": datadir, **server_paths.configured(node.database["config_file"])}
        # The kernel has a path without its symbolic links.
        needed = db_needs.lost(settings, opened, node.mount_point)
        lost += [path for path in needed if os.path.realpath(path) not in opened]
        for index in db_needs.indexes(opened):
            newest = db_needs.newest_log(untrusted.text(index, _LARGEST_INDEX), datadir)
            if index.endswith(db_needs.DELETED):
                lost.append(index.removesuffix(db_needs.DELETED))
            elif newest and os.path.realpath(newest) not in opened:
                yield db_needs.of_binlog(newest)
    yield from db_needs.of_data(set(lost))
    # Of the tables' files there may be thousands, and a start does not need them.
    used = [datadir, *(path for path in opened if db_needs.is_of_instance(path, node.mount_point))]
    yield from db_needs.of_access(access.closed(used, node.database["user"]), node.database["user"]["name"])


def _open_files(pid: int) -> set[str]:
    """Return the paths of a process's open files; none where it has ended."""
    found = set()
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        for descriptor in (PROC / str(pid) / "fd").iterdir():
            # Connections come and go.
            with contextlib.suppress(FileNotFoundError):
                found.add(str(descriptor.readlink()))
    return found
