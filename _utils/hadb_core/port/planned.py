"""The drain of a planned move. It comes before Pacemaker is told, so it can let clients go on, try again, and give up.

It is a process of its own and not the job's child: ``saltutil.kill_job`` kills those too, and the filters on the
server's sockets would stay. For the same reason it leaves the minion's cgroup, which a restart of the minion kills.
"""

from __future__ import annotations

import contextlib
import json
import os
import select
import subprocess
import sys
import time
from typing import NamedTuple

import hadb_core
from hadb_core.effects import db_drain, journal, own_scope
from hadb_core.errors import CommandFailed, HadbError, Refused
from hadb_core.port import gates, instance, sockets
from hadb_core.port.drain import Drain, exit_at_signals, named
from hadb_core.process import RunAll, directly, run

TRIES = 5
_LONGEST_LOGIN = 6.0  # s, after which ocf:hadb:server takes a server for hung
_HOPELESS = 5  # s; an older transaction is unlikely to end during a try, so clients are not held up for it
# A client repeats its SYN at most a second later than it has waited already. It then needs time for its work.
_REST = 2.0  # s beyond the length of the try before
_FEW_PAGES, _LONGEST_FLUSH = 512, 10  # the latter in s
_TIMEOUT = 300  # s; more than all tries and the command together


class Order(NamedTuple):
    """The command that tells Pacemaker to move, and what the journal is to say of it: see ``journal.note``."""

    command: list[str]
    by: str
    what: str
    is_forced: bool = False


class _Outcome(NamedTuple):
    """The command's exit code, or the sessions because of which it was not run."""

    code: int = 0
    unfinished: str = ""


def give(run_all: RunAll, order: Order) -> None:
    """Give an order without a drain."""
    journal.note(order.by, order.what)
    run(run_all, order.command)


def drain_and_give(run_all: RunAll, order: Order) -> None:
    """Give an order when this node's server has no transaction or lock left.

    Raises Refused where that moment does not come, unless the order is forced.
    """
    if not _can_drain():
        give(run_all, order)
        return
    python = ["env", f"--chdir={hadb_core.__path__[0]}/..", "/usr/bin/python3", "-BES", "-m", __name__]
    done = run(
        run_all, ["setsid", "--fork", *python], stdin=json.dumps([os.getpid(), order]), timeout=_TIMEOUT
    )
    if not done.out and order.is_forced:
        give(run_all, order)
    elif not done.out:
        raise CommandFailed(python, 1, err=done.err)
    elif (outcome := _Outcome(*json.loads(done.out))).unfinished:
        raise Refused(
            f"a transaction or a lock was still open after {TRIES} tries, so nothing was moved: {outcome.unfinished}",
            "wait for it, or `KILL` it on the active node; or `salt-run hadb.switchover force=True` cuts it off",
        )
    elif outcome.code:
        raise CommandFailed(order.command, outcome.code, err=done.err)


def _can_drain() -> bool:
    try:
        return instance.Instance().is_served()
    # In an upgrade the modules arrive before the settings.
    except (OSError, LookupError, ValueError):
        return False


def _try_until_drained(order: Order, caller: int) -> _Outcome:
    """``caller`` is a pidfd of the job."""
    ours, rest = instance.Instance(), 0.0
    unfinished: list[str] = []
    for tries_left in reversed(range(TRIES)):
        _exit_with(caller, within=rest)
        vips, rest = list(filter(sockets.is_local, ours.vips)), _REST
        drain = Drain(ours, vips)
        if not drain.log_in(_LONGEST_LOGIN):
            if unfinished and not order.is_forced:
                continue
            # A server in trouble must still be movable.
            return _Outcome(_started(order).wait())
        if not order.is_forced:
            # What is left takes the stop a moment. A server in trouble must still be movable.
            with contextlib.suppress(HadbError):
                db_drain.flush(directly, ours.socket, _FEW_PAGES, _LONGEST_FLUSH)
        unfinished = drain.older_than(_HOPELESS)
        if unfinished and not order.is_forced:
            continue
        # No gate stops such a client, so only a later moment can do without its transaction.
        if not unfinished and tries_left and drain.has_other_transactions():
            continue
        may_cut_off = order.is_forced and bool(unfinished or not tries_left)
        drain.thin_out()
        began = time.monotonic()
        with drain.paused(is_last_try=not tries_left) as unfinished:
            _exit_with(caller, within=0)
            command = _hand_over(drain, vips, order) if may_cut_off or not unfinished else None
        if command:
            return _Outcome(command.wait())
        rest += time.monotonic() - began
    return _Outcome(unfinished=named(unfinished))


def _exit_with(caller: int, within: float) -> None:
    """Wait for some seconds, and exit if the job has ended."""
    process = select.poll()
    process.register(caller, select.POLLIN)
    if process.poll(within * 1000):
        sys.exit(1)


def _hand_over(drain: Drain, vips: list[str], order: Order) -> subprocess.Popen[bytes]:
    """Give the order, and return its process when the VIPs have left, or will not."""
    drain.close_the_rest()
    drain.reset_waiting()
    gates.declare_drained(vips, os.getpid())
    command = _started(order)
    gates.wait_until_left(vips, is_called_off=command.poll)
    return command


def _started(order: Order) -> subprocess.Popen[bytes]:
    journal.note(order.by, order.what)
    return subprocess.Popen(order.command, stdout=subprocess.DEVNULL)


if __name__ == "__main__":
    exit_at_signals()
    gates.become_keeper()
    job, given = json.load(sys.stdin)
    caller = os.pidfd_open(job)
    own_scope.enter("hadb: the drain of a planned move")
    print(json.dumps(_try_until_drained(Order(*given), caller)))
