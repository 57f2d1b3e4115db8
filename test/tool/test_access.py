"""The pillar's access on real servers, case by case. test_access_model.py has random histories."""

from __future__ import annotations

import contextlib
import re
import subprocess

import pymysql
import pytest
from access_logins import Ed25519
from database_chroot import Node, small

from documents import ROOT

SUITES = ["trixie", "bookworm", "mysql-8.4"]
OLD, NEW = "first secret", "second secret"
CELLS = (
    "CREATE TABLE nova_api.cell_mappings (uuid CHAR(36), database_connection TEXT);"
    "INSERT INTO nova_api.cell_mappings VALUES ('c1', 'mysql+pymysql://nova:first%20secret@127.0.0.1/nova');"
)


class Site(Node):
    def run_with(self, test=False, more=None, **accounts):
        self.pillar = {"hadb": {"database": {"accounts": accounts}}}
        where = {"name": "/dbmnt/mysql", "mount_point": "/dbmnt", "flavour": self.flavour}
        contents = {"presets": [], "databases": {"nova": {}, "nova_api": {}}, "accounts": accounts}
        return self.state("dbinstance.content_present", test, **where, **contents, **(more or {}))

    def deploy(self, **said):
        predicted, done = self.run_with(test=True, **said), self.run_with(**said)
        assert done["result"], done["comment"]
        assert predicted["changes"] == done["changes"]
        assert self.run_with(**said)["changes"] == {}
        return done

    def login(self, name, password, source="127.0.0.1"):
        return pymysql.connect(
            host="127.0.0.1",
            port=self.port,
            user=name,
            password=password,
            bind_address=source,
            auth_plugin_map={"client_ed25519": Ed25519},
        )

    def can(self, name, password, sql="DO 0", source="127.0.0.1"):
        with contextlib.suppress(pymysql.OperationalError), self.login(name, password, source) as session:
            session.cursor().execute(sql)
            return True
        return False


@pytest.fixture(params=SUITES)
def site(request, tmp_path, templates):
    made = Site(request.param, tmp_path)
    settings = small(made.flavour, log_bin="binlog")
    made.port = settings["port"]
    made.configure(settings)
    subprocess.run(["cp", "-a", templates(made.suite), made.work / "dbmnt"], check=True)
    made.start()
    yield made
    made.stop()


def nova(password=OLD, rights="ALL PRIVILEGES", **more):
    return {"password": password, "grants": {"nova": rights}, **more}


def test_a_locked_host_lends_no_grant_and_refuses_no_client_of_the_pillar(site):
    site.deploy(nova=nova())
    site.sql("CREATE TABLE nova.t (a INT)")
    site.deploy(nova=nova(NEW, "SELECT", hosts=["127.0.1.%"]))
    assert site.can("nova", NEW, "SELECT * FROM nova.t", "127.0.1.5")
    assert not site.can("nova", NEW, "DELETE FROM nova.t", "127.0.1.5")
    assert (
        not site.can("nova", NEW)
        and not site.can("nova", OLD)
        and not site.can("nova", OLD, source="127.0.1.5")
    )
    for hosts in (["127.0.1.0/255.255.255.128"], ["127.0.%.5"], ["127.0.1.5"], ["127.0.%"], ["%"]):
        site.deploy(nova=nova(hosts=hosts))
        assert site.can("nova", OLD, "DELETE FROM nova.t", "127.0.1.5"), hosts
        assert site.can("nova", OLD, source="127.0.1.200") == (hosts[0] in ("127.0.%", "%")), hosts


def test_all_that_was_given_by_hand_is_taken_back(site):
    said = {
        "nova": nova(rights="SELECT"),
        "watch": {"password": NEW, "grants": {"*": "PROCESS, REPLICATION CLIENT"}},
    }
    site.deploy(**said)
    before = site.sql("SHOW GRANTS FOR nova; SHOW GRANTS FOR watch")
    site.sql(
        "CREATE TABLE nova_api.t (a INT); CREATE PROCEDURE nova_api.p() DO 0; CREATE ROLE boss; GRANT boss TO nova;"
        "GRANT ALL ON *.* TO nova, watch WITH GRANT OPTION; GRANT ALL ON nova.* TO nova WITH GRANT OPTION;"
        "GRANT ALL ON `no%`.* TO nova; GRANT ALL ON nova_api.t TO nova; GRANT UPDATE (a) ON nova_api.t TO watch;"
        "GRANT EXECUTE ON PROCEDURE nova_api.p TO nova; GRANT PROXY ON root@localhost TO nova;"
        "ALTER USER nova PASSWORD EXPIRE; ALTER USER watch ACCOUNT LOCK; ALTER USER watch REQUIRE X509;"
        "INSERT INTO mysql.db (Host, Db, User, Select_priv) VALUES ('127.%', 'mysql', 'nova', 'Y')"
    )
    site.deploy(**said)
    assert site.sql("SHOW GRANTS FOR nova; SHOW GRANTS FOR watch") == before
    assert site.can("nova", OLD, "USE nova") and site.can("watch", NEW)
    assert not site.can("nova", OLD, "USE mysql")


def test_access_in_use_is_closed_only_with_the_word_and_comes_back_with_its_line(site):
    site.deploy(nova=nova(), heat=nova())
    with site.login("nova", OLD) as first, site.login("heat", OLD) as second:
        narrow = nova(NEW, hosts=["10.0.0.%"])
        for test in (True, False):
            held = site.run_with(test, nova=narrow)
            assert held["result"] is False
            assert "account nova@%: open -> locked" in held["comment"] and "close=heat" in held["comment"]
        first.ping(reconnect=False), second.ping(reconnect=False)
        assert site.can("nova", NEW) and not site.can("nova", OLD) and site.can("heat", OLD)
        site.deploy(more={"close": ["nova", "heat"]}, nova=narrow)
        for session in (first, second):
            with pytest.raises(pymysql.OperationalError):
                session.cursor().execute("DO 0")
    assert not site.can("nova", NEW) and not site.can("heat", OLD)
    site.deploy(nova=nova(), heat=nova())
    assert site.can("nova", OLD, "USE nova") and site.can("heat", OLD, "USE nova")


def test_a_new_host_does_not_take_the_clients_from_a_grant_that_is_in_use(site):
    site.deploy(nova=nova())
    with site.login("nova", OLD):
        assert site.run_with(nova=nova(rights="SELECT", hosts=["127.%"]))["result"] is False
        assert site.can("nova", OLD, "CREATE TABLE nova.t (a INT)")


def test_a_smaller_grant_does_not_hide_a_pattern_that_is_in_use(site):
    site.deploy(nova=nova())
    site.sql("CREATE TABLE nova_api.t (a INT); GRANT ALL ON nova_api.* TO nova")
    smaller = {"password": OLD, "grants": {"nova": "ALL", "nova_api": "SELECT"}}
    with site.login("nova", OLD):
        assert site.run_with(nova=smaller)["result"] is False
        assert site.can("nova", OLD, "DELETE FROM nova_api.t")


def test_a_password_stays_while_a_cell_holds_it(site):
    site.deploy(nova=nova())
    site.sql(CELLS)
    site.deploy(nova=nova(NEW, old_password=OLD))
    held = site.run_with(nova=nova(NEW))
    assert held["result"] is False and "update_cell --cell_uuid c1" in held["comment"]
    assert "secret" not in str(held) and site.can("nova", OLD)
    site.sql(
        "UPDATE nova_api.cell_mappings SET database_connection = '{scheme}://{username}:{password}@h/nova'"
    )
    site.deploy(nova=nova(NEW))
    assert site.can("nova", NEW) and not site.can("nova", OLD)


@pytest.mark.parametrize("site", SUITES[:2], indirect=True)
def test_pymysql_logs_in_with_both_passwords_of_an_ed25519_account(site):
    site.deploy(nova=nova(plugin="ed25519"))
    site.deploy(nova=nova(NEW, old_password=OLD))
    assert site.can("nova", OLD) and site.can("nova", NEW) and not site.can("nova", "third")
    site.deploy(nova=nova(NEW))
    assert site.can("nova", NEW) and not site.can("nova", OLD)
    assert site.call("dbcontent.accounts")["nova@%"]["plugin"] == "ed25519"


def test_an_administrator_makes_accounts_that_stay_and_without_one_they_are_named(site):
    admin = {"password": NEW, "admin": True, "hosts": ["127.0.0.1"]}
    site.deploy(tool=admin, nova=nova())
    for sql in ("CREATE DATABASE heat", "CREATE USER heat IDENTIFIED BY 'x'", "GRANT ALL ON heat.* TO heat"):
        assert site.can("tool", NEW, sql)
    assert "warnings" not in site.deploy(tool=admin, more={"other_accounts": ["nova"]})
    assert "warnings" not in site.deploy(tool=admin) and site.can("nova", OLD)
    done = site.deploy(more={"other_accounts": ["nova"]})
    assert ["heat@%" in one for one in done["warnings"]] == [True]
    assert site.can("heat", "x", "USE heat") and not site.can("tool", NEW)
    site.deploy(more={"close": ["heat"]})
    assert not site.can("heat", "x")
    site.deploy(heat=nova())
    assert site.can("heat", OLD)


@pytest.mark.parametrize("site", ["trixie"], indirect=True)
def test_a_way_in_for_the_nodes_other_users_is_named(site):
    site.sql(
        "SET PASSWORD FOR root@localhost = PASSWORD(''); CREATE USER nobody@localhost IDENTIFIED VIA unix_socket"
    )
    stray, root = site.deploy(nova=nova())["warnings"]
    assert "nobody@localhost is not in the pillar" in stray and "root@localhost needs no password" in root
    site.sql(root.split("`")[1])
    assert "warnings" not in site.deploy(nova=nova(), more={"other_accounts": ["nobody"]})


@pytest.mark.parametrize("site", ["trixie"], indirect=True)
def test_a_root_that_was_made_anew_can_still_add_an_account(site):
    site.deploy(nova=nova())
    site.sql(
        "CREATE OR REPLACE USER root@localhost IDENTIFIED VIA unix_socket;"
        "GRANT ALL ON *.* TO root@localhost WITH GRANT OPTION"
    )
    site.deploy(nova=nova(NEW), heat=nova())
    assert site.can("nova", NEW) and site.can("heat", OLD)


def test_verify_tries_a_trigger_and_leaves_nothing(site):
    script = f"""import sys; sys.path[:0] = ['/mnt/_utils']
from hadb_core import process
from hadb_core.effects.db_contents import Server
print([one.found for one in Server(process.directly, '/run/mysqld/mysqld.sock', '{site.flavour}').rehearsal()])"""
    state = "SHOW DATABASES; SELECT User FROM mysql.user; SHOW BINARY LOGS"
    before = site.sql(state)
    assert "1419" in site.run(["python3", "-c", script]).stdout
    site.sql("SET GLOBAL log_bin_trust_function_creators = ON")
    assert site.run(["python3", "-c", script]).stdout == "[]\n"
    assert site.sql(state) == before


def test_verify_only_warns_while_a_deployment_tool_has_switched_triggers_off(site):
    site.deploy(kolla={"password": NEW, "admin": True})
    for allowed in (True, False):
        site.pillar["hadb"]["database"]["settings"] = {"log_bin_trust_function_creators": allowed}
        (refusal,) = site.operation("accounts.findings")
        assert "ERROR 1419 " in refusal["found"] and refusal["warning"] is allowed


def test_a_new_password_of_the_examples_is_refused_and_one_in_use_stays(site):
    refused = site.run_with(nova=nova("change-me-nova"))
    assert refused["result"] is False and "accounts:nova:password" in refused["comment"]
    assert not site.can("nova", "change-me-nova")
    site.sql("CREATE USER nova IDENTIFIED BY 'change-me-nova'")
    site.deploy(nova=nova("change-me-nova"))
    site.deploy(nova=nova(old_password="change-me-nova"))


def test_tls_that_the_pillar_does_not_mention_is_not_lifted_at_first_sight(site):
    site.sql(f"CREATE USER nova IDENTIFIED BY '{OLD}' REQUIRE SSL")
    assert "write `tls: true` or `tls: false`" in site.run_with(nova=nova())["comment"]
    assert site.sql("SELECT ssl_type FROM mysql.user WHERE User = 'nova'") == "ANY"
    site.deploy(nova=nova(tls=False))


@pytest.mark.parametrize("is_restarted", [False, True])
def test_a_root_that_an_import_has_replaced_is_told_and_mended_as_the_runbook_says(site, is_restarted):
    site.deploy(nova=nova())
    site.sql(
        "UPDATE mysql.user SET plugin = 'caching_sha2_password', account_locked = 'Y' WHERE User = 'root'"
        if site.flavour == "mysql"
        else "UPDATE mysql.global_priv SET Priv = JSON_REMOVE(Priv, '$.auth_or') WHERE User = 'root'"
    )
    refused = site.run_with(nova=nova(NEW))
    assert refused["result"] is False and "root@localhost cannot log in by its socket" in refused["comment"]
    entry = (ROOT / "docs/runbook.md").read_text().partition("### root-unusable")[2]
    remedy = re.findall(r"```sql\n(.*?)```", entry, re.DOTALL)[site.flavour == "mysql"]
    if is_restarted:
        site.stop()
        site.start()
        assert "runbook.md#root-unusable" in site.run_with(nova=nova(NEW))["comment"]
        (site.work / "etc/root.sql").write_text(remedy)
        with (site.work / "etc/my.cnf").open("a") as options:
            options.write("[mysqld]\ninit_file = /etc/hadb/root.sql\n")
        site.stop()
        site.start()
    else:
        site.sql(remedy)
    site.deploy(nova=nova(NEW), heat=nova())


def test_what_is_granted_to_the_role_of_all_accounts_is_taken_back(site):
    site.deploy(nova=nova())
    site.sql(
        "CREATE TABLE nova_api.t (a INT); CREATE ROLE boss; GRANT boss TO hadb_pillar; GRANT PROCESS ON *.* TO boss;"
        "GRANT SELECT ON *.* TO hadb_pillar; GRANT DELETE ON nova_api.* TO hadb_pillar;"
        "GRANT UPDATE ON nova_api.t TO hadb_pillar; GRANT INSERT ON nova.* TO boss;"
        + ("ALTER USER hadb_pillar ACCOUNT UNLOCK" if site.flavour == "mysql" else "")
    )
    assert len(site.deploy(nova=nova())["changes"]) == 4 + (site.flavour == "mysql")
    assert site.sql("SHOW GRANTS FOR hadb_pillar").split(" TO ")[:-1] == ["GRANT USAGE ON *.*"]


def test_rows_that_were_deleted_without_a_flush_give_no_access(site):
    site.deploy(nova=nova())
    site.sql(
        f"CREATE USER old IDENTIFIED BY '{OLD}'; GRANT SELECT ON nova_api.* TO nova;"
        "DELETE FROM mysql.user WHERE User = 'old'; DELETE FROM mysql.db WHERE Db = 'nova_api'"
    )
    assert site.can("old", OLD) and site.can("nova", OLD, "USE nova_api")
    assert sorted(site.deploy(nova=nova())["changes"]) == ["access of nova@%", "access of old@%"]
    assert not site.can("old", OLD) and not site.can("nova", OLD, "USE nova_api")


def test_a_rotation_is_told_as_the_server_has_it(site):
    def told(**account):
        site.pillar = {"hadb": {"database": {"accounts": {"nova": nova(**account)}}}}
        found = site.call("dbcontent.rotations")
        return found and (found["nova"]["is_applied"], found["nova"]["found"])

    def works():
        return [password for password in (OLD, NEW) if site.can("nova", password)]

    stray = "a login that the pillar does not have works for nova@%"
    assert told() == (False, "the server has no such account that is open")
    site.deploy(nova=nova())
    assert told() == {} and works() == [OLD]
    assert told(password=NEW, old_password=OLD) == (False, "`password` is refused for nova@%")
    assert told(password=NEW) == (False, f"`password` is refused for nova@%; {stray}")
    site.deploy(nova=nova(NEW, old_password=OLD))
    assert told(password=NEW, old_password=OLD) == (True, "both passwords work") and works() == [OLD, NEW]
    assert told(password=NEW) == (False, stray)
    site.deploy(nova=nova(NEW))
    assert told(password=NEW) == {} and works() == [NEW]
    assert told(password=NEW, old_password=OLD) == (False, "`old_password` is refused for nova@%")
