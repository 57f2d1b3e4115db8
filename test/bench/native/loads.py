"""The two sizes of the bench in containers, and the clients of each."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import NamedTuple

from scenario.lab import Lab
from scenario.wait import until

from bench.native.report import LARGE
from bench.peer import data, figures
from bench.peer.cases import BOUND, FOLLOWED
from bench.peer.clients import Login
from bench.peer.crowd import Crowd, Size

_LOAD_STATUS = "mysql --execute \"SHOW STATUS LIKE 'Innodb_buffer_pool_load_status'\""
_AROUND = 0.5  # s before a pause from which a failed transaction counts as its own


class Load(NamedTuple):
    """``workers`` are timed. ``pooled`` connections send a heartbeat now and then, as most of a cloud's do.

    prefix
        Begins the name of each case at this size.
    warm
        Seconds of steady work before an event.
    """

    prefix: str
    workers: Size
    pooled: Size | None = None
    warm: float = 1.0


SMALL = Load("", Size(clients=20, rows=100_000, pace=(0.03, 0.1)))
POOL = {"hadb:database:settings": {"innodb_buffer_pool_size": "8G"}}
_ROWS = 38_000_000  # a little more than that pool holds
PRODUCTION = Load(
    f"{LARGE} ",
    SMALL.workers._replace(rows=_ROWS, changes=10),
    Size(clients=980, rows=_ROWS, pace=(0, 10)),
    figures.BEFORE,
)


class Clients:
    """All clients of one side. Raises AssertionError where they are not served, or have lost a commit."""

    def __init__(self, lab: Lab, login: Login, load: Load, log: Path) -> None:
        self._lab, self._load = lab, load
        self.workers = Crowd(lab, login, load.workers, log)
        self._all = [self.workers]
        if load.pooled:
            self._all.append(Crowd(lab, login, load.pooled, log.with_stem(f"{log.stem}-pooled")))

    @contextmanager
    def working(self) -> Iterator[Clients]:
        """Let them work, and count their commits afterwards."""
        with ExitStack() as crowds:
            for crowd in self._all:
                crowds.enter_context(crowd.working())
                assert crowd.served(0, BOUND), "the clients do not get their first answers"
            yield self
        assert not (lost := sum(crowd.lost() for crowd in self._all)), f"{lost} commits were lost"

    def wait_warm(self, writer: str) -> float:
        """Return the moment at which a node's server has its pool, and has worked steadily with it."""
        if self._load.pooled:
            until(
                lambda: "Loading" not in self._lab.ask(writer, _LOAD_STATUS).stdout,
                data.FILL_SECONDS,
                "the pool is not loaded",
                2.0,
            )
        assert self.workers.served(time.monotonic(), BOUND), "the clients are not served"
        time.sleep(self._load.warm)
        return time.monotonic()

    def failed(self, since: float) -> int:
        """Return how many transactions have failed in a pause that began then."""
        attempts = (one for crowd in self._all for one in crowd.attempts())
        return sum(bool(one.error) for one in attempts if one.ended > since - _AROUND)

    def committed(self) -> int:
        """Return how many commits were acknowledged so far."""
        return sum(not one.error for crowd in self._all for one in crowd.attempts())

    def recovery(self, steady_until: float, paused_at: float) -> int:
        """Return the whole seconds from a pause's beginning until 90 % of the throughput is back; at most a minute."""
        before = figures.commits(self.workers.attempts(), steady_until, steady_until)
        while (now := time.monotonic()) < paused_at + FOLLOWED:
            after = figures.commits(self.workers.attempts(), paused_at, now)[figures.BEFORE :]
            if (seconds := figures.back([*before, *after])) is not None:
                return seconds
            time.sleep(1)
        return int(FOLLOWED)
