"""The record of a volume's sizes, from real files."""

from __future__ import annotations

import os
import time
from pathlib import Path

import pytest

from hadb_core.effects import sizes
from hadb_core.monitor import volume_sizes
from hadb_core.monitor.node import Node
from hadb_core.space import DAY, HOUR

BLOCK = 1 << 16


@pytest.fixture
def active(node: Node, monkeypatch: pytest.MonkeyPatch) -> Node:
    node.database["datadir"] = f"{node.mount_point}/mysql"
    monkeypatch.setattr(node, "is_mounted", lambda: True)
    return node


def write(node: Node, name: str, blocks: int) -> Path:
    path = Path(node.mount_point, name)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(os.urandom(blocks * BLOCK))
    return path


def record_of(node: Node) -> Path:
    return Path(node.mount_point, sizes.OF_VOLUME)


def test_files_count_by_kind_and_partitions_as_their_table(active: Node) -> None:
    for name in ("a@002db.ibd", "events#P#p0.ibd", "events#p#p1.ibd", "events.frm"):
        write(active, f"mysql/nova/{name}", 1)
    for name in ("binlog.000002", "db1-slow.log", "db1-slow.log.old", "mysql/general_log.CSV", "undo001"):
        write(active, f"mysql/{name}", 1)
    write(active, "mysql.before-20270101T000000Z/nova/events.ibd", 4)
    os.utime(write(active, "mysql/binlog.000001", 2), (0, 0))
    active.backup["log"] = True
    volume_sizes.note(active, time.time())
    (found,) = sizes.recorded(record_of(active))
    assert found.tables == {"nova.events": 2 * BLOCK, "nova.a-b": BLOCK}
    assert {kind: size / BLOCK for kind, size in found.parts.items() if kind != "other files"} == {
        "tables": 3,
        "binlogs": 3,
        "logs": 3,
        "undo and system tablespaces": 1,
        "old data of restores": 4,
    }
    assert found.due == -BLOCK


def test_the_largest_tables_have_their_growth_from_the_record(active: Node) -> None:
    write(active, "mysql/nova/events.ibd", 1)
    write(active, "mysql/nova/still.ibd", 2)
    volume_sizes.note(active, time.time() - DAY / 2)
    write(active, "mysql/nova/events.ibd", 4)
    write(active, "mysql/nova/new.ibd", 1)
    assert sizes.largest_tables(active.database["datadir"], active.mount_point, 3) == [
        ("nova.events", 4 * BLOCK, pytest.approx(6 * BLOCK, rel=0.01)),
        ("nova.still", 2 * BLOCK, 0),
        ("nova.new", BLOCK, None),
    ]


def test_it_grows_by_one_sample_an_hour(active: Node) -> None:
    for minutes in range(0, 150, 10):
        volume_sizes.note(active, DAY + minutes * 60)
    assert [one.at - DAY for one in sizes.recorded(record_of(active))] == [0, HOUR, 2 * HOUR]


@pytest.mark.parametrize("text", ["", "[[1, 2", "{}", "7", "[[1, 2, 3, 4]]", "[[1e999, 2, 3, 4, {}, {}]]"])
def test_a_damaged_record_begins_anew(active: Node, text: str) -> None:
    record_of(active).write_text(text)
    volume_sizes.note(active, DAY)
    assert [one.at for one in sizes.recorded(record_of(active))] == [DAY]


def test_nothing_is_written_into_an_empty_mount_point(node: Node) -> None:
    volume_sizes.note(node, DAY)
    assert not record_of(node).exists()
