"""The one way to wait for something: look again and again, until it is there or the time is up."""

from __future__ import annotations

import time
from collections.abc import Iterator


def polls(within: float, pause: float) -> Iterator[float]:
    """Yield the seconds since the first look: at once, and after each pause, until ``within`` seconds have passed.

    The caller leaves the loop when it has what it waits for, so its ``else`` is the timeout. Each pause is followed
    by a look, also one that ends after the time is up.

    >>> for _ in polls(within=0, pause=1):
    ...     print("looked")
    looked
    """
    began = time.monotonic()
    while True:
        yield time.monotonic() - began
        if time.monotonic() - began >= within:
            return
        time.sleep(pause)
