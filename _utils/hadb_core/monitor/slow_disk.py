"""Whether commits wait for a volume that works, but slowly."""

from __future__ import annotations

import contextlib
import time

from hadb_core.database.db_blockers import clock
from hadb_core.effects import commit_time
from hadb_core.errors import HadbError
from hadb_core.findings import finding
from hadb_core.monitor.node import Node
from hadb_core.monitor.waits import PATIENCE, Episode

_INTERVAL = 5  # s
_SLOW = 0.5  # s for one commit; a SAN needs a few milliseconds
_REMEDY = (
    "end what else writes to its LUNs (`iostat -x 1` and `multipath -ll` on the active node, then the array); "
    "if only this node's paths are slow, `salt-run hadb.switchover`"
)


class SlowDisk:
    """Times the writes of a commit every few seconds, while a server runs."""

    def __init__(self, node: Node) -> None:
        self._node = node
        # When the first ended of the probes that were all slow.
        self._since: float | None = None
        self._found = ""

    def episodes(self) -> list[Episode]:
        """Return that every commit has been slow for long."""
        since, now, found = self._since, self._node.now, self._found
        if since is None or now - since < PATIENCE:
            return []
        return [Episode(finding("disk-slow", found, _REMEDY), since, now)]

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
            self._since, self._found = None, ""
        elif self._since is None:
            self._since = node.now
            self._found = (
                f"the volume {node.mount_point} is slow since {clock(time.time() - seconds)}: "
                f"each commit of every client waits for it, {seconds:.1f} s at first"
            )
