"""One job tells all that a run asks where nothing is left to do; what was told counts once."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

import facts
import pytest
from core_shapes import whole
from fake_master import GOOD, OTHER, RIVAL, SILENT, FakeMaster

import hadb_look
from documents import document
from hadb_core import VERSION
from hadb_core.orch import due
from hadb_core.pillar.document import digest
from support import load

NODES = {"db1": "db1", "db2": "db2"}
DONE = {"x": {"__id__": "one", "result": True, "changes": {}}}
PENDING = {"running": True, "impact": "none", "changes": {}}


@pytest.fixture
def node(monkeypatch) -> Any:
    """Return a node of a whole cluster; ``did`` is what it was made to do."""
    node = SimpleNamespace(cluster=facts.cluster(), version=GOOD, running=[], options={}, did=[], context={})

    def told(_host: Any, topics: list[str]) -> dict[str, Any]:
        node.did.extend(topics)
        return {topic: node.cluster if topic == "cluster" else topic for topic in topics}

    def predicted(sls: str, test: bool, queue: int, **_: Any) -> dict[str, Any]:
        assert test and not queue
        node.did.append(sls)
        node.context["retcode"] = 2
        return DONE

    monkeypatch.setattr("hadb_handshake.version", lambda *_: node.version)
    monkeypatch.setattr("hadb_minion.Minion.run_options", lambda _: node.options)
    monkeypatch.setattr(hadb_look.facts, "facts", told)
    monkeypatch.setattr(hadb_look.corosync_key, "authkey_fingerprint", lambda _host: "f00")
    monkeypatch.setattr(hadb_look.corosync, "pending", lambda _host: PENDING)
    module = load("_modules/hadb.py", salt={"state.sls": predicted, "state.running": lambda: node.running})
    module.__context__, node.look = node.context, module.look
    return node


def test_a_node_of_a_whole_cluster_tells_everything_at_once(node) -> None:
    found = node.look()
    assert node.did == [*due.TOPICS, "clients", ",".join(due.SLS)]
    assert (found["corosync_pending"], found["states"]) == (PENDING, DONE)
    # What the states would fail with is their result, not this job's.
    assert node.context == {}


def test_the_caller_does_not_choose_the_environment_and_the_run_then_leaves_no_step_out(node) -> None:
    found = node.look(saltenv="mine")
    assert node.did == [*due.TOPICS, "clients"]
    assert due.predicted({"db1": found["states"]}).startswith("db1: hadb:saltenv is not mine")
    node.options = {"saltenv": "mine"}
    assert node.look(saltenv="mine")["states"] == DONE


@pytest.mark.parametrize("cluster", [{"error": "no answer"}, {"running": False, "resources": {}}])
def test_where_no_database_runs_nothing_is_predicted_and_no_client_tried(node, cluster: Any) -> None:
    node.cluster = cluster
    assert list(node.look()) == ["release", "facts"]
    assert node.did == [*due.TOPICS]


def test_a_node_with_other_modules_looks_at_nothing(node) -> None:
    node.version = OTHER
    assert due.why({}, {"db1": node.look()}) == "db1 has different modules than the master"
    assert node.did == []


def test_a_node_with_other_states_under_way_names_them_and_looks_at_nothing(node) -> None:
    node.running = RIVAL
    assert (node.look(), node.did) == (RIVAL, [])


def looked(**changed: Any) -> FakeMaster:
    """Return a master whose nodes are whole but for what is said."""
    known = whole()
    for one in known.values():
        one |= {"configuration": [], "digest": digest(document())}
    return FakeMaster(
        hadb_look={name: {"release": VERSION, "facts": one, "key_fingerprint": "f00", "corosync_pending": PENDING,
                          "states": DONE, **changed}
                   for name, one in known.items()},
        hadb_facts={name: {"clients": ["asked again"]} for name in known},
        corosync_pending=dict.fromkeys(known, "asked again"),
    )  # fmt: skip


def work_found(master: FakeMaster) -> dict[str, Any]:
    """Return the state's result."""
    return master.states("_states/hadb.py").work_found("x", NODES)


def test_what_the_look_was_told_serves_the_steps_after_it_and_only_once() -> None:
    master = looked()
    found = work_found(master)
    assert (found["comment"], found["changes"]) == ("Nothing to do, and all checks pass", {})
    ask, known = master.master.send, master.master.facts
    assert ask("corosync.pending", nodes=NODES).found == dict.fromkeys(NODES, PENDING)
    assert known(["clients"])["db1"]["clients"] != ["asked again"]
    assert master.questions == ["hadb.look"]
    assert ask("corosync.pending", nodes=NODES).found == dict.fromkeys(NODES, "asked again")
    assert known(["clients"])["db1"]["clients"] == ["asked again"]


@pytest.mark.parametrize("states", [None, {"x": {**DONE["x"], "changes": {"a": "b"}}}])
def test_where_something_is_due_the_steps_ask_for_themselves(states: Any) -> None:
    master = looked(states=states)
    found = work_found(master)
    assert found["comment"].startswith("Not yet done: db1: ")
    assert found["changes"], "the steps would be left out"
    assert master.master.send("corosync.pending", nodes=NODES).found["db1"] == "asked again"


def test_a_node_with_other_modules_has_to_be_brought_up_to_date() -> None:
    master = looked()
    master.answers["hadb_look"]["db2"] = {"release": ""}
    assert work_found(master)["comment"] == "Not yet done: db2 has different modules than the master"


def test_a_silent_node_ends_the_run_at_once() -> None:
    master = looked()
    master.answers["hadb_look"]["db2"] = SILENT
    found = work_found(master)
    assert found["result"] is False and "db2" in found["comment"]


def test_a_node_whose_function_takes_other_arguments_is_brought_up_to_date_too() -> None:
    master = looked()
    said = "Passed invalid arguments to hadb.look: look() missing 'topics'\n\n    Internal. Return facts."
    master.answers["hadb_look"]["db2"] = {"ret": said, "retcode": 1}
    found = work_found(master)
    assert found["result"] and found["changes"]
    assert (
        found["comment"]
        == "Not yet done: db2: Passed invalid arguments to hadb.look: look() missing 'topics'"
    )
