"""Whether commits wait for a volume that works, but slowly."""

from __future__ import annotations

import contextlib
import time
from collections import Counter
from pathlib import Path

from hadb_core import space
from hadb_core.database import db_server
from hadb_core.database.db_blockers import clock
from hadb_core.effects import commit_time, open_files, processes
from hadb_core.errors import HadbError
from hadb_core.findings import Finding, finding
from hadb_core.monitor.node import Node
from hadb_core.monitor.waits import PATIENCE, Episode

_INTERVAL = 5  # s
_SLOW = 0.5  # s for one commit; a SAN needs a few milliseconds
_NOTABLE = 1 << 20  # bytes a second
_PATHS = (
    "look at `multipath -ll` and the array. If only this node's paths are slow: `salt-run hadb.switchover`"
)


class SlowDisk:
    """Times the writes of a commit every few seconds, while a server runs."""

    def __init__(self, node: Node) -> None:
        self._node = node
        # When the first ended of the probes that were all slow.
        self._since: float | None = None
        self._found: Finding | None = None
        self._written: dict[tuple[int, str], int] = {}

    def episodes(self) -> list[Episode]:
        """Return that every commit has been slow for long."""
        since, now, found = self._since, self._node.now, self._found
        if since is None or now - since < PATIENCE or not found:
            return []
        return [Episode(found, since, now)]

    def run(self) -> None:
        """Work for ever."""
        while True:
            self.look()
            time.sleep(_INTERVAL)

    def look(self) -> None:
        """Time one commit."""
        node, seconds = self._node, 0.0
        # Only beside a server: each look holds the mount. A volume that is full or fails has findings of its own.
        with contextlib.suppress(OSError, HadbError):
            if node.server():
                seconds = commit_time.measure(node.mount_point)
        if seconds < _SLOW:
            self._since, self._found, self._written = None, None, {}
        elif self._since is None:
            self._since, self._written = node.now, _bytes_written()
        elif not self._found:
            gains: Counter[int] = Counter()
            for (pid, thread), written in _bytes_written().items():
                gains[pid] += written - self._written.get((pid, thread), 0)
            self._found = self._finding(seconds, gains, max(1, node.now - self._since))

    def _finding(self, seconds: float, gains: Counter[int], within: float) -> Finding:
        found = (
            f"the volume {self._node.mount_point} is slow since {clock(time.time() - within)}: "
            f"a commit takes {seconds:.1f} s, for every client"
        )
        pid, gain = next(iter(gains.most_common(1)), (0, 0))
        if gain < _NOTABLE * within:
            return finding("disk-slow", f"{found}. No process of this node writes much", _PATHS)
        name = processes.name(pid)
        found += f". On this node {name} (process {pid}) writes most, {space.amount(gain / within)} a second"
        if name in db_server.NAMES:
            return finding(
                "disk-slow", found, f"`salt-run hadb.activity` shows who changes many rows. Else {_PATHS}"
            )
        return finding(
            "disk-slow", found, f"if that goes to the same array, end it: `kill {pid}`. Else {_PATHS}"
        )


def _bytes_written() -> dict[tuple[int, str], int]:
    """Return them by process and thread. A process's own figure would include all of a child that has just ended."""
    found = {}
    for pid in open_files.pids():
        with contextlib.suppress(OSError):
            for thread in Path(f"/proc/{pid}/task").iterdir():
                with contextlib.suppress(OSError):
                    found[pid, thread.name] = processes.io_counters(thread)["write_bytes"]
    return found
