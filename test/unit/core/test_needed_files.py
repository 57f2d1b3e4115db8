"""A running server whose files somebody has removed, moved or replaced: the status, and planned moves."""

import pytest
from fake_host import Host

from hadb_core.checks import data, fresh

DATA = "dbmnt/mysql"


@pytest.fixture
def active(monkeypatch, tmp_path):
    return Host(monkeypatch, tmp_path, is_active=True).start()


def against_a_move(host):
    return [one["found"] for one in fresh.against_a_move(host.run_all)]


@pytest.mark.parametrize("name", ["ibdata1", "ib_logfile0", "undo001", "nova/services.ibd", "binlog.index"])
@pytest.mark.parametrize("is_replaced", [False, True], ids=["removed", "replaced by a copy"])
def test_no_node_can_take_over_without_a_file_that_the_server_has_open(active, name, is_replaced):
    active.rename(f"{DATA}/{name}")
    if is_replaced:
        active.write(f"{DATA}/{name}")
    active.watch(2)
    assert active.line().startswith("WARNING: database on db1, db2 cannot take over: ")
    assert f"/{name})" in active.line() and "mariadb-dump" in active.line()
    assert len(against_a_move(active)) == 1


@pytest.mark.parametrize("name", ["ibdata1", "ib_logfile0", "binlog.000002"])
def test_a_file_that_was_moved_is_missed_until_it_is_back(active, name):
    active.rename(f"{DATA}/{name}", "dbmnt/aside")
    (found,) = against_a_move(active)
    assert name in found
    active.remove(f"proc/812/fd/dbmnt-mysql-{name}")
    active.open(f"{DATA}/{name}")
    assert against_a_move(active) == []


@pytest.mark.parametrize("name", ["#12", "ibXb3kQ1", "slow.log.1", "#sql-alter-32c-9.ibd", "binlog.000001"])
def test_temporary_files_and_old_logs_are_not_missed(active, name):
    active.open(f"{DATA}/{name}")
    active.rename(f"{DATA}/{name}")
    assert against_a_move(active) == []


def test_a_table_that_is_being_dropped_is_not_missed(active, monkeypatch):
    active.rename(f"{DATA}/nova/services.ibd")
    monkeypatch.setattr(
        data.time, "sleep", lambda _: active.remove("proc/812/fd/dbmnt-mysql-nova-services.ibd")
    )
    assert against_a_move(active) == []


def test_a_server_that_is_stopping_misses_nothing(active):
    active.remove("proc/812/fd/dbmnt-mysql-ib_logfile0")
    active.remove("s")
    assert against_a_move(active) == []


def test_the_redo_logs_of_mysql_have_a_directory(active):
    active.remove("proc/812/fd/dbmnt-mysql-ib_logfile0")
    active.open(f"{DATA}/#innodb_redo/#ib_redo9")
    assert against_a_move(active) == []
    active.rename(f"{DATA}/#innodb_redo/#ib_redo9")
    assert "#ib_redo9" in against_a_move(active)[0]


def test_a_data_directory_may_be_a_link(active):
    active.remove("proc/812/fd/dbmnt-mysql-ib_logfile0")
    active.open(f"{DATA}/#innodb_redo/#ib_redo9")
    active.link("dbmnt/linked", DATA)
    active.append("my.cnf", f"[mysqld]\ndatadir = {active.home}/dbmnt/linked\n")
    assert against_a_move(active) == []


def test_the_settings_of_an_earlier_release_refuse_nothing(active):
    active.write("settings.json", '{"backups": true}')
    assert against_a_move(active) == []


def test_the_option_file_says_where_the_next_start_looks(active):
    active.append("my.cnf", f"[mysqld]\ninnodb_log_group_home_dir = {active.home}/dbmnt/redo/\n")
    assert "dbmnt/redo/ib_logfile0" in against_a_move(active)[0]
    active.link("dbmnt/redo", DATA)
    assert against_a_move(active) == []
