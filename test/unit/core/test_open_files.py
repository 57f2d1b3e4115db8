"""What a process with many threads keeps open, asked of the real kernel."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from hadb_core.effects import open_files

# Twenty threads share the descriptors. One more has a table of its own, with another file under the same number.
_THREADS = """
import ctypes, os, sys, threading
shared, made = os.open(sys.argv[1], os.O_CREAT), threading.Event()
def apart():
    assert ctypes.CDLL(None).unshare(0x400) == 0
    os.close(shared)
    assert os.open(sys.argv[2], os.O_CREAT) == shared
    made.set()
    threading.Event().wait()
for target in [threading.Event().wait] * 20 + [apart]:
    threading.Thread(target=target, daemon=True).start()
print(made.wait(60), flush=True)
sys.stdin.read()
"""


@pytest.fixture
def pid(tmp_path: Path) -> Iterator[int]:
    argv = [sys.executable, "-c", _THREADS, str(tmp_path / "shared"), str(tmp_path / "own")]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout and process.stdout.readline() == b"True\n"
        yield process.pid


def opened(pid: int, folder: Path) -> list[str]:
    files = (Path(one.link).readlink() for one in open_files.references(pid) if "/fd/" in one.link)
    return [file.name for file in files if file.parent == folder]


def test_each_table_of_descriptors_is_reported_once(pid: int, tmp_path: Path) -> None:
    assert opened(pid, tmp_path) == ["shared", "own"]


def test_without_kcmp_tables_are_told_apart_by_their_numbers(
    pid: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(open_files, "_SYS_KCMP", None)
    assert opened(pid, tmp_path) == ["shared"]
