"""What runs beside the lab takes only what it leaves, and ends with who started it."""

from __future__ import annotations

import os
import subprocess
import sys
import time
from pathlib import Path

import pytest

BESIDE = Path(__file__).resolve().parents[2] / "beside"
_GROUP = Path("/proc/self/autogroup")


@pytest.fixture(autouse=True)
def _elsewhere(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Leave the checkout's lock to `make test`."""
    monkeypatch.chdir(tmp_path)


def test_a_command_is_given_what_nobody_else_wants_and_says_how_it_ended() -> None:
    said = "import os, sys; print(os.sched_getscheduler(0)); sys.exit(3)"
    done = subprocess.run([BESIDE, sys.executable, "-c", said], capture_output=True, text=True, check=False)
    assert (done.returncode, int(done.stdout)) == (3, os.SCHED_IDLE)


@pytest.mark.skipif(not _GROUP.exists(), reason="this kernel has no autogroups")
def test_a_command_has_the_smallest_share_of_its_own_session() -> None:
    shown = subprocess.run([BESIDE, "cat", _GROUP], capture_output=True, text=True, check=True).stdout
    assert shown.endswith(" nice 19\n") and shown != _GROUP.read_text()


def test_a_command_ends_with_all_that_it_started() -> None:
    started = subprocess.Popen([BESIDE, "sh", "-c", "sleep 60 & echo $$ $!; wait"], stdout=subprocess.PIPE, text=True)
    assert started.stdout
    pids = [int(pid) for pid in started.stdout.readline().split()]
    started.terminate()
    assert started.wait(120) != 0
    deadline = time.monotonic() + 120
    while any(_runs(pid) for pid in pids):
        assert time.monotonic() < deadline, pids
        time.sleep(0.05)


def test_the_lock_is_held_for_as_long_as_the_command_runs() -> None:
    taken = ["flock", "--nonblock", "build/beside.lock", "true"]
    assert subprocess.run([BESIDE, *taken], check=False).returncode == 1
    assert subprocess.run(taken, check=False).returncode == 0


def _runs(pid: int) -> bool:
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] not in "ZX"
    except OSError:
        return False
