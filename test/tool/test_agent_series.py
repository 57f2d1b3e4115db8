"""ocf:hadb:server on a mixed pair: MariaDB 10.11 and 11.8 with one volume."""

from __future__ import annotations

import os
import shutil
import signal

import pytest
from agent_chroot import SUCCESS
from database_agent import Database
from database_chroot import Node, small, wait_for_end
from scenario.wait import until

GENERIC, NOT_INSTALLED = 1, 5
ROWS = 200


class Pair:
    def __init__(self, work):
        self.old, self.new = (Database(Node(suite, work / suite)) for suite in ("bookworm", "trixie"))
        self.old.node.made(small("mariadb", log_bin="binlog"))
        self.new.node.configure(small("mariadb", log_bin="binlog"))
        self.has_volume = self.old
        self.new.environment["OCF_RESKEY_CRM_meta_on_node"] = "db2"
        self.server = self.old.started()
        inserts = "".join(f"INSERT INTO t VALUES ({number});" for number in range(ROWS))
        self.old.node.sql(f"CREATE DATABASE d; USE d; CREATE TABLE t (id INT PRIMARY KEY); {inserts}")

    def move(self, to: Database) -> Database:
        data = to.node.work / "dbmnt/mysql"
        shutil.move(self.has_volume.node.work / "dbmnt/mysql", data)
        for path in (data, *data.rglob("*")):
            os.chown(path, to.node.uid, to.node.gid)
        self.has_volume = to
        return to

    def crash(self):
        os.kill(self.server, signal.SIGKILL)
        wait_for_end(self.server)

    def prefer_new(self):
        cibadmin = self.new.run / "bin/cibadmin"
        cibadmin.write_text(
            """#!/bin/sh\necho '<rsc_location id="cli-prefer-db" rsc="db" node="db2" score="INFINITY"/>'\n"""
        )
        cibadmin.chmod(0o755)

    def has_all_rows(self) -> bool:
        self.has_volume.started()
        return self.has_volume.node.sql("SELECT COUNT(*) FROM d.t") == str(ROWS)


@pytest.fixture
def pair(tmp_path):
    made = Pair(tmp_path)
    yield made
    for one in (made.old, made.new):
        one.node.stop(signal.SIGKILL)


def test_after_a_crash_the_newer_server_has_every_row_and_the_older_one_stays_out(pair):
    pair.crash()
    pair.move(pair.new)
    assert pair.has_all_rows() and pair.new.does("stop") == SUCCESS
    redo = (pair.new.node.work / "dbmnt/mysql/ib_logfile0").stat().st_mtime_ns
    refused = pair.move(pair.old).act("start")
    assert refused.returncode == NOT_INSTALLED
    assert "the data is of MariaDB 11.8, and this node has 10.11" in refused.stderr
    assert (pair.old.node.work / "dbmnt/mysql/ib_logfile0").stat().st_mtime_ns == redo


def test_a_planned_move_to_the_newer_server_needs_a_clean_stop(pair):
    pair.prefer_new()
    pair.crash()
    refused = pair.move(pair.new).act("start")
    assert refused.returncode == GENERIC and "10.11 has not stopped cleanly" in refused.stderr
    pair.move(pair.old)
    assert pair.has_all_rows() and pair.old.does("stop") == SUCCESS
    pair.move(pair.new)
    assert pair.has_all_rows()


def test_a_newer_server_that_has_touched_nothing_leaves_the_data_to_the_older_one(pair):
    assert pair.old.does("stop") == SUCCESS
    pair.new.node.configure(small("mariadb", innodb_page_size="nonsense"))
    assert pair.move(pair.new).does("start") == GENERIC
    pair.move(pair.old)
    assert pair.has_all_rows()


def test_the_version_of_a_replaced_program_does_not_count(pair):
    assert pair.old.does("stop") == SUCCESS
    remembered = pair.old.run / "hadb/agents/db-server.version"
    assert "Ver 10.11" in remembered.read_text()
    (pair.new.run / "hadb/agents").mkdir(parents=True, exist_ok=True)
    shutil.copy(remembered, pair.new.run / "hadb/agents")
    pair.move(pair.new).started()
    assert (pair.new.node.work / "dbmnt/mysql/.hadb-series").read_text() == "11.8\n"


def test_the_monitor_notes_the_series_of_a_server_that_an_earlier_release_has_started(pair):
    note = pair.old.node.work / "dbmnt/mysql/.hadb-series"
    note.unlink()
    assert pair.old.does("monitor", depth=10) == SUCCESS
    until(note.exists, 20, "it is not noted")
    assert note.read_text() == "10.11\n"
