"""The one way in which hadb's execution modules run a command.

The caller hands in Salt's ``cmd.run_all``, so this file needs no Salt: an argv list, never
a shell, the C locale, secrets only by stdin, and a table of exit codes that are answers.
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

RunAll = Callable[..., Mapping[str, Any]]

LOCALE = {"LC_ALL": "C", "LANG": "C"}
_SYSTEM_FOLDERS = ("/sbin", "/bin", "/usr/sbin", "/usr/bin", "/usr/local/sbin", "/usr/local/bin")
# Every exit code but that of a timeout, which tells nothing.
ANY_ANSWER = frozenset(range(256)) - {124}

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
        ``__salt__["cmd.run_all"]`` of the calling module.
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
    done, why = (argv[0] in programs and known.get(question)) or _salt(
        run_all,
        list(argv),
        stdin=stdin,
        # Salt would make a line break of each backslash that an `n` follows.
        stdin_raw_newlines=True,
        env={**LOCALE, **(env or {})},
        timeout=timeout,
        python_shell=False,
        ignore_retcode=True,
        output_loglevel="quiet",
    )
    if argv[0] in programs:
        known[question] = done, why
    if done is None:
        raise NotStarted(argv, without(why, hide))
    result = Result(int(done["retcode"]), str(done.get("stdout", "")), str(done.get("stderr", "")))
    if timeout and result.code == 1 and result.out.endswith(f" : Timed out after {timeout} seconds"):
        # Salt's own words and code, which must not pass for the command's answer 1.
        raise CommandFailed(argv, 124, err=f"it did not end within {timeout} s")
    if result.code not in answers:
        raise CommandFailed(argv, result.code, without(result.out, hide), without(result.err, hide))
    return result


def find(program: str) -> str | None:
    """Return the path of a program, None where it is not installed."""
    return shutil.which(program, path=_search_path())


def _search_path() -> str:
    """Return ``PATH`` with the system's folders, which that of a minion or a cron job may lack."""
    own = os.environ.get("PATH", "").split(os.pathsep)
    return os.pathsep.join(dict.fromkeys(filter(None, (*own, *_SYSTEM_FOLDERS))))


@contextlib.contextmanager
def asking_once(*programs: str) -> Iterator[None]:
    """Take what these programs have said for their answer to the same question, until this ends. For code that changes nothing."""
    outer, known = _KNOWN.get()
    token = _KNOWN.set(((*outer, *programs), known if outer else {}))
    try:
        yield
    finally:
        _KNOWN.reset(token)


def directly(argv: list[str], **how: Any) -> dict[str, Any]:
    """Do what Salt's ``cmd.run_all`` does for :func:`run`, in a service that runs without Salt."""
    try:
        done = subprocess.run(
            argv,
            input=how["stdin"] or "",
            env={**os.environ, "PATH": _search_path(), **how["env"]},
            timeout=how["timeout"],
            capture_output=True,
            encoding="utf-8",
            errors="replace",
        )
    except subprocess.TimeoutExpired:
        return {"retcode": 124, "stderr": f"it did not end within {how['timeout']} s"}
    return {"retcode": done.returncode, "stdout": done.stdout.rstrip(), "stderr": done.stderr.rstrip()}


@contextlib.contextmanager
def feeding(argv: Sequence[str]) -> Iterator[IO[bytes]]:
    """Give the standard input of a command, for more than fits into memory: Salt has pipes only through a shell.

    Raises :class:`~hadb_core.errors.CommandFailed` when it fails.
    """
    with tempfile.TemporaryFile() as said:
        process = subprocess.Popen(
            argv,
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=said,
            env={**os.environ, **LOCALE},
        )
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


def _salt(run_all: RunAll, argv: list[str], **how: Any) -> tuple[Mapping[str, Any] | None, str]:
    """Return what Salt's function returned, or None and why the program could not be started.

    The text of Salt's CommandExecutionError is never used: on Salt 3006 it holds the environment and the standard
    input. Nor is the exception kept as a context, which a log would print.
    """
    try:
        return run_all(argv, **how), ""
    except Exception as error:
        if type(error).__name__ != "CommandExecutionError" and not isinstance(error, OSError):
            raise
        cause = error if isinstance(error, OSError) else error.__context__
        return None, (isinstance(cause, OSError) and cause.strerror) or "Salt does not say why"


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
