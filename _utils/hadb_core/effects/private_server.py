"""A database server beside the cluster's: without network, with its socket in a directory of its own.

It runs under ``timeout``, its guard, so that it ends by itself when whoever started it is killed.
"""

from __future__ import annotations

import contextlib
import os
import signal
from collections.abc import Callable, Sequence

from hadb_core import files
from hadb_core.database import db_server
from hadb_core.effects import db_client, own_scope, processes
from hadb_core.errors import Unreadable
from hadb_core.process import RunAll, run
from hadb_core.waiting import polls

_POLL = 0.1  # s


class PrivateServer:
    """The server of one directory."""

    def __init__(self, directory: str) -> None:
        self.socket, self.log = f"{directory}/mysqld.sock", f"{directory}/error.log"
        self._pid_file, self._guard_file = f"{directory}/mysqld.pid", f"{directory}/guard.pid"
        self._outlives_its_job = directory == db_server.OF_SIDE_COPY

    def start(self, run_all: RunAll, limit: Sequence[str], server: Sequence[str]) -> None:
        """Start it in the background. ``limit`` has the arguments of ``timeout``, ``server`` its command."""
        background = ["--start", "--background", "--make-pidfile", f"--pidfile={self._guard_file}"]
        own = [f"--socket={self.socket}", f"--pid-file={self._pid_file}", f"--log-error={self.log}"]
        guarded = ["--exec", "/usr/bin/timeout", "--", *limit, *server, "--skip-networking", *own]
        scope = own_scope.prefix("hadb: the server of hadb.copy") if self._outlives_its_job else []
        run(run_all, [*scope, "start-stop-daemon", *background, *guarded])

    def wait(self, run_all: RunAll, seconds: float) -> None:
        """Wait until it answers. Raises Unreadable when it has ended, or takes longer."""

        def answers() -> bool:
            if db_client.ping(run_all, self.socket):
                return True
            if not processes.name(processes.pid_in(self._guard_file)):
                said = files.end(self.log, 1500) or "it wrote no log"
                raise Unreadable("the temporary database server", f"it ended at once: {said}")
            return False

        _until(answers, seconds, "start")

    def pids(self) -> list[int]:
        """Return the server and its guard, whichever run; also those that a killed run has left."""
        named = processes.naming(self.socket)
        return [pid for pid in named if processes.name(pid) in (*db_server.NAMES, "timeout")]

    def stop(self, seconds: float) -> None:
        """Shut it down cleanly. Raises Unreadable when that takes longer."""
        pids = self.pids()
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGTERM)
        _until(lambda: not any(map(processes.name, pids)), seconds, "stop")

    def kill(self) -> None:
        """End it at once. One that is still starting would ignore a TERM."""
        for pid in self.pids():
            with contextlib.suppress(ProcessLookupError):
                os.killpg(os.getpgid(pid), signal.SIGKILL)


def _until(is_done: Callable[[], bool], seconds: float, verb: str) -> None:
    if not any(is_done() for _ in polls(seconds, _POLL)):
        raise Unreadable("the database server", f"the temporary server did not {verb} within {seconds:.0f} s")
