"""A server without hadb moves in under load: follow, compare, promote."""

from __future__ import annotations

import shutil
import signal

import pytest
from chroots import in_faults
from database_chroot import Failed, small
from scenario.wait import until
from two_sites import PATIENCE, Side, identity, moving_in, writing

from hadb_core.database import db_sites
from hadb_core.sites.moving_in import DUMP

_BACKUP = "mariadb-backup --no-defaults --target-dir=/run/seed"


@pytest.fixture(
    params=[
        ("bookworm", "trixie", "dump"),
        ("trixie", "trixie", "backup"),
        *in_faults(("mysql-8.4", "mysql-8.4", "dump")),
    ],
    ids="-".join,
)
def old_and_new(request, sites, tmp_path):
    *suites, kind = request.param
    pem = identity(tmp_path)
    old, new = Side(sites(suites[0]), 1, pem), Side(sites(suites[1]), 9, pem, **db_sites.OF_MOVING_IN)
    old.site.query(
        f"GRANT SELECT ON *.* TO {db_sites.ACCOUNT}",
        "CREATE TABLE shop.kinds (f FLOAT, t TIMESTAMP NULL, name VARCHAR(9), j JSON)",
        "INSERT INTO shop.kinds VALUES (0.5, NOW(), 'Größe', '[1]'), (NULL, NULL, NULL, NULL)",
    )
    moving_in(old, new)
    yield old, new, kind
    new.stop_keeping()


def seed(old, new, kind):
    login = "--socket=/run/mysqld/mysqld.sock --user=root"
    dump = DUMP[old.site.flavour].replace("...", f"shop {login} >/run/seed")
    backup = f"{_BACKUP} --backup --datadir=/dbmnt/mysql {login} && {_BACKUP} --prepare"
    old.site.run(["sh", "-c", dump if kind == "dump" else backup])
    shutil.move(old.site.outside("/run/seed"), new.site.outside("/run/seed"))
    new.site.call("dbsite.seed", replace=True)


def test_a_replica_without_hadb_is_watched(sites, tmp_path):
    pem = identity(tmp_path)
    source, replica = Side(sites(), 7, pem), Side(sites(), 2, pem, read_only="ON")
    source.link_to(replica.site.port, is_plain=True)
    source.call("site_role.write('/dbmnt/mysql', Role(Term(1, 7), True, True)) or keeper.keep(both, repr)")
    assert "it has no source" in source.wait_for("standby-stopped")["standby-stopped"]
    ((position,),) = source.site.query("SELECT @@gtid_binlog_pos")
    replica.site.query("RESET MASTER", f"SET GLOBAL gtid_binlog_state = '{position}'")
    replica.link_to(source.site.port)
    replica.call("both.follow()")
    assert source.wait_for()
    replica.site.insert(1)
    assert source.takes(1) and source.wait_for("standby-stopped")
    replica.cut_power()
    assert source.wait_for("site-silent")


def test_no_row_is_lost_no_account_comes_along_and_a_difference_stops_the_promotion(old_and_new):
    old, new, kind = old_and_new
    with pytest.raises(Failed, match="none of the source"):
        new.promote(force=True)
    with writing(old, new) as taken:
        until(lambda: len(taken) > 5, PATIENCE, "no writes", 0.1)
        seed(old, new, kind)
        old.site.query("CREATE USER stranger")
        new.wait_for()
        with pytest.raises(Failed, match="still takes writes"):
            new.promote()
    assert {site for _, site in taken} == {1}
    unlogged = ("SET sql_log_bin = 0", "UPDATE shop.kinds SET f = -f")
    old.site.query("SET GLOBAL read_only = ON", *unlogged)
    with pytest.raises(Failed, match=r"rows differ in shop\.kinds"):
        new.promote()
    old.site.query(*unlogged)
    new.promote()
    assert new.takes(1) and set(new.site.rows()) == {1, *(row for row, _ in taken)}
    assert not new.site.query("SELECT 1 FROM mysql.user WHERE user = 'stranger'") and new.wait_for()
    old.site.query("SET GLOBAL read_only = OFF")
    new.wait_for("two-writers")


@pytest.mark.parametrize("old_and_new", [("trixie", "trixie", "backup")], indirect=True, ids="-".join)
def test_a_backup_whose_tool_has_noted_an_old_gtid_is_refused_and_a_dump_does(old_and_new):
    old, new, kind = old_and_new
    old.site.query(
        "SET GLOBAL gtid_slave_pos = @@gtid_binlog_pos",
        "SET server_id = 5",
        "INSERT INTO shop.kinds (name) VALUES ('once')",
    )
    with pytest.raises(Failed, match=r"but the source's binlog has 0-5-\d+ there.*mariadb-dump"):
        seed(old, new, kind)
    shutil.rmtree(new.site.outside("/run/seed"))
    seed(old, new, "dump")
    new.wait_for()
    old.site.query("SET GLOBAL read_only = ON")
    new.promote()
    assert len(new.site.query("SELECT 1 FROM shop.kinds WHERE name = 'once'")) == 1


def test_from_galera_the_rows_of_another_node_arrive_too(sites, tmp_path):
    pem = identity(tmp_path)
    old, beside = (Side(sites(), 1, pem) for _ in range(2))
    new = Side(sites(), 9, pem, **db_sites.OF_MOVING_IN)
    group, own, transfer = (small("mariadb")["port"] for _ in range(3))

    def join(side, port, address):
        galera = {
            "wsrep_on": "ON",
            "wsrep_provider": "/usr/lib/galera/libgalera_smm.so",
            "wsrep_provider_options": f"gmcast.listen_addr=tcp://127.0.0.1:{port};gcache.size=8M",
            "wsrep_node_address": f"127.0.0.1:{port}",
            "wsrep_cluster_address": f"gcomm://{address}",
            "wsrep_sst_receive_address": f"127.0.0.1:{transfer}",
        }
        side.site.kill(signal.SIGTERM)
        side.site.set(**side.settings, **galera)
        with (side.site.work / "etc/my.cnf").open("a") as options:
            options.write("[sst]\nssl-mode = DISABLED\n")
        side.site.start()
        state = "SHOW STATUS LIKE 'wsrep_local_state_comment'"
        until(lambda: side.site.query(state)[0][1] == "Synced", PATIENCE, "it does not join", 0.3)

    join(old, group, "")
    old.site.query(f"GRANT SELECT ON *.* TO {db_sites.ACCOUNT}")
    join(beside, own, f"127.0.0.1:{group}")
    moving_in(old, new)
    try:
        with writing(old, beside) as taken:
            until(lambda: len(taken) > 5, PATIENCE, "no writes", 0.1)
            seed(old, new, "dump")
            new.wait_for()
        for side in (old, beside):
            side.site.query("SET GLOBAL read_only = ON")
        new.promote()
    finally:
        new.stop_keeping()
    assert {row % 2 for row, _ in taken} == {0, 1} and set(new.site.rows()) == {row for row, _ in taken}
