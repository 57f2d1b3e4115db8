"""The two sizes of the bench in containers: their clients, and what counts as a warm server."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from scenario.lab import Lab
from scenario.wait import until

from bench.native.report import LARGE
from bench.peer import data, figures
from bench.peer.cases import BOUND, FOLLOWED
from bench.peer.clients import HOT_ROWS, Login
from bench.peer.crowd import Crowd, Size

_LOAD_STATUS = "mysql --execute \"SHOW STATUS LIKE 'Innodb_buffer_pool_load_status'\""
_READ = "mysql --execute 'SELECT COUNT(k) FROM bench.sbtest1 WHERE id {}'"


class Load(NamedTuple):
    """``prefix`` begins the name of each case at this size; ``warm`` is the seconds of steady work before an event."""

    prefix: str
    size: Size
    warm: float


SMALL = Load("", Size(clients=20, rows=100_000, pace=(0.03, 0.1)), 1)
POOL = {"hadb:database:settings": {"innodb_buffer_pool_size": "8G"}}
PRODUCTION = Load(f"{LARGE} ", SMALL.size._replace(rows=37_000_000, changes=10, pooled=50), figures.BEFORE)
"""Its rows fill that pool."""


class Clients(Crowd):
    """The clients of one side. Raises AssertionError where they are not served, or have lost a commit."""

    def __init__(self, lab: Lab, login: Login, load: Load, log: Path) -> None:
        super().__init__(lab, login, load.size, log)
        self._load = load

    @contextmanager
    def counted(self) -> Iterator[Clients]:
        """Let them work, and look for their commits afterwards."""
        with self.working():
            assert self.served(0, BOUND), "the clients do not get their first answers"
            yield self
        assert not (lost := self.lost()), f"{lost} commits were lost"

    def wait_warm(self, writer: str) -> float:
        """Return the moment at which a node's server has worked steadily, at production size with a full pool."""
        if self._load is PRODUCTION:
            self._fill_pool(writer)
        assert self.served(time.monotonic(), BOUND), "the clients are not served"
        time.sleep(self._load.warm)
        return time.monotonic()

    def recovery(self, steady_until: float, paused_at: float) -> int:
        """Return the whole seconds from a pause's beginning until 90 % of the throughput is back; at most a minute."""
        before = figures.commits(self.attempts(), steady_until, steady_until)
        while (now := time.monotonic()) < paused_at + FOLLOWED:
            after = figures.commits(self.attempts(), paused_at, now)[figures.BEFORE :]
            if (seconds := figures.back([*before, *after])) is not None:
                return seconds
            time.sleep(1)
        return int(FOLLOWED)

    def _fill_pool(self, writer: str) -> None:
        def is_loaded() -> bool:
            return "Loading" not in self._lab.ask(writer, _LOAD_STATUS).stdout

        until(is_loaded, data.FILL_SECONDS, "the pool is not loaded", 2)
        # As after hours of this load: all rows are there, and the hot ones were used last, and more than once.
        hot = int(HOT_ROWS * self._load.size.rows)
        for rows in (f"> {hot}", f"<= {hot}", f"<= {hot}"):
            self._lab.ask(writer, _READ.format(rows), timeout=data.FILL_SECONDS)
