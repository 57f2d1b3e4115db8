"""Sets Nova up as its install guide says, runs its API's users as a process of their own, and reads their log."""

from __future__ import annotations

import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from hadb_core import files
from hadblab.run import run
from scenario.client import api_user, client_log
from scenario.lab import Lab
from scenario.verdict.invariants import no_client_hangs
from scenario.wait import until

# The Makefile puts it beside the tests' own Python.
NOVA = Path(sys.prefix).with_name("venv-nova") / "bin"
_SET_UP = ("api_db sync", "cell_v2 map_cell0", "cell_v2 create_cell --name=cell1", "db sync")
# create_cell's exit code where the cell is there already.
_EXISTS = 2
_SET_UP_SECONDS, _BACK_SECONDS = 600.0, 130.0


class Users:
    """The users of one Nova, whose database is at ``host``."""

    def __init__(self, lab: Lab, folder: Path, host: str) -> None:
        self._lab, self._folder = lab, folder
        self._process: subprocess.Popen[bytes] | None = None
        url = f"mysql+pymysql://nova:{lab.pillar['database']['accounts']['nova']['password']}@{host}"
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "nova.conf").write_text(
            f"[DEFAULT]\ntransport_url = fake:/\nlog_file = {folder}/nova.log\n"
            f"[api_database]\nconnection = {url}/nova_api\n[database]\nconnection = {url}/nova\n"
        )

    def make_schema(self) -> None:
        """Make Nova's tables and cells where they are missing."""
        for words in _SET_UP:
            argv = [f"{NOVA}/nova-manage", f"--config-file={self._folder}/nova.conf", *words.split()]
            done = run(self._lab.inside(argv), check=False, timeout=_SET_UP_SECONDS)
            assert done.returncode in (0, _EXISTS if "create_cell" in words else 0), done.stdout + done.stderr

    @contextmanager
    def working(self) -> Iterator[None]:
        """Let them work; this begins when each has been served."""
        try:
            self.restart()
            yield
        finally:
            self._end()

    def restart(self) -> None:
        """Start the API anew, and wait until each user has been served."""
        self._end()
        (self._folder / api_user.LOG).unlink(missing_ok=True)
        self._process = subprocess.Popen(
            self._lab.inside([f"{NOVA}/python", "-P", api_user.__file__, str(self._folder)])
        )
        self.wait_served()

    def _end(self) -> None:
        if self._process:
            self._process.kill()
            self._process.wait()

    def wait_served(self, seconds: float = _BACK_SECONDS) -> None:
        """Wait until each user has had a good answer to a request that begins from now on."""
        since = time.monotonic()

        def hanging() -> list[str]:
            assert self._process and self._process.poll() is None, "Nova's API has ended"
            return no_client_hangs(
                [one for one in self.requests(since) if one["began"] > since], api_user.USERS, since
            )

        until(lambda: not hanging(), seconds, lambda: str(hanging()), 0.5)

    def unanswered(self, seconds: float) -> int:
        """Return how many users have had no answer at all for so long."""
        return api_user.USERS - len({one["worker"] for one in self.requests(time.monotonic() - seconds)})

    def requests(self, since: float) -> list[dict[str, Any]]:
        """Return the requests that have ended after a moment of the host's monotonic clock."""
        lines = (files.read(self._folder / api_user.LOG) or "").splitlines(keepends=True)
        return [one for one in client_log.records(lines) if one["ended"] > since]

    def failed(self, since: float) -> list[dict[str, Any]]:
        """Wait until all are served, and return the requests that have failed after a moment."""
        self.wait_served()
        return [one for one in self.requests(since) if one["error"]]
