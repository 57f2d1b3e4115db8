"""What a running server does otherwise than its option file says, in both spellings."""

from __future__ import annotations

import pytest

from hadb_core.database import db_config, db_pending

SERVER = db_config.Server(
    "mariadb", "/dbmnt/mysql", "/run/s", "/run/p", "/log/e", "mysql", settings={"max_connections": 4096}
)


def test_what_waits_for_a_restart_is_named() -> None:
    text = db_config.render(SERVER)
    in_force = {
        "max_connections": "151",
        "innodb_doublewrite": "1",
        "datadir": "/dbmnt/mysql/",
        "open_files_limit": "36128",
        "innodb_flush_method": "O_DIRECT",
        "port": "3306",
    }
    assert db_pending.pending(text, in_force) == {"max_connections": {"file": "4096", "in_force": "151"}}


def test_sizes_are_compared_in_bytes() -> None:
    assert not db_pending.pending(
        "[mysqld]\ninnodb_buffer_pool_size = 128M\n", {"innodb_buffer_pool_size": "134217728"}
    )
    assert db_pending.pending("[mysqld]\nopen_files_limit = 32768\n", {"open_files_limit": "1024"})


@pytest.mark.parametrize(
    ("file", "in_force", "differs"),
    [
        ("128M", "134217728", False), ("1k", "1024", False), ("1G", "1073741824", False), ("1T", "1099511627776", False),
        ("128M", "134217729", True), ("/d/", "/d", False), ("ON", "1", False), ("true", "on", False), ("0", "OFF", False),
        ("yes", "ON", False), ("No", "OFF", False), ("no", "ON", True),
        ("False", "0", False), ("1", "0", True), ("InnoDB", " innodb ", False), ("2", "1", True), ("1x", "1", True),
        # MariaDB 11.8.9 on settings of Kolla and OpenStack-Ansible
        ("utf8", "utf8mb3", False), ("utf8_general_ci", "utf8mb3_general_ci", False), ("utf8mb4", "utf8mb3", True),
        ("7", "7.000000", False), ("0.5", "0.500000", False), ("0.5", "0.250000", True), ("0M", "0", False),
        ("STRICT_TRANS_TABLES,ANSI", "ANSI,STRICT_TRANS_TABLES", False), ("A,B", "A", True),
    ],
)  # fmt: skip
def test_what_is_pending_is_told_with_both_values(file: str, in_force: str, differs: bool) -> None:
    text = f"[client]\nother = 1\n[mysqld]\nsome-name = {file}\nuser = mysql\n"
    told = {"some_name": {"file": file, "in_force": in_force}} if differs else {}
    assert db_pending.pending(text, {"some_name": in_force, "other": "2"}) == told


def test_both_sizes_are_told_in_one_unit() -> None:
    text = "[mysqld]\nmax_binlog_size = 64M\nkey_buffer_size = 16M\nsort_buffer_size = 2M\n"
    running = {"max_binlog_size": "1073741824", "key_buffer_size": "8388600", "sort_buffer_size": "2097152"}
    assert {name: one["in_force"] for name, one in db_pending.pending(text, running).items()} == {
        "max_binlog_size": "1024M",
        "key_buffer_size": "8388600",
    }


@pytest.mark.parametrize(("in_force", "differs"), [("29999", True), ("30000", False), ("100000", False)])
def test_a_server_may_take_more_open_files_but_not_fewer(in_force: str, differs: bool) -> None:
    assert (
        bool(db_pending.pending("[mysqld]\nopen_files_limit = 30000\n", {"open_files_limit": in_force}))
        is differs
    )


@pytest.mark.parametrize(("granted", "differs"), [("8125", True), ("8126", False), ("20000", False)])
def test_hadbs_own_limit_waits_only_while_the_server_lacks_files(granted: str, differs: bool) -> None:
    text = "[mysqld]\nmax_connections = 4096\nopen_files_limit = 32768\n"
    assert bool(db_pending.pending(text, {"open_files_limit": granted, "version": "11.8-MariaDB"})) is differs


@pytest.mark.parametrize(
    ("file", "in_force", "differs"),
    [("/dbmnt/mysql/bin", "ON", False), ("bin", "OFF", True), ("OFF", "OFF", False), ("OFF", "ON", True)],
)
def test_a_name_of_files_switches_the_binary_log_on(file: str, in_force: str, differs: bool) -> None:
    assert bool(db_pending.pending(f"[mysqld]\nlog_bin = {file}\n", {"log_bin": in_force})) is differs


@pytest.mark.parametrize(
    ("in_force", "differs"),
    [("1073741824", False), ("1048576000", False), ("1207959552", True), ("134217728", True)],
)
def test_a_server_takes_whole_chunks_of_buffer_pool(in_force: str, differs: bool) -> None:
    variables = {"innodb_buffer_pool_size": in_force, "innodb_buffer_pool_chunk_size": "134217728"}
    assert bool(db_pending.pending("[mysqld]\ninnodb_buffer_pool_size = 1000M\n", variables)) is differs


@pytest.mark.parametrize(("instances", "differs"), [("8", False), ("1", True)])
def test_mysql_takes_a_chunk_for_each_instance_of_the_pool(instances: str, differs: bool) -> None:
    variables = {"innodb_buffer_pool_size": "2147483648", "innodb_buffer_pool_chunk_size": "134217728"}
    variables["innodb_buffer_pool_instances"] = instances
    assert bool(db_pending.pending("[mysqld]\ninnodb_buffer_pool_size = 1100M\n", variables)) is differs


@pytest.mark.parametrize(
    ("name", "value", "statement"),
    [
        ("innodb_buffer_pool_size", "8G", "SET GLOBAL `innodb_buffer_pool_size` = 8589934592;\n"),
        ("innodb_max_dirty_pages_pct", "75.50", "SET GLOBAL `innodb_max_dirty_pages_pct` = 75.5;\n"),
        ("slow_query_log", "ON", "SET GLOBAL `slow_query_log` = 'ON';\n"),
        ("init_connect", "SET NAMES 'utf8'", "SET GLOBAL `init_connect` = 'SET NAMES ''utf8''';\n"),
    ],
)
def test_a_running_server_gets_numbers_as_numbers_and_texts_as_texts(
    name: str, value: str, statement: str
) -> None:
    assert db_pending.set_global(name, value) == statement


def test_only_a_no_of_the_server_leaves_a_setting_to_the_next_start() -> None:
    assert db_pending.refuses(
        "ERROR 1238 (HY000) at line 2: Variable 'performance_schema' is a read only variable"
    )
    assert not db_pending.refuses("ERROR 2002 (HY000): Can't connect to local server through socket")
