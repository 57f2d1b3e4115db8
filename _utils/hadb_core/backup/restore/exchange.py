"""Putting another data directory in the place of the live one, under Pacemaker. This is a restore's downtime."""

from __future__ import annotations

import contextlib
import ctypes
import json
import os
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from hadb_core import files, waiting
from hadb_core.backup.store import binlog, instance, timelines
from hadb_core.backup.store.timelines import History, Timeline
from hadb_core.database import db_datadir
from hadb_core.effects import cluster_control, db_client, journal
from hadb_core.errors import HadbError, Refused
from hadb_core.process import RunAll
from hadb_core.resources import SERVER

_STOP, _START = 300, 600  # s
_PAUSE = 0.1  # s
_AT_FDCWD, _RENAME_EXCHANGE = -100, 2


class NoStart(HadbError):
    """The server has not started again."""


class Server:
    """The cluster's database server on this node. Whoever stops it must have the lock of backups and restores."""

    def __init__(self, run_all: RunAll, socket: str) -> None:
        self._run_all, self.socket = run_all, socket
        self.downtime = 0.0

    def refuse_held(self) -> None:
        """Raise Refused where Pacemaker would not stop and start it."""
        state = cluster_control.status(self._run_all)
        resource = state["resources"].get(SERVER)
        if not state["running"] or not resource or not resource["managed"]:
            raise Refused(f"Pacemaker does not manage {SERVER}", "`salt-run hadb.status` says why")

    @contextlib.contextmanager
    def stopped(self) -> Iterator[None]:
        """Stop it for a block, and start it however that ends. Raises :class:`NoStart`."""
        began, seen = time.monotonic(), self._failures()
        journal.note("hadb.restore", "the data is exchanged")
        try:
            cluster_control.stop(self._run_all, SERVER, timeout=0)
            # The socket is cheap to look at, and the last thing to go.
            _wait(lambda: not Path(self.socket).exists(), 5)
            if not _wait(
                lambda: not cluster_control.status(self._run_all)["resources"][SERVER]["active"], _STOP
            ):
                raise HadbError(f"the database has not stopped within {_STOP} s; its data is unchanged")
            yield
            if seen:
                # Where the old data was damaged, no node would try again. No action may meet the cleanup.
                self.settle()
                cluster_control.cleanup(self._run_all, SERVER, timeout=0)
        finally:
            cluster_control.start(self._run_all, SERVER, timeout=0)
        self._await_start(seen)
        self.downtime = round(time.monotonic() - began, 1)
        cluster_control.settled(self._run_all, _STOP, [SERVER])

    def start(self) -> None:
        """Start it, unless it runs. Raises :class:`NoStart`, also for a start that has failed before."""
        cluster_control.start(self._run_all, SERVER, timeout=0)
        self._await_start([])

    def settle(self) -> None:
        """Wait until Pacemaker has nothing left to do."""
        cluster_control.settled(self._run_all, _STOP, [])

    def _await_start(self, seen: list[Any]) -> None:
        if not _wait(lambda: self._has_started(seen), _START):
            raise NoStart(f"the server has not started within {_START} s")

    def _has_started(self, seen: list[Any]) -> bool:
        if _wait(lambda: db_client.ping(self._run_all, self.socket), 3):
            return True
        for failure in self._failures():
            if failure not in seen:
                raise NoStart(f"the server does not start on {failure['node']}: {failure['reason']}")
        # Perhaps on the other node.
        there = cluster_control.status(self._run_all)["resources"][SERVER]
        return bool(there["active"] and there["role"] == "Started")

    def _failures(self) -> list[Any]:
        return [
            one
            for one in cluster_control.status(self._run_all)["failures"]
            if one["operation"].startswith(SERVER)
        ]


def put_in_place(
    new: instance.Volume, datadir: Path, fork: Timeline, history: History
) -> tuple[Path, Timeline]:
    """Make a directory the data directory, on a new timeline; return where the old one is, and the timeline.

    fork
        Has ``parent``, ``fork`` and ``backup`` of that timeline.

    Whenever this is cut off, the data directory is the old one or the new one, whole.
    """
    logs = instance.logs_of(new)
    fresh = timelines.following(history, new.filesystem, time.time())
    timeline = fork._replace(
        name=fresh.name, began=fresh.began, first=binlog.number(logs[-1].name) + 1 if logs else 1
    )
    ours = {name: one for name, one in history.items() if one.filesystem == new.filesystem}
    ours |= {one.name: one for one in timelines.ancestry(history, timeline)}
    instance.write(new, timeline, ours)
    # The release of format 1 finds the timeline by this.
    made = {"made by": "hadb", "backup": fork.backup, "restored": timelines.NAME.sub(r"\2", timeline.name)}
    files.replace(new.datadir / db_datadir.MARKER, json.dumps(made) + "\n")
    old = Path(f"{datadir}.before-{made['restored']}")
    with instance.locked():
        datadir.mkdir(mode=0o700, exist_ok=True)
        new.datadir.rename(old)
        libc = ctypes.CDLL(None, use_errno=True)
        if libc.renameat2(_AT_FDCWD, bytes(old), _AT_FDCWD, bytes(datadir), _RENAME_EXCHANGE):
            why = os.strerror(ctypes.get_errno())
            old.rename(new.datadir)
            raise HadbError(f"cannot exchange {datadir}, which is unchanged: {why}")
        files.sync(datadir.parent)
    return old, timeline


def _wait(is_true: Callable[[], object], seconds: float) -> bool:
    return any(is_true() for _ in waiting.polls(seconds, _PAUSE))
