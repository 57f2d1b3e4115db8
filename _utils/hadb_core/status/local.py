"""The status line as one node knows it. ``hadb-status`` runs this file, without Salt."""

from __future__ import annotations

import contextlib
import socket
import sys
import time
from collections.abc import Mapping
from typing import Any

from hadb_core.checks import obstacles
from hadb_core.effects import cluster, daemon, places, service_settings
from hadb_core.errors import HadbError
from hadb_core.process import RunAll, directly
from hadb_core.resources import SERVER
from hadb_core.status import forecast, headline, nagios, standstill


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


def for_nagios(status: str) -> str:
    """Return a status line with this node's performance data."""
    now, used = time.time(), None
    # Neither damaged settings nor a filesystem that has shut itself down may cost the line.
    with contextlib.suppress(OSError, ValueError):
        if (point := service_settings.read().get("mount_point")) and places.mounted(point):
            used = places.space([point])[0]["space"]
    return nagios.output(status, daemon.latest(now), used, now)


def main() -> None:
    """Print the status line; with the argument ``nagios``, also performance data."""
    try:
        status = line(directly, cluster.state(directly, *cluster.last_cib(directly)))
    except HadbError as error:
        status = " ".join(["UNKNOWN:", *str(error).split()])
    print(for_nagios(status) if sys.argv[1:] == ["nagios"] else status)


if __name__ == "__main__":
    main()
