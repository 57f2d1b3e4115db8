"""What a server is asked about an option file, what it is tried with, and what its words mean."""

from __future__ import annotations

import pytest
from inline_snapshot import snapshot

from hadb_core.database import db_config, db_trial

CONFIG = """[client]
socket = /run/s
[mysqld]
user = mysql
datadir = /dbmnt/mysql
port = 3306
log_error = /var/log/mysql/error.log
loose_max_conections = 500
skip_name_resolve
log_bin = /var/log/binlog/bin
slow_query_log_file = /dbmnt/mysql/slow.log
tmpdir = /scratch
ssl_cert = /etc/mysql/cert.pem
ssl_ca = /dbmnt/ca.pem
wsrep_on = ON
default_time_zone = Europe/Berlin
"""
# What the servers of Debian 12, 13 and sid print, without the lines that are no errors.
SAID = {
    "unknown": "2026-12-19 18:30:57 0 [ERROR] mariadbd: unknown variable 'tx_isolation=READ-COMMITTED'\n"
    "2026-12-19 18:30:57 0 [ERROR] Aborting\n",
    "number": "2026-12-19 18:30:56 0 [ERROR] Buffered error: Unknown suffix 'a' used for variable 'max_connections' "
    "(value 'abc'). Legal suffix characters are: K, M, G, T, P, E\n",
    "page": "2026-12-19 18:30:50 0 [ERROR] InnoDB: Invalid page size=5000.\n"
    "2026-12-19 18:30:50 0 [ERROR] Plugin 'InnoDB' registration as a STORAGE ENGINE failed.\n",
    "certificate": "SSL error: Unable to get certificate from '/nosuch'\n"
    "2026-12-19 18:31:49 0 [ERROR] Failed to setup SSL\n",
    "early": "2026-12-19 18:35:35 0 [Warning] Could not increase number of max_open_files to more than 20000\n"
    "/usr/sbin/mysqld: Character set 'nosuch' is not a compiled character set\n",
    "other": "2026-12-19 18:30:50 0 [ERROR] Something else.\n",
    "nothing": "Killed\n",
}
SETTINGS = {
    "tx_isolation": "READ-COMMITTED",
    "max_connections": "abc",
    "innodb_page_size": "5000",
    "ssl_cert": "/nosuch",
    "character_set_server": "nosuch",
    "x": "1",
}


def test_a_trial_writes_to_its_own_directory_and_reads_what_is_there() -> None:
    assert db_trial.text(CONFIG, "/run/t", "/dbmnt") == snapshot("""\
[mysqld]
datadir = /run/t/data
socket = /run/t/socket
pid_file = /run/t/pid
user = mysql
loose_max_conections = 500
skip_name_resolve
ssl_cert = /etc/mysql/cert.pem
""")
    assert "ssl_ca = /dbmnt/ca.pem" in db_trial.text(CONFIG, "/run/t")


@pytest.mark.parametrize("flavour", ["mariadb", "mysql"])
def test_a_trial_has_no_network_and_little_memory(flavour: str) -> None:
    argv = db_trial.start(flavour, "/usr/sbin/mysqld", "/run/t/my.cnf", "/run/t/init.sql", "")
    assert argv[:2] == ["timeout", "--kill-after=10"] and "nice" in argv
    assert {"--skip-networking", "--innodb-buffer-pool-size=32M", "--loose-skip-ssl"} < set(argv)
    assert argv.index("--defaults-file=/run/t/my.cnf") == argv.index("/usr/sbin/mysqld") + 1


def test_certificates_of_the_site_are_tried() -> None:
    assert "--loose-skip-ssl" not in db_trial.start("mariadb", "m", "f", "i", "[mysqld]\nssl_cert = /c\n")


def test_the_servers_words_name_the_setting() -> None:
    assert {case: db_trial.complaint(said, SETTINGS) for case, said in SAID.items()} == snapshot(
        {
            "unknown": ("tx_isolation", "unknown variable 'tx_isolation=READ-COMMITTED'"),
            "number": (
                "max_connections",
                "Unknown suffix 'a' used for variable 'max_connections' (value 'abc'). Legal suffix characters are: K, M, G, T, P, E",
            ),
            "page": ("innodb_page_size", "InnoDB: Invalid page size=5000"),
            "certificate": ("ssl_cert", "SSL error: Unable to get certificate from '/nosuch'"),
            "early": ("character_set_server", "Character set 'nosuch' is not a compiled character set"),
            "other": ("", "Something else"),
            "nothing": ("", ""),
        }
    )


def test_a_fault_names_the_line_of_the_pillar() -> None:
    keys = db_config.keys("mariadb", {"max-conections": 500})
    assert db_trial.sentence("max_conections", "unknown variable", "500", keys) == snapshot(
        "hadb:database:settings:max-conections: the server would not start with '500': unknown variable. Correct or remove this line"
    )
    assert db_trial.sentence("", "something else", "", keys) == snapshot(
        "hadb:database:settings: the server would not start: something else. Correct the setting that is named here"
    )
    assert db_config.keys("mysql", {"innodb-log-file-size": 1}) == {
        "innodb_redo_log_capacity": "innodb-log-file-size"
    }


def test_a_setting_is_left_out_with_what_hangs_on_it() -> None:
    text = "[mysqld]\nloose_a = 1\nab = 1\ncharacter_set_server = x\ncollation_server = x_ci\n"
    assert db_trial.without(text, "a") == text.replace("loose_a = 1\n", "")
    assert db_trial.without(text, "character_set_server") == "[mysqld]\nloose_a = 1\nab = 1\n"


def test_a_server_is_asked_in_the_way_of_its_flavour() -> None:
    assert db_trial.question("mariadb", "/m", "/f") == ["/m", "--defaults-file=/f", "--help", "--verbose"]
    assert db_trial.question("mysql", "/m", "/f") == [
        "/m",
        "--defaults-file=/f",
        "--validate-config",
        "--log-error-verbosity=2",
    ]
