"""What hadb does on the nodes, printed as it happens."""

import contextlib
import math
import os
import select
import sys
import threading
import time
import warnings
from collections.abc import Callable, Collection, Iterator, Mapping
from typing import Any

import salt.runner
import salt.utils.event
import salt.utils.platform

import hadb_interrupts
import hadb_jobs
from hadb_core.errors import Refused
from hadb_core.orch import interruption, progress

Event = Mapping[str, Any]

_LAST_EVENT = 10  # s for which a result may still be on its way after its process has ended


def events(opts: Mapping[str, Any]) -> Any:
    """Return the master's event bus, which is to be used as a context."""
    # A job that is started meanwhile is a fork of this process: where it ends, Salt finds this connection open, and says so at length.
    warnings.filterwarnings("ignore", message="Unclosed transport")
    return salt.utils.event.get_master_event(opts, opts["sock_dir"], listen=True)


def follow(bus: Any, is_end: Callable[[Event | None], bool], minions: Collection[str] = ()) -> Any:
    """Print the progress lines of events until one is the end, and return that.

    is_end
        Is asked about each event, and once a second about none.
    minions
        Only of these; nothing: of all.
    """
    started, view = time.monotonic(), progress.View(minions)
    while True:
        event = bus.get_event(wait=1, full=True)
        if is_end(event):
            return event
        for line in view.lines(event["tag"], event["data"]) if event else ():
            sys.stderr.write(f"[{time.monotonic() - started:6.1f} s] {line}\n")
            sys.stderr.flush()


def until_interrupted(opts: Mapping[str, Any], minions: Collection[str]) -> None:
    """Print what happens on these minions."""

    def is_end(_event: Event | None) -> bool:
        hadb_interrupts.check()
        return False

    with events(opts) as bus:
        follow(bus, is_end, minions)


def orchestrate(opts: Mapping[str, Any], sls: str, kwarg: dict[str, Any], minions: Collection[str]) -> Any:
    """Start an orchestration as a process of its own, print what it does on these minions, and return its result."""
    # The process inherits the pipe, which so ends with it. Salt tells no pid.
    lifeline, inherited = os.pipe()
    runner_client = salt.runner.RunnerClient(opts)
    with hadb_jobs.closing(runner_client) as client, events(opts) as bus, os.fdopen(lifeline) as pipe:
        with os.fdopen(inherited, "w"):
            job = hadb_interrupts.about_to_send(
                interruption.Job(sls, list(minions), kwarg, is_on_master=True)
            )
            low = {"arg": [sls], "kwarg": kwarg}
            job.jid = client.asynchronous("state.orchestrate", low, local=True)["jid"]
        end, deadline = f"salt/run/{job.jid}/ret", math.inf

        def is_end(event: Event | None) -> bool:
            nonlocal deadline
            if select.select([pipe], [], [], 0)[0] and not salt.utils.platform.spawning_platform():
                deadline = min(deadline, time.monotonic() + _LAST_EVENT)
            else:
                # Only of a process that lives may it be said that it goes on.
                hadb_interrupts.check()
            return bool(event and event["tag"] == end) or time.monotonic() > deadline

        last = follow(bus, is_end, minions)
    if not last or last["tag"] != end:
        raise Refused(
            "the run has ended without a result: its process was killed, or the Salt master was not running",
            "`systemctl status salt-master`, then run this again",
        )
    return last["data"]["return"]


@contextlib.contextmanager
def shown(opts: Mapping[str, Any], minions: Collection[str]) -> Iterator[None]:
    """Print what happens on these minions while a block runs in this process."""
    ended = threading.Event()
    with events(opts) as bus:
        watcher = threading.Thread(
            target=follow, args=(bus, lambda _event: ended.is_set(), minions), daemon=True
        )
        watcher.start()
        try:
            yield
        finally:
            ended.set()
            watcher.join()
