"""The one way in which hadb finds and runs a program, under Salt and in its services.

An argv list, never a shell, the C locale, secrets only by stdin, and a table of exit codes that are answers.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextvars import ContextVar
from typing import IO, Any, NamedTuple

from hadb_core.errors import CommandFailed, NotStarted, Unreadable

# `run_all(argv, stdin=, env=, timeout=)` returns `retcode`, `stdout` and `stderr`, and `timed_out` if it gave up.
# It raises OSError where the program cannot be started. A service has `directly`, a Salt job `bounded`, a test a fake.
RunAll = Callable[..., Mapping[str, Any]]

LOCALE = {"LC_ALL": "C", "LANG": "C"}
_SYSTEM_FOLDERS = ("/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin")
_TIMED_OUT = 124  # as timeout(1) has it
# Every exit code but that of a timeout, which tells nothing.
ANY_ANSWER = frozenset(range(256)) - {_TIMED_OUT}
_WITH_CALLER = ("setpriv", "--pdeathsig", "KILL")
_DYING = 5  # s that a Salt job waits for a program that it has killed

# The programs that are asked only once for the same thing, and what they said; a thread of its own has its own.
_KNOWN: ContextVar[tuple[Collection[str], dict[Any, Any]]] = ContextVar("known", default=((), {}))


class Result(NamedTuple):
    """What a command answered: exit code, standard output, standard error."""

    code: int
    out: str
    err: str


def run(
    run_all: RunAll,
    argv: Sequence[str],
    *,
    stdin: str | None = None,
    answers: Collection[int] = (0,),
    env: Mapping[str, str] | None = None,
    timeout: float | None = 120,
    hide: Collection[str] = (),
) -> Result:
    """Run one command and return what it answered.

    run_all
        What carries it out: :func:`directly`, or a host's.
    argv
        The command as a list. Never put a secret into it.
    stdin
        Text for its standard input; the place for secrets.
    answers
        Exit codes that are an answer (``crm_diff``: 0 equal, 1 different). Any other raises.
    env
        Environment variables on top of the C locale.
    timeout
        Seconds until the command is killed; ``None`` waits for ever.
    hide
        Secrets that the command was given and might repeat; an error shows ``(hidden)`` in their place.

    Raises :class:`~hadb_core.errors.CommandFailed` for any other exit code and for a command that did not end in time
    (code 124), and its kind :class:`~hadb_core.errors.NotStarted` when the program cannot be started.
    """
    programs, known = _KNOWN.get()
    question = (*argv, stdin)
    done, why = (argv[0] in programs and known.get(question)) or _attempt(
        run_all, list(argv), stdin=stdin, env={**LOCALE, **(env or {})}, timeout=timeout
    )
    if argv[0] in programs:
        known[question] = done, why
    if done is None:
        raise NotStarted(argv, without(why, hide))
    result = Result(int(done["retcode"]), str(done.get("stdout", "")), str(done.get("stderr", "")))
    # 124 may be an answer, as of `crm_resource --wait`. A program that had to be killed has given none.
    if done.get("timed_out") or result.code not in answers:
        raise CommandFailed(argv, result.code, without(result.out, hide), without(result.err, hide))
    return result


def _attempt(run_all: RunAll, argv: list[str], **how: Any) -> tuple[Mapping[str, Any] | None, str]:
    """Return what ``run_all`` returned, or None and why the program could not be started.

    The exception is not kept as a context: a log may print its frames, which hold the environment and the input.
    """
    try:
        return run_all(argv, **how), ""
    except OSError as error:
        return None, error.strerror or "the system does not say why"


def find(program: str, system_only: bool = False) -> str | None:
    """Return the path of a program, None where it is not installed. ``system_only`` ignores the caller's ``PATH``."""
    return shutil.which(program, path=os.pathsep.join(_SYSTEM_FOLDERS) if system_only else _search_path())


def _search_path() -> str:
    """Return ``PATH`` with the system's folders, which that of a minion or a cron job may lack."""
    own = os.environ.get("PATH", "").split(os.pathsep)
    # A relative folder would be another one for the program, which runs in /.
    return os.pathsep.join(dict.fromkeys(filter(os.path.isabs, (*own, *_SYSTEM_FOLDERS))))


@contextlib.contextmanager
def asking_once(*programs: str) -> Iterator[None]:
    """Reuse these programs' answers to the same question, until this ends. For code that changes nothing."""
    outer, known = _KNOWN.get()
    token = _KNOWN.set(((*outer, *programs), known if outer else {}))
    try:
        yield
    finally:
        _KNOWN.reset(token)


def start(
    argv: Sequence[str],
    *,
    env: Mapping[str, str] | None = None,
    stdin: int | IO[Any] = subprocess.PIPE,
    stdout: int | IO[Any] = subprocess.PIPE,
    stderr: int | IO[Any] = subprocess.PIPE,
    bufsize: int = -1,
    ends_with_caller: bool = False,
) -> subprocess.Popen[bytes]:
    """Start a program as :func:`run` does, for a caller that streams to or from it. Raises OSError if it cannot.

    It stays in the caller's process group, so that Ctrl-C reaches it. With ``ends_with_caller`` the kernel kills it
    when the caller ends.
    """
    # Python's gettext obeys LANGUAGE even in the C locale.
    variables = {**os.environ, "PATH": _search_path(), **LOCALE, "LANGUAGE": "C", **(env or {})}
    # With it a database server would report to systemd in the name of the minion or of our service.
    variables.pop("NOTIFY_SOCKET", None)
    return subprocess.Popen(
        # YAML makes a number of a name that has only digits, in the pillar and on Salt's command line.
        [str(word) for word in (*(_WITH_CALLER if ends_with_caller else ()), *argv)],
        env={name: str(value) for name, value in variables.items()},
        # `salt-call` may be typed on the database's volume. A program that stays there would keep it mounted.
        cwd="/",
        stdin=stdin,
        stdout=stdout,
        stderr=stderr,
        bufsize=bufsize,
    )


def directly(
    argv: Sequence[str],
    *,
    stdin: str | None = None,
    env: Mapping[str, str] | None = None,
    timeout: float | None = None,
    abandon_after: float | None = None,
) -> dict[str, Any]:
    """Carry out a command for :func:`run`. It has ended when it has exited and its children have closed its outputs.

    abandon_after
        Seconds to wait for a program that was killed at its timeout. One that is stuck in the kernel, on a dead SAN,
        outlives that signal. A service waits for ever, or it would add another such process at each interval.
    """
    # Bytes, because text mode would turn each carriage return into a line break.
    given = (stdin or "").encode(errors="surrogateescape")
    program = start(argv, env=env)
    try:
        out, err = program.communicate(given, timeout or None)
    except subprocess.TimeoutExpired:
        program.kill()
        with contextlib.suppress(subprocess.TimeoutExpired):
            program.wait(abandon_after)
        return {
            "retcode": _TIMED_OUT,
            "stdout": "",
            "stderr": f"it did not end within {timeout} s",
            "timed_out": True,
        }
    except BaseException:
        # The caller was told to stop. Not KILL: LVM and dpkg must get the chance to leave things in order.
        program.terminate()
        raise
    finally:
        # Not by `with`, which would wait for the program.
        for pipe in filter(None, (program.stdin, program.stdout, program.stderr)):
            pipe.close()
    return {"retcode": program.returncode, "stdout": _text(out), "stderr": _text(err)}


def bounded(argv: Sequence[str], **how: Any) -> dict[str, Any]:
    """Do as :func:`directly`, but return even if the program cannot be killed: somebody waits for a Salt job."""
    return directly(argv, abandon_after=_DYING, **how)


def _text(output: bytes) -> str:
    return output.decode(errors="replace").rstrip()


@contextlib.contextmanager
def feeding(argv: Sequence[str]) -> Iterator[IO[bytes]]:
    """Give the standard input of a command, for more than fits into memory.

    Raises :class:`~hadb_core.errors.CommandFailed` when it fails.
    """
    with tempfile.TemporaryFile() as said:
        process = start(argv, stdout=subprocess.DEVNULL, stderr=said)
        assert process.stdin
        has_left_early = False
        try:
            yield process.stdin
            process.stdin.flush()
        except BrokenPipeError:
            has_left_early = True
        except BaseException:
            # At the end of its input it would carry out half a statement.
            process.kill()
            raise
        finally:
            with contextlib.suppress(BrokenPipeError):
                process.stdin.close()
            process.wait()
        if process.returncode or has_left_early:
            said.seek(max(0, said.tell() - 2000))
            why = said.read().decode(errors="replace") or "it has not read all of its input"
            raise CommandFailed(argv, process.returncode, err=why)


def without(text: str, secrets: Collection[str]) -> str:
    """Return a text with ``(hidden)`` in the place of each secret."""
    # The longest first: one secret may be part of another.
    for secret in sorted(filter(None, secrets), key=len, reverse=True):
        text = text.replace(secret, "(hidden)")
    return text


# How programs tell their version, in the first line that they print.
_VERSION_OF = {"lvm": ("lvm", "version"), "ipmitool": ("ipmitool", "-V"), "dumpe2fs": ("dumpe2fs", "-V")} | {
    name: (name, "--version") for name in ("wipefs", "partx", "blkid", "udevadm")
}


@contextlib.contextmanager
def naming_version(run_all: RunAll) -> Iterator[None]:
    """Let an :class:`~hadb_core.errors.Unreadable` that passes name the version of the program, where it can be asked.

    run_all
        As for :func:`run`.
    """
    try:
        yield
    except Unreadable as error:
        argv = _VERSION_OF.get(error.tool.partition(" ")[0])
        if argv is None or error.tool.endswith(")"):  # nothing to ask, or asked already
            raise
        try:
            said = run(run_all, argv)
        except CommandFailed:
            raise error from None
        raise error.of((said.out.strip() or said.err.strip()).partition("\n")[0]) from error
