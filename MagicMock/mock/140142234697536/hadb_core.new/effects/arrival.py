"""Waiting for devices that udev and multipathd make, for one LUN as for many."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from typing import TypeVar

_PAUSE = 0.2

One = TypeVar("One")


def outstanding(
    missing: Callable[[], Sequence[One]],
    *,
    patience: float,
    timeout: float,
    nudge: Callable[[Sequence[One]], object],
) -> Sequence[One]:
    """Wait until nothing is missing, and return what still is when it takes too long.

    missing
        Looks, and returns what has not come yet.
    patience
        After so many seconds in which nothing came, ``nudge`` is called, once.
    timeout
        The same for giving up.
    """
    last, nudged, left = time.monotonic(), False, missing()
    while left:
        idle = time.monotonic() - last
        if idle > patience and not nudged:
            nudge(left)
            nudged = True
        elif idle > timeout:
            break
        time.sleep(_PAUSE)
        before, left = len(left), missing()
        if len(left) < before:
            last = time.monotonic()
    return left
