"""A planned switchover and a node emptied for maintenance: what is asked of the nodes, and what is refused before that."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from facts import READY, cluster
from fake_master import GOOD, SILENT, FakeMaster, both

import hadb_pair
import hadb_upgrade
from hadb_core.effects import turn
from support import load

BANNED = {
    **READY,
    "ready": False,
    "obstacles": [{"found": "db is banned from db2", "remedy": "`crm resource clear db`"}],
}
SETTLED = {"settled": True, "waited": 3.0, "lacking": []}


class Operator:
    """The runner, and the nodes that it asks."""

    def __init__(self, scratch: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        self.nodes = FakeMaster(
            pacemaker_move=both(SETTLED),
            pacemaker_standby=both(SETTLED),
            pacemaker_online=both(SETTLED),
            pacemaker_takeover=both(READY),
            pacemaker_settled=both(SETTLED),
            file_remove=both(True),
            dbinstance_drain=both(None),
            dbbackup_running=both({}),
            test_ping=both(True),
            hadb_half_installed=both({"ret": False}),
            file_file_exists=both({"ret": False}),
        )
        self.foreseen(READY)
        self.proofs: dict[str, Any] = {"cluster": "proven"}
        self.opened: list[str | None] = []

        def functions(opts: dict[str, Any], cluster: str | None) -> dict[str, Any]:
            self.opened.append(cluster)
            return self.nodes.master

        monkeypatch.setattr("hadb_remote.master_for", functions)
        monkeypatch.setattr("hadb_watch.shown", lambda _opts, _minions: nullcontext())
        self.runner = load(
            "_runners/hadb_operate.py",
            opts={"cachedir": str(scratch)},
            salt={"hadb.verify": lambda cluster: self.proofs},
        )
        self.drill = load(
            "_runners/hadb_drill.py",
            opts={"cachedir": str(scratch)},
            salt={"hadb.verify": lambda cluster: self.proofs},
        ).drill
        monkeypatch.setattr(hadb_pair, "Outage", _outage)

    def foreseen(self, answer: dict[str, Any]) -> None:
        self.nodes.answers["hadb_facts"] = both({"cluster": cluster(), "takeover": answer})

    @property
    def done(self) -> list[tuple[str, Any]]:
        """What was done to the cluster, with its arguments."""
        return [(name, how["arg"]) for name, _, how in self.nodes.asked if name.startswith("pacemaker.")]


@contextmanager
def _outage(address: str, port: int) -> Iterator[SimpleNamespace]:
    assert (address, port) == ("10.20.0.50", 3306)
    yield SimpleNamespace(seconds=7.42)


@pytest.fixture
def operator(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Operator:
    return Operator(tmp_path, monkeypatch)


def test_the_database_moves_to_the_other_node_and_the_outage_is_told(operator: Operator) -> None:
    assert operator.runner.switchover() == {"result": "db2 has the database", "outage": "7.4 s"}
    assert operator.done == [("pacemaker.move", ["db2"])]


def shares(active: Any, unfit: Any = ()) -> dict[str, Any]:
    """Return both nodes' answers to the first question of a switchover."""
    return {
        "db1": {"cluster": cluster(), "switchover": active},
        "db2": {"cluster": cluster(), "switchover": {"takeover": READY, "unfit": list(unfit)}},
    }


@pytest.mark.parametrize(
    ("active", "between"),
    [
        ({"is_drained": True}, []),
        ({"is_drained": False}, ["dbinstance.drain"]),
        ({"error": "?"}, ["dbinstance.drain"]),
    ],
)
def test_a_switchover_is_two_jobs_unless_the_server_needs_a_drain(
    operator: Operator, active, between
) -> None:
    operator.nodes.answers["hadb_facts"] = shares(active)
    assert operator.runner.switchover()["result"] == "db2 has the database"
    assert operator.nodes.questions == ["hadb.facts", *between, "pacemaker.move"]


@pytest.mark.parametrize("test", [True, False])
def test_no_switchover_begins_that_the_active_node_knows_to_fail(operator: Operator, test: bool) -> None:
    against = [{"code": "files-removed", "found": "the redo log is gone", "remedy": "save the data"}]
    operator.nodes.answers["hadb_facts"] = shares({"is_drained": True, "against_a_move": against})
    assert "nothing was moved: the redo log is gone" in operator.runner.switchover(test=test)["error"]


def test_the_first_job_of_a_switchover_refuses_an_unfit_target(operator: Operator) -> None:
    operator.nodes.answers["hadb_facts"] = shares(
        {"is_drained": True}, [{"found": "no LUN", "remedy": "map it"}]
    )
    assert "nothing was moved: no LUN" in operator.runner.switchover()["error"]
    assert operator.done == []


def test_without_the_passive_nodes_answer_the_active_one_foresees_the_move(operator: Operator) -> None:
    operator.nodes.answers["hadb_facts"] = {**shares({"is_drained": True}), "db2": SILENT}
    operator.nodes.answers["pacemaker_takeover"] = both(BANNED)
    assert "db is banned from db2" in operator.runner.switchover()["error"]


def test_a_node_that_cannot_take_over_is_refused_before_anything_stops(operator: Operator) -> None:
    operator.foreseen(BANNED)
    for verb in (operator.runner.switchover, lambda: operator.runner.maintain("db1")):
        refused = verb()
        assert refused["retcode"] == 1
        assert "db2 cannot take over, so nothing was moved: db is banned from db2" in refused["error"]
        assert "crm resource clear db" in refused["error"]
    assert operator.done == []
    assert operator.runner.switchover(force=True)["result"] == "db2 has the database"


def test_what_only_verify_has_found_yet_refuses_a_move_too(operator: Operator) -> None:
    older = {"code": "server-older", "found": "the server is 10.11, the data of 11.8", "remedy": "upgrade it"}
    operator.nodes.answers["hadb_facts"]["db2"]["unfit"] = [{**older, "warning": True}]
    assert "result" in operator.runner.switchover(test=True)
    operator.nodes.answers["hadb_facts"]["db2"]["unfit"] = [older]
    assert older["found"] in operator.runner.switchover()["error"]
    assert operator.done == []


def test_a_long_transaction_refuses_a_move_unless_it_is_forced(operator: Operator) -> None:
    operator.nodes.answers["dbinstance_drain"] = both({"ret": "ERROR: would have to roll back", "retcode": 1})
    for how in ({}, {"test": True}):
        assert "would have to roll back" in operator.runner.switchover(**how)["error"]
    assert operator.done == []
    assert "outage" in operator.runner.switchover(force=True)


def test_a_stop_that_was_a_kill_is_told(operator: Operator) -> None:
    operator.nodes.answers["pacemaker_move"] = both({**SETTLED, "killed": True})
    assert "the server on db1 did not stop in time" in operator.runner.switchover()["warning"]


def test_a_test_changes_nothing(operator: Operator) -> None:
    assert "would move there from db1" in operator.runner.switchover(test=True)["result"]
    assert (
        operator.runner.maintain("db1", test=True)["result"]
        == "db1 would be in standby, and db2 have the database"
    )
    assert operator.runner.maintain("db2", done=True, test=True) == {"result": "db2 would be brought online"}
    assert operator.done == []


def test_nothing_moves_where_the_database_is_or_where_no_node_is(operator: Operator) -> None:
    assert operator.runner.switchover("db1") == {"result": "db1 has the database already"}
    assert "there is no node db3" in operator.runner.switchover("db3")["error"]
    assert operator.done == []


def test_a_move_that_does_not_end_where_it_should_is_no_success(operator: Operator) -> None:
    operator.nodes.answers["pacemaker_move"] = both(
        {**SETTLED, "lacking": ["db-server runs on db1, not on db2"]}
    )
    assert "db-server runs on db1, not on db2" in operator.runner.switchover()["error"]


def test_preference_of_a_node_that_is_lost_in_the_move_is_lifted_by_the_other_one(operator: Operator) -> None:
    operator.nodes.answers |= {"pacemaker_move": both(SILENT), "pacemaker_clear": both(SETTLED)}
    assert "db1" in operator.runner.switchover()["error"]
    asked = [
        (name, nodes, how["arg"])
        for name, nodes, how in operator.nodes.asked
        if name.startswith("pacemaker.")
    ]
    assert asked == [("pacemaker.move", ["db1"], ["db2"]), ("pacemaker.clear", ["db2"], ["db", "db2"])]


def test_another_run_is_not_disturbed(operator: Operator, monkeypatch: pytest.MonkeyPatch) -> None:
    def taken(path: Path, within: float) -> str:
        raise turn.Refused("another run of hadb is under way: process 5", "wait")

    monkeypatch.setattr(turn, "take", taken)
    assert "process 5" in operator.runner.switchover()["error"]
    assert operator.nodes.asked == []


def test_the_passive_node_is_emptied_without_moving_the_database(operator: Operator) -> None:
    answer = operator.runner.maintain()
    assert "`salt-run hadb.maintain db2 done=True`" in answer["result"] and "outage" not in answer
    assert operator.done == [("pacemaker.standby", ["db2"])]


def test_the_active_node_is_emptied_by_a_switchover(operator: Operator) -> None:
    assert operator.runner.maintain("db1")["outage"] == "7.4 s"
    assert operator.done == [("pacemaker.move", ["db2"]), ("pacemaker.standby", ["db1"])]


def test_a_node_is_back_when_it_could_take_over_and_everything_is_proven(
    operator: Operator, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(hadb_pair, "PAUSE", 0)
    operator.nodes.answers["pacemaker_takeover"] = [both(BANNED), both(READY)]
    assert operator.runner.maintain("db2", done=True) == {
        "result": "db2 is online, all checks pass, and db2 can take over"
    }
    operator.nodes.answers["pacemaker_takeover"] = both(READY)
    operator.proofs = {"cluster": "db2 is not online", "retcode": 1}
    assert operator.runner.maintain("db2", done=True) == operator.proofs
    monkeypatch.setattr(hadb_pair, "BACK", 0)
    operator.nodes.answers["pacemaker_takeover"] = both(BANNED)
    assert "db2 cannot take over: db is banned" in operator.runner.maintain("db2", done=True)["error"]


def simulated(new: dict[str, str], removed: tuple[str, ...] = ()) -> dict[str, Any]:
    """Return what a node says of its upgrade."""
    needed = [name for name in removed if name == "pacemaker"]
    return {"new_versions": new, "removed": list(removed), "removed_but_needed": needed}


def upgradable(operator: Operator, monkeypatch: pytest.MonkeyPatch, **packages: dict[str, str]) -> None:
    """Let nodes have these new packages, and no other reason for a reboot."""
    monkeypatch.setattr(hadb_upgrade, "_POLL", 0)
    operator.nodes.answers |= {
        "hadb_simulated_upgrade": {node: simulated(packages.get(node, {})) for node in ("db1", "db2")},
        "file_lstat": both({"st_mtime": 100.0}),
        "status_uptime": both({"since_t": 200}),
        "cmd_run": both("inactive"),
        "file_touch": both(True),
        "dbinstance_versions": both({"server": "mariadbd  Ver 10.11.18-MariaDB-0+deb12u1"}),
        "dbinstance_health": both({"version": "10.11.18-MariaDB-0+deb12u1"}),
        "dbinstance_upgrade": both({"ret": False}),
        "file_read": [both(boot) for boot in ("first", "first", SILENT, "second", "other", "third")],
    }


def test_both_nodes_are_upgraded_with_one_switchover(
    operator: Operator, monkeypatch: pytest.MonkeyPatch
) -> None:
    upgradable(operator, monkeypatch, db1={"linux": "2"}, db2={"linux": "2"})
    assert operator.runner.maintain(upgrade=True, test=True)["waiting"] == {
        "db2": ["linux"],
        "db1": ["linux"],
    }
    assert operator.done == []
    told = operator.runner.maintain(upgrade=True)
    assert (told["result"], told["outage"]) == ("all checks pass; db2 has the database", "7.4 s")
    done = [step for step in operator.done if step[0] != "pacemaker.takeover"]
    assert done == [
        ("pacemaker.standby", ["db2"]),
        ("pacemaker.online", ["db2"]),
        ("pacemaker.move", ["db2"]),
        ("pacemaker.standby", ["db1"]),
        ("pacemaker.online", ["db1"]),
    ]


def test_what_an_upgrade_removes_is_shown_before_and_after(operator, monkeypatch):
    upgradable(operator, monkeypatch)
    operator.nodes.answers["hadb_simulated_upgrade"]["db2"] = simulated({"libqb2": "2"}, ("libqb1",))
    assert operator.runner.maintain(upgrade=True, test=True)["would be removed"] == {"db2": ["libqb1"]}
    assert operator.runner.maintain(upgrade=True)["removed"] == {"db2": ["libqb1"]}


@pytest.mark.parametrize("test", [True, False])
@pytest.mark.parametrize(
    ("harmful", "remedy"),
    [
        (simulated({"libc6": "3"}, ("libqb1", "pacemaker")), "`apt-mark hold pacemaker`"),
        (simulated({"salt-minion": "3007.1"}), "upgrade the master first"),
        (simulated({"salt-minion": "1:3006.10+dfsg-1"}), "upgrade the master first"),
    ],
)
def test_an_upgrade_that_would_harm_the_second_node_touches_neither(
    operator, monkeypatch, harmful, remedy, test
):
    monkeypatch.setattr("salt.version.__version__", "3006.9")
    upgradable(operator, monkeypatch, db2={"salt-minion": "3006.9-2"})
    operator.nodes.answers["hadb_simulated_upgrade"]["db1"] = harmful
    why = operator.runner.maintain(upgrade=True, test=test)["error"]
    assert why.startswith("the upgrade of db1 would") and remedy in why
    assert operator.done == []


def test_the_database_stays_where_an_upgrade_has_become_harmful_meanwhile(operator, monkeypatch):
    upgradable(operator, monkeypatch)
    harmless, harmful = both(simulated({"linux": "2"})), both(simulated({"linux": "3"}, ("pacemaker",)))
    operator.nodes.answers["hadb_simulated_upgrade"] = [harmless, harmless, harmful]
    assert "db1 would remove pacemaker" in operator.runner.maintain(upgrade=True)["error"]
    assert ("pacemaker.online", ["db2"]) in operator.done and ("pacemaker.move", ["db2"]) not in operator.done


def test_a_new_series_needs_consent_gets_a_backup_first_and_is_finished(operator, monkeypatch):
    upgradable(operator, monkeypatch, **both({"mariadb-server": "1:11.8.6-0+deb13u1"}))
    operator.nodes.answers["dbinstance_upgrade"] = {"db2": True}
    operator.nodes.settings["backup"]["directory"] = "/backup"
    foreseen = operator.runner.maintain(upgrade=True, test=True)
    assert foreseen["needs major=True"] == "from 10.11 to 11.8"
    assert "loose-character-set-collations" in foreseen["collation"]
    assert "add major=True" in operator.runner.maintain(upgrade=True)["error"]
    operator.runner.__salt__["hadb.backup"] = lambda _: {"error": "the share is full", "retcode": 1}
    assert operator.runner.maintain(upgrade=True, major=True)["error"] == "the share is full"
    assert operator.done == []
    operator.runner.__salt__["hadb.backup"] = lambda _: {"result": "Backup B verified"}
    told = operator.runner.maintain(upgrade=True, major=True)
    assert (told["backup"], told["system tables"]) == ("Backup B verified", "upgraded")


def test_an_upgrade_ends_its_own_standby_and_never_an_operators(operator, monkeypatch):
    upgradable(operator, monkeypatch, **both({"mariadb-server": "1:10.11.19-0+deb12u1"}))
    operator.nodes.answers["hadb_facts"]["db1"]["cluster"]["nodes"]["db2"]["standby"] = True
    operator.nodes.answers["file_file_exists"] = both({"ret": False})
    assert "db2 is in standby" in operator.runner.maintain(upgrade=True)["error"]
    assert "db2 stays in standby" in operator.runner.maintain("db2", upgrade=True)["result"]
    assert operator.done == []
    operator.nodes.answers["file_file_exists"] = both(True)
    operator.runner.maintain("db2", upgrade=True)
    assert ("pacemaker.online", ["db2"]) in operator.done


@pytest.mark.parametrize("told_by", ["unfit", "the monitor"])
def test_every_planned_move_to_a_later_series_needs_consent_and_gets_a_backup(operator, told_by):
    newer = {"code": "server-newer", "found": "11.8 beside 10.11", "remedy": "", "warning": True}
    if told_by == "unfit":
        operator.nodes.answers["hadb_facts"]["db2"]["unfit"] = [newer]
    else:
        operator.foreseen({**READY, "findings": [newer]})
    operator.nodes.answers |= {
        "dbinstance_settle": {"db1": {"done": {}, "left": STATIC}},
        "dbinstance_upgrade": both(True),
    }
    runner = operator.runner
    for refused in (
        runner.switchover(),
        runner.switchover(force=True),
        runner.maintain("db1"),
        runner.pending(apply=True),
        operator.drill(yes=True),
    ):
        assert "nothing was moved: 11.8 beside 10.11" in refused["error"]
    operator.nodes.settings["backup"]["directory"] = "/backup"
    runner.__salt__["hadb.backup"] = lambda _: {"error": "the share is full", "retcode": 1}
    assert (
        runner.switchover(major=True)["error"]
        == runner.maintain("db1", major=True)["error"]
        == "the share is full"
    )
    assert operator.done == []
    runner.__salt__["hadb.backup"] = lambda _: {"result": "Backup B verified"}
    assert runner.switchover(major=True) == {
        "result": "db2 has the database", "backup": "Backup B verified", "outage": "7.4 s", "system tables": "upgraded",
    }  # fmt: skip


def test_a_node_whose_upgrade_is_unfinished_does_not_come_online(operator, monkeypatch):
    upgradable(operator, monkeypatch)
    operator.nodes.answers["hadb_half_installed"] = [both(True), both({"ret": False})]
    assert "half installed" in operator.runner.maintain("db2", done=True)["error"]
    operator.nodes.answers |= {"file_file_exists": both(True), "file_lstat": both({"st_mtime": 300.0})}
    assert "did not finish with a reboot" in operator.runner.maintain("db2", done=True)["error"]
    assert operator.done == []


def test_a_setting_that_the_server_has_cut_is_named_and_moves_nothing(operator):
    cut = {"max_allowed_packet": {"file": "2G", "in_force": "1G"}}
    operator.nodes.answers["dbinstance_settle"] = {"db1": {"done": {}, "left": {}, "adjusted": cut}}
    assert "write `max_allowed_packet: 1G`" in operator.runner.pending(apply=True)["error"]
    assert operator.done == []


def test_only_a_node_with_something_to_wait_for_is_emptied(
    operator: Operator, monkeypatch: pytest.MonkeyPatch
) -> None:
    upgradable(operator, monkeypatch)
    assert operator.runner.maintain(upgrade=True)["result"] == "nothing was changed"
    operator.nodes.answers["file_lstat"] = {"db1": {"st_mtime": 100.0}, "db2": {"st_mtime": 300.0}}
    assert operator.runner.maintain(upgrade=True)["upgraded"] == {"db2": ["a reboot"], "db1": []}
    assert ("pacemaker.standby", ["db1"]) not in operator.done


def test_a_node_whose_upgrade_fails_stays_empty_and_the_other_one_is_left_alone(
    operator: Operator, monkeypatch: pytest.MonkeyPatch
) -> None:
    upgradable(operator, monkeypatch, db1={"linux": "2"}, db2={"linux": "2"})
    operator.nodes.answers["cmd_run"] = [both(said) for said in ("inactive", "", "failed", "E: no room")]
    why = operator.runner.maintain(upgrade=True)["error"]
    assert "E: no room" in why and "`salt-run hadb.maintain db2 upgrade=True`" in why
    assert operator.done == [("pacemaker.standby", ["db2"])]


def test_a_silent_node_does_not_keep_the_other_one_from_being_asked(operator: Operator) -> None:
    operator.nodes.answers["hadb_facts"] = {"db1": SILENT, "db2": {"cluster": cluster(), "takeover": READY}}
    runner = operator.runner
    for refused in (runner.switchover(), runner.switchover(test=True), runner.maintain("db1", test=True)):
        assert "`salt-call --local pacemaker.move db2`" in refused["error"]
    assert operator.runner.switchover(force=True)["outage"] == "7.4 s"
    assert [nodes for name, nodes, _ in operator.nodes.asked if name == "pacemaker.move"] == [["db2"]]
    operator.nodes.answers["hadb_facts"] = both(SILENT)
    assert "no node reports the cluster's status" in operator.runner.switchover()["error"]


def test_a_busy_active_node_is_waited_for_and_drains_and_moves_the_database_itself(
    operator: Operator,
) -> None:
    known = {"cluster": cluster(), "takeover": READY}
    operator.nodes.answers["hadb_facts"] = [{"db1": SILENT, "db2": known}, both(known), both({"unfit": []})]
    assert operator.runner.switchover()["result"] == "db2 has the database"
    asked = {name: nodes for name, nodes, _ in operator.nodes.asked}
    assert (asked["dbinstance.drain"], asked["pacemaker.move"]) == (["db1"], ["db1"])


def test_a_node_that_the_cluster_has_lost_is_not_waited_for(operator: Operator) -> None:
    alone = cluster()
    alone["nodes"]["db2"]["online"] = False
    operator.nodes.answers["hadb_facts"] = {"db1": {"cluster": alone, "takeover": BANNED}, "db2": SILENT}
    assert "nothing was moved" in operator.runner.switchover()["error"]
    assert operator.nodes.questions == ["hadb.facts"]


def test_a_minion_that_has_answered_with_an_error_is_not_said_to_be_silent(
    operator: Operator, capsys: pytest.CaptureFixture[str]
) -> None:
    failed = {"ret": "OSError: No space left on device", "retcode": 1}
    operator.nodes.answers |= {
        "hadb_facts": {"db1": {"cluster": cluster(), "takeover": BANNED}, "db2": failed},
        "hadb_version": both(GOOD),
    }
    assert "nothing was moved" in operator.runner.switchover()["error"]
    assert "has not answered" not in capsys.readouterr().err


WAITS = {"max_connections": {"file": "500", "in_force": "4096"}}
STATIC = {"performance_schema": {"file": "ON", "in_force": "OFF"}}


def test_what_waits_is_asked_of_the_node_with_the_database(operator: Operator) -> None:
    operator.nodes.answers["dbinstance_settle"] = {"db1": {"would": WAITS}}
    assert operator.runner.pending() == operator.runner.pending(online=True) == {"waiting": WAITS}
    assert operator.nodes.asked[-1][2]["kwarg"] == {"test": True}
    assert operator.nodes.asked[-1][2]["arg"] == ["/etc/hadb/my.cnf", "/run/mysqld/mysqld.sock", "mariadb"]


def test_what_a_running_server_takes_costs_no_outage(operator: Operator) -> None:
    operator.nodes.answers["dbinstance_settle"] = {"db1": {"done": WAITS, "left": {}}}
    assert operator.runner.pending(apply=True) == {"result": "all settings are applied", "online": WAITS}
    assert operator.done == []


def test_the_online_settings_alone_move_nothing(operator: Operator) -> None:
    operator.nodes.answers["dbinstance_settle"] = {"db1": {"done": WAITS, "left": STATIC}}
    assert operator.runner.pending(apply=True, online=True) == {
        "result": "nothing was moved; `salt-run hadb.pending apply=True` applies the rest by a switchover",
        "online": WAITS,
        "waiting": {"performance_schema": {"file": "ON", "in_force": "OFF", "applies": "needs a switchover"}},
    }
    assert operator.done == []


def test_what_only_a_start_changes_costs_one_switchover(operator: Operator) -> None:
    operator.nodes.answers["dbinstance_settle"] = {"db1": {"done": WAITS, "left": STATIC}}
    operator.nodes.answers["dbinstance_pending"] = {"db2": {}}
    answer = operator.runner.pending(apply=True)
    assert answer == {
        "result": "all settings are applied; db2 has the database",
        "online": WAITS,
        "outage": "7.4 s",
    }
    operator.nodes.answers["dbinstance_pending"] = {"db2": STATIC}
    assert "still pending: performance_schema" in operator.runner.pending(apply=True)["error"]
    operator.foreseen(BANNED)
    assert "db2 cannot take over, so nothing was moved" in operator.runner.pending(apply=True)["error"]


def test_a_node_of_another_cluster_says_which_one_is_meant(operator: Operator) -> None:
    operator.runner.switchover("db2")
    assert operator.opened == [None]
    operator.runner.switchover("db4")
    assert operator.opened == [None, None, "db4"]
    operator.runner.switchover(cluster="north")
    assert operator.opened[3:] == ["north"]


def test_a_job_that_goes_on_is_not_taken_back(operator: Operator) -> None:
    operator.nodes.answers |= {"pacemaker_move": {}, "saltutil_is_running": both([{"arg": ["db2"]}])}
    assert "the job goes on" in operator.runner.switchover()["error"]
    assert "pacemaker.clear" not in operator.nodes.questions


def test_a_drill_without_a_fit_standby_cuts_nothing(operator: Operator) -> None:
    operator.foreseen(BANNED)
    assert "db2 cannot take over" in operator.drill(yes=True)["error"]
    assert operator.done == []


BACKUP = {"found": "a backup on db1", "remedy": "wait for it"}


def test_a_backup_refuses_what_would_end_it_before_the_first_step(
    operator: Operator, monkeypatch: pytest.MonkeyPatch
) -> None:
    upgradable(operator, monkeypatch, db1={"libc6": "2"}, db2={"libc6": "2"})
    operator.nodes.answers["dbbackup_running"] = {"db1": BACKUP}
    for refused in (
        operator.runner.switchover(test=True),
        operator.runner.maintain("db1", test=True),
        operator.runner.maintain(upgrade=True),
        operator.drill(yes=True),
    ):
        assert "this would end a backup on db1" in refused["error"]
    assert operator.done == []
    assert "is in standby" in operator.runner.maintain("db2")["result"]


def test_each_forced_move_says_that_it_has_ended_a_backup(operator: Operator) -> None:
    operator.nodes.answers |= {
        "pacemaker_move": both({**SETTLED, "ended": BACKUP["found"]}),
        "dbinstance_settle": both({"left": ["port"], "done": []}),
        "dbinstance_pending": both({}),
    }
    for moved in (
        operator.runner.switchover(force=True),
        operator.runner.maintain("db1", force=True),
        operator.runner.pending(apply=True, force=True),
    ):
        assert "has ended a backup on db1" in moved["warning"]
    moves = [how["kwarg"]["force"] for name, _, how in operator.nodes.asked if name == "pacemaker.move"]
    assert moves == [True] * 3
