"""Watching the node's own disk. One thread writes, so a disk that hangs holds one write."""

from __future__ import annotations

import time
from collections.abc import Callable

from hadb_core.checks import system_disk
from hadb_core.errors import HadbError
from hadb_core.findings import Finding
from hadb_core.monitor.node import Node

_INTERVAL = 5  # s
HANGS_AFTER = 10  # s for one block; Pacemaker's own writes take as long then


class SystemDisk:
    """Writes to it again and again."""

    def __init__(self, node: Node) -> None:
        self._node = node
        self._writing_since: float | None = None
        self._refusal: Finding | None = None

    @property
    def hangs(self) -> bool:
        """Whether the present write has not ended for long."""
        since = self._writing_since
        return since is not None and self._node.now - since >= HANGS_AFTER

    def finding(self) -> Finding | None:
        """Return what is wrong with it. This touches no disk."""
        return system_disk.hung(self._node.name) if self.hangs else self._refusal

    def run(self) -> None:
        """Work for ever."""
        while True:
            self.write()
            time.sleep(_INTERVAL)

    def write(self) -> None:
        """Try it once."""
        self._writing_since = self._node.now
        self._refusal = next(system_disk.takes_writes(self._node), None)
        self._writing_since = None

    def outlast(self, work: Callable[[], object]) -> None:
        """Do a thread's work, and begin it anew after an error while the disk has failed.

        Linux 6.12 refuses to read from such an ext4 too. The monitor must not end: it could not start again.
        """
        while True:
            try:
                work()
                return
            except (OSError, HadbError):
                if not any(system_disk.takes_writes(self._node)):
                    raise
            time.sleep(_INTERVAL)
