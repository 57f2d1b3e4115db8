"""One run at a time, whatever becomes of the one that has the turn."""

from __future__ import annotations

import fcntl
import os
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from fake_master import FakeMaster
from inline_snapshot import snapshot

from hadb_core import waiting
from hadb_core.effects import turn
from hadb_core.errors import Refused
from support import own_clock

CORE = Path(turn.__file__).parents[2]
HOLD = """
import pathlib, sys, time
sys.path.insert(0, sys.argv[2])
from hadb_core import waiting
from hadb_core.effects import turn
turn.take(pathlib.Path(sys.argv[1]), 0)
print("mine", flush=True)
time.sleep(60)
"""


@pytest.fixture
def holder(tmp_path):
    """Another process that has the turn."""
    process = subprocess.Popen(
        [sys.executable, "-c", HOLD, tmp_path / "lock", CORE], stdout=subprocess.PIPE, text=True
    )
    assert process.stdout and process.stdout.readline() == "mine\n"
    yield process
    process.kill()
    process.wait()


def test_a_turn_that_nobody_has_is_taken_at_once_and_again_by_the_same_process(tmp_path):
    assert turn.take(tmp_path / "lock", 0) == ""
    assert turn.take(tmp_path / "lock", 0) == ""


def test_threads_exclude_each_other_until_a_run_ends_also_by_an_error(tmp_path):
    with ThreadPoolExecutor(1) as other:
        with pytest.raises(ZeroDivisionError), turn.scope():
            turn.take(tmp_path / "lock", 0)
            with turn.scope():
                turn.take(tmp_path / "lock", 0)
            assert isinstance(other.submit(turn.take, tmp_path / "lock", 0).exception(), Refused)
            raise ZeroDivisionError
        assert other.submit(turn.take, tmp_path / "lock", 0).result() == ""


def test_who_has_the_turn_is_named(tmp_path, holder):
    with pytest.raises(Refused, match=f"process {holder.pid} since") as refused:
        turn.take(tmp_path / "lock", 0)
    assert refused.value.remedy == snapshot(
        "watch it with `salt-run hadb.watch`, or end that process, then run this again"
    )


def test_a_lock_of_another_user_is_told_with_its_owner(tmp_path, monkeypatch):
    def denied(*_: object) -> int:
        raise PermissionError(13, "Permission denied")

    (tmp_path / "lock").touch()
    monkeypatch.setattr(turn.os, "open", denied)
    lock, user = tmp_path / "lock", tmp_path.owner()
    with pytest.raises(Refused) as caught:
        turn.take(lock, 0)
    assert str(caught.value) == (
        f"the lock {lock} cannot be opened by {user}: {lock} belongs to {user}. "
        f"What to do: `chown {user} {lock}`, then run this again"
    )


@pytest.mark.parametrize(
    ("told", "named"),
    [(b"", "a process that has not identified itself yet"), (b"\xff" + b"x" * 300, "\ufffd" + "x" * 199)],
)
def test_a_holder_that_says_nothing_or_nonsense_is_told_as_far_as_it_goes(tmp_path, told, named):
    (tmp_path / "lock").write_bytes(told)
    with (tmp_path / "lock").open() as other:
        fcntl.flock(other, fcntl.LOCK_EX)
        with pytest.raises(Refused) as refused:
            turn.take(tmp_path / "lock", 0)
    assert refused.value.reason == f"another run of hadb is under way: {named}"


def test_the_lock_s_file_is_root_s_own_and_says_since_when(tmp_path):
    (tmp_path / "lock").touch(0o600)
    for lock in (tmp_path / "lock", tmp_path / "new"):
        turn.take(lock, 0)
        process, since = lock.read_text().split(" since ")
        assert process == f"process {os.getpid()}"
        assert abs(time.mktime(time.strptime(since, "%Y-%m-%d %H:%M:%S\n")) - time.time()) < 60
        assert lock.stat().st_mode & 0o777 == 0o600


def test_half_a_second_passes_between_two_looks_the_last_of_which_is_at_the_end(
    tmp_path, holder, monkeypatch
):
    naps = []
    own_clock(monkeypatch, waiting, monotonic=lambda: 100 + sum(naps))
    monkeypatch.setattr(
        waiting.time,
        "sleep",
        lambda nap: naps.append(nap) if not naps else (naps.append(nap), holder.kill(), holder.wait()),
    )
    turn.take(tmp_path / "lock", 1)
    assert naps == [0.5, 0.5]


def test_a_turn_ends_with_its_process_even_when_that_is_killed(tmp_path, holder):
    holder.kill()
    turn.take(tmp_path / "lock", 20, poll=0.01)
    assert str(holder.pid) not in (tmp_path / "lock").read_text()


def test_a_turn_is_waited_for(tmp_path, holder, monkeypatch):
    own_clock(monkeypatch, waiting, sleep=lambda _: holder.kill())
    assert turn.take(tmp_path / "lock", 20).startswith(f"process {holder.pid} since")


def test_the_state_tells_whom_it_waited_for_and_fails_when_that_never_ends(tmp_path, holder, monkeypatch):
    master = FakeMaster()
    master.settings = {"nodes": {"db2": {}, "db1": {"minion_id": "db1.example.org"}}}
    states = master.states("_states/hadb.py", opts={"cachedir": str(tmp_path)})
    (tmp_path / "lock").rename(tmp_path / "hadb-db1.example.org-db2.lock")
    monkeypatch.setattr(states, "_TURN", 0)
    failed = states.turn_taken("x")
    assert failed["result"] is False and str(holder.pid) in failed["comment"]
    monkeypatch.setattr(states, "_TURN", 20)
    own_clock(monkeypatch, waiting, sleep=lambda _: holder.kill())
    assert states.turn_taken("x")["comment"].startswith(f"Waited for process {holder.pid}")
