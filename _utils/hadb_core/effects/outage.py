"""How long clients are without the database: a client that greets it through its virtual address, again and again."""

from __future__ import annotations

import socket
import threading
import time
from types import TracebackType

# Seconds between two greetings. Each one that a living server answers is an interrupted login to it, of which it allows a host
# a hundred (max_connect_errors); where nothing answers they cost nobody anything.
_CALM, _EAGER = 0.25, 0.05
# Whoever looks for minutes looks less often once half of them are spent.
_HALF, _PATIENT = 50, 3.0
# An address that nobody has does not refuse, it is silent.
_PATIENCE = 1.0
# A port that is held greets when its server is ready, and every connection that is given up waits there too.
_GREETING = 5.0


class Outage:
    """Looks on from entry to exit, in a thread of its own.

    seconds
        The longest time between two answers; None when the database never answered from here.
    """

    def __init__(self, address: str, port: int) -> None:
        self.seconds: float | None = None
        self._at = (address, port)
        self._done = threading.Event()
        self._thread = threading.Thread(target=self._look, daemon=True)

    def __enter__(self) -> Outage:
        if self._answers():
            self.seconds = 0.0
            self._thread.start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._done.set()
        if self.seconds is not None:
            self._thread.join()

    def _look(self) -> None:
        """Greet until the time is over and the database answers, or is silent for too long after it."""
        last, answers = time.monotonic(), 0
        while True:
            served, over = self._answers(), self._done.is_set()
            answers += served
            now = time.monotonic()
            self.seconds = max(self.seconds or 0.0, now - last)
            if over and (served or now - last > 10 * _PATIENCE):
                return
            if served:
                last = now
            self._done.wait((_CALM if answers < _HALF else _PATIENT) if served else _EAGER)

    def _answers(self) -> bool:
        # The server speaks first.
        try:
            with socket.create_connection(self._at, timeout=_PATIENCE) as client:
                client.settimeout(_GREETING)
                return bool(client.recv(1))
        except OSError:
            return False
