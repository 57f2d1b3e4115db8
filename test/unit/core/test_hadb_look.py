"""One job tells all that a run asks where nothing is left to do; what was told counts once."""

from __future__ import annotations

from typing import Any

import facts
import pytest
from core_shapes import whole
from fake_master import GOOD, OTHER, RIVAL, SILENT, FakeMaster

from hadb_core.orch import due
from support import load

NODES = {"db1": "db1", "db2": "db2"}
DONE = {"x": {"__id__": "one", "result": True, "changes": {}}}
PENDING = {"running": True, "impact": "none", "changes": {}}


def node(cluster: Any, version: Any = GOOD) -> tuple[Any, list[str]]:
    """Return the module on a node that says this of the cluster, and what it was made to do."""
    did: list[str] = []

    def told(topics: list[str]) -> dict[str, Any]:
        did.extend(topics)
        return {topic: cluster if topic == "cluster" else topic for topic in topics}

    def predicted(sls: str, test: bool, queue: int, **_: Any) -> dict[str, Any]:
        assert test and not queue
        did.append(sls)
        module.__context__["retcode"] = 2
        return DONE

    salt = {
        "hadb.version": lambda code: version,
        "hadb.facts": told,
        "hadb.this_run": dict,
        "corosync.authkey_fingerprint": lambda: "f00",
        "corosync.pending": lambda: PENDING,
        "pacemaker.stop": lambda: did.append("stop"),
        "state.sls": predicted,
        "state.running": list,
    }
    module = load("_modules/hadb_look.py", salt=salt)
    return module, did


def test_a_node_of_a_whole_cluster_tells_everything_at_once() -> None:
    module, did = node(facts.cluster())
    found = module.look(["cluster", "luns"], queue=8)
    assert did == ["cluster", "luns", "clients", ",".join(due.SLS)]
    assert (found["corosync.pending"], found["states"]) == (PENDING, DONE)
    # What the states would fail with is their result, not this job's.
    assert module.__context__ == {}


def test_the_caller_chooses_neither_a_function_nor_an_sls() -> None:
    module, did = node(facts.cluster())
    module.look(["cluster"], ["pacemaker.stop"], ["hadb.removed"])
    assert did == ["cluster", "clients", ",".join(due.SLS)]


def test_the_caller_does_not_choose_the_environment_and_the_run_then_leaves_no_step_out() -> None:
    module, did = node(facts.cluster())
    found = module.look(["cluster"], saltenv="mine")
    assert did == ["cluster", "clients"]
    assert due.predicted({"db1": found["states"]}).startswith("db1: hadb:saltenv is not mine")
    module.__salt__["hadb.this_run"] = lambda: {"saltenv": "mine"}
    assert module.look(["cluster"], saltenv="mine")["states"] == DONE


@pytest.mark.parametrize("cluster", [{"error": "no answer"}, {"running": False, "resources": {}}])
def test_where_no_database_runs_nothing_is_predicted_and_no_client_tried(cluster: Any) -> None:
    module, did = node(cluster)
    assert list(module.look(["cluster"], ["corosync.pending"], ["hadb"])) == ["hadb.version", "hadb.facts"]
    assert did == ["cluster"]


def test_a_node_with_other_modules_looks_at_nothing() -> None:
    module, did = node(facts.cluster(), version=OTHER)
    assert (module.look(["cluster"], [], ["hadb"]), did) == ({"hadb.version": OTHER}, [])


def test_a_node_with_other_states_under_way_names_them_and_looks_at_nothing() -> None:
    module, did = node(facts.cluster())
    module.__salt__["state.running"] = lambda: RIVAL
    assert (module.look(["cluster"], [], ["hadb"]), did) == (RIVAL, [])


def looked(**changed: Any) -> FakeMaster:
    """Return a master whose nodes are whole but for what is said."""
    known = whole()
    for one in known.values():
        one["configuration"] = []
    return FakeMaster(
        hadb_look={name: {"hadb.version": GOOD, "hadb.facts": one, **dict.fromkeys(due.QUESTIONS, PENDING), "states": DONE, **changed}
                   for name, one in known.items()},
        hadb_facts={name: {"clients": ["asked again"]} for name in known},
        corosync_pending=dict.fromkeys(known, "asked again"),
    )  # fmt: skip


def work_found(master: FakeMaster) -> dict[str, Any]:
    """Return the state's result; master and state have one context, as in an orchestration."""
    states = load("_states/hadb.py", salt=master.salt)
    states.__context__ = master.module.__context__
    found: dict[str, Any] = states.work_found("x", NODES, ["hadb"], 8)
    return found


def test_what_the_look_was_told_serves_the_steps_after_it_and_only_once() -> None:
    master = looked()
    found = work_found(master)
    assert (found["comment"], found["changes"]) == ("Nothing to do, and all checks pass", {})
    ask, known = master.module.ask, master.module.facts
    assert ask("corosync.pending", nodes=NODES)["found"] == dict.fromkeys(NODES, PENDING)
    assert known(["clients"])["db1"]["clients"] != ["asked again"]
    assert master.questions == ["hadb.look"]
    assert ask("corosync.pending", nodes=NODES)["found"] == dict.fromkeys(NODES, "asked again")
    assert known(["clients"])["db1"]["clients"] == ["asked again"]


@pytest.mark.parametrize("states", [None, {"x": {**DONE["x"], "changes": {"a": "b"}}}])
def test_where_something_is_due_the_steps_ask_for_themselves(states: Any) -> None:
    master = looked(states=states)
    found = work_found(master)
    assert found["comment"].startswith("Not yet done: db1: ")
    assert found["changes"], "the steps would be left out"
    assert master.module.ask("corosync.pending", nodes=NODES)["found"]["db1"] == "asked again"


def test_a_node_with_other_modules_has_to_be_brought_up_to_date() -> None:
    master = looked()
    master.answers["hadb_look"]["db2"] = {"hadb.version": OTHER}
    assert work_found(master)["comment"] == "Not yet done: db2 has different modules than the master"


def test_a_silent_node_ends_the_run_at_once() -> None:
    master = looked()
    master.answers["hadb_look"]["db2"] = SILENT
    found = work_found(master)
    assert found["result"] is False and "db2" in found["comment"]
