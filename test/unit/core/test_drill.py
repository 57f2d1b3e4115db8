"""``hadb.drill`` on a site that reacts as each test says: what is injected where, and what is made of it."""

from __future__ import annotations

import contextlib
from types import SimpleNamespace

import pytest
from drilled_site import SURVEY, DrilledSite
from fake_master import both, healthy

from documents import document
from hadb_core.drill import record, steps
from hadb_core.ops.drill import LEAD
from support import load

BACKUP = {"found": "a backup on db1", "remedy": "wait for it"}
SBD = {"wwid": "360014052000000000000000000000000", "watchdog": "softdog"}


@pytest.fixture
def nodes(monkeypatch):
    monkeypatch.setattr("hadb_pair.Outage", lambda *_: contextlib.nullcontext(SimpleNamespace(seconds=1)))
    return healthy(monkeypatch)


@pytest.fixture
def site(nodes, monkeypatch):
    return DrilledSite(nodes, monkeypatch)


@pytest.fixture
def drill(site, tmp_path):
    opts = {"cachedir": str(tmp_path)}
    return load("_runners/hadb_drill.py", opts=opts, salt={"hadb.verify": lambda _: {}}).drill


def verdicts(told):
    return {one["step"]: one["verdict"] for one in told["steps"]}


def test_a_plain_drill_fences_the_passive_node_and_then_the_active_one(drill, site):
    told = drill(yes=True)
    assert site.hits == [("fence", "db2", "passive"), ("fence", "db1", "active")]
    assert told["outage"] == {"db2": "0.1 s", "db1": "0.1 s"} and told["result"].endswith(
        "db2 has the database"
    )


def test_with_sbd_each_watchdog_is_tried_while_its_node_is_passive(drill, site, nodes):
    nodes.settings["fencing"]["sbd"] = SBD
    assert sorted(drill(yes=True)["sbd"]) == ["db1", "db2"]
    assert [hit for hit in site.hits if hit[0] == "watchdog"] == [
        ("watchdog", node, "passive") for node in ("db2", "db1")
    ]


def test_only_the_watchdog_is_held_to_msgwait_and_not_the_fencing_that_follows(drill, site, nodes):
    def look(node):
        # A pill after a silent BMC takes longer than msgwait, which is 60 s here.
        if site.now > 80 and not site.fencings:
            site.fence("db2")
        return site.look(node)

    def notice(_node, _sign, _target, seconds, _failures):
        patience.append(seconds)
        return {"ret": True}

    patience = []
    nodes.settings["fencing"]["sbd"] = SBD
    nodes.answers |= {"hadrill_look": look, "hadrill_notice": notice}
    site.reactions["watchdog", "db2", 0] = lambda: None
    assert verdicts(drill(steps="watchdog-db2", yes=True)) == {"watchdog-db2": "pass"}
    assert patience == [60 + LEAD]


def test_all_steps_need_no_switchover_and_prove_a_nodes_fencing_before_they_rely_on_it(drill, site, capsys):
    told = drill(all=True, yes=True)
    assert [" ".join(hit) for hit in site.hits] == [
        *("fence db2 passive", *["cable db2 passive"] * 2),
        *("server-killed db1 active", "server-hung db1 active", "clients db1 active"),
        *("fence db1 passive", *["cable db1 passive"] * 2, *["path db2 active"] * 2),
        *("heartbeat db1 passive", "paths db2 active", *["path db1 active"] * 2, "crash db1 active"),
    ]
    assert (
        told["result"]
        == "Drill passed: 16 steps, no commit lost; not tried: controller, plug; db2 has the database"
    )
    assert (
        "crash: noticed after 2.0 s, downtime 0.1 s, commits lost 0, fenced db1: pass\n"
        in capsys.readouterr().err
    )
    assert (site.faulty, site.writer, site.failures) == (set(), "", [])


def test_each_fencing_level_has_its_step(drill, nodes):
    nodes.settings["fencing"] |= {"sbd": SBD, "reservations": True}
    nodes.settings["nodes"]["db1"]["fencing"] = {name: {"agent": "fence_apc"} for name in ("left", "right")}
    told = drill(steps="fence-db1", yes=True)
    assert verdicts(told) == {
        f"fence-db1-{kind}": "pass" for kind in ("bmc", "devices", "sbd", "reservations")
    }


@pytest.mark.parametrize(
    "words", [{}, {"all": True}, {"steps": "crash"}, {"all": True, "yes": True, "test": True}]
)
def test_without_consent_there_is_only_the_plan(drill, site, words):
    told = drill(**words)
    assert "yes=True`" in told["result"] and told["plan"] and (site.hits, site.writer) == ([], "")


@pytest.mark.parametrize(
    "names", ["crash,path-db1", "path-db1, crash", ["crash", "path-db1-1", "path-db1-2"]]
)
def test_single_steps_run_in_the_tables_order(drill, names):
    assert list(verdicts(drill(steps=names, yes=True))) == ["path-db1-1", "path-db1-2", "crash"]


@pytest.mark.parametrize("names", ["crash,crush", ",", True])
def test_an_unknown_step_is_refused_with_the_known_ones(drill, site, names):
    assert "name some of fence-db2-bmc, cable-db2-1" in drill(steps=names, yes=True)["error"]
    assert site.hits == []


def test_a_step_gets_its_node_in_the_role_that_it_needs(drill, site):
    drill(steps="path-db2-1", yes=True)
    assert site.hits == [("switchover", "db2"), ("path", "db2", "active")]


def test_no_step_begins_on_a_pair_that_is_not_healthy(drill, site):
    site.weaknesses = [{"found": "db2: a path is dead", "remedy": "mend it"}]
    assert drill(all=True, yes=True)["error"] == "no step was begun: db2: a path is dead. What to do: mend it"
    site.weaknesses, site.findings = (
        [],
        [{"code": "sbd-stopped", "found": "sbd does not run", "remedy": "start it"}],
    )
    assert "sbd does not run" in drill(all=True, yes=True)["error"]
    assert site.hits == []
    site.findings[0]["code"] = "backup-late"
    assert verdicts(drill(steps="crash", yes=True)) == {"crash": "pass"}


def lies(site):
    site.is_noticed, site.error = False, "fence-db2 reported success, but db2 went on running"


def stalls(site):
    site.stalled_since = site.now


def loses(site):
    site.fence("db1")
    site.lost_commits = 3


def stays_away(site):
    site.fence("db2")
    site.obstacles = [{"found": "it is offline", "remedy": "start it"}]


@pytest.mark.parametrize(
    ("hit", "reaction", "step", "why"),
    [
        (("fence", "db2", 1), lies, "fence-db2-bmc", "reported success, but db2 went on running"),
        (("fence", "db2", 1), stays_away, "fence-db2-bmc", "not healthy after 1800 s: db2 cannot take over"),
        (("cable", "db2", 1), lambda site: site.fence("db2"), "cable-db2-1", "the cluster has lost db2"),
        (("cable", "db2", 2), stalls, "cable-db2-2", "a commit has waited for more than 7 s"),
        (("path", "db1", 2), stalls, "path-db1-2", "a commit has waited for more than 29 s"),
        (("clients", "db1", "nova"), lambda site: None, "clients-vec0", "the database is on db1"),
        (
            ("heartbeat", "db1", 0),
            lambda site: site.fence("db1", False),
            "heartbeat",
            "but it went on running",
        ),
        (("paths", "db2", 0), lambda site: None, "paths", "db2 was not fenced"),
        (("crash", "db1", 0), loses, "crash", "3 confirmed commits are lost"),
    ],
)
def test_the_first_failure_ends_the_drill_is_undone_and_recorded(drill, site, hit, reaction, step, why):
    site.reactions[hit] = lambda: reaction(site)
    told = drill(all=True, yes=True)
    *before, last = told["steps"]
    assert (last["step"], last["verdict"], told["retcode"]) == (step, "fail", 1) and why in told["error"]
    assert {one["verdict"] for one in before} <= {"pass"} and f"hadb.drill steps={step}" in told["error"]
    assert (site.faulty, site.writer) == (set(), "")
    assert all(record.latest(entries)[step]["verdict"] == "fail" for entries in site.records.values())


def test_no_step_relies_on_fencing_that_has_failed_until_it_has_passed(drill, site):
    site.reactions["fence", "db2", 1] = lambda: lies(site)
    drill(yes=True)
    site.is_noticed, site.error, site.reactions, site.hits = True, "", {}, []
    assert (
        "heartbeat relies on fencing, and fence-db2-bmc has failed"
        in drill(steps="heartbeat", yes=True)["error"]
    )
    assert site.hits == []
    assert set(verdicts(drill(steps="fence-db2,heartbeat", yes=True)).values()) == {"pass"}


def test_no_step_begins_on_a_pair_that_has_fallen_ill_during_a_backup(drill, site, nodes):
    def running(_node, wait=0):
        site.obstacles += [{"found": "it has no LUN", "remedy": "map it"}] * bool(wait)
        return BACKUP if site.hits and not site.obstacles else {}

    nodes.answers["dbbackup_running"] = running
    told = drill(steps="heartbeat,crash", yes=True)
    assert (
        "before crash: the pair is not healthy" in told["error"] and "steps=crash yes=True" in told["error"]
    )
    assert verdicts(told) == {"heartbeat": "pass"} and len(site.hits) == 1


def test_a_node_that_goes_off_while_it_fences_may_have_the_others_bmc(drill, nodes):
    nodes.answers["hadrill_notice"] = {}
    assert (
        "exchange `hadb:nodes:db1:bmc:address` and `hadb:nodes:db2:bmc:address`" in drill(yes=True)["error"]
    )


def test_an_operator_who_does_nothing_has_proven_nothing(drill, site, capsys):
    site.is_noticed = False
    assert drill(steps="controller", yes=True)["result"] == "No step was tried"
    assert "please fail over the controller" in capsys.readouterr().err and site.records == both([])


def test_a_fault_that_never_came_is_not_blamed_for_a_pair_that_has_fallen_ill(drill, site, nodes):
    def notice(*_):
        site.obstacles.append({"found": "it has no LUN", "remedy": "map it"})
        return {"ret": False}

    nodes.answers["hadrill_notice"] = notice
    told = drill(steps="controller", yes=True)
    assert "the pair is not healthy: db2 cannot take over: it has no LUN" in told["error"]
    assert told["steps"] == [] and site.records == both([])


def test_a_fencing_that_a_rebooted_witness_hears_of_late_is_not_the_next_steps(drill, site, nodes):
    def look(node):
        is_untold = site.boots[node] > 1 and len(site.hits) == 1
        return {**site.look(node), **({"fencings": []} if is_untold else {})}

    nodes.answers["hadrill_look"] = look
    told = drill(yes=True)
    assert [(one["verdict"], one["fenced"]) for one in told["steps"]] == [
        ("pass", ["db2"]),
        ("pass", ["db1"]),
    ]


def test_a_plug_is_not_asked_for_where_nothing_could_fence_then(drill):
    assert "only BMCs fence" in drill(steps="plug", yes=True)["steps"][0]["why"]


@pytest.mark.parametrize("force", [False, True])
def test_a_backup_that_has_begun_since_is_waited_for_unless_forced(drill, site, nodes, force):
    nodes.answers["dbbackup_running"] = [both({}), both(BACKUP), both(BACKUP), both(BACKUP)]
    told = drill(yes=True, force=force)
    assert "a backup on db1" in (told["warnings"][0] if force else told["error"])
    assert (("fence", "db1", "active") in site.hits) == force


def summary(site, **setup):
    sites = {node: {"survey": SURVEY, "record": entries} for node, entries in site.records.items()}
    sites["db2"]["survey"] = {**SURVEY, "setup": SURVEY["setup"] | setup}
    return record.summary(steps.table(document(), both(SURVEY), "db1"), sites)


def test_the_record_says_what_is_unproven_and_what_has_changed_since(drill, site):
    assert summary(site) == ["unproven: all 18 steps; `salt-run hadb.drill all=True` shows the plan"]
    drill(steps="path-db1-1,crash", yes=True)
    # A node that was replaced has no record.
    site.records["db1"] = []
    assert summary(site, kernel="") == summary(site) and len(summary(site)) == 1
    assert summary(site, kernel="6.12.2")[1:] == [
        "proven before a change of the kernel of db2: path-db1-1, crash"
    ]
    changed = summary(site, **{"multipath settings": "no_path_retry 3"})[1:]
    assert changed == ["proven before a change of the multipath settings of db2: path-db1-1"]
    drill(steps="server-killed", yes=True)
    assert set(record.latest(record.parse(record.text(site.records["db1"])))) == {
        "path-db1-1",
        "crash",
        "server-killed",
    }
