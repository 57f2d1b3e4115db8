"""Accounts from a directory, blank nodes, masters that are not root or are a node, the package's data directory."""

from __future__ import annotations

import os
import pwd

import pytest
from fake_master import healthy

import hadb_salt
from documents import document
from hadb_core.effects import accounts
from hadb_core.host import Host
from hadb_core.ops import server_trial
from hadb_core.orch.progress import summary
from hadb_core.pillar import discovery
from hadb_core.storage import storage_volume
from support import load


def test_an_account_is_found_where_the_directory_does_not_list_it(monkeypatch):
    monkeypatch.setattr("pwd.getpwall", list)
    monkeypatch.setattr("grp.getgrall", list)
    found = accounts.identities({"name": "root", "group": "none-such", "uid": 2**30, "gid": 0}, everyone=True)
    assert found == {"users": {"root": (0, 0)}, "groups": {"root": 0}}


def test_memory_is_compared_before_a_server_is_installed(monkeypatch):
    monkeypatch.setattr("hadb_core.effects.db_client.which", lambda _names: "")
    site, host = document(), Host(run_all=None)
    assert server_trial.of_pillar(host, site) == []
    site["database"]["settings"]["innodb_buffer_pool_size"] = "100T"
    (fault,) = server_trial.of_pillar(host, site)
    assert fault.startswith(
        "hadb:database:settings:innodb_buffer_pool_size: the server would not start with '100T'"
    )


def test_a_place_that_the_masters_user_cannot_write_to_is_refused_before_any_work(monkeypatch, tmp_path):
    nodes = healthy(monkeypatch)
    hadb_salt.refuse_unwritable(tmp_path / "new/hadb.sls", "")
    monkeypatch.setattr("os.access", lambda _, mode: mode == os.F_OK)
    told = load("_runners/hadb_discover.py").discover("db1", "db2", to=str(tmp_path / "hadb.sls"))
    assert f"user {pwd.getpwuid(os.getuid()).pw_name}, who cannot write to {tmp_path}" in told["error"]
    assert nodes.asked == []


def test_a_place_that_the_masters_user_cannot_even_enter_is_refused(monkeypatch, tmp_path):
    nodes = healthy(monkeypatch)
    report, discover = load("_runners/hadb_report.py").report, load("_runners/hadb_discover.py").discover
    home, own = tmp_path / "home", os.getresuid()
    home.mkdir(mode=0)
    user = own[0] or pwd.getpwnam("nobody").pw_uid
    os.setresuid(user, user, own[2])
    try:
        told = [
            report(str(home / "cases/123"), cluster="nova-db"),
            discover("db1", "db2", to=str(home / "hadb.sls")),
        ]
    finally:
        os.setresuid(*own)
        home.chmod(0o700)
    assert all("who cannot write to" in one["error"] and "/var/tmp/" in one["error"] for one in told)
    assert nodes.asked == []


@pytest.mark.parametrize(("named", "own"), [(["127.0.1.1"], "10.20.0.11"), (["10.40.0.11"], "10.40.0.11")])
def test_a_node_that_is_its_own_master_is_not_written_as_loopback(named, own):
    interfaces = {"lo": [], "eth0": ["10.20.0.11/24"], "eth1": ["10.40.0.11/24"]}
    assert discovery.own_address("127.0.0.1", named, interfaces) == own


def test_a_drill_does_not_cut_its_own_masters_power(monkeypatch, tmp_path):
    healthy(monkeypatch)
    drill = load("_runners/hadb_drill.py", opts={"cachedir": str(tmp_path)}).drill
    monkeypatch.setattr("socket.gethostname", lambda: "db2")
    monkeypatch.setattr("hadb_pair.Pair._unfit", lambda *_: [])
    assert "the Salt master runs on db2" in drill(yes=True)["error"]


def test_a_dry_run_of_deploy_gives_the_reason_that_salt_hides():
    state = {
        "result": False,
        "name": "sync first",
        "comment": "If we weren't testing, this would be a failure!",
        "__id__": "ready",
    }
    assert summary({"a": state})["failed"] == {"ready": ["sync first"]}


def test_the_packages_own_instance_may_be_hidden_and_a_database_in_it_may_not():
    fresh = {
        "ibdata1": False,
        "aria_log_control": False,
        "mysql": True,
        "sys": True,
        "performance_schema": True,
    }
    assert storage_volume.hidden("/var/lib/mysql", fresh) == []
    assert storage_volume.hidden("/var/lib/mysql", {**fresh, "nova": True}) == ["nova"]
    assert storage_volume.hidden("/var/lib/mysql", {"dump.sql": False}) == ["dump.sql"]
    assert storage_volume.hidden("/dbmnt", fresh) == sorted(fresh)
