"""The status line as one node knows it. ``hadb-status`` runs this file, without Salt."""

from __future__ import annotations

import contextlib
import socket
from collections.abc import Mapping
from typing import Any

from hadb_core.checks import obstacles
from hadb_core.effects import cluster
from hadb_core.errors import HadbError
from hadb_core.process import RunAll, directly
from hadb_core.resources import SERVER
from hadb_core.status import forecast, headline, standstill


def line(run_all: RunAll, state: Mapping[str, Any]) -> str:
    """Return the status line, given the result of ``pacemaker.status`` on this node."""
    foreseen, failure_timeout = None, 0
    if state["running"]:
        failure_timeout = obstacles.failure_timeout(cluster.cib(run_all))
        with contextlib.suppress(HadbError):
            foreseen = forecast.takeover(run_all, state)
    why = [*standstill.waits({socket.gethostname(): state}, failure_timeout), *state["holds"]]
    running = state if state["running"] else None
    return headline.line(running, standstill.where(running, SERVER), foreseen, why)


def main() -> None:
    """Print the status line."""
    try:
        print(line(directly, cluster.state(directly, *cluster.last_cib(directly))))
    except HadbError as error:
        print("UNKNOWN:", *str(error).split())


if __name__ == "__main__":
    main()
