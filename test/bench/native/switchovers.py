"""Many switchovers under the real cloud and beside quiet sessions. In every tenth, writes stall."""

from __future__ import annotations

import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from scenario.client import pulse
from scenario.cloud import events, plane, users
from scenario.cloud.settings import KOLLA
from scenario.lab import Lab

from bench.native import sessions
from hadb_core.port.instance import gate_file

_SECONDS = 120
_STALL = """set -e; timeout {seconds} sh -c 'until [ -e {gate} ]; do sleep 0.01; done'
fsfreeze --freeze {mount}; sleep 3; fsfreeze --unfreeze {mount}"""


def under_the_cloud(lab: Lab, directory: Path, times: int, tell: Callable[[str], None]) -> None:
    """Keep the figures as the cloud's tests do. Raises AssertionError for a failed request or a stuck server."""
    stall = _STALL.format(seconds=_SECONDS, gate=gate_file(lab.vip["address"]), mount=lab.mount)
    pauses = []
    with (
        plane.running(lab, directory, tell, KOLLA),
        users.working(lab) as load,
        sessions.working(lab) as rounds,
        ThreadPoolExecutor() as beside,
    ):
        active = events.ready(lab)
        with pulse.taken(lab) as beats:
            for number in range(1, times + 1):
                stalled = (
                    beside.submit(lab.ask, active, stall, timeout=2 * _SECONDS) if number % 10 == 2 else None
                )
                began, active = time.monotonic(), lab.peer(active)
                done = lab.runner("switchover")
                assert done.get("result") == f"{active} has the database", done
                if stalled:
                    stalled.result()
                pauses.append(beats.pause(began))
                tell(
                    f"switchover {number}{', stalled' if stalled else ''}: {pauses[-1]:.1f} s {done.get('warning', '')}"
                )
                assert not load.failed, load.failed
        load.wait_boot()
    tell(f"rounds after BEGIN, with GET_LOCK and with LOCK TABLES: {rounds}")
    left = events.left_over(lab)
    counts = {"boots": len(load.boots), "requests": len(load.answers), "failed": len(load.failed)}
    events.keep(
        lab,
        events.SWITCHOVER,
        f"a cloud with {KOLLA} pools, and sessions with BEGIN and locks; writes stall in every tenth",
        pauses,
        **counts,
        stuck=left.get("servers", 0),
        where="containers",
    )
    assert (load.failed, left) == ([], {})
