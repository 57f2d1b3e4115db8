"""``dbinstance.drain`` and the monitor's session, with the servers of Debian 12, 13 and sid."""

from __future__ import annotations

import json

import pytest
from backup_site import PATIENCE, Site
from chroots import SERVERS
from database_chroot import Failed
from scenario.wait import until

pytestmark = pytest.mark.timed


@pytest.fixture(params=sorted(SERVERS))
def site(request, tmp_path, templates):
    made = Site(request.param, tmp_path)
    yield made.build(templates(request.param))
    made.close()


def is_drained(site):
    ask = (
        "from hadb_core.effects import db_drain; from hadb_core.process import directly; "
        "print(db_drain.is_drained(directly, '/run/mysqld/mysqld.sock'))"
    )
    return site.run(["env", "PYTHONPATH=/mnt/_utils", "python3", "-B", "-c", ask]).stdout.strip() == "True"


def test_a_large_transaction_is_refused(site):
    with site.connect() as connection, connection.cursor() as cursor:
        cursor.execute("BEGIN")
        cursor.execute("INSERT INTO shop.sold (id) VALUES (0)")
        assert site.call("dbinstance.drain") is None and is_drained(site)
        cursor.executemany("INSERT INTO shop.sold (id) VALUES (%s)", range(1, 10_001))
        with pytest.raises(Failed, match=f"roll back session {connection.thread_id()} of root.*10001 rows"):
            site.call("dbinstance.drain", test=True)
        assert not is_drained(site)


# The monitor's own code beside the server: what it reports once a look has found somebody waiting, or after 30 looks.
WATCH = """
import json, time
from hadb_core.monitor import commits, session
asked, followed = session.Session("/run/mysqld/mysqld.sock"), commits.Commits()
def costs():
    return asked.rows("SHOW GLOBAL STATUS WHERE Variable_name IN ('Connections', 'Created_tmp_disk_tables')")
before = costs()
for look in range(30):
    sample = asked.sample()
    notice = followed.look(look, sample, asked.processes() if followed.needs_processes(sample) else [])
    if notice:
        break
    time.sleep(0.1)
print(json.dumps([notice and notice.code, costs() == before]))
asked.close()
"""


@pytest.mark.parametrize(
    ("lock", "statement", "code"),
    [
        ("FLUSH TABLES WITH READ LOCK", "DELETE FROM shop.sold", "commits-stalled"),
        ("FLUSH TABLES WITH READ LOCK", "/* a\tcomment */\nALTER TABLE shop.sold FORCE", None),
        ("LOCK TABLES shop.sold WRITE", "DELETE FROM shop.sold", "writes-blocked"),
    ],
    ids=["global lock", "only DDL waits", "table lock"],
)
def test_one_connection_without_a_temporary_table_tells_whether_commits_stall(site, lock, statement, code):
    waiting = "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for % lock'"
    with site.connect() as connection, connection.cursor() as cursor:
        cursor.execute(lock)
        writer = site.spawn("mysql", "--comments", f"--execute={statement}")
        until(lambda: site.query(waiting)[0][0], PATIENCE, "the writer does not wait", 0.2)
        said = site.run(["env", "PYTHONPATH=/mnt/_utils", "python3", "-B", "-c", WATCH])
    assert json.loads(said.stdout) == [code, True]
    assert writer.wait(PATIENCE) == 0


def test_dirty_pages_are_written_and_the_settings_put_back(site):
    shares = "SELECT @@innodb_max_dirty_pages_pct, @@innodb_max_dirty_pages_pct_lwm"
    site.query(
        "SET GLOBAL innodb_max_dirty_pages_pct_lwm = 70",
        "INSERT INTO shop.sold VALUES (1, REPEAT('x', 1000000))",
    )
    before, dirty = site.query(shares), "SHOW GLOBAL STATUS LIKE 'Innodb_buffer_pool_pages_dirty'"
    flush = (
        "from hadb_core.effects import db_drain as d; from hadb_core.process import directly; "
        "d._CLEAN = 0; d.flush(directly, '/run/mysqld/mysqld.sock')"
    )
    site.run(["env", "PYTHONPATH=/mnt/_utils", "python3", "-B", "-c", flush])
    assert (site.query(shares), int(site.query(dirty)[0][1]) < 30) == (before, True)
