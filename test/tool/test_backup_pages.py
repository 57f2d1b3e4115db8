"""The pages about a dropped table, a replica and a restore without hadb, typed as they stand."""

from __future__ import annotations

import re
import signal

import certificates
import pytest
from backup_site import PLACE, mariadb
from plain_server import PlainServer, Replica, blocks

CA = certificates.issue("ca")
ROWS = "SELECT GROUP_CONCAT(id ORDER BY id) FROM shop.sold"


@pytest.fixture
def beside(site, tmp_path):
    made = []

    def prepare(kind, page):
        made.append(kind(site.suite, tmp_path / "beside").prepare(page))
        return made[-1]

    yield prepare
    for one in made:
        one.close()


def seed(replica, site):
    name = site.backup()
    replica.receive(site.share)
    replica.seed(name, "127.0.0.1", site.port, CA.certificate)


def admit_replica(site, **settings):
    """Give the server a certificate and the replica's account, and return the settings that it then has."""
    server = certificates.issue("db", CA, ("127.0.0.1",))
    (site.work / "etc/server.pem").write_text(server.certificate + server.key)
    settings |= dict.fromkeys(("ssl_cert", "ssl_key"), "/etc/hadb/server.pem")
    site.restart(**settings)
    said = {"password": Replica.PASSWORD, "tls": True, "grants": {"*": "REPLICATION SLAVE"}}
    site.pillar = {"hadb": {"database": {"presets": [], "accounts": {"replica": said}}}}
    assert site.call("dbcontent.access", apply=True)["failures"] == []
    return settings


@mariadb
def test_a_dropped_table_is_found_and_fetched_from_a_copy(site):
    find, _, fetch, merge, *_ = blocks("undo-a-mistake.md", "sh")
    site.query("CREATE DATABASE nova", "CREATE TABLE nova.instance_faults AS SELECT 1 AS id")
    site.backup()
    site.query("USE nova", "INSERT INTO instance_faults VALUES (2)", "DROP TABLE instance_faults")
    site.insert(3)
    last_good, _ = re.findall(r"GTID (\S+)", site.run(["sh", "-ec", find]).stdout)
    site.call("dbbackup.copy", PLACE, until=last_good)
    site.run(["sh", "-ec", fetch])
    assert (site.query("SELECT id FROM nova.instance_faults"), site.rows()) == (((1,), (2,)), [1, 2, 3])
    site.query(
        "USE nova", "INSERT INTO instance_faults VALUES (3)", "DELETE FROM instance_faults WHERE id = 1"
    )
    assert site.run(["sh", "-ec", fetch], check=False).returncode
    site.run(["sh", "-ec", merge])
    assert site.query("SELECT id FROM nova.instance_faults ORDER BY id") == ((1,), (2,), (3,))


@mariadb
def test_a_backup_and_its_binlogs_are_restored_without_hadb(site, beside):
    name = site.backup()
    site.fail("CREATE USER u", "DROP USER u, nobody")
    site.insert(3)
    site.restart(signal.SIGKILL)
    site.insert(4)
    site.archive()
    plain = beside(PlainServer, "restore-without-hadb.md")
    plain.receive(site.share)
    restore, finish = blocks("restore-without-hadb.md", "sh")
    assert "has read all relay log" in plain.type(restore, name)
    plain.type(finish)
    assert plain.sql(ROWS) == "1,2,3,4"


@mariadb
@pytest.mark.parametrize("log", ["binlog", "/dbmnt/logs/bin", "mysql-bin.log"])
def test_a_replica_that_is_ahead_of_a_restore_stops_until_it_is_seeded_again(site, beside, log):
    (site.work / "dbmnt/logs").mkdir()
    site.run(["chown", "mysql", "/dbmnt/logs"])
    settings = admit_replica(site, log_bin=log)
    replica = beside(Replica, Replica.PAGE)
    seed(replica, site)
    site.insert(3)
    fork = site.last_commit()
    site.restart(signal.SIGKILL, **settings)
    site.insert(4)
    replica.wait_answer(ROWS, "1,2,3,4")

    # It asks again only when the restored database has made more commits than it has seen.
    replica.sql("STOP REPLICA")
    site.restore(fork)
    site.insert(5, 6, 7)
    site.query(*["FLUSH PRIVILEGES"] * 20)
    replica.sql("START REPLICA")
    replica.wait_status("Got fatal error 1236")
    assert replica.sql(ROWS) == "1,2,3,4"

    seed(replica, site)
    site.insert(8)
    replica.wait_answer(ROWS, "1,2,3,5,6,7,8")
    site.call("dbbackup.undo", PLACE)
    site.insert(9)
    replica.wait_status("Got fatal error 1236")


@mariadb
def test_a_replica_follows_a_restore_of_one_database_and_its_undo(site, beside):
    admit_replica(site)
    site.query("CREATE TRIGGER shop.noted BEFORE INSERT ON shop.sold FOR EACH ROW SET NEW.note = 'x'")
    replica = beside(Replica, Replica.PAGE)
    seed(replica, site)
    site.insert(3)
    good = site.last_commit()
    site.query("DELETE FROM shop.sold WHERE id = 1")
    done = site.restore_databases("shop", good)
    site.insert(4)
    replica.wait_answer(ROWS, "1,2,3,4")
    site.call("dbbackup.undo", PLACE, dump=done["old"])
    site.insert(5)
    replica.wait_answer(ROWS, "2,3,5")
    assert replica.sql("SHOW TRIGGERS FROM shop").split()[:3] == ["noted", "INSERT", "sold"]


@pytest.mark.parametrize("site", ["sid", "mysql-8.0"], indirect=True)
def test_without_gtids_a_commit_of_mysql_is_named_by_its_place(site):
    site.restart(gtid_mode="OFF")
    site.backup()
    site.insert(3)
    place = "{}:{}".format(*site.query("SHOW BINARY LOGS")[-1])
    site.insert(4)
    site.restore(place)
    assert site.rows() == [1, 2, 3]


@pytest.mark.parametrize("site", ["sid", "mysql-8.0"], indirect=True)
def test_mysql_gives_no_gtid_twice_and_lacks_one_in_every_replica(site):
    site.restart(gtid_mode="ON", enforce_gtid_consistency="ON")
    site.backup()
    site.insert(3)
    fork = site.last_commit()
    sources = {site.query("SELECT @@server_uuid")}
    for row in (4, 5):
        ((had,),) = site.query("SELECT @@gtid_executed")
        site.restore(fork)
        site.insert(row)
        assert site.rows() == [1, 2, 3, row]
        assert site.query(f"SELECT GTID_SUBSET(@@gtid_purged, '{had}')") == ((0,),)
        sources.add(site.query("SELECT @@server_uuid"))
    assert len(sources) == 3
