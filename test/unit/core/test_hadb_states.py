"""The conditions of the whole cluster, asked by the master: nobody's silence, and no older code, passes for a yes."""

from __future__ import annotations

from typing import Any

import facts
import pytest
from fake_master import GOOD, SILENT, FakeMaster, both
from inline_snapshot import snapshot

from hadb_core.errors import HadbError
from hadb_core.host import Host


def states(master: FakeMaster, *, test: bool = False, **of_host: Any) -> Any:
    module = master.states("_states/hadb.py", opts={"test": test}, host=Host(**of_host))
    module._PAUSE = 0
    return module


def test_both_minions_have_modules_or_the_state_says_why_not():
    ret = states(FakeMaster(hadb_version=both(GOOD))).modules_synced("x", {"db1": "db1", "db2": "db2"})
    assert (ret["result"], ret["changes"]) == (True, {})
    ret = states(FakeMaster(hadb_version={"db1": GOOD})).modules_synced("x", {"db1": "db1", "db2": "db2"})
    assert ret["result"] is False and ret["comment"].startswith("db2, minion: ")


def lab_facts() -> dict[str, Any]:
    return {minion: {"system": facts.system(node), "luns": [facts.lun()]}
            for node, minion in {"db1": "db1", "db2": "db2"}.items()}  # fmt: skip


def test_preflight_passes_on_blank_nodes():
    assert (
        states(FakeMaster(hadb_facts=lab_facts())).preflight_passed("x", ["system", "luns"])["result"] is True
    )


def test_preflight_names_a_silent_node_and_one_whose_modules_fail():
    answers = lab_facts()
    answers["db1"], answers["db2"] = {"ret": "ERROR: no formula", "retcode": 1}, SILENT
    ret = states(FakeMaster(hadb_facts=answers, hadb_version={"db1": GOOD})).preflight_passed(
        "x", ["system", "luns"]
    )
    assert ret["result"] is False and ret["changes"] == {}
    assert ret["comment"] == snapshot("""\
db1, minion: no formula
db2, minion: no answer from its Salt minion. What to do: check that the node is up and salt-minion is running
Nothing was touched.\
""")


def test_a_master_without_the_pillar_is_told_so():
    master = FakeMaster()
    master.faults, master.settings = ["the master has no hadb pillar"], {}
    ret = states(master).preflight_passed("x", ["system"])
    assert (ret["result"], ret["comment"]) == (False, "the master has no hadb pillar")


def volumes(active: bool) -> dict[str, Any]:
    known = {"volume": facts.volume(active=active), "cluster": {**facts.cluster(), "running": False}}
    return {"db1": known, "db2": known}


def test_a_proof_that_holds():
    assert states(FakeMaster(hadb_facts=volumes(False))).proven("x", "volume")["result"] is True


@pytest.mark.parametrize(("test", "result"), [(True, None), (False, False)])
def test_a_proof_that_does_not_hold_fails_and_is_only_told_in_a_test_run(test, result):
    ret = states(FakeMaster(hadb_facts=volumes(True)), test=test).proven("x", "volume")
    assert ret["result"] is result and "not active here" in ret["comment"]


def test_a_proof_is_waited_for():
    master = FakeMaster(hadb_facts=[volumes(True), volumes(False)])
    assert states(master).proven("x", "volume", within=60)["result"] is True
    assert len(master.asked) == 2


@pytest.mark.parametrize(("faults", "result"), [([], True), (["hadb:nodez: unknown key", "b"], False)])
def test_a_pillar_is_valid_or_all_its_faults_are_named(faults, result):
    ret = states(FakeMaster(), faults=lambda: faults).pillar_valid("x")
    assert ret["result"] is result and all(fault in ret["comment"] for fault in faults)


def failing(*_: Any, **__: Any) -> Any:
    raise HadbError("no formula")


def test_without_the_formula_no_pillar_is_valid_and_nothing_is_known_of_the_node():
    module = states(FakeMaster(), faults=failing, document=failing)
    assert module.pillar_valid("x")["result"] is False
    assert "no formula" in module.node_reported("x")["comment"]


@pytest.mark.parametrize(
    ("lacking", "words"), [([], "part of the cluster"), (["the key"], "still missing: the key")]
)
def test_what_a_node_lacks_is_told_and_never_a_failure(monkeypatch, lacking, words):
    monkeypatch.setattr("hadb_core.ops.node.missing_parts", lambda _host: lacking)
    ret = states(FakeMaster()).node_reported("x")
    assert ret["result"] is True and words in ret["comment"]


@pytest.mark.parametrize(
    ("test", "changes", "flushed"), [(False, {"new": 1}, True), (False, {}, False), (True, {"new": 1}, False)]
)
def test_what_a_run_has_changed_is_put_on_the_disk(test, changes, flushed):
    calls = []
    module = states(FakeMaster(), test=test, run_all=lambda argv, **_: calls.append(argv) or {"retcode": 0})
    module.__running__ = {"file_|-a_|-a_|-managed": {"changes": changes}, "test_|-b_|-b_|-nop": {"changes": {}}}
    ret = module.changes_kept("x")
    assert (ret["result"], ret["changes"], bool(calls)) == (True, {}, flushed)


def test_a_disk_that_does_not_take_the_changes_is_a_failure():
    module = states(FakeMaster(), run_all=failing)
    module.__running__ = {"x": {"changes": {"new": 1}}}
    ret = module.changes_kept("x")
    assert ret["result"] is False and "may be lost" in ret["comment"] and "no formula" in ret["comment"]


def test_a_dry_run_names_a_running_dpkg_and_a_real_one_gives_up_in_the_end(monkeypatch):
    monkeypatch.setattr("hadb_core.ops.apt.lock_holder", lambda: "dpkg (process 7)")
    monkeypatch.setattr("hadb_core.ops.apt.polls", lambda *_, **__: [0])
    predicted = states(FakeMaster(), test=True).packages_whole("x")
    assert (predicted["result"], predicted["changes"]) == (True, {})
    assert "wait for dpkg (process 7)" in predicted["comment"]
    module, told = states(FakeMaster()), []
    module.host = lambda _dunders: Host(progress=told.append)
    real = module.packages_whole("x")
    assert real["result"] is False and "in vain for dpkg (process 7)" in real["comment"]
    assert told == ["waiting up to 600 s for dpkg (process 7)"]


def test_a_half_installed_node_is_finished_once(monkeypatch):
    half = [True]
    monkeypatch.setattr("hadb_core.ops.apt._LOCKS", ())
    monkeypatch.setattr("hadb_core.ops.apt.half_installed", lambda _host: half[0])
    monkeypatch.setattr("hadb_core.ops.apt.finish_installation", lambda _host: half.__setitem__(0, False))

    def state(test: bool) -> Any:
        return states(FakeMaster(), test=test).packages_whole("x")

    predicted = state(test=True)
    assert half == [True] and predicted["result"] is None
    real = state(test=False)
    assert (real["result"], real["changes"]) == (True, predicted["changes"])
    assert state(test=False)["changes"] == {}
