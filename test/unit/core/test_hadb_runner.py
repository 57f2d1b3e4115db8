"""``salt-run hadb.*``: what the operator sees and with which exit code; Salt's clients are faked, hadb's functions are real."""

from __future__ import annotations

import contextlib
import datetime
import inspect
from typing import Any

import pytest
import salt.config
import salt.loader
import salt.pillar
import salt.runner
import salt.utils.event
from core_shapes import whole
from facts import READY, cluster
from fake_master import GOOD, SILENT, FakeMaster, both
from inline_snapshot import snapshot

import documents
import hadb_clusters
from hadb_core.orch import proofs
from hadb_core.pacemaker.cib_status import stopped
from support import load

OPTS = {"id": "salt_master", "conf_file": "/etc/salt/master", "sock_dir": "/run/salt", "test": False,
        "__role": "master", "pillar_roots": {}}  # fmt: skip
GRAINS = {"os_family": "Debian", "osmajorrelease": 13}
END = "salt/run/20261125/ret"
NEW = ("salt/job/1/new", {"fun": "state.sls", "arg": ["hadb"], "minions": ["db1"]})
RET = ("salt/job/1/ret/db1", {"fun": "state.sls", "return": {"a": {"result": True, "changes": {}}}})


def said(result):
    """A result without its findings as data."""
    return {key: value for key, value in result.items() if key != "findings"}


class Master:
    """The master: ``events`` come over its bus, ``nodes`` answer its questions, ``pillar`` is its own.

    ``order`` notes what was opened, started and closed; every call has to fit the real client's signature.
    """

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.order: list[str] = []
        self.events: list[Any] = []
        self.nodes = FakeMaster(hadb_version=both(GOOD), hadb_facts={})
        self.started: list[tuple[str, dict[str, Any]]] = []
        self.pillar = documents.load("test/lab/pillar.sls")
        self.closable = True
        for module, name in (
            (salt.runner, "RunnerClient"),
            (salt.utils.event, "get_master_event"),
            (salt.config, "mminion_config"),
            (salt.pillar, "get_pillar"),
        ):
            monkeypatch.setattr(module, name, self._fits(getattr(module, name), getattr(self, f"_{name}")))
        monkeypatch.setattr(
            salt.loader, "minion_mods", self._fits(salt.loader.minion_mods, self._minion_mods)
        )
        self.clusters: dict[frozenset[str], str] = {}
        monkeypatch.setattr(hadb_clusters, "known", lambda opts: self.clusters)
        self.with_a_pillar: dict[str, frozenset[str]] = {}
        monkeypatch.setattr(hadb_clusters, "with_a_pillar", lambda opts: self.with_a_pillar)
        monkeypatch.setattr(hadb_clusters, "pillar", lambda opts, name: (name, self.pillar))
        monkeypatch.setattr("hadb_jobs.Jobs", lambda opts: self.nodes.jobs)
        monkeypatch.setattr(
            "hadb_remote.Master._checksums", lambda _, kinds: self.nodes.master._checksums(kinds)
        )
        monkeypatch.setattr("hadb_handshake.outdated", lambda opts, code: list(code))
        self.runner = load("_runners/hadb.py", opts=OPTS)

    @staticmethod
    def _fits(real: Any, fake: Any) -> Any:
        signature = inspect.signature(real)

        def call(*args: Any, **kwargs: Any) -> Any:
            signature.bind(*args, **kwargs)
            return fake(*args, **kwargs)

        return call

    def _client(self, name: str, **methods: Any) -> Any:
        if self.closable:
            methods["destroy"] = lambda self_: self.order.append(f"{name} closed")
        return type(name, (), methods)()

    def _RunnerClient(self, opts: dict[str, Any]) -> Any:
        def asynchronous(
            client: Any, fun: str, low: dict[str, Any], user: str = "", pub: Any = None, local: bool = True
        ) -> Any:
            self.order.append("job started")
            self.started.append((fun, low))
            return {"jid": "20261125", "tag": "salt/run/20261125"}

        return self._client("RunnerClient", asynchronous=asynchronous)

    @contextlib.contextmanager
    def _get_master_event(self, opts: dict[str, Any], sock_dir: str, listen: bool):
        assert listen and sock_dir == OPTS["sock_dir"]
        self.order.append("bus opened")
        events = iter(self.events)

        def get_event(bus: Any, wait: int, full: bool) -> Any:
            assert full, "without it an event has no tag"
            event = next(events)
            if isinstance(event, BaseException):
                raise event
            return event and {"tag": event[0], "data": event[1]}

        yield type("Bus", (), {"get_event": get_event})()
        self.order.append("bus closed")

    def _mminion_config(self, path: str, opts: dict[str, Any]) -> Any:
        assert opts["file_client"] == "local", "the master reads its own files"
        # As the real one does: the pillar is dropped.
        return {**opts, "grains": dict(GRAINS), "pillar": {}}

    def _get_pillar(self, opts: dict[str, Any], grains: dict[str, Any], minion: str, saltenv: str) -> Any:
        assert (grains, minion, saltenv) == (GRAINS, OPTS["id"], "base")
        return type("Pillar", (), {"compile_pillar": lambda pillar: self.pillar})()

    def _minion_mods(self, opts: dict[str, Any]) -> dict[str, Any]:
        return {"cp.get_file_str": documents.formula_file}

    @property
    def facts(self) -> Any:
        return self.nodes.answers["hadb_facts"]

    @facts.setter
    def facts(self, known: Any) -> None:
        self.nodes.answers["hadb_facts"] = known

    @property
    def topics(self) -> list[Any]:
        """What the nodes were asked about."""
        return [how["arg"] for function, _, how in self.nodes.asked if function == "hadb.facts"]


@pytest.fixture
def master(monkeypatch):
    return Master(monkeypatch)


def states(**results):
    return {f"salt_|-{name}_|-{name}_|-state": {"__id__": name, "__run_num__": number, "result": result,
                                               "changes": {}, "comment": "why"}
            for number, (name, result) in enumerate(results.items())}  # fmt: skip


def end(result):
    return (END, {"return": result, "success": True})


def test_a_deployment_is_shown_as_it_happens_and_summed_up(master, capsys):
    master.events = [None, NEW, ("salt/auth", {}), RET, end({"data": {"salt_master": states(first=True)}})]
    assert master.runner.deploy() == {"phases": 1, "changed": [], "result": "ok"}
    shown = capsys.readouterr()
    assert [line.partition(" s] ")[2] for line in shown.err.splitlines()] == snapshot(
        ["apply hadb: db1 ...", "apply hadb: db1 done: 1 states, 0 changed"]
    )
    assert all(line.startswith("[   ") for line in shown.err.splitlines())
    assert shown.out == "", "the result is salt-run's to print"


def test_the_bus_is_listened_to_before_the_job_can_say_anything_and_all_is_closed(master):
    master.events = [end({"data": {"salt_master": states(first=True)}})]
    master.runner.deploy()
    assert master.order == [
        "bus opened",
        "job started",
        "bus closed",
        "RunnerClient closed",
    ]


@pytest.mark.parametrize("test", [True, False])
def test_a_deployment_is_hadb_orch_predicted_when_asked(master, test):
    master.events = [end({"data": {"salt_master": states(first=None if test else True)}})]
    shown = master.runner.deploy(test=test)
    assert master.started == [("state.orchestrate", {"arg": ["hadb.orch"], "kwarg": {"test": test}})]
    assert shown["result"] == ("predicted" if test else "ok")
    assert "retcode" not in shown


def test_unless_asked_a_deployment_is_not_a_prediction(master):
    master.events = [end({"data": {"salt_master": {}}})]
    master.runner.deploy()
    assert master.started[0][1]["kwarg"] == {"test": False}


def test_a_failed_phase_is_named_and_ends_salt_run_with_1(master):
    master.events = [end({"data": {"salt_master": states(first=True, second=False)}})]
    assert master.runner.deploy() == {
        "phases": 2,
        "changed": [],
        "result": "FAILED",
        "failed": {"second": ["why"]},
        "retcode": 1,
    }


@pytest.mark.parametrize(
    "said",
    [
        "Exception occurred in runner state.orchestrate: no hadb.orch",
        ["Rendering failed"],
        {"outputter": "highstate"},
        None,
    ],
)
def test_an_orchestration_that_never_began_is_a_failure_in_its_own_words(master, said):
    master.events = [end(said)]
    assert master.runner.deploy() == {"result": "FAILED", "failed": said, "retcode": 1}


def test_the_end_of_another_run_does_not_end_the_watching(master):
    other = ("salt/run/19990101/ret", {"return": "of somebody else"})
    master.events = [other, end({"data": {"salt_master": states(first=True)}})]
    assert master.runner.deploy()["result"] == "ok"


@pytest.mark.parametrize("stop", [KeyboardInterrupt(), OSError("the bus is gone")])
def test_what_interrupts_the_watching_comes_through_and_the_client_is_closed(master, stop):
    master.events = [NEW, stop]
    with pytest.raises(type(stop)):
        master.runner.deploy()
    assert master.order[-1] == "RunnerClient closed"


def test_clients_that_cannot_be_closed_are_used_all_the_same(master):
    master.closable = False
    master.facts = whole()
    master.events = [end({"data": {"salt_master": states(first=True)}})]
    assert master.runner.deploy()["result"] == "ok"
    assert master.runner.check()["pillar"] == "valid"


def test_a_second_terminal_watches_until_interrupted_beyond_the_end_of_a_run(master, capsys):
    master.events = [end("x"), NEW, None, RET, KeyboardInterrupt()]
    with pytest.raises(KeyboardInterrupt):
        master.runner.watch()
    assert len(capsys.readouterr().err.splitlines()) == 2
    assert master.started == []


def test_the_status_says_what_runs_where(master):
    master.facts = whole()
    master.facts["db1"]["fenced"] = {"node": "db2", "at": datetime.datetime(2026, 12, 20, 12).timestamp()}
    shown = master.runner.status()
    assert min(shown) == "cluster", "Salt prints the keys by the alphabet"
    assert shown == {
        "cluster": "OK: database on db1, db2 can take over",
        "nodes": {"db1": "Pacemaker runs", "db2": "Pacemaker runs"},
        "database": "db1",
        "vips": {"10.20.0.50": "db1", "10.20.0.51": "db1"},
        "fencing": {"fence-db1": "db2", "fence-db2": "db1"},
        "fencing_proven": {"db2": "2026-12-20"},
        "drill": [],
        "waits_for": [],
        "failures": [],
        "holds": [],
        "findings": [],
    }
    assert master.topics == [[["cluster", "takeover", "drill", "fenced"]]]


def test_the_status_of_a_held_and_stopped_database(master):
    master.facts = {
        node: {"cluster": cluster(owner=None, holds=["db: stopped", "db2: standby", "db1: ban"][at:])}
        for at, node in enumerate(("db1", "db2"))
    }
    shown = master.runner.status()
    assert (shown["database"], set(shown["vips"].values())) == ("stopped", {"stopped"})
    assert shown["holds"] == ["db1: ban", "db2: standby", "db: stopped"]


@pytest.mark.parametrize(
    ("answer", "said"),
    [
        (SILENT, "no answer"),
        ({"cluster": {"error": "crm_mon failed"}}, "crm_mon failed"),
        ({"cluster": stopped("there is no CIB")}, "Pacemaker does not run"),
    ],
)
def test_the_status_tells_a_node_without_cluster_and_asks_the_other_one(master, answer, said):
    master.facts = {"db1": answer, "db2": {"cluster": cluster(owner="db2")}}
    shown = master.runner.status()
    assert shown["nodes"]["db1"].startswith(said) and shown["nodes"]["db2"] == "Pacemaker runs"
    assert shown["database"] == "db2"
    assert shown["waits_for"] == (
        ["Pacemaker does not run on db1: there is no CIB"] if "not run" in said else []
    )


def test_what_no_node_knows_is_unknown_not_stopped(master):
    assert said(master.runner.status()) == snapshot(
        {
            "cluster": "UNKNOWN: cannot tell where the database is; see nodes",
            "nodes": {
                "db1": "no answer from its Salt minion: check that the node is up and salt-minion is running",
                "db2": "no answer from its Salt minion: check that the node is up and salt-minion is running",
            },
            "database": "unknown",
            "vips": {"10.20.0.50": "unknown", "10.20.0.51": "unknown"},
            "fencing": {"fence-db1": "unknown", "fence-db2": "unknown"},
            "fencing_proven": {},
            "drill": [],
            "waits_for": [],
            "failures": [],
            "holds": [],
            "retcode": 3,
        }
    )


def test_the_line_names_the_silent_node_where_the_other_one_has_no_pacemaker(master):
    master.facts = {"db1": {"cluster": {"running": False, "reason": "there is no CIB", "holds": []}}}
    assert master.runner.status()["cluster"] == (
        "UNKNOWN: cannot tell where the database is; db2: no answer from its Salt minion"
    )


def test_minions_may_have_other_names_than_their_nodes(master):
    master.pillar["hadb"]["nodes"]["db1"]["minion_id"] = "rack4-left"
    facts = whole()
    master.facts = {"rack4-left": facts["db1"], "db2": facts["db2"]}
    master.nodes.accepted = set(master.facts)
    assert master.runner.status()["nodes"] == {"db1": "Pacemaker runs", "db2": "Pacemaker runs"}


# What verify says of the lab's site, which has no SBD.
LONE = (
    "cluster, one-fencing-level: only BMCs fence: when a server loses its power together with its BMC, "
    "the failover waits for manual confirmation. What to do: add hadb:fencing:sbd (docs/howto/sbd.md)"
)
NO_BACKUPS = "hadb makes no backups; name a share in hadb:backup:directory (docs/howto/backup.md)"
PROVEN = dict.fromkeys(proofs.TOPICS.keys() - {"sbd"}, "proven") | {"warnings": LONE}


def test_every_proof_is_made_and_said_to_hold(master):
    master.facts = whole()
    assert said(master.runner.verify()) == PROVEN
    assert set(master.topics[0][0]) == {
        "takeover",
        *(one for topics in proofs.TOPICS.values() for one in topics),
    }


def test_a_proof_that_does_not_hold_is_told_beside_the_others_and_ends_salt_run_with_1(master):
    master.facts = whole()
    master.facts["db2"]["bmc"] = {"power": "off"}
    shown = said(master.runner.verify())
    assert shown.pop("fencing") == (
        snapshot(
            "db2, fencing: expected the BMC of db1 to answer 'power is on'; found off. What to do: check address, account and password under hadb:nodes:db1:bmc, and that IPMI over LAN is enabled"
        )
    )
    assert shown == {proof: said for proof, said in PROVEN.items() if proof != "fencing"} | {"retcode": 1}


@pytest.mark.parametrize("verb", ["status", "verify", "check"])
def test_a_master_without_pillar_is_told_where_to_give_it(master, verb):
    master.pillar = {}
    (told,) = (text for key, text in said(getattr(master.runner, verb)()).items() if key != "retcode")
    assert (told if isinstance(told, str) else told[0]) == snapshot(
        "the master has no hadb pillar of its own. What to do: name the cluster by one of its minions, as in `salt-run hadb.check db1` and `salt-run state.orchestrate hadb.orch pillar='{hadb_cluster: db1}'`; or give it the nodes' pillar: in the pillar's top.sls, below `base:`, add `'salt_master': [hadb]`"
    )


def test_why_the_active_node_cannot_be_fenced_is_said_as_its_bmc_says_it(master):
    master.facts = whole()
    wrong = {
        "found": "the BMC has a different password",
        "remedy": "correct hadb:nodes:db1:bmc:password",
        "warning": False,
    }
    for known in master.facts.values():
        known["cluster"]["resources"]["fence-db1"] |= {"active": False, "node": ""}
        known["takeover"] = dict(READY)
    master.facts["db2"]["bmc"] = {"power": "unknown", "faults": [wrong]}
    status = master.runner.status()
    assert (status["retcode"], status["cluster"]) == (
        1,
        "WARNING: database on db1, db2 cannot fence it: the BMC has a different password; correct hadb:nodes:db1:bmc:password, "
        "then `salt-call --local pacemaker.cleanup fence-db1` (docs/runbook.md#fence-device)",
    )


def test_a_master_without_pillar_lists_all_clusters_the_worst_first(master):
    master.pillar = {}
    master.clusters = {
        frozenset({"a1", "a2"}): "south",
        frozenset({"b1", "b2"}): "north",
        frozenset({"c1", "c2"}): "west",
        frozenset({"d1", "d2"}): "east",
    }
    master.nodes.accepted = {"a1", "a2", "b1", "b2", "c1", "c2", "d1", "d2"}
    master.nodes.answers["pacemaker_headline"] = {
        "a1": "OK: database on a1, a2 can take over",
        "a2": "DOWN: the database is stopped; this node is cut off",
        "b1": "WARNING: database on b1, b2 cannot take over",
        "b2": SILENT,
        "c1": SILENT,
        "c2": SILENT,
        "d1": "DOWN: the database is stopped; all of db are kept stopped",
        "d2": SILENT,
    }
    assert master.runner.status() == {
        "clusters": [
            "east (d1, d2): DOWN: the database is stopped; all of db are kept stopped",
            "west (c1, c2): UNKNOWN: no minion answers",
            "north (b1, b2): WARNING: database on b1, b2 cannot take over",
            "south (a1, a2): OK: database on a1, a2 can take over",
        ],
        "retcode": 2,
    }


def test_the_list_of_clusters_does_not_take_a_minions_error_for_silence(master):
    master.pillar, master.clusters = {}, {frozenset({"a1", "a2"}): "south"}
    master.nodes.accepted = {"a1", "a2"}
    master.nodes.answers["pacemaker_headline"] = {
        "a1": {"ret": "'pacemaker.headline' is not available.", "retcode": 254},
        "a2": SILENT,
    }
    master.nodes.answers["cmd_run_stdout"] = {"a1": {"ret": "ERROR: no hadb-status", "retcode": 1}}
    (line,) = master.runner.status()["clusters"]
    assert line.startswith("south (a1, a2): UNKNOWN: a1: it has no function pacemaker.headline: ")
    assert "`salt-run hadb.check` syncs them" in line


def test_a_cluster_that_is_named_is_built_and_only_its_minions_are_shown(master, capsys):
    others = ("salt/job/2/new", {**NEW[1], "minions": ["b1"]})
    master.events = [others, NEW, end({"data": {"salt_master": states(first=True)}})]
    master.runner.deploy("db1")
    assert master.started[-1][1]["kwarg"] == {"test": False, "pillar": {"hadb_cluster": "db1"}}
    told = capsys.readouterr().err
    assert "apply hadb: db1 ..." in told and "b1, " not in told and ": b1" not in told


def test_the_first_argument_of_version_1_is_still_test(master):
    master.events = [end({"data": {"salt_master": states(first=None)}})]
    assert master.runner.deploy(True)["result"] == "predicted"
    assert master.started[-1][1]["kwarg"] == {"test": True}


def test_a_node_that_could_not_take_over_ends_salt_run_with_1(master):
    master.facts = whole()
    master.facts["db2"]["unfit"] = [
        {"code": "lun-lost", "found": "LUN 3600 is not there", "remedy": "`multipath -ll`", "warning": False}
    ]
    shown = master.runner.verify()
    assert (shown["takeover"], shown["retcode"]) == (
        "db2, lun-lost: LUN 3600 is not there. What to do: `multipath -ll`",
        1,
    )


def test_a_standby_on_purpose_is_said_once_and_is_no_failure(master):
    master.facts = whole()
    master.facts["db2"]["unfit"] = [
        {
            "code": "standby",
            "found": "the node is in standby",
            "remedy": "`crm node online db2`",
            "warning": False,
        }
    ]
    for node in ("db1", "db2"):
        known = master.facts[node]["cluster"]
        known["nodes"]["db2"]["standby"] = True
        known["resources"]["fence-db1"] |= {"active": False, "node": ""}
    told = "db2, standby: the node is in standby. What to do: `crm node online db2`"
    assert said(master.runner.verify()) == PROVEN | {"warnings": f"{told}\n{LONE}"}


def test_a_silent_minion_of_a_node_that_is_online_is_told_so(master):
    master.facts = whole() | {"db2": SILENT}
    shown = master.runner.status()
    assert "it is online in the cluster" in shown["nodes"]["db2"]
    assert shown["cluster"] == "OK: database on db1, db2 can take over"


def test_a_silent_node_is_told_once(master):
    master.facts = whole() | {"db2": SILENT}
    assert said(master.runner.verify()) == snapshot(
        {
            "nodes": "db2, minion: no answer from its Salt minion. What to do: check that the node is up and salt-minion is running",
            "volume": "not checked: both nodes have to answer",
            "membership": "not checked: both nodes have to answer",
            "cluster": "not checked: both nodes have to answer",
            "fencing": "not checked: both nodes have to answer",
            "reservations": "not checked: both nodes have to answer",
            "placement": "not checked: both nodes have to answer",
            "clients": "not checked: both nodes have to answer",
            "access": "not checked: both nodes have to answer",
            "takeover": "not checked: both nodes have to answer",
            "retcode": 1,
        }
    )


def test_an_old_master_is_told_before_its_pillar_is_judged(master):
    master.nodes.outdated = ["utils/hadb_core/plan.py"]
    master.pillar = {"hadb": {"new_key": 1}}
    assert said(master.runner.check()) == snapshot(
        {
            "master": "the master's own copy of hadb is older than the formula in its file_roots (utils/hadb_core/plan.py). What to do: `salt-run saltutil.sync_all`, then run this again",
            "retcode": 1,
        }
    )
    assert master.nodes.asked == []


def test_the_check_lets_good_nodes_pass(master):
    master.facts = whole()
    assert said(master.runner.check()) == {
        "pillar": "valid",
        "preflight": "passed",
        "warnings": [LONE, NO_BACKUPS],
    }
    topics = ["system", "luns", "sbd", "bmc", "cipher_zero", "configuration", "settings", "top", "unbuilt"]
    assert master.topics == [[topics]]
    master.pillar["hadb"]["backup"] = {"directory": "/backup"}
    assert master.runner.check()["warnings"] == [LONE]


def test_the_check_warns_of_other_minions_with_this_pillar_and_of_a_top_file_without_the_formula(master):
    master.facts = {
        node: {**known, "top": ["prod"] if node == "db2" else ["base"]} for node, known in whole().items()
    }
    ours, others = frozenset({"db1", "db2"}), frozenset({"db3", "db4"})
    master.with_a_pillar = {"db1": ours, "db10": ours, "salt_master": ours, "db3": others}
    *_, pillar, modules = master.runner.check()["warnings"]
    assert "minions that are no nodes: db10. " in pillar
    assert modules.startswith("db2, modules: the top file names it only in prod")


def test_the_check_names_the_key_of_a_quorum_device_whose_minion_is_unknown(master):
    master.facts = whole()
    master.nodes.accepted = {"db1", "db2", "witness.example.org"}
    master.pillar["hadb"]["corosync"] = {"quorum_device": {"address": "10.20.0.30", "minion": "witness"}}
    checked = master.runner.check()
    assert checked["retcode"] == 1
    assert "set hadb:corosync:quorum_device:minion to witness.example.org" in checked["preflight"]


def test_the_check_says_what_blank_nodes_cannot_tell(master):
    master.facts = whole()
    for known in master.facts.values():
        known["bmc"] = known["cipher_zero"] = {"not_installed": True}
    checked = master.runner.check()
    assert checked["preflight"] == "passed"
    assert "the BMCs" in checked["not known yet"][0]


def test_the_check_names_what_speaks_against_going_on(master):
    master.facts = whole()
    master.facts["db1"]["system"]["hostname"] = "web1"
    assert said(master.runner.check()) == snapshot(
        {
            "pillar": "valid",
            "warnings": [
                "cluster, one-fencing-level: only BMCs fence: when a server loses its power together with its BMC, the failover waits for manual confirmation. What to do: add hadb:fencing:sbd (docs/howto/sbd.md)",
                "hadb makes no backups; name a share in hadb:backup:directory (docs/howto/backup.md)",
            ],
            "preflight": "db1, name: expected host name db1; found web1. What to do: the key under hadb:nodes must be what `uname -n` prints; rename one of the two",
            "retcode": 1,
        }
    )


def test_a_broken_pillar_is_told_before_any_node_is_asked(master):
    master.pillar["hadb"]["bootstrap_node"] = "db9"
    assert said(master.runner.check()) == snapshot(
        {
            "pillar": [
                "hadb:bootstrap_node: is 'db9', but must be one of the nodes db1 and db2; write `bootstrap_node: db1`"
            ],
            "retcode": 1,
        }
    )
    assert master.nodes.asked == []


def test_it_is_called_hadb(master):
    assert master.runner.__virtual__() == "hadb"


def listed(result):
    return [(one["code"], one["severity"], one["node"]) for one in result["findings"]]


def test_scripts_get_silent_minions_and_a_stopped_database_as_data(master):
    silent = [("minion", "warning", "db1"), ("minion", "warning", "db2")]
    assert listed(master.runner.status()) == [("cluster", "error", "cluster"), *silent]
    assert listed(master.runner.verify()) == [("minion", "error", "db1"), ("minion", "error", "db2")]
    master.facts = both({"cluster": cluster(owner=None)})
    assert listed(master.runner.status()) == [("placement", "down", "cluster")]


def test_scripts_get_what_the_check_finds_as_data(master):
    master.facts = whole()
    master.facts["db1"]["system"]["hostname"] = "web1"
    wrong_name, lone_level, _ = master.runner.check()["findings"]
    assert wrong_name == {
        "code": "name",
        "severity": "error",
        "node": "db1",
        "found": "expected host name db1; found web1",
        "remedy": "the key under hadb:nodes must be what `uname -n` prints; rename one of the two",
    }
    assert lone_level["code"] == "one-fencing-level" and lone_level["remedy"].startswith(
        "add hadb:fencing:sbd"
    )
    master.pillar["hadb"]["bootstrap_node"] = "db9"
    assert listed(master.runner.check()) == [("pillar", "error", "cluster")]


def test_a_terminal_does_not_show_findings_twice(master, monkeypatch):
    master.facts = whole()
    monkeypatch.setattr("sys.stdout.isatty", lambda: True)
    master.runner.__opts__["fun"] = "hadb.verify"
    assert "findings" not in master.runner.verify()
    master.runner.__opts__["output"] = "json"
    assert "findings" in master.runner.verify()


def test_a_node_that_keeps_a_pillar_without_sbd_is_a_finding_and_no_traceback(master):
    master.facts = whole()
    master.pillar["hadb"]["fencing"]["sbd"] = {"wwid": "360014052000000000000000000000000"}
    assert "its pillar has no hadb:fencing:sbd" in master.runner.verify()["sbd"]
    assert "its pillar has no hadb:fencing:sbd" in master.runner.check()["preflight"]
