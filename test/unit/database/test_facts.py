"""What real servers answer is understood, and nothing else is."""

from __future__ import annotations

import datetime
from typing import Any

import pytest
from captured import FLAVOURS, rows
from inline_snapshot import snapshot

from hadb_core.database import db_facts, db_password
from hadb_core.errors import Unreadable

SUITES = sorted(FLAVOURS)


def _content(suite: str, passwords: dict[str, str] | None = None) -> dict:
    def check(who: str, plugin: str, held: list[bytes]) -> bool | None:
        return (
            db_password.all_match(plugin, held, [passwords[who]]) if passwords and who in passwords else None
        )

    return db_facts.content(FLAVOURS[suite], rows(suite, "content"), check)


@pytest.mark.parametrize("suite", SUITES)
def test_databases_with_odd_names_are_read(suite: str) -> None:
    databases = _content(suite)["databases"]
    assert databases["nova_api"] == {"charset": "utf8mb3", "collation": "utf8mb3_general_ci"}
    assert databases['odd "name"\\']["charset"] == "utf8mb4"


@pytest.mark.parametrize("suite", SUITES)
def test_a_password_that_the_server_has_is_recognised(suite: str) -> None:
    accounts = _content(suite, {"nova@%": "test"})["accounts"]
    assert accounts["nova@%"]["password"] is True
    assert accounts["root@localhost"]["password"] is None


@pytest.mark.parametrize("suite", SUITES)
def test_a_changed_password_is_seen(suite: str) -> None:
    assert _content(suite, {"nova@%": "Test"})["accounts"]["nova@%"]["password"] is False


@pytest.mark.parametrize("suite", SUITES)
def test_grants_are_read_with_and_without_escapes(suite: str) -> None:
    accounts = _content(suite)["accounts"]
    assert accounts["nova@%"]["grants"] == {
        "nova_api": ["ALL PRIVILEGES"],
        "*": ["PROCESS", "REPLICATION CLIENT"],
    }
    assert accounts["o'dd \"\\@10.%"]["grants"] == {"odd_db": ["CREATE TEMPORARY TABLES", "SELECT"]}


@pytest.mark.parametrize("suite", SUITES)
def test_only_an_account_without_any_password_is_open(suite: str) -> None:
    accounts = _content(suite)["accounts"]
    assert [who for who, there in accounts.items() if there["open"]] == ["bare@localhost"]


@pytest.mark.parametrize("suite", SUITES)
def test_no_stored_form_of_a_password_is_returned(suite: str) -> None:
    text = repr(_content(suite, {"nova@%": "test"}))
    for row in rows(suite, "content"):
        if row.get("stored"):
            assert row["stored"] not in text
            assert bytes.fromhex(row["stored"]).decode("latin-1") not in text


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


def account(**changed: Any) -> dict[str, Any]:
    row = {
        "kind": "account",
        "name": "nova",
        "host": "%",
        "plugin": "mysql_native_password",
        "stored": "2A39",
        "others": 0,
        "locked": 0,
    }
    return row | changed


def read(*rows: dict[str, Any], check: Any = lambda *_: None) -> dict[str, Any]:
    return db_facts.content("mariadb", rows, check)


def grants(rights: dict[str, int], database: str = "nova", **changed: Any) -> dict[str, list[str]]:
    row = {"kind": "grant", "name": "nova", "host": "%", "database": database, "rights": rights} | changed
    return read(row, account())["accounts"]["nova@%"]["grants"]


def test_what_is_in_a_server_is_told_whole_whatever_the_order_of_the_rows() -> None:
    asked = []

    def check(*given: Any) -> bool:
        asked.append(given)
        return True

    grant = {
        "kind": "grant",
        "name": "nova",
        "host": "%",
        "database": "nova\\_api\\%",
        "rights": {"Select_priv": 1, "Drop_priv": 0},
    }
    database = {"kind": "database", "name": "nova", "charset": "utf8mb3", "collation": "utf8mb3_bin"}
    assert read(grant, account(), database, check=check) == {
        "databases": {"nova": {"charset": "utf8mb3", "collation": "utf8mb3_bin"}},
        "accounts": {
            "nova@%": {"plugin": "mysql_native_password", "password": True, "open": False, "locked": False, "grants": {"nova_api%": ["SELECT"]}},
        },
    }  # fmt: skip
    assert asked == [("nova@%", "mysql_native_password", [b"*9"])]


def test_a_grant_without_an_account_gives_nobody_anything() -> None:
    assert (
        grants({"Select_priv": 1}, host="10.%") == {}
        and grants({"Select_priv": 0}) == {}
        and grants({}) == {}
    )


@pytest.mark.parametrize(
    ("rights", "named"),
    [
        ({"Select_priv": 1, "Insert_priv": 1}, ["ALL PRIVILEGES"]),
        ({"Select_priv": 1, "Insert_priv": 1, "Grant_priv": 0}, ["ALL PRIVILEGES"]),
        ({"Select_priv": 1, "Drop_priv": 0, "Grant_priv": 1}, ["SELECT"]),
        (
            {"Drop_priv": 0, "Show_db_priv": 1, "Create_tmp_table_priv": 1, "Repl_slave_priv": 1, "Repl_client_priv": 1,
             "Lock_tables_priv": 1, "Create_routine_priv": 1},
            ["CREATE ROUTINE", "CREATE TEMPORARY TABLES", "LOCK TABLES", "REPLICATION CLIENT", "REPLICATION SLAVE", "SHOW DATABASES"],
        ),
    ],
)  # fmt: skip
def test_rights_are_named_as_the_server_grants_them(rights: dict[str, int], named: list[str]) -> None:
    assert grants(rights) == {"nova": named}


@pytest.mark.parametrize(
    ("changed", "is_open"),
    [
        ({}, False),
        ({"stored": ""}, True),
        ({"stored": None, "plugin": None}, True),
        ({"stored": "", "plugin": "unix_socket"}, False),
        ({"stored": "", "others": 1}, False),
        ({"stored": "", "locked": 1}, False),
        ({"stored": "", "locked": "1"}, False),
        ({"name": ""}, True),
        ({"name": "", "locked": 1}, False),
    ],
)
def test_who_can_log_in_without_a_password(changed: dict[str, Any], is_open: bool) -> None:
    (found,) = read(account(**changed))["accounts"].values()
    assert found["open"] is is_open
    assert found["plugin"] == (account(**changed)["plugin"] or "")


def test_an_account_without_anything_stored_is_checked_as_empty() -> None:
    (found,) = read(account(stored=None, plugin=None), check=lambda *given: given)["accounts"].values()
    assert found["password"] == ("nova@%", "", [b""])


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


@pytest.mark.parametrize("flavour", ["mariadb", "mysql"])
def test_the_query_for_grants_asks_for_the_columns_of_each_table(flavour: str) -> None:
    columns = [
        {"table": "db", "name": "Select_priv"},
        {"table": "db", "name": "Drop_priv"},
        {"table": "user", "name": "Super_priv"},
    ]
    said = db_facts.content_sql(flavour, columns)
    assert said.endswith(
        "SELECT JSON_OBJECT('kind', 'grant', 'name', User, 'host', Host, 'database', Db, 'rights', "
        "JSON_OBJECT('Select_priv', `Select_priv` = 'Y', 'Drop_priv', `Drop_priv` = 'Y')) FROM mysql.db;\n"
        "SELECT JSON_OBJECT('kind', 'grant', 'name', User, 'host', Host, 'database', '*', 'rights', "
        "JSON_OBJECT('Super_priv', `Super_priv` = 'Y')) FROM mysql.user;\n"
    )
    assert said.count(";\n") == {"mariadb": 9, "mysql": 5}[flavour] and said.index("SCHEMATA") < said.index(
        "'account'"
    ) < said.index("'grant'")
    assert ("mysql.global_priv" in said) is (flavour == "mariadb")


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
