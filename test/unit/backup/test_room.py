"""The two sizes of a directory."""

import os

from hadb_core.backup.store import room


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
