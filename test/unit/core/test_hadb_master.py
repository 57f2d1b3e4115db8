"""How the master asks both nodes: every answer and every error is kept by node, and what is old is named or renewed."""

from __future__ import annotations

import inspect

import pytest
from facts import system
from fake_master import GOOD, KINDS, OTHER, RIVAL, SILENT, FakeMaster, both, synced
from inline_snapshot import snapshot
from salt.client import LocalClient

import hadb_jobs
import hadb_remote
from hadb_core import VERSION
from hadb_core.errors import Refused
from hadb_core.orch import preflight, remote
from hadb_core.pillar.document import digest
from refusal import refused
from support import own_clock

SYNC = ["state.show_top", *(f"saltutil.sync_{kind}" for kind in KINDS)]
MISSING = {"ret": "'hadb.facts' is not available.", "retcode": 254}
BROKEN = {
    "ret": "ERROR: no pillar. What to do: this",
    "retcode": 1,
}


def topics(facts):
    """Return facts without what says by which code and pillar they were read."""
    stamps = ("release", "digest")
    return {
        node: {key: value for key, value in known.items() if key not in stamps}
        for node, known in facts.items()
    }


def test_what_one_node_cannot_tell_is_no_matter_of_the_other():
    answers = FakeMaster(hadb_duty={"db1": "a", "db2": BROKEN}).master.send("hadb.duty")
    assert vars(answers) == snapshot(
        {
            "found": {"db1": "a"},
            "failed": {"db2": {"error": "no pillar. What to do: this", "remedy": "", "silent": False}},
        }
    )


def test_a_node_without_the_modules_is_told_with_how_it_gets_them():
    assert FakeMaster(hadb_facts={"db1": "a", "db2": MISSING}).master.send("hadb.facts").failed == {
        "db2": {
            "error": "it has no function hadb.facts: hadb's modules there are missing or old",
            "remedy": "`salt-run hadb.check` syncs them; if that does not help, the minion's log says why",
            "silent": False,
        }
    }


def test_silence_is_told_with_its_likeliest_cause():
    master = FakeMaster(test_ping=both(SILENT))
    assert master.master.send("test.ping").failed == snapshot(
        {
            "db1": {
                "error": "no answer from its Salt minion",
                "remedy": "check that the node is up and salt-minion is running",
                "silent": True,
            },
            "db2": {
                "error": "no answer from its Salt minion",
                "remedy": "check that the node is up and salt-minion is running",
                "silent": True,
            },
        }
    )
    master.accepted = {"db1.example.org", "web1"}
    assert master.master.send("test.ping").failed == snapshot(
        {
            "db1": {
                "error": "this master knows no minion 'db1'; it has accepted 'db1.example.org'",
                "remedy": "set hadb:nodes:db1:minion_id to db1.example.org",
                "silent": True,
            },
            "db2": {
                "error": "this master knows no minion 'db2'",
                "remedy": "`salt-key -a db2`; if its id is another one, set hadb:nodes:db2:minion_id to that",
                "silent": True,
            },
        }
    )
    assert master.questions == ["test.ping"], "who is not known is not asked"


def test_where_other_masters_accept_the_minions_all_are_asked():
    master = FakeMaster(test_ping=both(True))
    master.accepted = set()
    assert master.master.send("test.ping").found == both(True)


def test_minions_may_have_other_names_than_their_nodes():
    master = FakeMaster(test_ping={"rack4-left": 1, "db2": 2})
    master.settings["nodes"]["db1"]["minion_id"] = "rack4-left"
    master.accepted = {"rack4-left", "db2"}
    assert master.master.send("test.ping").found == {"db1": 1, "db2": 2}


def test_a_master_without_nodes_in_its_pillar_asks_nobody():
    master = FakeMaster()
    master.faults, master.settings = ["the master has no hadb pillar", "b"], {}
    with refused(
        Refused,
        snapshot("""\
the master has no hadb pillar
b\
"""),
    ):
        master.master.facts(["cluster"])
    assert master.asked == []


def test_facts_of_nodes_that_were_never_synced():
    master = FakeMaster(
        hadb_facts=[both(MISSING), both({"cluster": {}})], **synced(MISSING, utils=both(["utils.hadb_core"]))
    )
    assert topics(master.master.facts(["cluster"])) == both({"cluster": {}})
    assert master.questions == ["hadb.facts", "hadb.version", *SYNC, "hadb.version", "hadb.facts"]


def test_a_node_whose_function_fails_though_its_modules_are_right_gets_the_pillar_and_is_asked_once_more():
    master = FakeMaster(hadb_facts={"db1": {"cluster": {}}, "db2": BROKEN}, hadb_version={"db2": GOOD})
    assert topics(master.master.facts(["cluster"])) == snapshot(
        {"db2": {"minion": {"error": "no pillar. What to do: this", "remedy": ""}}, "db1": {"cluster": {}}}
    )
    assert master.questions == ["hadb.facts", "hadb.version", "hadb.facts"]
    assert master.asked[1][2]["kwarg"] == {"refresh": True}


def test_a_node_with_an_older_pillar_gets_the_masters_and_is_asked_again():
    current = {"sbd": "new", "release": VERSION, "digest": digest(FakeMaster().settings)}
    answers = [{"db1": current, "db2": {"sbd": "old", "digest": "0123"}}, {"db2": current}]
    master = FakeMaster(hadb_facts=answers)
    assert master.master.facts(["sbd"]) == both(current)
    assert [(function, minions) for function, minions, _ in master.asked[1:]] == [
        ("saltutil.refresh_pillar", ["db2"]),
        ("hadb.facts", ["db2"]),
    ]
    assert master.asked[1][2]["kwarg"] == {"wait": True}


@pytest.mark.parametrize(
    ("second_reading", "seconds", "skews"),
    [
        pytest.param({"clock": 2000.2}, 1, [], id="late once"),
        pytest.param({"clock": 2024.0}, 25, [], id="late again"),
        pytest.param({"clock": 2012.0}, 1, ["12 s"], id="wrong"),
        pytest.param({"clock": 2084.0}, 25, ["84 s"], id="late and wrong"),
    ],
)
def test_a_late_answer_is_not_taken_for_a_wrong_clock(monkeypatch, second_reading, seconds, skews):
    master = FakeMaster()
    known = {node: {"system": system(node)} for node in ("db1", "db2")}
    known["db2"]["system"]["time"] += 30
    master.answers["hadb_facts"] = [known, {"db1": {"clock": 2000.0}, "db2": second_reading}]
    own_clock(monkeypatch, hadb_remote, monotonic=lambda: seconds * master.questions.count("hadb.facts"))
    found = preflight.lasting(master.settings, master.master.facts(["system"]))
    assert [one.found for one in found] == skews


def test_a_minion_that_is_late_and_then_silent_is_reported_as_silent():
    late = {"db1": {"system": {"time": 1000.0}}, "db2": {"system": {"time": 1030.0}}}
    master = FakeMaster(hadb_facts=[late, {"db1": {"clock": 1031.0}, "db2": SILENT}])
    known = master.master.facts(["system"])
    assert known["db2"]["minion"]["code"] == "minion-silent" and preflight.clock_gap(known) == 0


def test_clocks_that_agree_are_read_once():
    master = FakeMaster(hadb_facts=both({"system": {"time": 1000.0}}))
    master.master.facts(["system"])
    assert master.questions == ["hadb.facts"]


def test_an_invalid_pillar_stays_on_the_master():
    master = FakeMaster(hadb_facts=both({"digest": "0123"}))
    master.faults = ["hadb:vips: is missing"]
    master.master.facts([])
    assert master.questions == ["hadb.facts"]


def test_a_silent_node_is_waited_for_once():
    master = FakeMaster(hadb_facts={"db1": {"cluster": {}}, "db2": SILENT})
    assert list(master.master.facts(["cluster"], quick=True)["db2"]) == ["minion"]
    assert master.questions == ["hadb.facts"]


def test_two_busy_minions_are_not_taken_for_silent_ones():
    master = FakeMaster(hadb_facts=both({"cluster": {}}))
    first_sign_of_life = 27

    def busy(minions, function, **how):
        salt_gives_up = how["timeout"] + how["gather_job_timeout"]
        return master.cmd(minions, function, **how) if first_sign_of_life < salt_gives_up else {}

    master.jobs._in_time = busy
    assert topics(master.master.facts(["cluster"], quick=True)) == both({"cluster": {}})


def test_a_slow_node_is_given_up_before_salt_sends_it_a_second_job():
    master, seconds = FakeMaster(hadb_facts=both({"cluster": {}})), []
    master.master.facts(["cluster"], quick=True)

    def only_db2():
        for second in range(1, 60):
            seconds.append(second)
            yield {"db2": {"ret": {}}} if second == 1 else None

    remote.in_time(only_db2(), ["db1", "db2"], lambda: seconds[-1])
    assert seconds[-1] < master.asked[0][2]["timeout"]


def test_the_question_ends_before_the_client_that_asked_it(monkeypatch):
    ended = []

    class Client:
        def run_job(self, minions, *words, **how):
            inspect.signature(LocalClient.run_job).bind(self, minions, *words, **how)
            return {"jid": "1", "minions": minions}

        def get_iter_returns(self, *words, **how):
            inspect.signature(LocalClient.get_iter_returns).bind(self, *words, **how)
            try:
                yield {"db1": {"ret": True, "retcode": 0}}
                yield {"db2": {"ret": True, "retcode": 0}}
                yield None
            finally:
                ended.append("question")

        def destroy(self):
            ended.append("client")

    monkeypatch.setattr("salt.client.get_local_client", lambda _config: Client())
    jobs = hadb_jobs.Jobs({"conf_file": "/etc/salt/master"})
    how = {"arg": [], "kwarg": None, "tgt_type": "list", "timeout": 1}
    assert list(jobs._in_time(["db1", "db2"], "test.ping", **how)) == ["db1", "db2"]
    assert ended == ["question", "client"]


def test_modules_that_are_on_both_minions_are_no_news_and_their_pillar_is_the_present_one():
    master = FakeMaster(hadb_version=both(GOOD))
    assert master.master.prepare() == hadb_remote.Synced()
    assert master.questions == ["hadb.version"]
    assert master.asked[-1][2]["kwarg"] == {"refresh": True}


@pytest.mark.parametrize("answer", [OTHER, MISSING])
def test_one_minion_that_has_other_modules_or_cannot_tell_makes_both_sync(answer):
    master = FakeMaster(**synced(answer, modules={"db1": [], "db2": ["modules.hadb"]}))
    assert master.master.prepare() == hadb_remote.Synced(
        {"db2 modules": {"old": None, "new": ["modules.hadb"]}}
    )
    assert master.questions == ["hadb.version", *SYNC, "hadb.version"]


def test_a_silent_minion_is_named_once_and_not_asked_again():
    master = FakeMaster(**synced(SILENT))
    assert master.master.prepare().findings == snapshot(
        [
            "db2, minion: no answer from its Salt minion. What to do: check that the node is up and salt-minion is running"
        ]
    )
    assert master.questions == ["hadb.version", "saltutil.is_running"]


def test_a_sync_keeps_the_environments_of_the_top_file_and_ends_with_the_formulas():
    master = FakeMaster(**synced(), state_show_top=both({"base": ["hadb"], "prod": ["web"]}))
    master.master.prepare()
    assert {how["kwarg"]["saltenv"] for name, _, how in master.asked if "sync" in name} == {"prod,base"}


@pytest.mark.parametrize(
    ("jobs", "words"),
    [
        (SILENT, "no answer from its Salt minion"),
        ([], "the job has ended without a result"),
        ([{"arg": ["web"]}], "the job has ended without a result"),
        ([{"arg": ["hadb", {"test": False}]}], "the job goes on"),
    ],
)
def test_a_job_without_a_result_is_told_as_what_became_of_it(jobs, words):
    master = FakeMaster(state_sls={"db1": {}}, saltutil_is_running={"db2": jobs})
    assert words in master.master.send("state.sls", ["hadb"]).failed["db2"]["error"]


def test_states_wait_for_a_minions_other_states_but_not_for_ever(monkeypatch):
    master = FakeMaster(state_sls=[{"db1": {}, "db2": RIVAL}, {"db2": {}}])
    assert master.master.send("state.sls", ["hadb"]) == remote.Answers(both({}), {})
    assert [minions for name, minions, _ in master.asked if name == "state.sls"] == [["db1", "db2"], ["db2"]]
    master.answers["state_sls"] = {"db1": {}, "db2": RIVAL}
    monkeypatch.setattr(hadb_jobs, "_LONGEST_WAIT", 0)
    assert master.master.send("state.sls", ["hadb"]).failed["db2"] == {
        "error": "another job has not ended in time: state.highstate, jid 20270103040000000000",
        "remedy": "`salt db2 saltutil.running` shows it; run this again when it has ended",
        "silent": False,
    }


def test_a_minion_that_falls_silent_at_the_sync_is_named():
    (told,) = FakeMaster(**synced(utils={"db1": []})).master.prepare().findings
    assert told.startswith("db2, minion: ")


@pytest.mark.parametrize("version", [{**GOOD, "core": "0.0.9"}, {**GOOD, "stale": ["hadb_core.plan"]}])
def test_a_minion_with_older_code_in_memory_is_named_with_what_to_do(version):
    (told,) = FakeMaster(**synced(after=version)).master.prepare().findings
    assert told.startswith("db2, minion: ") and "`systemctl restart salt-minion`" in told


def test_a_minion_with_an_older_package_gets_the_masters_first():
    old = {**GOOD, "core": "0.0.9", "module_path": "/opt/site-packages/saltext/hadb/modules/hadb.py"}
    (told,) = FakeMaster(**synced(after=old)).master.prepare().findings
    assert "install the master's package of hadb on db2, then `systemctl restart salt-minion`" in told


def test_an_old_master_is_named_before_any_minion_is_asked():
    master = FakeMaster(hadb_version=both(OTHER))
    master.outdated = ["modules/halvm.py", "runners/hadb.py", "utils/hadb_core/plan.py"]
    assert master.master.prepare().findings == snapshot(
        [
            "the master's own copy of hadb is older than the formula in its file_roots (runners/hadb.py and 1 more). What to do: `salt-run saltutil.sync_all`, then run this again"
        ]
    )
    assert master.asked == []


def test_a_minion_without_master_has_no_older_master():
    master = FakeMaster()
    master.outdated = OTHER["outdated"]
    assert master.master.older()
    master.own.is_master = False
    assert master.master.older() is None


def test_a_minion_sends_no_job():
    master = FakeMaster(test_ping=both(True))
    master.own.is_master = False
    with pytest.raises(Refused, match="runs on the master"):
        master.master.send("test.ping")
    assert master.asked == []
