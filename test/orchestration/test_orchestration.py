"""hadb.orch on a real master with two real minions: order, failures, prediction, two runs at once, exit codes."""

from __future__ import annotations

import concurrent.futures
import re

import facts
import pytest
from conftest import states

from documents import load

# Seconds; on two quiet cores both are done in 35.
TWO_RUNS = 900
STOPPED = "One or more requisite failed"


def failed(states):
    """Return the states that failed by themselves, not because one before them did."""
    return [name for name, one in states.items() if one["result"] is False and STOPPED not in one["comment"]]


def failed_comment(states):
    """Return what the only state that failed by itself says."""
    (name,) = failed(states)
    return states[name]["comment"]


def changed(states):
    """Return the states that changed something, or would."""
    return {name for name, one in states.items() if one["changes"]}


def test_a_new_site_is_told_to_sync_the_master_and_that_is_enough(site):
    assert site.unsynced.returncode != 0
    ((name, told),) = states(site.unsynced.data).items()
    assert name == "hadb master is ready" and "`salt-run saltutil.sync_all`" in told["comment"]
    checked = site.run("hadb.check")
    assert "only BMCs fence" in checked.data.pop("warnings")[0]
    assert [one["code"] for one in checked.data.pop("findings")] == ["one-fencing-level", "pillar"]
    assert (checked.returncode, checked.data) == (0, {"pillar": "valid", "preflight": "passed"})


@pytest.mark.old_salt
def test_a_run_does_every_step_in_order_and_a_second_one_nothing(site):
    code, predicted = site.orchestrate("test=True")
    assert {name: predicted[name]["comment"] for name in failed(predicted)} == {}
    assert code == 0
    assert site.log() == []
    assert list(site.pretend.glob("done/*")) == list(site.pretend.glob("keys/*")) == []

    code, done = site.orchestrate()
    assert code == 0, failed(done)
    assert {one["result"] for one in done.values()} == {True}
    assert site.ran() == list(site.steps)
    both = {step: {node for *_, node, one in site.log() if one == step} for step in site.steps}
    assert both == {step: {"db1"} if step == "hadb.cluster.cib" else set(site.nodes) for step in site.steps}
    assert (site.pretend / "keys/db1").read_text() == (site.pretend / "keys/db2").read_text()
    # What was predicted is what changed; the modules were synced by the prediction already, or it could not be one.
    assert changed(predicted) - {"hadb modules are on both nodes"} == changed(done)

    code, again = site.orchestrate()
    assert code == 0
    assert changed(again) == set()
    assert again["hadb there is something to do"]["comment"] == "Nothing to do, and all checks pass"
    assert again["hadb nodes are prepared"]["__state_ran__"] is False
    assert again["hadb clients reach the database through every VIP"]["comment"] == "Check passed: clients"

    shown = site.typed("hadb.status")
    assert re.match(r"(OK|WARNING): database on db1.*\n\nNODE +ROLE.*\ndb1 +active", shown.stdout), (
        shown.stdout
    )
    assert shown.returncode == (0 if shown.stdout.startswith("OK") else 1)
    assert "\nNODE  ROLE" in site.typed("--out=hadb", "hadb.status").stdout
    assert "has no table" in site.typed("--out=hadb", "test.arg", "has no table").stdout


@pytest.mark.faults
def test_a_step_that_fails_on_one_node_stops_the_run_and_the_next_run_goes_on(site):
    site.fail("db2", "hadb")
    code, states = site.orchestrate()
    assert code != 0
    assert failed(states) == ["hadb nodes are prepared"]
    assert site.ran() == ["hadb.package.bmc", "hadb"]
    assert list(site.pretend.glob("keys/*")) == []
    (site.pretend / "fail/db2 hadb").unlink()
    code, _ = site.orchestrate()
    assert code == 0
    assert len(site.log()) == 2 * (len(site.steps) - 1) + 1, "what was done before was done again"


@pytest.mark.old_salt
def test_a_proof_that_fails_stops_the_run_with_what_was_found(site):
    known = {node: site.facts(node, built=True) for node in site.nodes}
    known["db2"]["volume"] = facts.volume(active=True)
    site.tell("built", known)
    code, states = site.orchestrate()
    assert code != 0
    name = "hadb volume is seen by both and open on none but its owner"
    assert failed(states) == [name]
    assert "db2" in states[name]["comment"]
    assert "it is active" in states[name]["comment"]
    assert "hadb.cluster.start" not in site.ran()


@pytest.mark.faults
def test_a_preflight_finding_stops_the_run_before_anything_is_touched(site):
    known = {node: site.facts(node, built=False) for node in site.nodes}
    known["db1"]["luns"] = [
        facts.lun(
            signatures=[{"device": "/dev/sda", "type": "ext4", "offset": 1080, "uuid": "", "label": ""}]
        )
    ]
    site.tell("blank", known)
    code, states = site.orchestrate()
    assert code != 0
    assert failed(states) == ["hadb preflight has passed"]
    assert "ext4" in states["hadb preflight has passed"]["comment"]
    assert site.log() == []


def test_the_runner_builds_looks_and_verifies_a_cluster_that_is_named(site):
    """The master has no pillar of its own here, as where it looks after several clusters."""
    site.top("db*")
    try:
        assert "salt-run hadb.check db1" in site.run("hadb.check").data["pillar"][0]
        assert site.run("hadb.check", "db2").returncode == 0
        deployed = site.run("hadb.deploy", site.name)
        assert deployed.returncode == 0, deployed
        assert "Traceback" not in deployed.stderr and "Warning" not in deployed.stderr, deployed.stderr
        assert site.run("hadb.verify", "db1").returncode == 0
        status = site.run("hadb.status", site.name)
        assert status.returncode == 0, status
        assert status.data["database"] == "db1"
        (line,) = site.run("hadb.status").data["clusters"]
        assert line.startswith(f"{site.name} (db1, db2): ")
    finally:
        site.top("*")


@pytest.mark.faults
def test_a_minion_that_is_down_stops_the_run_before_anything_is_touched(site):
    with site.minions["db2"].stopped():
        code, states = site.orchestrate()
        assert code != 0
        assert failed(states) == ["hadb there is something to do"]
        assert "db2" in states["hadb there is something to do"]["comment"]
        assert site.log() == []


def test_the_runner_fails_when_something_does_not_hold(site):
    assert site.run("hadb.verify").returncode == 1, "nothing is built yet"
    shown = site.typed("hadb.status")
    assert (shown.returncode, shown.stdout.split()[0]) == (3, "UNKNOWN:"), shown
    assert "\nNODE  ROLE" in shown.stdout and "retcode" not in shown.stdout
    site.fail("db1", "hadb")
    assert site.run("hadb.deploy").returncode == 1


def test_a_changed_pillar_reaches_the_minions_before_it_is_compared(site):
    pillar = load("test/lab/pillar.sls")
    pillar["hadb"]["database"]["settings"] = {"max_connections": 500}
    site.pillar(pillar)
    try:
        code, done = site.orchestrate("test=True")
        assert code == 0, failed(done)
    finally:
        site.pillar(load("test/lab/pillar.sls"))


@pytest.mark.faults
def test_a_pillar_that_is_given_for_one_run_counts_on_the_nodes_in_that_run(site):
    code, done = site.orchestrate("pillar={hadb: {pacemaker: {allow_restart: true}}}")
    assert code == 0, failed_comment(done)
    assert (site.pretend / "pillar of db1").read_text() == "{'allow_restart': True}"
    secret = site.orchestrate("pillar={hadb: {database: {accounts: {nova: {password: only-for-once}}}}}")[1]
    assert "has a secret" in failed_comment(secret)
    program = site.orchestrate("pillar={hadb: {database: {binary: /nowhere/mine}}}")[1]
    assert "hadb:database: `pillar=` may only have hadb:pacemaker" in failed_comment(program)


@pytest.mark.faults
def test_a_newer_formula_is_synced_to_the_minions_and_named_where_the_master_is_older(site):
    module = site.scratch / "roots/_modules/hadb_master.py"
    before = module.read_text()
    module.write_text(before + "# newer\n")
    try:
        for told in (
            site.run("hadb.check").data["master"],
            failed_comment(site.orchestrate()[1]),
            site.orchestrate("test=True")[1]["hadb master is ready"]["name"],
        ):
            assert "hadb_master.py" in told and "`salt-run saltutil.sync_all`" in told
        assert site.run("saltutil.sync_all").returncode == 0
        code, done = site.orchestrate("test=True")
        assert code == 0 and changed(done) >= {"hadb modules are on both nodes"}
    finally:
        module.write_text(before)
        site.run("saltutil.sync_all")


# Last: if it hangs, the minions are of no more use.
@pytest.mark.faults
def test_two_runs_at_once_take_turns_and_do_each_step_once(site):
    (site.pretend / "seconds").write_text("1")
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        runs = [pool.submit(site.orchestrate, seconds=TWO_RUNS) for _ in range(2)]
        results = [run.result() for run in runs]
    assert [code for code, _ in results] == [0, 0], [failed(states) for _, states in results]
    name = "hadb no other run is under way"
    assert sum(states[name]["comment"].startswith("Waited for process") for _, states in results) == 1
    assert len(site.log()) == 2 * (len(site.steps) - 1) + 1
    for node in site.nodes:
        spans = sorted((begin, end) for begin, end, one, _ in site.log() if one == node)
        assert all(first[1] <= second[0] for first, second in zip(spans, spans[1:], strict=False))
