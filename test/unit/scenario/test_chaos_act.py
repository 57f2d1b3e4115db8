"""Every chaos fault has an effect, and a step fails on what it should."""

from __future__ import annotations

import json
import os
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from scenario import stage
from scenario.budgets import FAILOVER
from scenario.chaos import chaos_work
from scenario.chaos.chaos_act import scenario_of
from scenario.chaos.chaos_faults import FAULTS
from scenario.chaos.chaos_plan import Step
from scenario.chaos.chaos_rules import BACK, Fault, Moment, Pair
from scenario.faults.faults import SCENARIOS
from scenario.formula import released
from scenario.verdict.sample import Sample
from scenario.verdict.status import Member, Status
from scenario.wait import TooLateError


class Lab:
    """Two nodes as far as faults and healing see them: what is cut, frozen, off, on standby, kept busy or at the wrong time."""

    nodes = ("db1", "db2")
    array = "san"
    database = {"pid_file": "/run/mysqld/mysqld.pid"}
    addresses = ["10.20.0.50", "10.20.0.51"]

    def __init__(self) -> None:
        self.done: list[str] = []
        self.wrong: set[str] = set()
        self.powers: dict[str, str] = dict.fromkeys((*self.nodes, self.array), "on")
        self.log: list[dict[str, Any]] = []
        self.processes: list[SimpleNamespace] = []
        self.joined = False
        self.modules = "today"

    def verb(self, *words: str, **_how: object) -> SimpleNamespace:
        self.done.append(" ".join(words))
        self._change(words)
        return SimpleNamespace(stdout="")

    def job(self, function: str, *_words: str, **_how: object) -> SimpleNamespace:
        if function == "state.apply":
            return self.apply()
        self.modules = os.environ.get("HADB_LAB_FORMULA", "today")
        return SimpleNamespace(stdout=json.dumps({node: {} for node in self.nodes}))

    publish = job

    def repair(self) -> None:
        self.apply()

    def _change(self, words: tuple[str, ...]) -> None:
        if "hadb.maintain" in words:
            (self.wrong.discard if words[-1] == "done=True" else self.wrong.add)(f"standby of {words[2]}")
            return
        if words == ("mend",):
            self.wrong = {what for what in self.wrong if not what.startswith("cut ")}
            self.powers = dict.fromkeys(self.powers, "on")
            return
        verb, what, *more = words
        if verb == "cut":
            self.wrong.add(f"cut {what}")
        elif verb == "heal":
            self.wrong.discard(f"cut {what}")
        elif verb in ("freeze", "thaw"):
            self.powers[what] = "frozen" if verb == "freeze" else "on"
        else:
            assert verb == "power", words
            self.powers[what] = more[0]

    def ask(self, node: str, script: str, **_how: object) -> SimpleNamespace:
        assert self.powers[node] == "on", f"{node} does not answer"
        self.done.append(f"{node}: {script}")
        if "date --set" in script:
            (self.wrong.add if "hour" in script else self.wrong.discard)(f"time of {node}")
        elif "standby" in script:
            name = next(word for word in script.split() if word in self.nodes)
            (self.wrong.discard if script.endswith("off") else self.wrong.add)(f"standby of {name}")
        elif "hadb-test-busy" in script and "systemd-run" in script:
            self.wrong.add(f"busy {node}")
        elif "systemctl stop 'hadb-test-busy-*'" in script:
            self.wrong.discard(f"busy {node}")
        return SimpleNamespace(stdout="")

    def apply(self, *_words: str, **_how: object) -> SimpleNamespace:
        formula = os.environ.get("HADB_LAB_FORMULA", "today")
        self.done.append(f"applied {formula}")
        state = {"result": True, "changes": {"new": formula}} if formula == self.modules else {"result": False}
        return SimpleNamespace(stdout=json.dumps({node: {"a_|-b_|-c_|-d": state} for node in self.nodes}))

    def background(self, *words: str, log: Path) -> SimpleNamespace:
        self.done.append(" ".join(words))
        self.wrong.add("salt")

        def wait(_seconds: float = 0.0) -> None:
            self.wrong.discard("salt")

        self.processes.append(SimpleNamespace(wait=wait, kill=lambda: self.done.append("killed"), log=log))
        return self.processes[-1]

    def power(self, node: str) -> str:
        return self.powers[node]

    def view(self, _node: str) -> Status:
        # One of them is on standby: that is whole enough.
        members = {"db1": Member("db1", True, ()), "db2": Member("db2", self.joined, ("standby",))}
        self.joined = True
        return Status(True, "db1", members, {}, (), ())

    def peer(self, node: str) -> str:
        return next(other for other in self.nodes if other != node)

    def events(self, since: float) -> list[dict[str, Any]]:
        return [event for event in self.log if event["monotonic"] >= since]


class Stage:
    """A stage with db1 as the active node; the cluster heals at once what it can."""

    def __init__(self, directory: Path | None = None) -> None:
        self.lab = Lab()
        self.active, self.passive = self.lab.nodes
        self.waited: list[str] = []
        self.samples: list[tuple[float, Sample]] = []
        log = (directory or Path("build")) / "client.jsonl"
        self.writer = SimpleNamespace(log=log, wait_writing=lambda since, seconds: self.waited.append(f"served in {seconds:g}"))

    def node(self, part: str) -> str:
        return {"active": "db1", "passive": "db2"}[part]

    def seen(self, node: str, since: float = 0.0) -> list[Sample]:
        return [sample for at, sample in self.samples if sample.node == node and at > since]

    def wait_fenced(self, node: str, seconds: float) -> None:
        self.waited.append(f"{node} fenced in {seconds:g}")

    def placed(self) -> bool:
        return False

    def watch(self, seconds: float) -> None:
        self.waited.append(f"watched {seconds:g}")


BY_NAME = {fault.name: fault for fault in FAULTS}


@pytest.fixture(autouse=True)
def _release(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(released, "unpack", lambda _folder, _commit: Path("/release"))


@pytest.mark.parametrize("fault", FAULTS, ids=lambda fault: fault.name.replace(" ", "-"))
def test_every_fault_does_something_and_leaves_nothing_once_the_hardware_is_healed(fault: Fault) -> None:
    found = Stage()
    with fault.harm(found, found.node(fault.at) if fault.at else ""):
        assert found.lab.done
        struck = [line for line in found.lab.done if "db1" in line or "db2" in line]
        # It strikes the node that it says, and no other.
        assert all((found.node(fault.at) if fault.at else "*") in line for line in struck)
        if fault.loses:
            assert found.lab.wrong or "off" in found.lab.powers.values() or "frozen" in found.lab.powers.values() \
                or "kill -9" in found.lab.done[0] or "--signal KILL" in found.lab.done[0]  # fmt: skip
    stage.heal(found.lab)
    assert not found.lab.wrong and set(found.lab.powers.values()) == {"on"}


def test_verb_that_ends_in_a_traceback_is_a_fault(tmp_path: Path) -> None:
    found = Stage(tmp_path)
    with pytest.raises(AssertionError, match="salt-run hadb.status"), BY_NAME["status asked for"].harm(found, ""):
        found.lab.processes[0].log.write_text("Traceback (most recent call last):\n", encoding="utf-8")


def test_rollback_that_the_nodes_refuse_is_a_fault(monkeypatch: pytest.MonkeyPatch) -> None:
    found = Stage()
    monkeypatch.setattr(chaos_work, "_sync_modules", lambda _stage: list(found.lab.nodes))
    with pytest.raises(AssertionError, match="did not get the release"), BY_NAME["formula upgraded"].harm(found, ""):
        pass


@pytest.mark.parametrize("printed", [{}, {"db1": "Minion did not return. [No response]"}])
def test_rollback_that_no_node_answers_is_a_fault(printed: dict[str, str], monkeypatch: pytest.MonkeyPatch) -> None:
    found = Stage()
    monkeypatch.setattr(found.lab, "publish", lambda *_, **__: SimpleNamespace(stdout=json.dumps(printed)))
    with pytest.raises(AssertionError, match="no node has answered"), BY_NAME["formula upgraded"].harm(found, ""):
        pass


def test_preference_that_a_switchover_leaves_is_a_fault(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    found = Stage(tmp_path)
    monkeypatch.setattr(chaos_work, "SEEN_SECONDS", 0.0)
    monkeypatch.setattr(found, "placed", lambda: True)
    with pytest.raises(TooLateError, match="left a preference"), BY_NAME["switchover by the operator"].harm(found, ""):
        pass


def test_step_becomes_a_scenario_of_its_name_with_everything_that_is_expected() -> None:
    pair = Pair(BY_NAME["active powered off"], BY_NAME["active frozen"], Moment(BACK, "active"))
    found = scenario_of(Step(8, "then", pair))
    assert (found.name, found.fenced, found.perhaps, found.budget) == ("step-008", ("active",), ("active",), FAILOVER + FAILOVER)
    assert found.words == pair.text
    assert found.cases == ("A1", "S12")
    alone = scenario_of(Step(9, "alone", SCENARIOS[0]))
    assert alone == replace(SCENARIOS[0], name="step-009")
