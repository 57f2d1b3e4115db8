"""Runs the pooled clients as a process of their own behind the lab's router, and reads their log."""

from __future__ import annotations

import json
import subprocess
import sys
import time
from contextlib import suppress
from typing import Any

from hadb_core import files
from hadblab import router
from scenario.client import client_log, pooled
from scenario.client.writer import Writer
from scenario.verdict import invariants
from scenario.wait import TooLateError, until

# Seconds that a connection must be old to be in the list on the volume.
_KNOWN = 2.0
_FIRST_SECONDS = 60.0
# An attempt to connect ends after 10 s, and TCP asks again after twice the time it has waited, 120 s at most.
_BACK_SECONDS = 130.0


class Pool:
    """Pooled clients beside a writer."""

    def __init__(self, writer: Writer) -> None:
        self._writer, self._log = writer, writer.log.with_name("pooled.jsonl")
        self._process: subprocess.Popen[str] | None = None

    def start(self) -> None:
        """Start them, and do not wait."""
        program = self._writer.lab.run.inside_of(
            router.CLIENTS, sys.executable, pooled.__file__, str(self._log)
        )
        self._process = subprocess.Popen(program, stdin=subprocess.PIPE, text=True)
        assert self._process.stdin
        self._process.stdin.write(json.dumps(self._writer.settings()))
        self._process.stdin.close()

    def wait_settled(self) -> None:
        """Wait until each has had its connection for some time."""

        def settled() -> bool:
            old = [one for one in self.read() if one["began"] < time.monotonic() - _KNOWN]
            return not invariants.no_client_hangs(old, pooled.WORKERS, 0)

        until(settled, _FIRST_SECONDS, "the pooled clients do not get their first answers", 0.2)

    def hanging(self) -> list[str]:
        """Return the findings about those that are not served, some time after the database is back."""
        since = time.monotonic()
        with suppress(TooLateError):
            until(
                lambda: not invariants.no_client_hangs(self.read(), pooled.WORKERS, since),
                _BACK_SECONDS,
                "",
                0.2,
            )
        return invariants.no_client_hangs(self.read(), pooled.WORKERS, since)

    def read(self) -> list[dict[str, Any]]:
        """Return their attempts so far."""
        return list(client_log.records((files.read(self._log) or "").splitlines(keepends=True)))

    def stop(self) -> None:
        """End them, wherever they are."""
        if self._process:
            self._process.kill()
            self._process.wait()
