"""Ctrl-C and SIGTERM for the runner that ``salt-run`` has started: it sends no further job, and says what goes on.

Salt's own handler raises SystemExit wherever the process is, also between sending a job and learning its id. This one
only notes the signal. The runner stops at its next :func:`check`, where it knows what it has sent. It ends no job.
"""

import contextlib
import os
import signal
import threading
from collections.abc import Iterator
from typing import Any

from hadb_core.orch import interruption

_SIGNALS = (signal.SIGINT, signal.SIGTERM)
# A shell's exit code for a signal is its number and this.
_SIGNALLED = 128


class Interrupted(BaseException):
    """Ends a runner with a result. It is no Exception, which Salt's states would catch."""

    def __init__(self, result: dict[str, Any], code: int) -> None:
        super().__init__(result["error"])
        self.result, self.code = result, code


class _Run:
    def __init__(self, verb: str) -> None:
        self.verb, self.process = verb, os.getpid()
        self.changes: list[interruption.Job] = []
        self.remaining, self.signal = "", 0

    def end(self) -> Interrupted:
        result = interruption.report(self.verb, self.changes, self.remaining)
        return Interrupted(result, _SIGNALLED + self.signal)

    def note(self, number: int, _frame: object) -> None:
        if not self.signal:
            self.signal = number
            _write("\nStopping ...\n")
            return
        # The runner may hang where it cannot check, such as in rendering the pillar.
        end = self.end()
        _write("".join(f"\n{key}:\n    {value}" for key, value in end.result.items()) + "\n")
        os._exit(end.code)


_run: _Run | None = None


@contextlib.contextmanager
def noted(verb: str) -> Iterator[None]:
    """Note the signals during a block, for :func:`check`. Only the main thread can; in another this does nothing."""
    global _run
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    run = _run = _Run(verb)
    # A shell's background job ignores SIGINT.
    heeded = [number for number in _SIGNALS if signal.getsignal(number) is not signal.SIG_IGN]
    before = {number: signal.signal(number, run.note) for number in heeded}
    try:
        yield
    finally:
        _run = None
        # At a second Ctrl-C, Salt's handler would exit with 0 before the result is printed.
        if not run.signal:
            for number, handler in before.items():
                signal.signal(number, handler)


def check() -> None:
    """Raise :class:`Interrupted` if a signal has come."""
    # A fork, such as the run of `hadb.deploy`, is to go on. So is the thread that renews the turn.
    is_main = threading.current_thread() is threading.main_thread()
    if _run and _run.signal and _run.process == os.getpid() and is_main:
        raise _run.end()


def about_to_send(job: interruption.Job) -> interruption.Job:
    """Record a job and return it, for its sender to keep up to date. Raises :class:`Interrupted` after a signal."""
    check()
    if _run and job.is_change:
        _run.changes.append(job)
    return job


def leaves(remaining: str) -> None:
    """Say what an interruption from now on leaves undone, with the command that does it."""
    if _run:
        _run.remaining = remaining


def because(error: str) -> Interrupted:
    """Return what ends a runner for another reason than a signal, past all code that waits or tries again."""
    return Interrupted({"error": error, **({"then": _run.remaining} if _run and _run.remaining else {})}, 1)


def _write(text: str) -> None:
    # Not by sys.stderr: the signal may have come in the middle of a write to it.
    with contextlib.suppress(OSError):
        os.write(2, text.encode())
