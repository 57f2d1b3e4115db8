"""Settings that would keep a server from starting, shown to real ones: MariaDB 10.11 and 11.8, MySQL 9.7."""

from __future__ import annotations

import signal
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from chroots import EACH_SERVER, SERVERS
from database_chroot import Node, small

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


def test_a_new_value_that_the_server_would_replace_is_refused_with_the_line_to_write(node: Node) -> None:
    for test in (True, False):
        done = _configured(node, test, skip_name_resolve="noarg_present", **{"max-allowed-packet": "5G"})
        assert done["result"] is False and not (node.work / "etc/my.cnf").exists()
        assert "takes 'noarg_present' for OFF; write `skip_name_resolve: true`" in done["comment"]
        assert "write `max-allowed-packet: 1073741824`" in done["comment"]
    assert _configured(node, skip_name_resolve=True, **{"max-allowed-packet": 1073741824})["result"]


def test_a_setting_that_the_server_ignores_is_refused_unless_it_is_loose_or_in_force(node: Node) -> None:
    if node.flavour == "mysql":
        pytest.skip("MySQL does not know the settings that it has removed")
    assert "`loose-innodb_thread_concurrency`" in _configured(node, innodb_thread_concurrency=4)["comment"]
    assert _configured(node, **{"loose-innodb_thread_concurrency": 4})["result"]
    in_force = {"innodb_thread_concurrency": 4, "slow_query_log": "yes"}
    node.configure(small(node.flavour, **in_force))
    assert _configured(node, **in_force, wait_timeout=60)["result"]


def test_galeras_settings_are_tried_like_any_other(node: Node) -> None:
    assert "Galera" in _configured(node, wsrep_on="ON")["comment"]
    assert "wsrep_no_such" in _configured(node, wsrep_no_such=1)["comment"]


def test_a_secret_setting_reaches_the_server_and_nobody_else(node: Node) -> None:
    secret, file = "canary#4711", node.work / "etc/my.cnf"
    node.pillar = {
        "hadb": {"database": {"settings": {"loose-some_token": secret, "no_such_token": secret * 90}}}
    }
    hidden = {"loose-some_token": "(hidden)"}
    told = [_configured(node, test, **hidden) for test in (True, False)]
    assert told[1]["result"] and f'loose_some_token = "{secret}"' in file.read_text()
    assert node.run(["runuser", "-u", "nobody", "--", "cat", FILE], check=False).returncode
    assert secret in node.run(["runuser", "-u", "mysql", "--", "cat", FILE]).stdout
    told += [_configured(node, no_such_token="(hidden)"), _configured(node)]
    assert "no_such_token" in told[2]["comment"] and secret not in file.read_text()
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
