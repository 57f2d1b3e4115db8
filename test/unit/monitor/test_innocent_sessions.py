"""Sessions that the bound of temporary files must leave alone."""

import os
import socket
import sqlite3
import threading
from contextlib import closing
from types import SimpleNamespace

import pytest

from hadb_core.monitor import temporary_files
from hadb_core.monitor.temporary_files import TemporaryFiles


@pytest.fixture
def guard(tmp_path):
    (tmp_path / "pid").write_text(str(os.getpid()))
    database = {"pid_file": str(tmp_path / "pid"), "socket": "", "flavour": "mariadb"}
    return TemporaryFiles(SimpleNamespace(mount_point=str(tmp_path), database=database))


@pytest.mark.parametrize(
    ("name", "counts"),
    [
        ("#4711", True),
        ("ibAb3dEf", True),
        ("mysql_temptable.Ab3dEf", True),
        ("#sql-temptable-1-2-3.MAD", True),
        ("instances.ibd", False),
        ("#sql-ib25.ibd", False),
        ("binlog.000012", False),
        ("slow.log.1", False),
    ],
)
def test_a_dropped_table_or_removed_log_is_no_temporary_file(guard, tmp_path, name, counts):
    with (tmp_path / name).open("wb", buffering=0) as file:
        file.write(os.urandom(8192))
        (tmp_path / name).unlink()
        assert bool(guard._measure().temporary) == counts


def test_rows_that_go_to_a_client_are_no_writes(guard):
    """OpenSSL sends with write(), as to a file."""
    thread = str(threading.get_native_id())
    before = guard._measure().written[thread]
    server, client = socket.socketpair()
    with server, client:
        for _ in range(1000):
            client.recv(os.write(server.fileno(), bytes(8192)))
    assert guard._measure().written[thread] == before


@pytest.mark.parametrize(
    "command", ["Killed", "Sleep"], ids=["ended and writing on", "between two statements"]
)
def test_no_other_is_blamed_for_a_session_that_runs_no_query(guard, monkeypatch, command):
    with closing(sqlite3.connect(":memory:")) as server:
        server.executescript(
            "ATTACH ':memory:' AS information_schema;"
            "CREATE TABLE information_schema.PROCESSLIST (TID, ID, USER, COMMAND);"
            f"INSERT INTO PROCESSLIST VALUES ('101', '1', 'job', '{command}'), ('102', '2', 'nova', 'Query')"
        )
        killed = []
        session = SimpleNamespace(
            rows=lambda sql: killed.append(sql) if sql.startswith("KILL") else server.execute(sql).fetchall(),
            close=lambda: None,
        )
        monkeypatch.setattr(temporary_files, "DbSession", lambda _: session)
        guard._end_session(["101", "102"], 1 << 30, 1 << 20)
    assert killed == ["KILL CONNECTION 1"]
