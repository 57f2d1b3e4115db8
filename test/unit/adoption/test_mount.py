"""An adoption goes on only if the volume that is mounted is the pillar's, and has nothing mounted below it."""

from __future__ import annotations

import pytest

from documents import ROOT
from hadb_core import mounts
from hadb_core.adoption import items, of_server

TABLE = mounts.parse((ROOT / "test/unit/storage/fixtures/mountinfo-mounted.txt").read_text())
DEVICES = ("/dev/db-vg/db-vol", "/dev/mapper/db--vg-db--vol")


def fates(table=TABLE, devices=DEVICES, **filesystem):
    storage = {"filesystem": {"mount_point": "/dbmnt", "type": "ext4", **filesystem}}
    return items.by_fate(of_server.mount(table, storage, devices))


def test_the_pillars_volume_is_kept():
    assert fates() == {
        "refused": [],
        "changed": [],
        "kept": ["mount /dbmnt: /dev/mapper/db--vg-db--vol, ext4"],
    }


@pytest.mark.parametrize(
    ("differs", "found", "key"),
    [
        ({"mount_point": "/srv/db"}, "nothing", "hadb:storage:filesystem:mount_point"),
        ({"devices": ("/dev/other/db",)}, DEVICES[1], "hadb:storage:vg"),
        ({"type": "xfs"}, "ext4", "hadb:storage:filesystem:type"),
    ],
)
def test_a_pillar_that_differs_is_refused_with_what_was_found_and_the_key_to_correct(differs, found, key):
    told = fates(**differs)
    (refusal,) = told["refused"]
    assert f": {found}: " in refusal and f"correct {key}" in refusal
    assert told["kept"] == []


@pytest.mark.parametrize(("point", "is_refused"), [("/dbmnt/binlog", True), ("/dbmnt2", False)])
def test_only_a_mount_below_the_volume_is_refused(point, is_refused):
    second = mounts.Mount("254:3", point, "ext4", "/dev/sdc", ())
    named = [line.partition(":")[0] for line in fates([*TABLE, second])["refused"]]
    assert named == ([f"mount {point}"] if is_refused else [])
