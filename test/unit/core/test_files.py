"""A file that hadb writes: whole or as before, private from the first byte, on the disk before anybody is told."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from hadb_core import files


def test_a_file_is_replaced_with_its_mode_whatever_the_umask(tmp_path: Path) -> None:
    place = tmp_path / "a/b/my.cnf"
    before = os.umask(0o077)
    try:
        files.replace(place, "old")
        files.replace(place, "new ü", mode=0o640, owner=(os.getuid(), os.getgid()))
    finally:
        os.umask(before)
    assert (files.read(place), place.stat().st_mode & 0o7777) == ("new ü", 0o640)
    assert [one.stat().st_mode & 0o7777 for one in (tmp_path / "a", tmp_path / "a/b")] == [0o755, 0o755]
    assert [one.name for one in place.parent.iterdir()] == ["my.cnf"]


def test_bytes_are_written_as_they_are(tmp_path: Path) -> None:
    files.replace(tmp_path / "authkey", b"\x00\xff", mode=0o400)
    assert (tmp_path / "authkey").read_bytes() == b"\x00\xff"


def test_a_write_that_fails_leaves_the_old_file_and_no_draft(tmp_path: Path) -> None:
    place = tmp_path / "lvmlocal.conf"
    place.write_text("old")
    with pytest.raises(UnicodeError):
        files.replace(place, "\udc80")
    assert (place.read_text(), list(tmp_path.iterdir())) == ("old", [place])


def test_the_file_is_on_the_disk_before_its_name_and_the_name_before_the_end(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    order: list[str] = []
    fsync, replace = os.fsync, Path.replace

    def synced(handle: int) -> None:
        # What the file has to be by then: whole, and with its final mode.
        what = Path(f"/proc/self/fd/{handle}").readlink()
        state = "folder" if what.is_dir() else f"{what.read_text()} {what.stat().st_mode & 0o777:o}"
        order.append(state)
        fsync(handle)

    def renamed(self: Path, target: Path) -> Path:
        order.append("renamed")
        return replace(self, target)

    monkeypatch.setattr(os, "fsync", synced)
    monkeypatch.setattr(Path, "replace", renamed)
    files.replace(tmp_path / "conf", "text", mode=0o600)
    assert order == ["text 600", "renamed", "folder"]


def test_what_cannot_be_read_is_not_absent(tmp_path: Path) -> None:
    assert files.read(tmp_path / "nothing") is None
    with pytest.raises(IsADirectoryError):
        files.read(tmp_path)


def test_an_old_file_with_letters_that_are_not_utf_8_is_read(tmp_path: Path) -> None:
    old = tmp_path / "fstab"
    old.write_bytes("# für die Bürodaten\r\n/dev/sdb1 /data ext4\n".encode("latin-1"))
    assert files.read(old) == "# für die Bürodaten\n/dev/sdb1 /data ext4\n"
