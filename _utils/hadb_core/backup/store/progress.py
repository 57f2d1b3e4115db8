"""Telling the operator how far a long step is."""

from __future__ import annotations

import time
from collections.abc import Callable

from hadb_core.host import Host

Tell = Callable[[str], object]
_EVERY = 5  # s


def silent(_line: str) -> None:
    """Tell nobody."""


def teller(host: Host, wanted: bool) -> Tell:
    """Return what sends a line to the runner that waits on the master, if one has asked for that."""
    return host.progress if wanted else silent


class Meter:
    """Counts the bytes of one step, and tells every few seconds."""

    def __init__(self, tell: Tell, step: str, total: int) -> None:
        self._tell, self._step, self._total = tell, step, total
        self.done, self._due = 0, time.monotonic() + _EVERY

    def add(self, count: int) -> None:
        """Count bytes."""
        self.done += count
        if time.monotonic() >= self._due:
            self._tell(f"{self._step}: {self.done >> 20} of {max(self.done, self._total) >> 20} MiB")
            self._due = time.monotonic() + _EVERY
