"""What real servers answer is understood, and nothing else is."""

from __future__ import annotations

import datetime

import pytest
from captured import FLAVOURS, rows
from inline_snapshot import snapshot

from hadb_core.database import db_facts
from hadb_core.errors import Unreadable

SUITES = sorted(FLAVOURS)


@pytest.mark.parametrize("suite", SUITES)
def test_a_fresh_server_with_hadbs_file_is_durable(suite: str) -> None:
    found = db_facts.durability(rows(suite, "durability")[0])
    assert found["safe"] and not found["faults"]


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("innodb_flush_log_at_trx_commit", "2"),
        ("sync_binlog", "0"),
        ("innodb_doublewrite", "OFF"),
        ("innodb_flush_method", "fsync"),
    ],
)
def test_a_weakened_server_is_not_durable(name: str, value: str) -> None:
    found = db_facts.durability({**rows("trixie", "durability")[0], name: value})
    assert not found["safe"]
    assert found["faults"][0].startswith(f"{name} is {value}")


@pytest.mark.parametrize("output", ['{"kind": "database"', "ERROR", "[1]", '{"read_only": OFF}'])
def test_what_is_not_json_is_unreadable_never_empty(output: str) -> None:
    with pytest.raises(Unreadable):
        db_facts.rows(output, "mariadb")


@pytest.mark.parametrize(
    ("made", "version", "due"),
    [
        ("10.11.18-MariaDB", "10.11.18-MariaDB-0+deb12u1", False),
        ("11.8.6-MariaDB", "11.8.9-MariaDB-0+deb13u2 from Debian", False),
        ("10.11.18-MariaDB", "11.8.6-MariaDB-0+deb13u1 from Debian", True),
        ("", "9.7.4-2", False),
    ],
)
def test_system_tables_of_an_older_series_are_seen(made: str, version: str, due: bool) -> None:
    assert db_facts.upgrade_due(made, version) is due


@pytest.mark.parametrize(
    ("output", "words"),
    [
        ("x" * 300, f"a line is not JSON (line: {'x' * 200!r})"),
        (f'\n["{"x" * 300}"]', f"a line is not a JSON object (line: {('[' + chr(34) + 'x' * 300)[:200]!r})"),
    ],
)
def test_a_line_that_is_no_object_is_shown_cut(output: str, words: str) -> None:
    with pytest.raises(Unreadable) as error:
        db_facts.rows(output, "mariadb")
    assert str(error.value) == f"cannot read the output of mariadb: {words}"


def test_empty_lines_between_objects_are_left_out() -> None:
    assert db_facts.rows('{"a": 1}\n\n \n{"b": 2}\n', "mariadb") == [{"a": 1}, {"b": 2}]


DURABLE = {
    "innodb_flush_log_at_trx_commit": "1",
    "sync_binlog": 1,
    "innodb_doublewrite": "on",
    "innodb_flush_method": "O_DIRECT",
}


def test_a_durable_server_is_safe_in_either_spelling_and_its_settings_are_told() -> None:
    assert db_facts.durability(DURABLE | {"log_bin": "0"}) == {
        "safe": True,
        "faults": [],
        "settings": DURABLE | {"log_bin": "0"},
    }


def test_every_setting_that_is_not_durable_is_told_with_its_reason() -> None:
    weak = {
        "innodb_flush_log_at_trx_commit": 2,
        "sync_binlog": 0,
        "innodb_doublewrite": "OFF",
        "innodb_flush_method": "fsync",
    }
    assert db_facts.durability(weak) == snapshot(
        {
            "safe": False,
            "faults": [
                "innodb_flush_log_at_trx_commit is 2, not 1: a fenced node would lose acknowledged commits",
                "sync_binlog is 0, not 1: a fenced node would lose the end of the binary log",
                "innodb_doublewrite is OFF, not ON: a node that is fenced while it writes a page would leave a torn one",
                "innodb_flush_method is fsync, not O_DIRECT: buffered writes can be lost after an I/O error of one path",
            ],
            "settings": {
                "innodb_flush_log_at_trx_commit": 2,
                "sync_binlog": 0,
                "innodb_doublewrite": "OFF",
                "innodb_flush_method": "fsync",
            },
        }
    )


@pytest.mark.parametrize(
    ("made", "version", "due"),
    [("11.8", "11.4.1", True), ("11.8.1", "10.8.1", True), ("11.8", "11.8.9-x", False)],
)
def test_an_upgrade_is_due_when_either_number_of_the_series_differs(
    made: str, version: str, due: bool
) -> None:
    assert db_facts.upgrade_due(made, version) is due


def test_a_full_disk_is_told_while_it_is_news() -> None:
    now = datetime.datetime(2026, 12, 19, 18, 35, tzinfo=datetime.timezone.utc)
    old = "2026-12-19 17:31:17 12 [ERROR] mariadbd: The table 'old' is full\n"
    new = "2026-12-19 18:31:17 12 [ERROR] mariadbd: The table 'op_t' is full\n2026-12-19 18:32:00 0 [Note] other\n"
    mysql = "2026-12-19T18:31:17.123456Z 9 [ERROR] [MY-010934] [Server] Disk is full writing './b' (OS errno 28)\n"
    assert db_facts.full(old + new, now) == "The table 'op_t' is full"
    assert db_facts.full(mysql, now).startswith("[MY-010934] [Server] Disk is full")
    assert db_facts.full(old, now) == db_facts.full("", now) == ""
    # MariaDB writes the hours before ten with a blank.
    morning = "2026-12-19  9:31:17 12 [ERROR] mariadbd: The table 'op_t' is full\n"
    assert db_facts.full(morning, now.replace(hour=9)) == "The table 'op_t' is full"
