"""Passwords under way: each is listed with its next step, and a BMC is given its new one once."""

from __future__ import annotations

from pathlib import Path

import pytest
from fake_master import SILENT, FakeMaster, both, healthy

from hadb_core.fencing import ipmi_passwords
from support import load

BMC = "10.20.0.102"


@pytest.fixture
def nodes(monkeypatch: pytest.MonkeyPatch) -> FakeMaster:
    return healthy(
        monkeypatch,
        ipmitool_passwords={"db1": {BMC: ipmi_passwords.EQUAL}},
        ipmitool_change_password={"db1": {"proven": True}},
        corosync_pending=both({"changes": {}, "version": "3.1.9"}),
        corosync_minion_public_key={"db1": "pem 1", "db2": "pem 2"},
        corosync_authkey_new={"db1": {"db1": "for 1", "db2": "for 2"}},
        corosync_authkey_import=both("fingerprint"),
        corosync_reload=both(None),
        dbcontent_rotations={"db1": {}},
    )


@pytest.fixture
def runner(nodes: FakeMaster, tmp_path: Path):
    return load(
        "_runners/hadb_rotate.py",
        opts={"cachedir": str(tmp_path)},
        salt={"hadb.verify": lambda cluster: {"membership": "proven"}},
    )


def test_nothing_is_under_way(nodes: FakeMaster, runner) -> None:
    assert runner.rotate() == {"result": "the pillar replaces no password"}


def test_the_other_node_gives_a_bmc_its_new_password_once(nodes: FakeMaster, runner) -> None:
    nodes.settings["nodes"]["db2"]["bmc"]["new_password"] = "(hidden)"
    assert runner.rotate()["bmcs"] == {"db2": "has the old password: `salt-run hadb.rotate apply=True`"}
    assert "ipmitool.change_password" not in nodes.questions
    done = runner.rotate(apply=True)["bmcs"]["db2"]
    assert done.startswith("has the new password: make it `hadb:nodes:db2:bmc:password`")
    assert nodes.questions.count("ipmitool.change_password") == 1
    nodes.answers["ipmitool_passwords"] = {"db1": {BMC: ipmi_passwords.NEXT}}
    assert runner.rotate(apply=True)["bmcs"]["db2"] == done
    assert nodes.questions.count("ipmitool.change_password") == 1


def test_each_account_has_the_next_step_for_what_the_server_accepts(nodes: FakeMaster, runner) -> None:
    nodes.answers["dbcontent_rotations"]["db1"] = {
        "nova": {"found": "both passwords work", "is_applied": True},
        "heat": {"found": "`password` is refused for heat@%", "is_applied": False},
    }
    said = runner.rotate()["accounts"]
    assert "take `old_password` out" in said["nova"]
    assert (
        said["heat"]
        == "not applied: `password` is refused for heat@%. Run `salt-run hadb.accounts apply=True`"
    )


def test_a_server_that_cannot_be_asked_is_unknown_and_hides_no_bmc(nodes: FakeMaster, runner) -> None:
    nodes.settings["nodes"]["db2"]["bmc"]["new_password"] = "(hidden)"
    nodes.answers["dbcontent_rotations"]["db1"] = SILENT
    said = runner.rotate(apply=True)
    assert said["accounts"].startswith("unknown: ") and said["bmcs"]["db2"].startswith("has the new password")


def test_both_nodes_have_the_new_key_before_corosync_reads_it(nodes: FakeMaster, runner) -> None:
    assert runner.rotate(key=True)["result"] == "Corosync has a new key, and all checks pass"
    given = [(by, how["arg"]) for name, by, how in nodes.asked if name == "corosync.authkey_import"]
    assert given == [(["db1"], ["for 1"]), (["db2"], ["for 2"])]
    assert nodes.questions[-1] == "corosync.reload" and nodes.questions.count("corosync.reload") == 1


def test_no_key_is_replaced_where_a_node_would_be_left_behind(nodes: FakeMaster, runner) -> None:
    nodes.answers["corosync_pending"] = {
        "db1": {"changes": {}, "version": "3.1.9"},
        "db2": {"changes": {}, "version": "3.1.7"},
    }
    assert "not the same version" in runner.rotate(key=True)["error"]
    nodes.answers["hadb_facts"]["db2"] = SILENT
    assert "db2 is not in the cluster" in runner.rotate(key=True)["error"]
    nodes.settings["corosync"]["authkey"] = "(hidden)"
    assert "take that line out first" in runner.rotate(key=True)["error"]
    assert "corosync.authkey_import" not in nodes.questions
