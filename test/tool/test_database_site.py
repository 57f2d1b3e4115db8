"""What sites bring, on Debian 12, 13 and sid: TLS, ed25519, data in the mount point, a server of their own."""

from __future__ import annotations

import copy
import ssl

import pymysql
import pytest
from certificates import issue, pillar
from chroots import SERVERS
from database_chroot import Node, small

from documents import document
from hadb_core.database import db_tls
from hadb_core.pillar import living_server

PASSWORD = "tool-test-nova"


@pytest.fixture(params=sorted(SERVERS))
def node(request, tmp_path):
    made = Node(
        request.param, tmp_path, {"hadb": {"database": {"accounts": {"nova": {"password": PASSWORD}}}}}
    )
    yield made
    made.stop()


def account(node, datadir="/dbmnt/mysql", **said):
    done = node.state("dbinstance.content_present", name=datadir, mount_point="/dbmnt", flavour=node.flavour,
                      presets=["openstack_nova"], databases={}, accounts={"nova": said})  # fmt: skip
    assert done["result"], done["comment"]
    return list(done["changes"])


def test_a_certificate_is_renewed_under_a_session_and_an_account_needs_tls(node):
    ca, settings = issue("ca"), small(node.flavour, **db_tls.SETTINGS)
    first, second = (issue(name, ca, ("127.0.0.1",)) for name in ("first", "second"))

    def give(server, test=False):
        node.pillar["hadb"]["database"]["tls"] = pillar(server, ca)
        return node.state(
            "dbtls.present",
            test,
            name="x",
            hosts=["127.0.0.1"],
            flavour=node.flavour,
            group="mysql",
            socket=settings["socket"],
        )

    def connect(**how):
        return pymysql.connect(host="127.0.0.1", port=settings["port"], user="nova", password=PASSWORD, **how)

    def subject(connection):
        return connection._sock.getpeercert()["subject"][0][0][1]

    assert give(first, test=True)["result"] is None and not (node.work / "etc/tls").exists()
    assert node.state("dbnode.configured", True, name="/etc/hadb/my.cnf", **settings)["result"] is None
    assert (
        give(first)["result"]
        and node.state("dbnode.configured", name="/etc/hadb/my.cnf", **settings)["result"]
    )
    node.made(settings)
    node.start()
    assert give(first)["changes"] == {}
    account(node, tls=True)
    trusting = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    trusting.load_verify_locations(cadata=ca.certificate)
    with connect(ssl=trusting) as old:
        assert list(give(second)["changes"]) == [db_tls.IDENTITY, "certificate in use"]
        assert (subject(old), subject(connect(ssl=trusting))) == ("first", "second")
        old.ping(reconnect=False)
    assert (
        give(second)["changes"] == {} and not give(issue("stranger", issue("ca"), ("127.0.0.1",)))["result"]
    )
    assert subject(connect(ssl=trusting)) == "second"
    assert (
        node.call(
            "dbinstance.reachable",
            "127.0.0.1",
            settings["port"],
            "nova",
            "hadb:database:accounts:nova:password",
        )["error"]
        == ""
    )
    with pytest.raises(pymysql.OperationalError, match="1045"):
        connect(ssl_disabled=True)
    assert (account(node), account(node, tls=False)) == (["TLS of nova@%", "TLS of nova@localhost"], [])
    connect(ssl_disabled=True).close()


@pytest.mark.parametrize("node", ["bookworm", "trixie"], indirect=True)
def test_an_account_gets_ed25519_while_the_server_runs_and_keeps_it(node):
    settings = small("mariadb")
    login = (
        "dbinstance.reachable",
        "127.0.0.1",
        settings["port"],
        "nova",
        "hadb:database:accounts:nova:password",
    )
    node.made(settings)
    node.start()
    account(node)
    assert account(node, plugin="ed25519") == ["plugin of nova@%", "plugin of nova@localhost"]
    node.pillar["hadb"]["database"]["accounts"]["nova"]["password"] = "another-password"
    assert not node.call(*login)["ok"]
    assert account(node) == ["password of nova@%", "password of nova@localhost"]
    node.stop()
    node.configure(small("mariadb", plugin_load_add=["auth_ed25519"]) | {"port": settings["port"]})
    node.start()
    assert (
        node.call("dbcontent.accounts")["nova@%"]["plugin"] == "ed25519" and node.call(*login)["error"] == ""
    )


def test_an_instance_is_made_in_the_mount_point_also_when_its_move_was_cut_off(node):
    volume = node.work / "dbmnt"
    (volume / "lost+found").mkdir(mode=0o700)
    settings = small(node.flavour, **{"loose-ignore-db-dirs": "lost+found"}) | {"datadir": "/dbmnt"}
    node.made(settings)
    (volume / "hadb-partial").mkdir()
    for name in ("mysql", ".hadb-instance"):
        (volume / name).rename(volume / "hadb-partial" / name)
    node.made(settings)
    node.start()
    account(node, "/dbmnt")
    assert [name for name in node.sql("SHOW DATABASES").split() if "#" in name or "partial" in name] == []


def test_a_living_server_is_described_so_that_only_hadbs_own_settings_change(node):
    settings = small(node.flavour)
    node.made(settings)
    group = {"trixie": "mariadb-11.8", "bookworm": "mariadb-10.11"}.get(node.suite, "server")
    (node.work / "etc/my.cnf").write_text(
        f"[mysqld]\nuser=mysql\ndatadir=/dbmnt/mysql\nsocket={settings['socket']}\npid-file={settings['pid_file']}\n"
        f"log-error={settings['error_log']}\nport={settings['port']}\nbind-address=127.0.0.1\nbinlog-do-db=nova\nbinlog-do-db=keystone\n"
        f"loose-mysqlx=0\n{'plugin-load-add=auth_socket.so' if node.flavour == 'mysql' else ''}\n"
        f"[{group}]\nwait_timeout=77\n"
    )
    node.start()
    node.sql(
        f"SET GLOBAL long_query_time = 3; CREATE USER nova@ctl1 IDENTIFIED BY '{PASSWORD}' REQUIRE SSL; "
        "GRANT ALL ON nova.* TO nova@ctl1"
    )
    server = node.operation("existing_server.server", ["/dbmnt"])
    written = living_server.database({"server": server, "options": server["options"], "user": {}}, {})
    assert written["accounts"] == {
        "nova": {"password": "TODO", "hosts": ["ctl1"], "grants": {"nova": "ALL PRIVILEGES"}, "tls": True}
    }
    assert written["settings"]["binlog_do_db"] == ["nova", "keystone"]

    def adoption(database):
        site = document()
        site["database"] = {**site["database"], **database, "user": site["database"]["user"], "databases": {}}
        return node.operation("existing_server.adoption", site)

    told = adoption(written)
    assert told["refused"] == [] and {"server wait_timeout: 77", "server binlog_do_db: nova,keystone"} <= set(
        told["kept"]
    )
    (role,) = (line for line in told["changed"] if not line.startswith("server "))
    assert role.startswith("role hadb_pillar: not set -> granted to nova")
    changed = {line.split()[1].rstrip(":") for line in told["changed"] if line != role}
    assert changed <= {
        "sync_binlog",
        "innodb_flush_method",
        "innodb_io_capacity",
        "innodb_io_capacity_max",
        "open_files_limit",
        "performance_schema",
        "tmpdir",
        "slave_load_tmpdir",
        "replica_load_tmpdir",
        "innodb_temp_data_file_path",
        "tmp_disk_table_size",
        "max_tmp_session_space_usage",
    }, told["changed"]

    less = copy.deepcopy(written)
    for name in ("wait_timeout", "long_query_time", "skip_name_resolve", "binlog_do_db"):
        del less["settings"][name]
    node.pillar["hadb"]["database"]["accounts"]["nova"]["password"] = "a-wrong-password"
    told = adoption(less)
    assert {line.split()[1].rstrip(":") for line in told["changed"]} >= {
        "wait_timeout",
        "long_query_time",
        "binlog_do_db",
    }
    assert [line.split(": ")[1] for line in told["refused"]] == [
        "has a different password than the pillar",
        "could not log in by its host name",
    ]
