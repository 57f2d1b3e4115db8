"""Whether the storage would let a node run the database: nothing on a healthy one, and every reason by name."""

from __future__ import annotations

from copy import deepcopy
from typing import Any

import pytest
from inline_snapshot import snapshot
from storage_shapes import garbled

from hadb_core.checks import table
from hadb_core.errors import Unreadable
from hadb_core.storage import storage_ready

WWID = "360014051000000000000000000000000"
HEALTHY: dict[str, Any] = {
    "luns": {WWID: {"paths": {"sda": "running", "sdb": "running"}, "multipath": WWID}},
    "volume": {"exists": True, "missing": 0, "system_id": "db1", "hidden": ""},
    "mount_point": {"foreign": "", "link": "", "entries": []},
    "space": [{"path": "/", "space": 40, "inodes": 3}, {"path": "/dbmnt", "space": 84, "inodes": 0}],
    "errors": 0,
    "type": "",
}


def told(**changed: Any) -> list[tuple[str, str, bool]]:
    facts = deepcopy(HEALTHY) | changed
    found = [
        *storage_ready.paths(WWID, facts["luns"].get(WWID), multipath=True),
        *storage_ready.group("db-vg", ("db1", "db2"), facts["volume"]),
        *storage_ready.mount_point("/dbmnt", facts["mount_point"]),
        *storage_ready.filesystem("/dbmnt", "ext4", facts),
        *(one for place in facts["space"] for one in storage_ready.crowded(place, "/dbmnt")),
    ]
    return [(one.found, one.remedy, table.severity(one.code) == "warning") for one in found]


def paths(**states: str) -> dict[str, Any]:
    return {WWID: {"paths": states, "multipath": WWID}}


def test_nothing_is_said_of_a_healthy_node() -> None:
    assert told() == []


def test_luns_and_paths_are_told() -> None:
    assert told(luns={}) == snapshot(
        [
            (
                "LUN 360014051000000000000000000000000 is not seen",
                "check the cables, the zoning or the iSCSI login of this node",
                False,
            )
        ]
    )
    assert told(luns=paths(sda="running", sdb="faulty")) == snapshot(
        [
            (
                "LUN 360014051000000000000000000000000 has 1 of 2 paths: sdb is dead",
                "`multipath -ll` shows them; check the cable, the switch and the port of the array",
                True,
            )
        ]
    )
    assert told(luns=paths(sda="offline", sdb="faulty")) == snapshot(
        [
            (
                "LUN 360014051000000000000000000000000 has 0 of 2 paths: sda, sdb are dead",
                "`multipath -ll` shows them; check the cable, the switch and the port of the array",
                False,
            )
        ]
    )
    assert told(luns=paths(sda="running")) == snapshot(
        [
            (
                "LUN 360014051000000000000000000000000 has one path only",
                "check the second cable or fabric; `multipath -ll` shows what is there",
                True,
            )
        ]
    )
    assert told(luns={WWID: {"paths": {"sda": "running", "sdb": "running"}, "multipath": None}}) == snapshot(
        [
            (
                "LUN 360014051000000000000000000000000 has no multipath map",
                "`salt NODE state.apply hadb.storage.multipath` makes it",
                True,
            )
        ]
    )


def test_a_volume_group_that_cannot_be_taken_over_is_told() -> None:
    group = HEALTHY["volume"]
    assert told(volume={**group, "exists": False}) == snapshot(
        [
            (
                "volume group db-vg is not seen, although its LUNs are",
                "`vgs --foreign db-vg` says why; `salt NODE state.apply hadb.storage` reads the partitions again",
                False,
            )
        ]
    )
    assert told(volume={**group, "exists": False, "hidden": "a filter hides it"}) == snapshot(
        [("volume group db-vg is not seen, although its LUNs are", "a filter hides it", False)]
    )
    assert told(volume={**group, "missing": 1}) == snapshot(
        [
            (
                "volume group db-vg lacks 1 physical volumes",
                "compare hadb:storage:luns with `pvs --foreign`",
                False,
            )
        ]
    )
    assert told(volume={**group, "system_id": "rescue"}) == snapshot(
        [
            (
                "volume group db-vg belongs to rescue, which is not a node of this cluster",
                "`salt-run hadb.verify` says how to take it back",
                False,
            )
        ]
    )


def test_a_mount_point_and_a_filesystem_in_trouble_are_told() -> None:
    point = HEALTHY["mount_point"]
    assert told(mount_point={**point, "foreign": "8:1"}) == snapshot(
        [("8:1 is mounted at /dbmnt", "`umount /dbmnt`: the database's volume needs that place", False)]
    )
    assert told(mount_point={**point, "link": "/data/db"}) == snapshot(
        [("/dbmnt leads to /data/db by a symbolic link", "make /dbmnt a directory of its own", False)]
    )
    assert told(mount_point={**point, "entries": ["ibdata1"]}) == snapshot(
        [
            (
                "there are files in /dbmnt on the local disk: ibdata1",
                "move them away: the volume hides them once it is mounted",
                True,
            )
        ]
    )
    assert told(errors=3) == snapshot(
        [
            (
                "the filesystem at /dbmnt has recorded 3 errors",
                "check `journalctl -k -g EXT4-fs`; then stop the database and run `e2fsck -f` on the volume",
                True,
            )
        ]
    )


def test_room_is_told_before_it_ends_and_where_it_has_ended() -> None:
    assert told(space=[{"path": "/", "space": 85, "inodes": 97}]) == snapshot(
        [
            (
                "/ is filling up: 85 % of its space is in use",
                "`du -xh / | sort -h | tail` shows what uses the space",
                True,
            ),
            (
                "/ is full: 97 % of its inodes is in use",
                "`du -xh / | sort -h | tail` shows what uses the space",
                False,
            ),
        ]
    )
    assert told(space=[{"path": "/dbmnt", "space": 97, "inodes": 1}]) == snapshot(
        [
            (
                "/dbmnt is full: 97 % of its space is in use",
                "remove old data (*.before-*) from it, or add a LUN and run `salt-run state.orchestrate hadb.orch.grow`",
                False,
            )
        ]
    )


def test_the_percentage_is_that_of_df() -> None:
    assert [storage_ready.used(*one) for one in ((100, 3), (1000, 149), (0, 0), (10, 10))] == [97, 86, 0, 0]


def test_dead_paths_are_read_from_multipathd() -> None:
    said = "sda ready\nsdb faulty\nsdc ghost\nsdd i/o pending\nsde i/o timeout\n"
    assert storage_ready.dead_paths(said) == {"sdb": "faulty", "sde": "i/o timeout"}


def test_what_is_no_report_is_an_error() -> None:
    with pytest.raises(Unreadable):
        storage_ready.parse_group("", "db-vg")
    assert garbled(lambda: storage_ready.parse_group("{}", "db-vg")) == (
        "vgs", "not the JSON that was expected (KeyError('report'))", "{}",
    )  # fmt: skip


def test_a_group_that_is_not_there_belongs_to_nobody() -> None:
    others = '{"report": [{"vg": [{"vg_name": "root", "vg_missing_pv_count": "1", "vg_systemid": "db1"}]}]}'
    assert storage_ready.parse_group(others, "db-vg") == {"exists": False, "missing": 0, "system_id": ""}


def test_a_filesystem_of_another_type_than_the_pillars_is_told() -> None:
    assert told(type="ext4") == []
    assert "write `type: xfs`" in str(told(type="xfs"))
