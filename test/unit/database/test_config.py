"""The option file: whole, and never weaker than a durable one."""

from __future__ import annotations

from typing import Any

import pytest
from inline_snapshot import snapshot

from hadb_core.database import db_config, db_settings
from hadb_core.plan import Plan, Step

SERVER = db_config.Server(
    "mariadb",
    "/dbmnt/mysql",
    "/run/mysqld/mysqld.sock",
    "/run/mysqld/mysqld.pid",
    "/var/log/mysql/error.log",
    "mysql",
    settings={"max_connections": 4096},
)


def _with(flavour: str = "mariadb", **settings: object) -> dict[str, str]:
    return db_config.effective(
        db_config.Server(flavour, "/d/m", "/s", "/p", "/l", "mysql", settings=settings)
    )


def test_durability_is_in_the_file_whatever_the_pillar_says() -> None:
    chosen = _with()
    assert chosen["innodb_flush_log_at_trx_commit"] == chosen["sync_binlog"] == "1"
    assert chosen["innodb_doublewrite"] == "ON"
    assert chosen["innodb_flush_method"] == "O_DIRECT"


@pytest.mark.parametrize("name", ["innodb_flush_log_at_trx_commit", "sync-binlog", "INNODB_DOUBLEWRITE"])
def test_a_durable_value_said_again_is_no_fault(name: str) -> None:
    assert db_config.faults({name: 1}) == []


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("innodb_flush_log_at_trx_commit", 2),
        ("innodb-flush-log-at-trx-commit", 0),
        ("loose-sync_binlog", 0),
        ("sync_binlog", 100),
        ("innodb_doublewrite", False),
        ("innodb_doublewrite", "OFF"),
        ("skip-innodb-doublewrite", None),
        ("skip_innodb_doublewrite", ""),
        ("disable-innodb_doublewrite", 1),
        ("loose-skip-innodb-doublewrite", None),
        ("innodb_flush_method", "nosync"),
        ("innodb_flush_method", "fsync"),
        ("maximum-sync_binlog", 0),
        ("innodb_force_recovery", 1),
        ("innodb_checksum_algorithm", "none"),
        ("skip-innodb-checksums", None),
        ("default-storage-engine", "MyISAM"),
        ("skip-innodb", None),
        ("innodb", "OFF"),
        ("skip-grant-tables", None),
        ("skip-networking", None),
        ("innodb_read_only", True),
        ("innodb_fast_shutdown", 2),
    ],
)
def test_refuses_what_could_lose_an_acknowledged_write(name: str, value: object) -> None:
    (fault,) = db_config.faults({name: value})
    assert fault.startswith(f"hadb:database:settings:{name}")


@pytest.mark.parametrize("name", ["innodb_doublew", "sync_b", "innodb-flush-log-at", "skip-innodb-doublew"])
def test_refuses_the_beginning_of_a_guarded_name_because_servers_accept_it(name: str) -> None:
    (fault,) = db_config.faults({name: 0})
    assert "write the whole name" in fault


@pytest.mark.parametrize(
    "name", ["datadir", "bind-address", "pid_file", "socket", "port", "log-error", "user"]
)
def test_refuses_settings_that_have_a_key_of_their_own(name: str) -> None:
    (fault,) = db_config.faults({name: "x"})
    assert "hadb:database:" in fault and "instead" in fault


@pytest.mark.parametrize(
    ("name", "value"),
    [("a b", 1), ("[mysqld]", 1), ("x", "1\nskip-grant-tables"), ("y", [1]), ("!include", "/tmp/x")],
)
def test_refuses_what_is_not_one_setting(name: str, value: object) -> None:
    assert len(db_config.faults({name: value})) == 1


def test_ordinary_settings_are_no_fault() -> None:
    assert (
        db_config.faults(
            {
                "max_connections": 4096,
                "character-set-server": "utf8mb3",
                "skip-name-resolve": None,
                "innodb_buffer_pool_size": "128M",
                "innodb": "ON",
                "log_bin": "/dbmnt/mysql/bin",
            }
        )
        == []
    )


def test_enough_files_for_every_connection() -> None:
    assert _with(max_connections=4096)["open_files_limit"] == "32768"
    assert _with(max_connections=10000)["open_files_limit"] == "50000"
    assert _with(max_connections=10000, open_files_limit=60000)["open_files_limit"] == "60000"


@pytest.mark.parametrize("name", ["innodb_io_capacity", "loose-innodb-io-capacity", "innodb_io_capacity_max"])
def test_a_site_that_knows_its_array_gets_no_io_capacity_of_hadb(name: str) -> None:
    assert [value for key, value in _with(**{name: 400}).items() if "io_capacity" in key] == ["400"]


def test_mysql_gets_its_own_names_and_no_second_port() -> None:
    chosen = _with("mysql", **{"innodb-log-file-size": "96M"})
    assert chosen["innodb_redo_log_capacity"] == "96M" and "innodb_log_file_size" not in chosen
    assert chosen["mysqlx"] == "OFF" and chosen["plugin_load_add"] == "auth_socket.so"


def test_the_file_is_complete() -> None:
    assert db_config.render(SERVER) == snapshot("""\
# Managed by hadb. Settings come from the pillar, hadb:database:settings.
[client]
socket = /run/mysqld/mysqld.sock

[mysqld]
user = mysql
datadir = /dbmnt/mysql
socket = /run/mysqld/mysqld.sock
pid_file = /run/mysqld/mysqld.pid
log_error = /var/log/mysql/error.log
bind_address = 0.0.0.0
port = 3306
skip_name_resolve = ON
default_storage_engine = InnoDB
plugin_load_add = metadata_lock_info.so
max_connections = 4096
open_files_limit = 32768
innodb_io_capacity = 2000
innodb_flush_log_at_trx_commit = 1
sync_binlog = 1
innodb_doublewrite = ON
innodb_flush_method = O_DIRECT
""")


def test_a_change_is_shown_setting_by_setting() -> None:
    wanted = db_config.render(SERVER)
    plan = db_config.plan(
        "/etc/hadb/my.cnf", wanted.replace("port = 3306", "port = 3307"), wanted, "mysql", True
    )
    (step,) = plan.steps
    assert (step.old, step.new) == ({"mysqld:port": "3307"}, {"mysqld:port": "3306"})
    assert "next start" in plan.remarks[0]
    assert not db_config.plan("/etc/hadb/my.cnf", wanted, wanted, "mysql", True)


def test_a_missing_file_is_shown_whole() -> None:
    (step,) = db_config.plan("/etc/hadb/my.cnf", None, db_config.render(SERVER), "mysql", True).steps
    assert step.old is None
    assert step.new["mysqld:datadir"] == "/dbmnt/mysql"


def test_a_value_of_none_is_written_as_on() -> None:
    assert _with(**{"skip-external-locking": None})["skip_external_locking"] == "ON"


def server(flavour: str = "mariadb", **settings: Any) -> db_config.Server:
    return db_config.Server(flavour, "/dbmnt/mysql", "/run/s", "/run/p", "/log/e", "mysql", settings=settings)


FILE = """# Managed by hadb. Settings come from the pillar, hadb:database:settings.
[client]
socket = /run/s

[mysqld]
user = mysql
datadir = /dbmnt/mysql
socket = /run/s
pid_file = /run/p
log_error = /log/e
bind_address = 0.0.0.0
port = 3306
skip_name_resolve = ON
default_storage_engine = InnoDB
{}open_files_limit = {}
{}innodb_flush_log_at_trx_commit = 1
sync_binlog = 1
innodb_doublewrite = ON
innodb_flush_method = O_DIRECT
"""


@pytest.mark.parametrize(
    ("flavour", "settings", "lines", "files"),
    [
        ("mariadb", {}, "", 32768),
        ("mariadb", {"max-connections": 6553}, "max_connections = 6553\n", 32768),
        ("mariadb", {"max_connections": 6554}, "max_connections = 6554\n", 32770),
        ("mariadb", {"max_connections": "", "innodb_log_file_size": "1G"}, "max_connections =\ninnodb_log_file_size = 1G\n", 32768),
        ("mariadb", {"log-bin": None, "sql_mode": "", "loose-x": 1, "general_log": False, "skip-slow-query-log": None},
         "log_bin\nsql_mode =\nloose_x = 1\ngeneral_log = OFF\nslow_query_log = OFF\n", 32768),
        ("mysql", {"innodb_log_file_size": "1G", "innodb_doublewrite": True},
         "mysqlx = OFF\nplugin_load_add = auth_socket.so\ninnodb_redo_log_capacity = 1G\n", 32768),
    ],
)  # fmt: skip
def test_the_file_is_written_whole(flavour: str, settings: dict[str, Any], lines: str, files: int) -> None:
    found = db_config.render(server(flavour, **settings))
    lines = f"plugin_load_add = metadata_lock_info.so\n{lines}" if flavour == "mariadb" else lines
    durable = "innodb_doublewrite = ON\n" if "innodb_doublewrite" in settings else ""
    want = FILE.format(
        f"{lines}{durable}", files, "innodb_io_capacity = 2000\n" if flavour == "mariadb" else ""
    )
    if durable:  # where the pillar named it, it keeps its place
        want = want.replace("sync_binlog = 1\n" + durable, "sync_binlog = 1\n")
    assert found == want


def test_a_limit_of_open_files_that_the_pillar_names_stays() -> None:
    assert db_config.effective(server(open_files_limit=70000))["open_files_limit"] == "70000"


def test_an_address_and_a_port_of_the_pillar_are_written() -> None:
    found = db_config.effective(db_config.Server("mysql", "/d", "/s", "/p", "/l", "u", 3307, "::1"))
    assert (found["port"], found["bind_address"], found["user"], found["datadir"]) == (
        "3307",
        "::1",
        "u",
        "/d",
    )


@pytest.mark.parametrize(
    ("key", "value", "canonical"),
    [
        (" Skip-InnoDB-Doublewrite ", None, ("innodb_doublewrite", "OFF")),
        ("disable_log_bin", 1, ("skip_log_bin", "1")),
        ("enable-x", None, ("x", "ON")),
        ("loose-maximum-x", 5, ("x", "5")),
        ("skip-networking", None, ("skip_networking", "ON")),
        ("skip_networking", 0, ("skip_networking", "0")),
        ("skip-grant-tables", " ", ("skip_grant_tables", "ON")),
        ("skip-name-resolve", None, ("skip_name_resolve", "ON")),
        ("skip-external-locking", None, ("skip_external_locking", "ON")),
        ("skip-show-database", None, ("skip_show_database", "ON")),
        ("skip-log-bin", None, ("skip_log_bin", "ON")),
        ("x", None, ("x", None)),
        ("x", "", ("x", "")),
        ("skip-x", False, ("x", "ON")),
        ("skip-x", "false", ("x", "ON")),
        ("enable-x", 0, ("x", "OFF")),
        ("skip-slave-start", True, ("skip_slave_start", "ON")),
        ("x", True, ("x", "ON")),
        ("x", False, ("x", "OFF")),
        ("x", " 5 ", ("x", "5")),
    ],
)
def test_a_setting_is_understood_as_the_server_does(key: str, value: Any, canonical: tuple[str, str]) -> None:
    assert db_settings.canonical(key, value) == canonical


def test_each_fault_of_a_setting_is_told() -> None:
    wrong: list[tuple[str, Any]] = [
        ("a b", 1), ("x", [1]), ("x", "1\n"), ("x", "1\r2"), ("x", "\0"), ("Log-Error", "x"), ("user", "x"),
        ("max_connections", "1K"), ("open-files-limit", "many"), ("sync_binlog", 0), ("innodb_force_recovery", 1),
        ("default-storage-engine", "MyISAM"), ("debug-no-sync", 1), ("innodb_data_file_buffering", True),
        ("sync_bin", 1), ("innodb_force", 0), ("datad", "x"),
    ]  # fmt: skip
    assert [fault for key, value in wrong for fault in db_config.faults({key: value})] == snapshot(
        [
            "hadb:database:settings:a b: 'a b' is not a valid setting name; check the spelling",
            "hadb:database:settings:x: is a list, but the server takes only the last one of these; write one value",
            "hadb:database:settings:x: write one value on one line",
            "hadb:database:settings:x: write one value on one line",
            "hadb:database:settings:x: write one value on one line",
            "hadb:database:settings:Log-Error: this setting has a key of its own; set hadb:database:error_log instead",
            "hadb:database:settings:user: this setting has a key of its own; set hadb:database:user:name instead",
            "hadb:database:settings:max_connections: '1K' is not a whole number; write all its digits",
            "hadb:database:settings:open-files-limit: 'many' is not a whole number; write all its digits",
            "hadb:database:settings:sync_binlog: 0 is refused, because a fenced node would lose the end of the binary log. Remove this line; hadb sets 1",
            "hadb:database:settings:innodb_force_recovery: 1 is refused, because it is meant for a manual rescue only. Remove this line",
            "hadb:database:settings:default-storage-engine: 'MyISAM' is refused, because other engines lose rows when the node is fenced. Remove this line",
            "hadb:database:settings:debug-no-sync: 1 is refused, because no write would be durable. Remove this line",
            "hadb:database:settings:innodb_data_file_buffering: True is refused, because buffered writes can be lost after an I/O error. Remove this line",
            "hadb:database:settings:sync_bin: the server reads this name as sync_binlog; write the whole name",
            "hadb:database:settings:innodb_force: the server reads this name as innodb_force_recovery; write the whole name",
            "hadb:database:settings:datad: the server reads this name as datadir; write the whole name",
        ]
    )


def test_all_faults_are_told_and_a_name_that_is_no_text_too() -> None:
    assert db_config.faults(
        {1: 2, "sync_binlog": "1", "default_storage_engine": "innodb", "user": "x"}
    ) == snapshot(
        [
            "hadb:database:settings:1: '1' is not a valid setting name; check the spelling",
            "hadb:database:settings:user: this setting has a key of its own; set hadb:database:user:name instead",
        ]
    )


@pytest.mark.parametrize("value", [1, 1.5, True, None, "X"])
def test_one_value_of_any_plain_kind_is_taken(value: Any) -> None:
    assert db_config.faults({"x": value}) == []


@pytest.mark.parametrize("value", ["", "true", "on", 1, True, None])
def test_a_switch_that_must_be_on_may_be_said_in_each_way(value: Any) -> None:
    assert db_config.faults({"innodb_doublewrite": value}) == []
    assert db_settings.spellings("ON") == {"ON", "1", "TRUE", ""} and db_settings.spellings("o_direct") == {
        "O_DIRECT"
    }


def test_a_file_is_read_by_group_and_name() -> None:
    text = "; a = 1\n# b = 1\nlost = 1\n [mysqld] \nbind-address = a=b \n skip-x\n\n[clientX]\nXport=1\n"
    assert db_config.parse(text) == {
        ":lost": "1",
        "mysqld:bind_address": "a=b",
        "mysqld:skip_x": "",
        "clientX:Xport": "1",
    }


def test_a_change_of_the_file_is_shown_setting_by_setting() -> None:
    remark = ("A running server takes /c at its next start.",)
    old, new = "[mysqld]\na = 1\nb = 1\nsame = 1\n", "[mysqld]\nc = 1\na = 2\nsame = 1\n"
    args = {"path": "/c", "text": new, "user": "mysql"}
    assert db_config.plan("/c", old, new, "mysql", True) == Plan((
        Step("write", "file /c", {"mysqld:a": "1", "mysqld:b": "1"}, {"mysqld:a": "2", "mysqld:c": "1"}, args),
    ), remark)  # fmt: skip
    assert db_config.plan("/c", None, new, "mysql", True) == Plan((
        Step("write", "file /c", None, {"mysqld:c": "1", "mysqld:a": "2", "mysqld:same": "1"}, args),
    ), remark)  # fmt: skip
    assert db_config.plan("/c", f"# x\n{new}", new, "mysql", True) == Plan(
        (Step("write", "file /c", None, "comments or order", args),), remark
    )
    assert db_config.plan("/c", new, new, "mysql", True) == Plan()
