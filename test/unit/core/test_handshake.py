"""A node with other code is found before anything of its answer is read. The status and an emergency move go on."""

from __future__ import annotations

import hashlib
import json
import os
import py_compile
import sys
import time
import types

import pytest
from facts import READY, cluster
from fake_master import GOOD, OTHER, both, healthy, synced

from hadb_core import VERSION
from support import imported_by, load

CURRENT = {"cluster": cluster(), "takeover": READY}
# Nothing but the release may be read of it.
OLD_FACTS = {"release": None, "digest": None, "cluster": "of another form"}
NOT_LOADED = {"ret": "'hadb.facts' is not available.", "retcode": 254}
# What 1.3.0 makes of today's questions.
NEW_TOPIC = {
    "ret": "ERROR: hadb on this minion does not know the topics drill. What to do: `salt-run hadb.check`",
    "retcode": 1,
}
NEW_ARGUMENT = {
    "ret": "ERROR executing 'hadb.facts': The following keyword arguments are not valid: turn={'who': 'me'}",
    "retcode": 1,
}
IN_MEMORY = {**GOOD, "core": "1.3.0", "stale": ["hadb_core.process"]}
PACKAGED = {**GOOD, "core": "1.3.0", "module_path": "/opt/site-packages/saltext/hadb/modules/hadb.py"}
LINE = "WARNING: database on db1, db2 cannot take over: it is in standby"
BY_SALT_CALL = json.dumps({"local": LINE})


@pytest.fixture
def module():
    return load("_modules/hadb_version.py")


@pytest.fixture
def nodes(monkeypatch):
    return healthy(monkeypatch)


@pytest.fixture
def run(nodes, tmp_path):
    def run(file, verb, *args, **kwargs):
        return getattr(load(f"_runners/{file}.py", opts={"cachedir": str(tmp_path)}), verb)(*args, **kwargs)

    return run


@pytest.mark.parametrize("facts", [OLD_FACTS, NEW_ARGUMENT])
def test_a_node_of_another_release_is_synced_and_asked_again(nodes, run, facts):
    nodes.answers |= {"hadb_facts": [{"db1": CURRENT, "db2": facts}, both(CURRENT)], **synced(OTHER)}
    assert run("hadb_operate", "switchover", "db1") == {"result": "db1 has the database already"}
    assert "saltutil.sync_modules" in nodes.questions


@pytest.mark.parametrize(
    ("facts", "version", "remedy"),
    [
        (
            OLD_FACTS,
            PACKAGED,
            "install the master's package of hadb on db2, then `systemctl restart salt-minion`",
        ),
        (NOT_LOADED, IN_MEMORY, "What to do: `systemctl restart salt-minion` on db2"),
    ],
)
def test_a_node_that_keeps_other_code_stops_changes_but_not_the_status(nodes, run, facts, version, remedy):
    nodes.answers |= {"hadb_facts": {"db1": CURRENT, "db2": facts}, "hadb_version": both(version)}
    refusal = run("hadb_operate", "maintain", "db2")["error"]
    assert remedy in refusal and "`salt-call --local pacemaker.move NODE`" in refusal
    assert set(nodes.questions) == {"hadb.facts", "hadb.version"}
    status = run("hadb", "status")
    assert status["cluster"].startswith("WARNING: database on db1, db2 can take over; hadb on db2 is not")
    assert "hadb 1.3.0" in status["nodes"]["db2"]
    assert [(one["node"], one["code"]) for one in status["findings"]] == [("db2", "modules")]


def test_a_forced_move_goes_through_the_node_that_has_the_right_code(nodes, run, monkeypatch):
    nodes.answers |= {
        "hadb_facts": {"db1": OLD_FACTS, "db2": {**CURRENT, "unfit": []}},
        "hadb_version": both(PACKAGED),
        "pacemaker_move": both({"lacking": []}),
    }
    monkeypatch.setattr("hadb_pair.Pair.outage", lambda _pair, act: act() or "1.0 s")
    assert run("hadb_operate", "switchover", force=True)["result"] == "db2 has the database"
    assert [minions for name, minions, _ in nodes.asked if name == "pacemaker.move"] == [["db2"]]


@pytest.mark.parametrize(
    ("facts", "version", "lines"),
    [
        (OLD_FACTS, PACKAGED, {"pacemaker_headline": both(LINE)}),
        (NEW_TOPIC, PACKAGED, {"pacemaker_headline": both(LINE)}),
        (
            NOT_LOADED,
            IN_MEMORY,
            {"pacemaker_headline": both(NOT_LOADED), "cmd_run_stdout": both(BY_SALT_CALL)},
        ),
    ],
)
def test_where_both_keep_other_code_the_status_is_their_own_line(nodes, run, facts, version, lines):
    nodes.answers |= {"hadb_facts": both(facts), "hadb_version": both(version), **lines}
    status = run("hadb", "status")
    assert status["cluster"].startswith(LINE) and status["retcode"] == 1
    assert [(one["node"], one["code"]) for one in status["findings"]] == [
        ("db1", "modules"),
        ("db2", "modules"),
    ]
    assert "nothing was changed" in run("hadb_operate", "switchover", force=True)["error"]


@pytest.mark.parametrize("facts", [OLD_FACTS, NEW_TOPIC])
def test_the_status_leaves_a_node_that_works_its_release(nodes, run, facts):
    nodes.answers |= {"hadb_facts": {"db1": CURRENT, "db2": facts}, "hadb_version": both(OTHER)}
    assert "`salt-run hadb.check` syncs them" in run("hadb", "status")["nodes"]["db2"]
    assert set(nodes.questions) == {"hadb.facts", "hadb.version"}


def test_the_history_is_read_where_a_minion_can_load_no_function(nodes, run):
    nodes.answers |= {"hadb_said": both(NOT_LOADED), "cmd_run_stdout": both('{"local": []}')}
    assert run("hadb_history", "history", days=2) == {"history": []}
    assert nodes.asked[-1][2]["arg"][0][-2:] == ["hadb.said", "2"]


def test_a_salt_call_that_prints_no_json_leaves_the_minions_own_failure(nodes, run):
    nodes.answers |= {"hadb_said": both(NOT_LOADED), "cmd_run_stdout": both("reading the rack's number")}
    assert "it has no function" in run("hadb_history", "history", days=2)["error"]


@pytest.mark.parametrize("facts", [{"release": "9.0.0"}, NEW_ARGUMENT])
def test_a_master_that_is_behind_its_file_server_syncs_nobody_and_names_itself(nodes, run, facts):
    nodes.answers["hadb_facts"] = {"db1": CURRENT, "db2": facts}
    nodes.outdated = ["utils/hadb_core/__init__.py"]
    assert "`salt-run saltutil.sync_all`" in run("hadb_operate", "switchover")["error"]
    assert nodes.questions == ["hadb.facts"]


def test_the_version_is_told_without_any_part_of_the_core():
    """Those parts may be another release's, which a minion has kept in memory."""
    loaded = imported_by("_modules/hadb_version.py")
    assert [name for name in loaded if name.startswith("hadb")] == ["hadb_core", "hadb_handshake"]


def test_the_version_says_what_runs_and_that_nothing_is_stale(module):
    told = module.version()
    assert (told["core"], told["stale"]) == (VERSION, [])
    assert told["core_path"].endswith("hadb_core")


OLD = "def answer():\n    return 1\n\n\nclass Thing:\n    def method(self):\n        return 1\n"


def test_the_files_that_a_minion_has_otherwise_or_not_at_all_are_named(module, tmp_path):
    (tmp_path / "modules").mkdir()
    (tmp_path / "modules/a.py").write_bytes(b"a")
    of_a = hashlib.sha256(b"a").hexdigest()
    module.__opts__ = {"extension_modules": str(tmp_path), "hash_type": "sha256"}
    assert module.version({"modules/a.py": of_a})["outdated"] == []
    assert module.version({"modules/b.py": of_a, "modules/a.py": "0" * 64, "modules": of_a})["outdated"] == [
        "modules",
        "modules/a.py",
        "modules/b.py",
    ]


def test_a_minion_takes_its_pillar_once_its_modules_are_right(module):
    waited = []
    module.__opts__ = {"extension_modules": "/nowhere", "hash_type": "sha256"}
    module.__salt__ = {"saltutil.refresh_pillar": lambda wait: waited.append(wait)}
    module.version(refresh=True)
    module.version({"modules/nowhere.py": "0"}, refresh=True)
    assert waited == [True]


@pytest.mark.parametrize(
    ("new", "stale"),
    [
        (OLD, False),
        (OLD.replace("return 1", "return 2", 1), True),
        (OLD.replace("        return 1", "        return 2"), True),
        (None, True),
        ("", True),
    ],
)
@pytest.mark.parametrize("compiled", ["never", "before", "after"])
def test_a_helper_that_was_replaced_under_a_running_minion_is_named(
    module, monkeypatch, tmp_path, new, stale, compiled
):
    file = tmp_path / "fake.py"
    file.write_text(OLD)
    if compiled == "before":
        py_compile.compile(file)
    loaded = types.ModuleType("hadb_core.fake")
    loaded.__file__ = str(file)
    exec(compile(OLD, str(file), "exec", dont_inherit=True), loaded.__dict__)
    monkeypatch.setitem(sys.modules, "hadb_core.fake", loaded)
    if new is None:
        file.unlink()
    else:
        file.write_text(new)
        if compiled == "after":
            os.utime(py_compile.compile(file), (time.time() + 1,) * 2)
    assert ("hadb_core.fake" in module.version()["stale"]) is stale
