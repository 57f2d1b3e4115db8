"""Buffers and the node's memory."""

from __future__ import annotations

import pytest
from inline_snapshot import snapshot

from hadb_core.database import db_memory

GIB = 1 << 30


@pytest.mark.parametrize(
    ("value", "found"),
    [
        ("128M", 128 << 20),
        ("1k", 1024),
        ("64G", 64 * GIB),
        ("5", 5),
        (" 2T ", 2 << 40),
        ("many", None),
        ("", None),
    ],
)
def test_a_size_is_read_as_the_server_does(value: str, found: int | None) -> None:
    assert db_memory.size(value) == found


def test_buffers_that_do_not_fit_are_told_with_both_sizes() -> None:
    wanted = {"innodb_buffer_pool_size": "64G"}
    assert db_memory.lacking(wanted, GIB) == snapshot(
        "the server's buffers need 64.0 GiB, this node has 1.0 GiB of memory"
    )
    assert db_memory.lacking(wanted, 65 * GIB) == ""
    assert db_memory.largest(wanted) == "innodb_buffer_pool_size"
    assert db_memory.largest({"key_buffer_size": "2G"}) == "key_buffer_size"


def test_all_buffers_count_together() -> None:
    assert db_memory.lacking({"innodb_buffer_pool_size": "600M", "query_cache_size": "600M"}, GIB)


@pytest.mark.parametrize(
    ("pool", "redo"),
    [("128M", ""), ("2047M", ""), ("2G", "256M"), ("8G", "1G"), ("15G", "1920M"), ("192G", "4G")],
)
def test_the_redo_log_is_an_eighth_of_the_pool_within_bounds(pool: str, redo: str) -> None:
    assert db_memory.redo_for(db_memory.size(pool) or 0) == redo


@pytest.mark.parametrize(
    ("redo", "line"),
    [
        ({"innodb_log_file_size": "96M"}, "`innodb_log_file_size: 1G`"),
        ({"innodb_log_file_size": "100663296"}, "`innodb_log_file_size: 1G`"),
        ({"innodb_redo_log_capacity": "104857600"}, "`innodb_redo_log_capacity: 1G`"),
        ({"innodb_log_file_size": "128M"}, ""),
        ({"innodb_log_file_size": "many"}, ""),
        ({}, ""),
    ],
)
def test_only_a_redo_log_that_was_not_raised_gets_a_hint(redo: dict[str, str], line: str) -> None:
    hints = list(db_memory.small_redo({"innodb_buffer_pool_size": "8G", **redo}))
    assert [line in one.remedy for one in hints] == [True] * bool(line)
