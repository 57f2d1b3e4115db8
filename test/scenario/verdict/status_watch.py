"""Asks both nodes' ``hadb-status`` whenever the client has been without service for long."""

from __future__ import annotations

import threading
import time
from contextlib import suppress

from hadblab.errors import LabError
from scenario.at_once import of_each
from scenario.client.writer import Writer
from scenario.lab import in_a_login
from scenario.verdict.invariants import UNSERVED_SECONDS, Told

# Each question costs a node seconds of its one processor.
_LOOK, _AGAIN = 1.0, 20.0


class StatusWatch:
    """Looks on from :meth:`start` to :meth:`stop`."""

    def __init__(self, writer: Writer) -> None:
        self._writer, self._over = writer, threading.Event()
        self._thread = threading.Thread(target=self._watch, daemon=True)
        self._told: list[Told] = []

    def start(self) -> None:
        """Begin; the writer has had its first answers."""
        self._thread.start()

    def stop(self) -> list[Told]:
        """End, and return what the nodes have said."""
        self._over.set()
        return list(self._told)

    def _watch(self) -> None:
        pause = _LOOK
        while not self._over.wait(pause):
            left = max(self._writer.read().acked.values()) + UNSERVED_SECONDS - time.monotonic()
            if left <= 0:
                of_each(self._writer.lab.nodes, self._ask)
            pause = left if left > 0 else _AGAIN

    def _ask(self, node: str) -> None:
        began = time.monotonic()
        # A node without power says nothing, which is no OK.
        with suppress(LabError):
            done = self._writer.lab.ask(node, in_a_login("hadb-status"), check=False, timeout=60)
            self._told.append(Told(node, began, time.monotonic(), done.stdout.strip()))
