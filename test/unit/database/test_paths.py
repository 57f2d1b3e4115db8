"""What a path of the server is for, and whose directory it is in."""

from __future__ import annotations

import pytest

from documents import changed
from hadb_core.adoption import of_server
from hadb_core.database import db_config, db_directories, db_paths, db_trial
from hadb_core.database.db_directories import Entry
from hadb_core.pillar import document, document_faults

DATADIR = {"datadir": "/dbmnt/mysql"}
ROOTS, SERVERS = Entry("root", "root", 0o755), Entry("mysql", "adm", 0o2750)


@pytest.mark.parametrize(
    ("settings", "paths"),
    [
        ({"log_bin": "/var/log/mysql/mysql-bin.log"}, ["/var/log/mysql/mysql-bin.log"]),
        ({"log_bin": "../../var/bin"}, ["/var/bin"]),
        ({"log_bin": "/dbmnt2/bin"}, ["/dbmnt2/bin"]),
        ({"innodb_data_file_path": "ibdata1:1G;/ssd/ibdata2:12M:autoextend"}, ["/ssd/ibdata2"]),
        ({"innodb_directories": "/dbmnt/a;/b"}, ["/b"]),
        ({"log_bin": "binlog", "relay_log": "//dbmnt/relay/", "innodb_undo_directory": "./"}, []),
        ({"log_bin": "/var/bin", "skip_log_bin": "ON"}, []),
        ({"tmpdir": "/tmp", "ssl_key": "/etc/key", "slow_query_log_file": "/var/log/slow"}, []),
    ],
)
def test_only_parts_of_the_instance_have_to_be_on_the_volume(settings, paths):
    assert [one.path for one in db_paths.misplaced(DATADIR | settings, "/dbmnt")] == paths
    living = {"options": settings, "variables": {"datadir": "/dbmnt/mysql/"}}
    assert len(list(of_server.paths(living, "/dbmnt"))) == len(paths)


def test_keys_are_compared_and_neither_certificates_nor_passwords():
    settings = {
        "file_key_management_filename": "/k",
        "file_key_management_filekey": "FILE:/p",
        "ssl_key": "/s",
        "init_file": "/dbmnt/i",
    }
    assert [one.path for one in db_paths.shared_files(DATADIR | settings, "/dbmnt")] == ["/k"]


def test_an_unknown_option_is_remarked():
    (said,) = db_paths.remarks(DATADIR | {"engine_dir": "/data"}, "/dbmnt")
    assert "does not know what the server keeps in /data" in said


def test_a_trial_reads_what_the_server_reads_and_writes_nowhere_else():
    config = "[mysqld]\ndatadir = /dbmnt/mysql\nfile_key_management_filename = {}\n"
    config += "innodb_encrypt_log = ON\nlog_bin = logs/bin\ntmpdir = tmp\n"
    assert db_trial.text(config.format("/etc/keys"), "/t", "/dbmnt").splitlines()[4:] == [
        "file_key_management_filename = /etc/keys",
        "innodb_encrypt_log = ON",
    ]
    assert db_trial.text(config.format("/dbmnt/keys"), "/t", "/dbmnt").splitlines()[4:] == []


def planned(there, tmpfiles=None, **settings):
    return db_directories.plan(
        db_directories.local(DATADIR | settings, "/dbmnt"), there, "mysql", "mysql", tmpfiles
    )


def test_the_default_directories_are_as_earlier_releases_made_them():
    usual = {
        "socket": "/run/mysqld/mysqld.sock",
        "pid_file": "/run/mysqld/mysqld.pid",
        "log_error": "/var/log/mysql/error.log",
    }
    made = {"/run/mysqld": Entry("mysql", "mysql", 0o755), "/var/log/mysql": SERVERS}
    assert not planned(made, "d /run/mysqld 0755 mysql mysql -\n", **usual)
    assert [step.do for step in planned(dict.fromkeys(made, ROOTS), **usual).steps] == [
        "directory",
        "directory",
        "tmpfiles",
    ]


def test_a_directory_of_the_system_gets_the_log_and_no_change():
    found = planned(
        {"/var/log": ROOTS, "/tmp": ROOTS}, log_error="/var/log/mysqld.log", socket="/tmp/mysql.sock"
    )
    assert (
        found.changes() == {"log /var/log/mysqld.log": {"old": None, "new": "mysql:adm 0640"}}
        and not found.remarks
    )


def test_a_directory_that_an_earlier_release_took_is_named_and_still_works_after_a_boot():
    there = {"/var/log": SERVERS, "/var/log/db.log": SERVERS, "/run": SERVERS}
    found = planned(there, "d /run 0755 mysql mysql -\n", log_error="/var/log/db.log", socket="/run/db.sock")
    assert not found
    assert "`chown root:root /var/log; chmod =755 /var/log`" in str(found.remarks)
    assert "move db.sock to /run/mysqld in the pillar" in str(found.remarks)
    for has_strangers in (False, True):
        there = {"/var/log/cloud": SERVERS._replace(has_strangers=has_strangers)}
        assert bool(planned(there, log_error="/var/log/cloud/db.log").remarks) is has_strangers


def with_settings(**settings):
    known = changed("backup:directory", "/backup")
    return document.layers(
        known | {"database": known["database"]},
        {},
        "",
        {"backup": {"directory": "/backup"}, "database": {"settings": settings}},
    )


def test_the_retention_of_a_site_replaces_the_default_under_its_other_name():
    ours = db_config.of_server(db_config.of_document(with_settings()))
    theirs = db_config.of_server(db_config.of_document(with_settings(**{"expire-logs-days": 14})))
    assert ours.keys() ^ theirs.keys() == {"binlog_expire_logs_seconds", "expire_logs_days"}


def test_a_value_with_a_hash_reaches_the_server_and_the_agent():
    known = changed("database:settings:tmpdir", "/dbmnt/mysql/#tmp")
    text = db_config.of_document(known)
    assert document_faults.faults(known) == []
    assert [db_config.of_server(text)["tmpdir"]] == db_config.needs(text) == ["/dbmnt/mysql/#tmp"]


@pytest.mark.parametrize(
    ("password", "expected"),
    [("FILE:/etc/p", ["/etc/k", "/etc/p"]), ("FILE:/dbmnt/p", ["/etc/k"]), ("sesame", ["/etc/k"])],
)
def test_the_site_provides_the_keys_and_their_password(password, expected):
    settings = DATADIR | {"file_key_management_filename": "/etc/k", "file_key_management_filekey": password}
    assert [one.path for one in db_paths.site_files(settings, "/dbmnt")] == expected
