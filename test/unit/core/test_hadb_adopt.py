"""Taking over a hand-built pair: first its pillar, then what would go, then the deed."""

from __future__ import annotations

import contextlib
from typing import Any

import pytest
from fake_master import FakeMaster, both, healthy, synced
from test_preflight import blank

import hadb_watch
from hadb_core.effects import turn
from support import load

GOES = {"goes": ["group g_mysql"], "under_way": False, "refused": "", "remarks": []}
FATES = {"refused": [], "changed": ["server sync_binlog: 0 -> 1"], "kept": ["mount /dbmnt: xfs"]}


@pytest.fixture
def nodes(monkeypatch: pytest.MonkeyPatch) -> FakeMaster:
    told = {"db1": {**FATES, "mounted": ["/dbmnt"]}, "db2": {**FATES, "kept": []}}
    nodes = healthy(
        monkeypatch,
        pacemaker_adoption=both(dict(GOES)),
        hadb_adoption=told,
        state_sls=both({"a": {"result": None, "comment": "Would change", "changes": {}}}),
        corosync_authkey_fingerprint=both("f00"),
        **synced(),
    )
    nodes.answers["hadb_facts"] = blank()
    return nodes


def runner(nodes: FakeMaster, **called: Any) -> Any:
    """Return the runner; ``called`` has what other runners answer."""
    salt = {
        name.replace("_", ".", 1): lambda *args, answer=answer, **how: answer
        for name, answer in called.items()
    }
    return load("_runners/hadb_adopt.py", salt=salt)


def test_without_a_pillar_the_pair_writes_its_own(nodes: FakeMaster) -> None:
    nodes.settings = {}
    assert runner(nodes, hadb_discover="hadb: ...").adopt("db1", "db2") == "hadb: ..."


def test_without_leave_it_only_says_what_would_go(nodes: FakeMaster) -> None:
    told = runner(nodes).adopt("db1", "db2")
    assert told["goes"] == ["group g_mysql"] and "no failover is possible" in told["costs"][0]
    assert {fate: told[fate] for fate in FATES} == FATES


def test_a_refusal_is_told_before_anything_is_done(nodes: FakeMaster) -> None:
    nodes.answers["hadb_adoption"]["db2"]["refused"] = ["mail is in g_mysql"]
    told = runner(nodes).adopt("db1", "db2", yes=True)
    assert (told["refused"], told["retcode"]) == (["mail is in g_mysql"], 1)


def test_what_a_state_would_refuse_in_maintenance_is_refused_by_preview_and_orchestration(
    nodes: FakeMaster,
) -> None:
    states = {
        "a": {"result": False, "comment": "uid 107 belongs to user postfix", "changes": {}},
        "b": {"result": False, "comment": "One or more requisite failed: hadb.database.user", "changes": {}},
    }
    nodes.answers["state_sls"]["db2"] = {"ret": states, "retcode": 2}
    assert runner(nodes).adopt("db1", "db2", yes=True)["refused"] == ["db2: uid 107 belongs to user postfix"]
    checked = nodes.states("_states/hadb.py").adoptable("x", {"db1": "db1", "db2": "db2"})
    assert checked["result"] is False and "db2: uid 107" in checked["comment"]
    assert [how["kwarg"]["test"] for function, _, how in nodes.asked if function == "state.sls"] == [
        True,
        True,
    ]


def test_states_that_cannot_be_rendered_are_refused(nodes: FakeMaster) -> None:
    nodes.answers["state_sls"]["db1"] = {"ret": ["Rendering SLS 'base:hadb' failed"], "retcode": 1}
    (refusal,) = runner(nodes).adopt("db1", "db2")["refused"]
    assert refusal.startswith("db1: ") and "Rendering SLS" in refusal


def test_two_corosync_keys_are_refused(nodes: FakeMaster) -> None:
    nodes.answers["corosync_authkey_fingerprint"]["db2"] = "ba5"
    (refusal,) = runner(nodes).adopt("db1", "db2")["refused"]
    assert "different Corosync keys" in refusal


def test_what_the_preflight_would_refuse_is_refused(nodes: FakeMaster) -> None:
    nodes.answers["hadb_facts"]["db2"]["luns"] = []
    assert any(line.startswith("db2, ") for line in runner(nodes).adopt("db1", "db2")["refused"])


@pytest.mark.parametrize(
    ("result", "ends", "runs"),
    [(True, "ok", ["hadb.orch.adopt", "hadb.orch"]), (False, "FAILED", ["hadb.orch.adopt"])],
)
def test_what_fails_ends_it_before_the_rest_is_built(
    nodes: FakeMaster, monkeypatch: pytest.MonkeyPatch, tmp_path, result: bool, ends: str, runs: list[str]
) -> None:
    monkeypatch.setattr(hadb_watch, "shown", lambda _opts, _minions: contextlib.nullcontext())
    step = {"result": result, "comment": "", "changes": {}, "__id__": "hadb cluster is hadb's"}
    called, ran = runner(nodes), []
    called.__opts__["cachedir"] = str(tmp_path)
    states = nodes.states("_states/hadb.py", opts=called.__opts__)

    def orchestrate(sls: str, **_how: Any) -> dict[str, Any]:
        states.turn_taken("turn")
        states.mod_beacon("turn")
        assert turn.is_mine(turn.path(str(tmp_path), ["db1", "db2"])), "another run could get in between"
        ran.append(sls)
        return {"data": {"salt_master": {"a": step}}}

    called.__salt__["state.orchestrate"] = orchestrate
    assert (called.adopt("db1", "db2", yes=True)["result"], ran) == (ends, runs)
