"""The check for what keeps the volume group open, on a made-up /proc and /sys."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from hadb_core import mounts
from hadb_core.checks import holders
from hadb_core.effects import block

MOUNTS = """22 1 98:0 / / rw - ext4 /dev/root rw
40 22 252:2 / /dbmnt rw - ext4 /dev/mapper/db--vg-db--vol rw
41 40 0:50 / /dbmnt/other rw - tmpfs none rw
"""
HEALTHY = {
    "mountinfo": MOUNTS,
    "swaps": "Filename\tType\tSize\tUsed\tPriority\n/dev/dm-9  partition\t1\t0\t-2\n",
    **{
        "block/dm-2/dm/name": "db--vg-db--vol\n",
        "block/dm-2/dm/uuid": "LVM-1\n",
        "block/dm-2/dev": "252:2\n",
    },
    **{
        "block/dm-9/dm/name": "db--vg--2-swap\n",
        "block/dm-9/dm/uuid": "LVM-2\n",
        "block/dm-9/dev": "252:9\n",
    },
}
LOOP = "block/loop0/loop/backing_file"
Check = Callable[[dict[str, str]], list[str]]


@pytest.fixture
def remedies(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Check:
    """Return what runs the check on a healthy node with these files added."""
    monkeypatch.setattr(mounts, "FILE", str(tmp_path / "mountinfo"))
    monkeypatch.setattr(block, "BLOCK", tmp_path / "block")
    for name in ("SWAPS", "EXPORTS", "TARGETS"):
        monkeypatch.setattr(holders, name, tmp_path / name.lower())

    def check(files: dict[str, str]) -> list[str]:
        for name, text in (HEALTHY | files).items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(text)
        node: Any = SimpleNamespace(volume="db-vg/db-vol")
        return [one.remedy for one in holders.held(node)]

    return check


@pytest.mark.parametrize(
    ("files", "command"),
    [
        ({LOOP: "/dbmnt/image (deleted)\n"}, "losetup --detach /dev/loop0"),
        ({LOOP: "/dev/dm-2\n"}, "losetup --detach /dev/loop0"),
        ({"swaps": "Filename\n/dbmnt/a\\040b  file\t1\t0\t-2\n"}, "swapoff '/dbmnt/a b'"),
        (
            {"exports": "# Version 1.1\n/\t*(ro,v4root)\n/dbmnt\t10.0.0.0/8(rw)\n"},
            "exportfs -u 10.0.0.0/8:/dbmnt",
        ),
        ({"block/dm-2/holders/dm-5": "", "block/dm-5/dm/name": "secret\n"}, "dmsetup remove secret"),
        ({"block/dm-2/holders/md0": ""}, "mdadm --stop /dev/md0"),
        ({"targets/iblock_0/a/udev_path": "/dev/db-vg/db-vol\n"}, "targetcli /backstores/block delete a"),
        ({"mountinfo": MOUNTS + "42 22 0:51 / /o rw - overlay o rw,lowerdir=/usr:/dbmnt/l\n"}, "umount /o"),
    ],
)
def test_a_holder_is_reported_with_its_command(remedies: Check, files: dict[str, str], command: str) -> None:
    assert remedies(files) == [f"release it with `{command}`"]


@pytest.mark.parametrize(
    "files",
    [
        {},
        {LOOP: "/dbmnt2/image\n"},
        {LOOP: "/dbmnt/other/image\n"},
        {"block/dm-9/holders/md0": ""},
        {
            "block/dm-2/holders/dm-3": "",
            "block/dm-3/dm/name": "db--vg-snap\n",
            "block/dm-3/dm/uuid": "LVM-3\n",
        },
    ],
    ids=["nothing", "similar path", "submount", "other group", "snapshot"],
)
def test_what_does_not_hold_the_group_is_not_reported(remedies: Check, files: dict[str, str]) -> None:
    assert remedies(files) == []
