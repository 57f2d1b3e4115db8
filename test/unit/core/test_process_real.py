"""Real programs: what they are given, what comes back, and what becomes of those that do not end."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import threading
import time
import traceback
from collections.abc import Iterator
from pathlib import Path

import pytest

from hadb_core import process
from hadb_core.errors import CommandFailed, NotStarted
from hadb_core.host import Host
from hadb_core.waiting import polls

run = Host().run


def test_both_outputs_come_back_without_the_space_at_their_end() -> None:
    assert run("sh", "-c", "echo ' out '; echo ' err ' >&2; exit 3", answers=(3,)) == (3, " out", " err")


@pytest.mark.parametrize(
    "text", ["a\r\nb\rc", "a\\nb", "ä\0€", "x" * (1 << 20)], ids=lambda text: repr(text[:6])
)
def test_input_and_output_pass_unchanged(text: str) -> None:
    assert run("cat", stdin=text).out == text


def test_bytes_that_are_no_utf_8_reach_the_program_and_are_replaced_in_its_output() -> None:
    assert run("od", "-An", "-tx1", stdin=os.fsdecode(b"\xff")).out == " ff"
    assert run("printf", r"a\377b").out == "a\ufffdb"


def test_a_program_without_input_does_not_wait_for_any_and_may_leave_its_input_unread() -> None:
    assert run("cat").out == ""
    assert run("true", stdin="x" * (1 << 20)).code == 0


def test_no_shell_reads_the_words_and_a_number_is_one() -> None:
    assert run("sh", "-c", 'echo "$0 $1 $PORT"', "$HOME;*", 7, env={"PORT": 3306}).out == "$HOME;* 7 3306"


def test_a_program_does_not_run_in_the_callers_directory(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    assert run("readlink", "/proc/self/cwd").out == "/"


def test_the_environment_is_the_callers_without_its_language_and_its_line_to_systemd(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    for name in ("LC_ALL", "LANGUAGE", "NOTIFY_SOCKET", "SITES_OWN"):
        monkeypatch.setenv(name, "callers")
    assert (
        run("sh", "-c", 'echo "$LC_ALL $LANGUAGE ${NOTIFY_SOCKET-none} $SITES_OWN"').out == "C C none callers"
    )


def test_what_is_found_is_what_runs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("own/true", "relative/false"):
        (tmp_path / name).parent.mkdir()
        (tmp_path / name).write_text('#!/bin/sh\necho "$0"\n')
        (tmp_path / name).chmod(0o755)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", f"relative::{tmp_path}/own")
    assert process.find("true") == run("true").out == f"{tmp_path}/own/true"
    assert process.find("false") in ("/usr/bin/false", "/bin/false")
    assert run("false", answers=(1,)).out == ""
    assert process.find("not-installed") is None


@pytest.mark.parametrize(
    ("program", "why"),
    [("/nowhere/mysql", "No such file or directory"), ("/etc/passwd", "Permission denied")],
)
def test_a_program_that_cannot_be_started_is_named_and_its_secrets_are_not(program: str, why: str) -> None:
    secret = "s3cret"
    with pytest.raises(NotStarted) as error:
        run(program, "--batch", stdin=secret, env={"TOKEN": secret})
    assert str(error.value) == f"cannot start `{program} --batch`: {why}"
    assert secret not in "".join(traceback.format_exception(error.value))
    assert error.value.__context__ is None


@pytest.fixture
def started(monkeypatch: pytest.MonkeyPatch) -> Iterator[list[subprocess.Popen[bytes]]]:
    """Give the programs that were started, and end them after the test."""
    programs, start = [], process.start

    def noting(*argv: object, **how: object) -> subprocess.Popen[bytes]:
        programs.append(start(*argv, **how))
        return programs[-1]

    monkeypatch.setattr(process, "start", noting)
    yield programs
    for program in programs:
        program.send_signal(signal.SIGKILL)
        program.wait()


@pytest.fixture
def unkillable(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let programs outlive their timeout, as those do that are stuck in the kernel."""
    monkeypatch.setattr(subprocess.Popen, "kill", lambda _: None)
    monkeypatch.setattr(process, "_DYING", 0.01)


def test_a_program_that_does_not_end_is_killed_and_has_not_answered(
    started: list[subprocess.Popen[bytes]],
) -> None:
    assert run("sh", "-c", "exit 124", answers=(124,)).code == 124
    with pytest.raises(CommandFailed) as error:
        run("sleep", "60", timeout=0.1, answers=(0, 1, 124))
    assert (error.value.code, error.value.err) == (124, "it did not end within 0.1 s")
    assert started[-1].returncode == -signal.SIGKILL


@pytest.mark.usefixtures("unkillable")
def test_a_job_returns_although_its_program_cannot_be_killed(started: list[subprocess.Popen[bytes]]) -> None:
    with pytest.raises(CommandFailed) as error:
        run("sleep", "60", stdin="x" * (1 << 20), timeout=0.1)
    assert error.value.code == 124
    assert started[0].poll() is None


@pytest.mark.usefixtures("unkillable")
def test_a_service_waits_for_it_and_so_starts_no_second_one(started: list[subprocess.Popen[bytes]]) -> None:
    assert process.directly(["sleep", "0.5"], timeout=0.01)["retcode"] == 124
    assert started[0].returncode == 0


def test_what_a_detached_child_prints_is_waited_for() -> None:
    # A planned move gets its outcome in this way.
    assert run("setsid", "--fork", "sh", "-c", "sleep 0.1; echo late").out == "late"


def test_a_daemon_that_keeps_the_outputs_costs_the_timeout_and_lives_on(tmp_path: Path) -> None:
    began = time.monotonic()
    with pytest.raises(CommandFailed, match="did not end within"):
        run("sh", "-c", f"sleep 60 & echo $! >{tmp_path}/pid", timeout=1)
    os.kill(int((tmp_path / "pid").read_text()), signal.SIGKILL)
    assert time.monotonic() - began < 30


def test_a_program_is_a_child_in_the_callers_group() -> None:
    # `saltutil.kill_job` and a minion that stops signal a job's descendants; Ctrl-C signals the group.
    parent, group = run("cut", "-d", " ", "-f", "4,5", "/proc/self/stat").out.split()
    assert (int(parent), int(group)) == (os.getpid(), os.getpgrp())


def test_an_interrupted_caller_lets_the_program_clean_up(
    started: list[subprocess.Popen[bytes]], tmp_path: Path
) -> None:
    def interrupt() -> None:
        any((tmp_path / "ready").exists() for _ in polls(within=30, pause=0.05))
        signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)

    before = signal.signal(signal.SIGUSR1, lambda *_: sys.exit())
    threading.Thread(target=interrupt).start()
    try:
        with pytest.raises(SystemExit):
            # It reads its input first, so the caller is waiting by then.
            run("sh", "-c", f"trap 'exit 7' TERM; cat; : >{tmp_path}/ready; while :; do sleep 0.05; done")
    finally:
        signal.signal(signal.SIGUSR1, before)
    assert started[0].wait(30) == 7
