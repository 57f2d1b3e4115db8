"""One run at a time on a cluster, from whichever master. ``hadb_core/orch/lease.py`` has the rules.

The nodes' leases exclude other masters. The master's file lock orders its own runs without a job, and proves that an
earlier one has ended, so that nobody waits for its lease. Both belong to the thread that has taken them.
"""

import contextlib
import contextvars
import os
import socket
import threading
import time
from collections.abc import Callable, Collection, Iterator, Mapping
from pathlib import Path
from typing import Any, TypeVar

import hadb_jobs
from hadb_core import files, waiting
from hadb_core.effects import turn as file_lock
from hadb_core.errors import HadbError, Refused
from hadb_core.ops import leases
from hadb_core.orch import lease, remote

_Result = TypeVar("_Result")
Answers = Mapping[str, lease.Answer]

# Seconds between two renewals. Whoever reboots one node after the other renews in between.
_RENEWAL = 25
# Seconds that a lease must still last when a job is sent, for the job's way to its node.
_MARGIN = 30
# Seconds in which the loser of a tie steps back, and between two questions whether a node is free.
_TIE, _POLL = 45, 3


class Lost(Refused):
    """Another run has had the turn since this one began."""


class Turn:
    """A run's hold on a cluster. The file lock is taken; the nodes are asked with the run's first question."""

    def __init__(
        self, jobs: hadb_jobs.Jobs, nodes: Mapping[str, str], claim: lease.Claim, within: float
    ) -> None:
        self.nodes, self.who = nodes, claim["who"]
        self._jobs, self._claim, self._within = jobs, claim, within
        # By the monotonic clock: when the run has won, and when its last claim and the last granted one were sent.
        self._won = self._asked = self._confirmed = 0.0
        self._answers: Answers = {}
        self._usurper = ""
        self._ended = threading.Event()
        self._renewer: threading.Thread | None = None

    def with_question(self, ask: Callable[[lease.Claim | None], tuple[_Result, Answers]]) -> _Result:
        """Return what ``ask`` finds. While a node lacks the lease, it carries the claim and brings the nodes' answers.

        Where another run had to be waited for, it is asked again. Raises Refused when that takes too long.
        """
        if self._claim["has_begun"] or self._is_on_all():
            return ask(None)[0]
        first = time.monotonic()
        while True:
            sent = self._asked = time.monotonic()
            found, answers = ask(self._claim)
            if self._won or not lease.refusing(answers):
                break
            self._wait_until_free(answers, first)
        self._note(answers, sent)
        # Blank nodes have no lease to give. They are asked again after their sync.
        if self._confirmed and not self._won:
            self._start_renewing()
        return found

    def before_change(self) -> None:
        """Raise Refused unless a job may change the cluster now; :class:`Lost` if none ever may again."""
        untold = ""
        if not self._won:
            untold = self.with_question(lambda _claim: self._send(self._jobs, self.nodes))
        elif not self._usurper and not self._is_fresh():
            untold = self.renew()
        if not self._claim["has_begun"]:
            self._await_latecomers()
        if self._usurper:
            raise Lost(
                f"this run has lost its turn to {self._usurper}, and changes nothing more",
                "when that run has ended, `salt-run hadb.status` says what is left to do",
            )
        if not self._is_fresh() and not self._claim["is_urgent"]:
            raise Refused(f"no node confirms that it is this run's turn, so it does not go on: {untold}")
        self._claim = {**self._claim, "has_begun": True}

    def renew(self, jobs: hadb_jobs.Jobs | None = None) -> str:
        """Renew the lease, and take it on a node that has booted. Return why nodes have not answered."""
        sent = self._asked = time.monotonic()
        untold, answers = self._send(jobs or self._jobs, self.nodes)
        self._note(answers, sent)
        return untold

    def end(self) -> None:
        """Give the leases back, without waiting for the nodes. One that does not hear it lets its lease run out."""
        self._ended.set()
        if self._renewer:
            self._renewer.join()
        if self._asked:
            with contextlib.suppress(HadbError):
                given = {"claim": self._claim, "give_back": True}
                self._jobs.post(self.nodes.values(), leases.turn.salt_name, given)

    def _is_on_all(self) -> bool:
        return all(self._answers.get(node, {}).get("is_granted") for node in self.nodes)

    def _is_fresh(self) -> bool:
        return bool(self._won) and time.monotonic() - self._confirmed < lease.SECONDS - _MARGIN

    def _send(self, jobs: hadb_jobs.Jobs, nodes: Mapping[str, str], **more: bool) -> tuple[str, Answers]:
        # Until the run has won, a slow node may be the one that refuses.
        quick = bool(self._won)
        answered = jobs.send(nodes, leases.turn.salt_name, kwarg={"claim": self._claim, **more}, quick=quick)
        broken = {
            node: {**answer, "remedy": ""} for node, answer in answered.found.items() if "error" in answer
        }
        return remote.describe_failures({**answered.failed, **broken}), answered.found

    def _wait_until_free(self, answers: Answers, since: float) -> None:
        """Return when the first node that refuses does so no longer. Raises Refused when the time is up."""
        node = lease.refusing(answers)[0]
        answer, is_tie = answers[node], lease.wins_the_tie(answers)
        left = max(self._within, _TIE if is_tie else 0) - (time.monotonic() - since)
        if left > 0:
            granting = {one: self.nodes[one] for one in answers if answers[one].get("is_granted")}
            if granting and not is_tie:
                self._send(self._jobs, granting, give_back=True)
            for _ in waiting.polls(left, _POLL):
                now = self._send(self._jobs, {node: self.nodes[node]})[1]
                if not lease.refusing(now):
                    return
                answer = now[node]
        raise lease.refusal(self.nodes[node], answer, self._within)

    def _await_latecomers(self) -> None:
        """Raise Refused where a node that was silent at first refuses, and its run does not step back."""
        for waited in waiting.polls(_TIE, _POLL):
            if waited >= _POLL:
                self.renew()
            answers = self._answers
            refused = lease.refusing(answers)
            if self._usurper or not refused:
                return
            if not lease.wins_the_tie(answers):
                break
        raise lease.refusal(self.nodes[refused[0]], answers[refused[0]])

    def _start_renewing(self) -> None:
        self._won = time.monotonic()
        # Salt's loader keeps a module's options in the context.
        work = (self._keep_renewing, threading.current_thread())
        self._renewer = threading.Thread(target=contextvars.copy_context().run, args=work, daemon=True)
        self._renewer.start()

    def _note(self, answers: Answers, sent: float) -> None:
        self._answers = answers
        if self._won and not self._usurper:
            self._usurper = lease.usurper(answers, time.monotonic() - self._won)
        if any(answer.get("is_granted") for answer in answers.values()):
            self._confirmed = max(self._confirmed, sent)

    def _keep_renewing(self, run: threading.Thread) -> None:
        jobs = self._jobs.until(self._ended)
        while not self._ended.wait(1) and run.is_alive() and not self._usurper:
            if time.monotonic() - self._asked >= _RENEWAL:
                # The master may be restarting.
                with contextlib.suppress(HadbError):
                    self.renew(jobs)


class _OfThread(threading.local):
    def __init__(self) -> None:
        self.turns: dict[Path, Turn] = {}
        self.command = ""


_held = _OfThread()


def take(
    opts: Mapping[str, Any], jobs: hadb_jobs.Jobs, nodes: Mapping[str, str], within: float, is_urgent: bool
) -> str:
    """Do what ``Master.take_turn`` describes."""
    path = file_lock.path(opts["cachedir"], nodes.values())
    if path in _held.turns:
        return ""
    waited_for = file_lock.take(path, within)
    master, lock = opts.get("master_id") or socket.gethostname(), path.stat()
    since = time.strftime("%Y-%m-%d %H:%M:%S %Z")
    claim: lease.Claim = {
        "who": f"{_held.command or 'hadb.orch'} on the master {master} (process {os.getpid()} since {since})",
        # Not by names alone, which a cloned master shares.
        "lock": f"{master} {files.stripped('/proc/sys/kernel/random/boot_id')} {lock.st_dev} {lock.st_ino}",
        "number": time.monotonic(),
        "has_begun": False,
        "is_urgent": is_urgent,
    }
    _held.turns[path] = Turn(jobs, nodes, claim, within)
    return waited_for


def of(minions: Collection[str]) -> Turn | None:
    """Return this thread's turn on the cluster that has one of these minions, if it has taken one."""
    return next((one for one in reversed(_held.turns.values()) if {*minions} & {*one.nodes.values()}), None)


def give_back(opts: Mapping[str, Any], minions: Collection[str]) -> None:
    """End this thread's turn on a cluster, if it has it."""
    _end(file_lock.path(opts["cachedir"], minions))


@contextlib.contextmanager
def scope(command: str) -> Iterator[None]:
    """Give back at the end of a command the turns that were taken in it. Others are told the outermost command."""
    before, outer = set(_held.turns), _held.command
    _held.command = outer or command
    try:
        yield
    finally:
        _held.command = outer
        for path in _held.turns.keys() - before:
            _end(path)


def _end(path: Path) -> None:
    try:
        ending = _held.turns.pop(path, None)
        if ending:
            ending.end()
    finally:
        file_lock.give_back(path)
