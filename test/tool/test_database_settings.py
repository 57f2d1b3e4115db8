"""Settings that would keep a server from starting, shown to real ones: MariaDB 10.11 and 11.8, MySQL 9.7."""

from __future__ import annotations

import re
import signal
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from chroots import EACH_SERVER, SERVERS, WITH_MARIADB, in_faults
from database_chroot import REPO, Node, database, small

from hadb_core.database import db_heeded, db_open_files, db_trial

FILE = "/etc/hadb/my.cnf"
# What each server refuses: when it reads the file, and when it starts.
MISTAKES: dict[str, dict[str, Any]] = {
    "misspelt": {"max_conections": 500},
    "too large": {"innodb_buffer_pool_size": "900T"},
    "no such character set": {"character-set-server": "nosuch"},
    "no such page size": {"innodb_page_size": 5000},
    "no such certificate": {"ssl_cert": "/nosuch.pem"},
    "no such directory": {"log_bin": "/no/such/bin"},
}
ORDINARY: dict[str, Any] = {
    "loose-character-set-collations": "utf8mb3=utf8mb3_general_ci",
    "loose-innodb-snapshot-isolation": "OFF",
    "loose-slave_connections_needed_for_purge": 0,
    "loose-ignore-db-dirs": "lost+found",
    "innodb_buffer_pool_size": "100M",
    "max_allowed_packet": 1000000,
    "read_buffer_size": 200000,
    "join_buffer_size": 1000000,
    "key_buffer_size": "16m",
    "tmp_table_size": "64M",
    "max_binlog_size": "100M",
    "binlog_expire_logs_seconds": 86400,
    "long_query_time": 0.5,
    "innodb_max_dirty_pages_pct": 75,
    "innodb_open_files": 0,
    "innodb_read_io_threads": 8,
    "innodb_lru_scan_depth": 2048,
    "innodb_file_per_table": 1,
    "innodb_autoinc_lock_mode": 2,
    "slow_query_log": "on",
    "local_infile": False,
    "skip-external-locking": None,
    "performance_schema": True,
    "performance_schema_max_table_instances": -1,
    "thread_cache_size": 100,
    "thread_stack": "256K",
    "table_open_cache": 4000,
    "table_definition_cache": 2000,
    "back_log": 500,
    "server_id": 7,
    "transaction-isolation": "read-committed",
    "sql_mode": "traditional",
    "max_join_size": 1,  # would refuse the trial's own query
}


@pytest.fixture(params=sorted(SERVERS))
def node(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Node]:
    made = Node(request.param, tmp_path)
    yield made
    made.stop(signal.SIGKILL)


def _configured(node: Node, test: bool = False, **changed: Any) -> dict[str, Any]:
    wanted = small(node.flavour)
    return node.state(
        "dbnode.configured", test=test, name=FILE, **{**wanted, "settings": {**wanted["settings"], **changed}}
    )


@pytest.mark.parametrize("node", EACH_SERVER, indirect=True)
def test_a_file_that_the_server_refuses_never_replaces_one_that_works(node: Node) -> None:
    assert _configured(node)["result"]
    file = node.work / "etc/my.cnf"
    good = file.read_text()
    for case, settings in MISTAKES.items():
        (name,) = settings
        if (node.flavour, name) == ("mysql", "ssl_cert"):  # MySQL starts without TLS then
            continue
        for test in (True, False):
            done = _configured(node, test, **settings)
            assert done["result"] is False and done["changes"] == {}, (case, done)
            assert f"hadb:database:settings:{name}: the server would not start" in done["comment"], (
                case,
                done,
            )
    assert file.read_text() == good
    assert list((node.work / "run").rglob("trial.*")) == []


def test_all_mistakes_are_told_at_once(node: Node) -> None:
    done = _configured(node, max_conections=500, innodb_buffer_pool_sise="1G")
    assert "max_conections" in done["comment"] and "innodb_buffer_pool_sise" in done["comment"]


def test_settings_mean_to_the_server_what_they_mean_in_a_file_of_its_own(node: Node) -> None:
    settings = {"disable-log-bin": None, "maximum-sort_buffer_size": "8M", "report_host": "rack#4"}
    node.made(small(node.flavour, **settings))
    node.start()
    assert node.sql("SELECT @@log_bin + 0, @@sort_buffer_size < 8388608, @@report_host") == "0\t1\track#4"
    assert (
        node.sql("SET sql_mode = ''; SET sort_buffer_size = 16777216; SELECT @@sort_buffer_size") == "8388608"
    )


def test_a_server_that_runs_is_not_disturbed(node: Node) -> None:
    node.made(small(node.flavour))
    node.start()
    assert _configured(node, log_bin="/dbmnt/mysql/bin", server_id=7)["result"]
    assert node.sql("SELECT @@log_bin + 0, 1") in ("0\t1", "1\t1")
    assert not list((node.work / "dbmnt/mysql").glob("bin.0*"))


@pytest.mark.parametrize("node", [*WITH_MARIADB, *in_faults("mysql-8.4")], indirect=True)
def test_what_the_server_would_not_heed_is_refused_with_lines_that_it_accepts(node: Node) -> None:
    unheeded = {
        "skip_name_resolve": "noarg_present",
        "max-allowed-packet": "5G",
        "max_connections": 5 if node.flavour == "mariadb" else 4096,  # raised without a warning
        "innodb_io_capacity": 5000,  # cut down when InnoDB starts
        "innodb_io_capacity_max": 1000,
        "open_files_limit": 15000,
        "innodb_open_files": 900000,
        "loose-wait_timout": 60,
    }
    done = _configured(node, **unheeded)
    assert done["result"] is False and not (node.work / "etc/my.cnf").exists()
    assert "boolean value 'noarg_present' was" in done["comment"]
    assert "unknown variable 'loose_wait_timout'" in done["comment"]
    lines = dict(re.findall(r"write `([\w-]+): (\w+)`", done["comment"]))
    assert int(lines["innodb_open_files"]) < 900000
    assert lines == {
        "innodb_open_files": lines["innodb_open_files"],
        "skip_name_resolve": "true",
        "max-allowed-packet": "1073741824",
        "innodb_io_capacity": "1000",
        **({"max_connections": "10"} if node.flavour == "mariadb" else {}),
    }
    del unheeded["loose-wait_timout"]
    done = _configured(node, **unheeded | lines)
    assert done["result"], done["comment"]


@pytest.mark.parametrize("node", [*WITH_MARIADB, *in_faults("mysql-8.4")], indirect=True)
def test_hadbs_own_settings_ordinary_spellings_and_rounding_to_blocks_pass(node: Node) -> None:
    defaults = yaml.safe_load((REPO / "hadb/parameters/defaults.yaml").read_text())["database"]["settings"]
    done = _configured(node, **defaults | ORDINARY)
    assert done["result"], done["comment"]


def test_a_setting_in_force_that_the_server_ignores_stops_only_a_change(node: Node) -> None:
    if node.flavour == "mysql":
        pytest.skip("MySQL does not know the settings that it has removed")
    in_force = {"innodb_thread_concurrency": 4}
    node.configure(small(node.flavour, **in_force) | {"port": 13306})
    wanted = small(node.flavour, **in_force) | {"port": 13306}
    assert node.state("dbnode.configured", name=FILE, **wanted)["result"]
    assert (
        "'innodb-thread-concurrency' was removed" in _configured(node, **in_force, wait_timeout=60)["comment"]
    )


@pytest.mark.parametrize("node", [*WITH_MARIADB, *in_faults("mysql-8.4")], indirect=True)
def test_the_server_has_the_files_for_what_hadb_says_would_fit(node: Node) -> None:
    def taken(settings: dict[str, str]) -> dict[str, str]:
        node.configure(small(node.flavour, **settings))
        limited = ["prlimit", "--nofile=6000", "setpriv", "--bounding-set=-sys_resource"]
        listed = db_heeded.listed(node.run([*limited, *db_trial.listing("/usr/sbin/mysqld", FILE)]).stdout)
        return {name: listed[name] for name in settings}

    for wanted in ({"max_connections": "4096", "table_open_cache": "40000"}, {"max_connections": "9000"}):
        (fault,) = db_open_files.faults(wanted, node.flavour, {}, 6000)
        fitting = wanted | dict(re.findall(r"`(\w+): (\d+)`", fault))
        assert taken(wanted) != wanted and taken(fitting) == fitting


def test_galeras_settings_are_tried_like_any_other(node: Node) -> None:
    assert "Galera" in _configured(node, wsrep_on="ON")["comment"]
    assert "wsrep_no_such" in _configured(node, wsrep_no_such=1)["comment"]


def test_a_secret_setting_reaches_the_server_and_nobody_else(node: Node) -> None:
    secret, file = "canary#4711", node.work / "etc/my.cnf"
    name = "wsrep_sst_auth" if node.flavour == "mariadb" else "loose_component.token"
    unknown = dict.fromkeys(("no_such_token", "loose-other_token"), secret * 90)
    node.pillar = {"hadb": {"database": {"settings": {name: secret, **unknown}}}}
    told = [_configured(node, test, **{name: "(hidden)"}) for test in (True, False)]
    assert told[1]["result"] and f'{name} = "{secret}"' in file.read_text()
    assert node.run(["runuser", "-u", "nobody", "--", "cat", FILE], check=False).returncode
    assert secret in node.run(["runuser", "-u", "mysql", "--", "cat", FILE]).stdout
    told += [_configured(node, **dict.fromkeys(unknown, "(hidden)")), _configured(node)]
    assert all(key in told[2]["comment"] for key in unknown) and secret not in file.read_text()
    assert "canary" not in str(told)


def test_an_option_file_that_everybody_can_read_is_closed_without_a_restart(node: Node) -> None:
    settings = small(node.flavour)
    node.made(settings)
    node.start()
    for test in (True, False):
        done = node.state("dbnode.configured", test=test, name=FILE, **settings)
        assert "0640" in done["changes"][f"file {FILE}"]["new"] and "next start" not in done["comment"]
    assert node.state("dbnode.configured", name=FILE, **settings)["changes"] == {}
    node.stop()
    node.start()
    assert node.sql("SELECT 1") == "1"


def test_a_secret_that_waits_for_the_next_start_is_not_shown(node: Node) -> None:
    node.made(small(node.flavour, init_connect="SET @password=1234567"))
    node.start()
    node.configure(small(node.flavour, init_connect="SET @password=7654321"))
    settled = node.call("dbinstance.settle", flavour=node.flavour)
    assert settled["left"]["init_connect"] == {"file": "(hidden)", "in_force": "(hidden)"}
    assert node.sql("SELECT @@init_connect") == "SET @password=1234567"


def test_a_dry_run_changes_nothing_and_foresees_what_needs_a_switchover(node: Node) -> None:
    settings = small(node.flavour, wait_timeout=77)
    node.made(settings)
    node.start()
    online = {
        "max_connections": 321,
        "long_query_time": 0.5,
        "slow_query_log": "ON",
        "sql_mode": "STRICT_ALL_TABLES",
        "innodb_io_capacity": 300,
        "innodb_log_file_size": "128M",
        "innodb_buffer_pool_size": "256M",
        "read_only": "ON",
    }
    static = {
        "innodb_buffer_pool_load_at_startup": "OFF",
        "back_log": 123,
        "init_connect": "SET @password=1234567",
    }
    node.configure(database(node.flavour, settings["port"], **online, **static))
    variables = "SHOW GLOBAL VARIABLES"
    before = node.sql(variables)
    would = node.call("dbinstance.settle", flavour=node.flavour, test=True)["would"]
    assert node.sql(variables) == before
    marked = {
        mark: {name for name, one in would.items() if one["applies"] == mark}
        for mark in ("online", "needs a switchover")
    }
    assert marked["online"] >= {"max_connections", "read_only", "wait_timeout"}, would
    assert marked["needs a switchover"] >= set(static), would
    settled = node.call("dbinstance.settle", flavour=node.flavour)
    assert marked["online"] == {*settled["done"], *settled["adjusted"]}
    assert marked["needs a switchover"] == set(settled["left"])
