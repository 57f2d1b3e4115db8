"""``dbinstance.drain`` with the servers of Debian 12, 13 and sid."""

from __future__ import annotations

import pytest
from backup_site import Site
from chroots import SERVERS
from database_chroot import Failed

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


def test_dirty_pages_are_written_and_the_settings_put_back(site):
    shares = "SELECT @@innodb_max_dirty_pages_pct, @@innodb_max_dirty_pages_pct_lwm, @@innodb_io_capacity"
    site.query(
        "SET GLOBAL innodb_max_dirty_pages_pct_lwm = 70",
        "INSERT INTO shop.sold VALUES (1, REPEAT('x', 1000000))",
    )
    before, dirty = site.query(shares), "SHOW GLOBAL STATUS LIKE 'Innodb_buffer_pool_pages_dirty'"
    flush = (
        "from hadb_core.effects import db_drain as d; from hadb_core.process import directly; "
        "d.flush(directly, '/run/mysqld/mysqld.sock', leave=0)"
    )
    site.run(["env", "PYTHONPATH=/mnt/_utils", "python3", "-B", "-c", flush])
    assert (site.query(shares), int(site.query(dirty)[0][1]) < 30) == (before, True)
