"""The two sizes of a directory, and the watch over a disk that fills."""

import os
import shutil
import threading

import pytest

from hadb_core.backup.store import room
from hadb_core.errors import HadbError


def test_a_hole_counts_for_a_copy_and_frees_nothing(tmp_path):
    sparse, dense = tmp_path / "sparse", tmp_path / "below/dense"
    dense.parent.mkdir()
    dense.write_bytes(os.urandom(1 << 16))
    sparse.touch()
    os.truncate(sparse, 1 << 24)
    assert room.length(tmp_path) == (1 << 24) + (1 << 16)
    assert room.length(tmp_path, without={sparse}) == 1 << 16
    assert 1 << 16 <= room.occupied(tmp_path) < 1 << 20
    assert room.length(tmp_path / "gone") == room.occupied(tmp_path / "gone") == 0


def test_a_writer_is_stopped_though_the_first_try_fails_and_the_second_misses_it(tmp_path, monkeypatch):
    monkeypatch.setattr(shutil, "disk_usage", lambda path: (1 << 30, 1 << 30, 0))
    stopped = threading.Event()

    def fail():
        raise HadbError("Unknown thread id")

    tries = [stopped.set, lambda: None, fail]
    with pytest.raises(room.Full), room.watched([room.Disk(tmp_path)], lambda: tries and tries.pop()()):
        stopped.wait(10)
    assert stopped.is_set()
