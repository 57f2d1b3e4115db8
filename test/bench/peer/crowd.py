"""Runs the clients as a process of their own inside the lab's network, and follows their log."""

from __future__ import annotations

import json
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from scenario.lab import Lab
from scenario.wait import TooLateError, until

from bench.peer import clients, figures, sysbench
from bench.peer.clients import Attempt, Login
from hadblab.run import run

_READ_SECONDS = 120.0


class Size(NamedTuple):
    """How many clients work on how many rows.

    pace
        The seconds that each computes before its commit, and rests after it.
    changes
        The rows that a transaction updates.
    pooled
        The connections that each keeps open, if more than it needs.
    """

    clients: int = 32
    rows: int = sysbench.ROWS
    pace: tuple[float, float] = (0, 0)
    changes: int = 1
    pooled: int = 0


TEN_TIMES = Size(10 * Size().clients, 10 * Size().rows)


class Crowd:
    """The clients of one run, with a table of their own for the numbered rows."""

    def __init__(self, lab: Lab, login: Login, size: Size, log: Path) -> None:
        self._lab, self._size, self._log = lab, size, log
        self._given = json.dumps({"login": login, "table": f"run_{time.time_ns()}", **size._asdict()})
        self._attempts: list[Attempt] = []
        self._read = 0

    @contextmanager
    def working(self) -> Iterator[None]:
        """Let them work."""
        self._log.write_bytes(b"")
        with self._log.with_suffix(".log").open("w", encoding="utf-8") as errors:
            command = self._command("work", str(self._log))
            process = subprocess.Popen(command, stdin=subprocess.PIPE, stderr=errors, text=True)
        try:
            assert process.stdin
            process.stdin.write(self._given)
            process.stdin.close()
            yield
        finally:
            process.kill()
            process.wait()

    def attempts(self) -> list[Attempt]:
        """Return their transactions so far; only what is new is read, as the nodes need the processors."""
        with self._log.open("rb") as log:
            log.seek(self._read)
            lines = [line for line in log.read().splitlines(keepends=True) if line.endswith(b"\n")]
        self._read += sum(map(len, lines))
        self._attempts += [Attempt(*json.loads(line)) for line in lines]
        return self._attempts

    def served(self, since: float, seconds: float) -> bool:
        """Return whether each client commits a transaction begun after a moment, within so many seconds."""
        try:
            return until(
                lambda: figures.served(self.attempts(), since) == self._size.clients, seconds, "", 0.25
            )
        except TooLateError:
            return False

    def lost(self) -> int:
        """Return how many of their commits the database does not have. Raises LabError when it cannot be asked."""
        done = run(self._command("read"), input=self._given, timeout=_READ_SECONDS)
        return figures.lost(self.attempts(), json.loads(done.stdout))

    def _command(self, *words: str) -> list[str]:
        return self._lab.python(Path(clients.__file__), *words)
