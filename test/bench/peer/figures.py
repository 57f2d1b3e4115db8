"""What the clients' log says of a fault. Pure."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from math import floor

from scenario.client.client_log import Gap

from bench.peer.clients import CONNECT, Attempt

BEFORE = 10
"""Seconds before a fault that give the throughput to come back to."""
_WINDOW, _BACK = 5, 0.9


def served(attempts: Iterable[Attempt], since: float) -> int:
    """Return how many clients have committed a transaction that they began after a moment."""
    return len({one.client for one in attempts if one.began > since and not one.error})


def longest_wait(attempts: Iterable[Attempt], fault: float) -> Gap:
    """Return the longest time between two commits of one client, of those that ended after the fault."""
    last: dict[int, float] = {}
    longest = Gap(fault, fault)
    for one in attempts:
        if not one.error:
            wait = Gap(last.get(one.client, fault), one.ended)
            if one.ended > fault and wait.seconds > longest.seconds:
                longest = wait
            last[one.client] = one.ended
    return longest


def outage(attempts: Iterable[Attempt], fault: float) -> float:
    """Return the seconds of the longest wait."""
    return round(longest_wait(attempts, fault).seconds, 2)


def commits(attempts: Iterable[Attempt], fault: float, end: float) -> list[int]:
    """Return the commits of each whole second, from :data:`BEFORE` seconds before the fault to the end."""
    counted = Counter(floor(one.ended - fault) for one in attempts if not one.error)
    return [counted[second] for second in range(-BEFORE, floor(end - fault))]


def back(series: Sequence[int]) -> int | None:
    """Return how long after the fault the first five seconds begin that have 90 % of the throughput before it.

    series
        As :func:`commits` returns it.

    None: there are none.
    """
    enough = _BACK * _WINDOW * sum(series[:BEFORE]) / BEFORE
    starts = range(BEFORE, len(series) - _WINDOW + 1)
    return next(
        (at - BEFORE for at in starts if series[at] and sum(series[at : at + _WINDOW]) >= enough), None
    )


def failed_connects(attempts: Iterable[Attempt]) -> int:
    """Return how often a client got no connection."""
    return sum(one.error.startswith(CONNECT) for one in attempts)


def lost(attempts: Iterable[Attempt], present: Iterable[Sequence[int]]) -> int:
    """Return how many commits are not among the numbered rows of the database."""
    return len({(one.client, one.number) for one in attempts if not one.error} - set(map(tuple, present)))
