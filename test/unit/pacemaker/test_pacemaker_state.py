import pytest
from cib_document import document

from hadb_core.errors import HadbError, Refused
from hadb_core.ops import cib, cib_write, moves
from hadb_core.pacemaker.cib_simulation import Action
from hadb_core.plan import Plan, Step
from support import load

CHANGE = {"primitive vip-nova param ip": {"old": "10.20.0.50", "new": "10.20.0.60"}}


def answer(changes=None, refused="", remarks=(), actions=(), not_ready=""):
    steps = tuple(Step("apply", path, one["old"], one["new"]) for path, one in (changes or {}).items())
    return Refused(refused) if refused else cib_write.Preview(Plan(steps, tuple(remarks)), actions, not_ready)


class Cluster:
    """Stands for the operations: foresees what is given until it is applied."""

    def __init__(self, first, applied=None):
        self.answer, self.applied, self.calls = first, applied or answer(), []

    def preview(self, host, given, allow_restart):
        self.calls.append(("plan", allow_restart))
        if isinstance(self.answer, Refused):
            raise self.answer
        return self.answer

    def apply(self, host, given, allow_restart):
        self.calls.append(("apply", allow_restart))
        self.answer = self.applied

    def operations(self):
        return [(cib_write, "preview", self.preview), (cib_write, "apply", self.apply)]


@pytest.fixture
def state(monkeypatch):
    def loaded(cluster, test=False):
        for operation in cluster.operations():
            monkeypatch.setattr(*operation)
        return load("_states/pacemaker.py", opts={"test": test})

    return loaded


@pytest.mark.parametrize("test", [True, False])
def test_changes_are_the_same_in_both_modes(state, test):
    cluster = Cluster(answer(CHANGE, actions=[Action("start", "db-fs", "db1", "")]))
    ret = state(cluster, test).configured("x", document())
    assert ret["changes"] == CHANGE
    assert ret["result"] is (None if test else True)
    assert "start db-fs on db1" in ret["comment"]
    assert (("apply", False) in cluster.calls) is not test


@pytest.mark.parametrize("test", [True, False])
def test_a_refusal_fails_in_both_modes_and_applies_nothing(state, test):
    cluster = Cluster(answer(CHANGE, refused="would interrupt the database"))
    ret = state(cluster, test).configured("x", document())
    assert ret["result"] is False and ret["changes"] == {}
    assert "would interrupt the database" in ret["comment"]
    assert cluster.calls == [("plan", False)]


def test_a_cluster_that_is_not_ready_yet_is_predicted_but_not_configured(state):
    unready = answer(CHANGE, not_ready="the cluster has no quorum")
    predicted = state(Cluster(unready), test=True).configured("x", document())
    assert (predicted["result"], predicted["changes"]) == (None, CHANGE)
    assert "the cluster has no quorum" in predicted["comment"]
    cluster = Cluster(unready)
    ret = state(cluster).configured("x", document())
    assert (ret["result"], ret["changes"], cluster.calls) == (False, {}, [("plan", False)])
    assert "the cluster has no quorum" in ret["comment"]


def test_holds_are_told_when_there_is_nothing_to_do(state):
    ret = state(Cluster(answer(remarks=["Node db2 is in standby"]))).configured("x", document())
    assert ret["result"] is True and "Node db2 is in standby" in ret["comment"]


def test_leave_to_restart_comes_from_the_document(state):
    cluster = Cluster(answer(CHANGE))
    state(cluster).configured("x", document(pacemaker={"allow_restart": True}))
    assert ("apply", True) in cluster.calls


def test_what_is_still_different_afterwards_fails(state):
    ret = state(Cluster(answer(CHANGE), answer(CHANGE))).configured("x", document())
    assert ret["result"] is False and "still finds differences" in ret["comment"]


def test_an_unknown_argument_fails(state):
    with pytest.raises(TypeError):
        state(Cluster(answer())).configured("x", document(), force=True)


@pytest.mark.parametrize(
    ("test", "settled", "result"),
    [(False, True, True), (False, False, False), (True, True, True), (True, False, None)],
)
def test_settled_waits_only_in_a_real_run(monkeypatch, test, settled, result):
    asked = []

    def wait(host, timeout, expected):
        asked.append(timeout)
        return {"settled": settled, "waited": 3.0, "lacking": [] if settled else ["db-fs is not running"]}

    monkeypatch.setattr(moves, "settled", wait)
    loaded = load("_states/pacemaker.py", opts={"test": test})
    ret = loaded.settled("x", timeout=60)
    assert ret["result"] is result and ret["changes"] == {}
    assert asked == [0 if test else 60]
    assert ("db-fs is not running" in ret["comment"]) is not settled


def test_settled_tells_an_error(monkeypatch):
    def wait(host, timeout, expected):
        raise HadbError("crm_mon is broken")

    monkeypatch.setattr(moves, "settled", wait)
    ret = load("_states/pacemaker.py").settled("x")
    assert ret["result"] is False and "crm_mon is broken" in ret["comment"]


def nodes(online=True, standby=False, running=True):
    return {
        "running": running,
        "reason": "stopped",
        "nodes": {"db2": {"online": online, "standby": standby}} if running else {},
    }


def test_node_online_ends_a_standby(monkeypatch):
    seen, calls = [nodes(standby=True), nodes()], []
    monkeypatch.setattr(cib, "status", lambda _: seen.pop(0))
    monkeypatch.setattr(moves, "online", lambda _, node: calls.append(node))
    ret = load("_states/pacemaker.py").node_online("db2")
    assert ret["result"] is True and calls == ["db2"]
    assert ret["changes"] == {"node db2 standby": {"old": True, "new": False}}


@pytest.mark.parametrize(
    ("found", "words"),
    [(nodes(online=False), "node db2 is not in the cluster"), (nodes(running=False), "cannot tell whether")],
)
def test_node_online_cannot_start_a_node(monkeypatch, found, words):
    monkeypatch.setattr(cib, "status", lambda _: found)
    ret = load("_states/pacemaker.py").node_online("db2")
    assert ret["result"] is False and words in ret["comment"]


def test_a_refused_apply_fails_the_state(state):
    cluster = Cluster(answer(CHANGE))

    def refuse(host, given, allow_restart):
        raise Refused("Pacemaker does not run here")

    cluster.apply = refuse
    ret = state(cluster).configured("x", document())
    assert ret["result"] is False and "does not run here" in ret["comment"] and ret["changes"] == {}


class Mode:
    """A cluster that is in maintenance mode or is not."""

    def __init__(self, on, works=True):
        self.on, self.works, self.calls = on, works, []

    def operations(self):
        return [(cib, "status", self.status), (moves, "maintenance", self.switch)]

    def status(self, host):
        return {"running": True, "reason": "", "cluster": {"maintenance": self.on}}

    def switch(self, host, enabled):
        self.calls.append(enabled)
        self.on = enabled if self.works else self.on


@pytest.mark.parametrize("enabled", [True, False])
def test_maintenance_is_switched_once_and_predicted_exactly(state, enabled):
    cluster = Mode(not enabled)
    predicted = state(cluster, test=True).maintenance("x", enabled)
    assert predicted["result"] is None and cluster.calls == []
    ret = state(cluster).maintenance("x", enabled)
    assert (ret["result"], ret["changes"]) == (True, predicted["changes"])
    assert state(cluster).maintenance("x", enabled)["changes"] == {}
    assert cluster.calls == [enabled]


def test_a_maintenance_that_somebody_ends_at_once_fails(state):
    ret = state(Mode(False, works=False)).maintenance("x")
    assert ret["result"] is False and "cluster maintenance-mode" in ret["comment"]


def test_maintenance_takes_only_a_boolean_and_needs_a_cluster(state, monkeypatch):
    assert "true or false" in state(Mode(False)).maintenance("x", "on")["comment"]
    found = {"running": False, "reason": "Pacemaker is not installed here"}
    monkeypatch.setattr(cib, "status", lambda _: found)
    ret = load("_states/pacemaker.py").maintenance("x")
    assert ret["result"] is False and "not installed" in ret["comment"]


@pytest.mark.parametrize("word", ["never", "flase"])
def test_only_a_real_yes_allows_a_restart(word):
    given = document()
    given["pacemaker"]["allow_restart"] = word
    ret = load("_states/pacemaker.py").configured("x", given)
    assert ret["result"] is False and "neither yes nor no" in ret["comment"]
