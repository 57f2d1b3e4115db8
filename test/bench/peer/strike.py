"""One run: a fault under load, until the side is whole again and the commits are counted."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from scenario.client.api_users import Users
from scenario.lab import Lab
from scenario.stage import heal
from scenario.wait import TooLateError, until

from bench.acts import hurry
from bench.idle import wait_quiet
from bench.peer import figures
from bench.peer.cases import BOUND, COLD, FOLLOWED, FROZEN, KILLED, SWITCHOVER, Fault
from bench.peer.crowd import Crowd, Size
from bench.peer.galera import Galera
from bench.peer.ours import Ours

_FIRST_SECONDS = 120.0
# Seconds of load that fill the buffer pool.
_WARM = 10
# Seconds after a power cut that the plot shows at least.
_SHOWN = 30
# Seconds after which a request counts as one without an answer.
_GIVEN_UP = 60.0


def play(lab: Lab, side: Ours | Galera, fault: Fault, size: Size, log: Path) -> dict[str, Any]:
    """Return ``{outage, failed_connects, commits, lost}``; an outage without end is None.

    Raises LabError or AssertionError when the run cannot be made, or the side does not become whole again.
    """
    active = side.whole()
    with loaded(side, fault, active, Crowd(lab, side.login, size, log)) as crowd:
        began = time.monotonic()
        act(lab, side, fault, active)
        ended = crowd.served(time.monotonic(), BOUND)
        if ended and fault.followed:
            _follow(crowd, began)
        attempts, end = crowd.attempts(), time.monotonic()
    mend(lab, side)
    return {
        "outage": figures.outage(attempts, began) if ended else None,
        "failed_connects": figures.failed_connects(attempts),
        "commits": figures.commits(attempts, began, end),
        "lost": crowd.lost(),
    }


@contextmanager
def loaded(side: Ours | Galera, fault: Fault, active: str, crowd: Crowd) -> Iterator[Crowd]:
    """Let the clients work; enter when the server is warm."""
    wait_quiet()
    with crowd.working():
        assert crowd.served(0.0, _FIRST_SECONDS), "the clients do not get their first answers"
        time.sleep(_WARM)
        if isinstance(side, Ours) and fault.followed:
            side.hot_pages(active, saved=fault is not COLD)
        time.sleep(figures.BEFORE)
        yield crowd


def failed_requests(lab: Lab, side: Ours | Galera, fault: Fault, users: Users) -> int:
    """Return how many requests of Nova's users a fault has failed. They are the only load. Raises as :func:`play`."""
    active = side.whole()
    users.wait_served()
    time.sleep(_WARM)
    began = time.monotonic()
    act(lab, side, fault, active)
    hanging = 0
    try:
        users.wait_served(_GIVEN_UP)
    except TooLateError:
        # Such a user waits for good, so it has one failed request, and the next fault needs a new API.
        hanging = users.unanswered(_WARM)
    failed = hanging + sum(bool(one["error"]) for one in users.requests(began))
    mend(lab, side)
    if hanging:
        users.restart()
    return failed


def mend(lab: Lab, side: Ours | Galera) -> None:
    """Bring a lost node back."""
    heal(lab)
    hurry(lab)
    side.whole()


def act(lab: Lab, side: Ours | Galera, fault: Fault, active: str) -> None:
    """Bring a fault about."""
    if fault is SWITCHOVER:
        side.switch_over()
    elif fault is KILLED:
        lab.ask(active, "kill -9 $(pidof mariadbd mysqld)")
    elif fault is FROZEN:
        lab.verb("freeze", active)
    else:
        lab.verb("power", active, "off")


def _follow(crowd: Crowd, began: float) -> None:
    def is_back() -> bool:
        now = time.monotonic()
        return (
            now > began + _SHOWN and figures.back(figures.commits(crowd.attempts(), began, now)) is not None
        )

    with suppress(TooLateError):
        until(is_back, began + FOLLOWED - time.monotonic(), "", 1.0)
