"""``python -m bench.second_site [ROUNDS]``: a promotion beside a switchover, and a standby beside a bare replica.

Two pairs of containers on this machine. The bare replica is the same standby, while both monitors leave it alone.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Callable
from statistics import median

from scenario import long_run, results
from scenario.cloud import events
from scenario.session import down
from scenario.site_pair import Sites
from scenario.stage import home_of

from bench.peer import data, sysbench
from bench.peer.clients import Login
from bench.peer.programs import Programs
from hadb_core.sites import link

_ROUNDS, _THREADS, _WARM, _MEASURED = 6, 4, 3, 15
_SETTLED = 3  # s of writes before and after a command


def pauses(sites: Sites, rounds: int) -> dict[str, list[float]]:
    """Return the longest times without an acknowledged commit, of a writer that offers its rows to both sites."""
    found: dict[str, list[float]] = {"switchover": [], "promotion": []}
    with sites.writing() as taken:
        for _ in range(rounds):
            for kind, some in found.items():
                events.ready(sites.labs[sites.source])
                time.sleep(_SETTLED)
                first = len(taken) - 1
                if kind == "promotion":
                    sites.source = sites.other(sites.source)
                done = sites.runner(sites.source, "promote" if kind == "promotion" else kind)
                assert "error" not in done, done
                time.sleep(_SETTLED)
                times = sorted(acknowledged for _, acknowledged, _, _ in taken[first:])
                some.append(round(max(b - a for a, b in zip(times, times[1:], strict=False)), 2))
            sites.wait_following()
    return found


def throughput(sites: Sites, rounds: int, tell: Callable[[str], None]) -> dict[str, list[float]]:
    """Return sysbench's transactions a second at the source."""
    lab = sites.labs[sites.source]
    programs, login = Programs(lab, "debian13", tell), Login(lab.vip["address"], "bench", "bench")
    sites.sql(
        sites.source, data.ACCOUNTS + data.TABLE + data.grown(0, sysbench.ROWS), timeout=data.FILL_SECONDS
    )
    found: dict[str, list[float]] = {"standby": [], "bare replica": []}

    def move(old: str, new: str) -> None:
        for one in sites.labs.values():
            one.ask(home_of(one), f"mv {old} {new}")

    for number in range(rounds):
        for kind in sorted(found, reverse=bool(number % 2)):
            sites.wait_following()
            if kind == "bare replica":
                move(link.FILE, f"{link.FILE}.aside")
            try:
                found[kind].append(sysbench.throughput(programs, login, _THREADS, _WARM, _MEASURED))
            finally:
                if kind == "bare replica":
                    move(f"{link.FILE}.aside", link.FILE)
    return found


def report(found: dict[str, list[float]]) -> str:
    """Return the medians of two sides with their ranges, and the ratio of the second to the first."""
    first, second = map(median, found.values())
    sides = (f"{kind} {median(some):g} ({min(some):g} to {max(some):g})" for kind, some in found.items())
    return f"{', '.join(sides)}: {second / first:.2f}"


def main(rounds: int = _ROUNDS) -> None:
    """Build both sites, and print the figures."""
    long_run.prepare("native")
    folder = results.BUILD / "second-site"
    sites = Sites(folder)
    try:
        sites.start()
        sites.build()
        print("pause in seconds:", report(pauses(sites, rounds)))
        print("transactions a second:", report(throughput(sites, rounds, long_run.progress())))
    finally:
        down(sites.lab)


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
