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
