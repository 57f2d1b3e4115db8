"""What is on a LUN is read from its bytes: what cannot be read is an error, what is not known is still something."""

from __future__ import annotations

import pytest

from hadb_core.effects import lun_content
from hadb_core.errors import Refused, Unreadable
from hadb_core.storage.block_devices import Node


def test_a_device_that_cannot_be_read_is_an_error(tmp_path):
    with pytest.raises(Refused, match=r"gone cannot be read: No such file.*What to do"):
        lun_content._readable(str(tmp_path / "gone"), 0, 4096)
    short = tmp_path / "short"
    short.write_bytes(b"x" * 4096)
    lun_content._readable(str(short), 0, 4096)
    with pytest.raises(Unreadable):
        lun_content._readable(str(short), 2048, 4096)


def test_a_disk_that_ends_too_early_is_an_error_before_a_tool_calls_it_blank(tmp_path, monkeypatch):
    """blkid and wipefs say the same of an unreadable device as of an empty one."""
    disk = tmp_path / "disk"
    disk.write_bytes(bytes(4096))
    monkeypatch.setattr(Node, "kernel_path", property(lambda node: str(disk)))
    nothing = {"retcode": 0, "stdout": "", "stderr": ""}
    assert lun_content._signatures(lambda *_, **__: nothing, [Node("sda", "8:0", 4096)]) == {"sda": []}
    with pytest.raises(Unreadable, match=f"{disk}.*it ends before byte 8192"):
        lun_content._signatures(lambda *_, **__: nothing, [Node("sda", "8:0", 8192)])
    assert lun_content.filesystem(lambda *_, **__: nothing | {"retcode": 2}, str(disk), 0, 4096) is None
    with pytest.raises(Unreadable, match=f"{disk}.*it ends before byte 8192"):
        lun_content.filesystem(lambda *_, **__: nothing, str(disk), 4096, 4096)


@pytest.mark.parametrize(
    ("at", "begin", "found"),
    [
        (None, 0, []),
        (2**20 + 1024, 0, [2**20]),
        (20 * 2**20, 0, [20 * 2**20]),
        (600, 2**20, []),
        (2**21, 2**20, [2**21]),
    ],
)
def test_data_without_a_signature_is_found(tmp_path, monkeypatch, at, begin, found):
    """What is left where a partition table was erased, or a volume without a filesystem."""
    disk, size = tmp_path / "disk", 160 * 2**20
    with disk.open("wb") as stream:
        stream.truncate(size)
        if at is not None:
            # As much as a small table of a filesystem; on the rest of the disk data comes in larger pieces.
            stream.seek(at)
            stream.write(b"x" * (2**21 if at > 2**22 else 16))
    monkeypatch.setattr(Node, "kernel_path", property(lambda node: str(disk)))
    node = Node("sda", "8:0", size)
    told = lun_content._data(node, begin)
    assert [one["type"] for one in told] == ["data"] * len(found)
    assert all(abs(one["offset"] - where) < 2**21 for one, where in zip(told, found, strict=True))


def test_a_lun_that_cannot_be_read_is_named(tmp_path, monkeypatch):
    """A directory opens and cannot be read, as a disk without a path."""
    monkeypatch.setattr(Node, "kernel_path", property(lambda node: str(tmp_path)))
    with pytest.raises(Refused, match=r"cannot be read: Is a directory. What to do: `multipath -ll`"):
        lun_content._data(Node("sda", "8:0", 2**25), 0)
