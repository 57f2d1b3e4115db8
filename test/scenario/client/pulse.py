"""A light client that times the pauses, and which connections the clients have that the database has not."""

from __future__ import annotations

import contextlib
import itertools
import threading
import time
from collections.abc import Iterator

import pymysql

from hadblab.run import run
from scenario.client import network
from scenario.lab import Lab
from scenario.wait import until

_BEAT = 0.1  # s
_LONGEST_PAUSE = 90.0  # s; no budget judges the cloud's pauses, so this wait does
_ESTABLISHED = "ss -Htn state established"


class Pulse:
    """Pings as a pool does, so a pause begins with the drain."""

    def __init__(self) -> None:
        self.answers: list[float] = []

    def wait_answer(self) -> float:
        """Return when the database answers next."""
        since = time.monotonic() + _BEAT
        return until(
            lambda: next((at for at in self.answers if at > since), 0),
            _LONGEST_PAUSE,
            "no database answers",
            _BEAT,
        )

    def pause(self, since: float) -> float:
        """Return the longest one that has ended after a moment."""
        self.wait_answer()
        return max(end - start for start, end in itertools.pairwise(self.answers[:]) if end > since)


@contextlib.contextmanager
def taken(lab: Lab) -> Iterator[Pulse]:
    """Give a pulse that has had its first answer."""
    pulse, is_over = Pulse(), threading.Event()

    def beat() -> None:
        while not is_over.wait(_BEAT):
            with (
                contextlib.suppress(pymysql.Error),
                network.login(lab, connect_timeout=1, read_timeout=3) as session,
            ):
                while not is_over.wait(_BEAT):
                    session.ping(reconnect=False)
                    pulse.answers.append(time.monotonic())

    with network.threads(lab) as thread:
        thread.submit(beat)
        try:
            pulse.wait_answer()
            yield pulse
        finally:
            is_over.set()


def orphans(lab: Lab, active: str) -> set[tuple[str, str]]:
    """Return the connections that clients take for open, and the active node does not know."""

    def of_clients() -> set[tuple[str, str]]:
        lines = run(lab.inside([*_ESTABLISHED.split(), "dport", "3306"]), timeout=30).stdout.splitlines()
        return {(line.split()[2], line.split()[3]) for line in lines}

    before = of_clients()
    known = {(line.split()[3], line.split()[2]) for line in lab.ask(active, _ESTABLISHED).stdout.splitlines()}
    return (before & of_clients()) - known
