"""Looking on while nothing may happen: what counts against it."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

import pytest
from bench import backup_verdict, calm
from bench.calm_verdict import LOAD, LOSS, checks
from scenario.client.client_log import ClientLog

from hadblab.errors import LabError

CALM = {"minutes": 30.0, "fenced": [], "changed": [], "failures": 0, "writes": 9, "longest": 0.4}


@pytest.mark.parametrize(("seen", "reached"), [
    ({}, True), ({"fenced": ["db2"]}, False), ({"changed": ["db1"]}, False), ({"failures": 1}, False),
    # A shorter look shows a fault as well as a long one, but not that there is none.
    ({"minutes": 2.0}, None), ({"minutes": 2.0, "failures": 1}, False),
])  # fmt: skip
def test_whatever_the_cluster_did_counts(seen: dict[str, Any], reached: bool | None) -> None:
    assert [check.reached for check in checks({LOAD: {**CALM, **seen}})] == [reached]


def test_nothing_is_said_of_what_was_not_looked_at() -> None:
    assert checks({}) == []


class Lab:
    """Two nodes that live on, unless told otherwise."""

    nodes = ("db1", "db2")

    def __init__(self) -> None:
        self.done: list[str] = []
        self.lives = {"db1": "1", "db2": "2"}
        self.fails = ""

    def ask(self, node: str, script: str, **_how: object) -> SimpleNamespace:
        self.done.append(f"{node}: {script}")
        if self.fails and self.fails in script:
            raise LabError(script)
        return SimpleNamespace(stdout=self.lives[node] if "boot_id" in script else "")

    def verb(self, *words: str, **_how: object) -> None:
        self.done.append(" ".join(words))

    def events(self, _since: float) -> list[dict[str, Any]]:
        return []


class Writer:
    """A client that is always served."""

    def __init__(self, *_words: object) -> None: ...

    def start(self) -> None: ...

    def stop(self) -> float:
        return 1.5

    def read(self) -> ClientLog:
        return ClientLog({}, {1: 1.0, 2: 1.25})


@pytest.fixture
def lab(monkeypatch: pytest.MonkeyPatch) -> Lab:
    monkeypatch.setattr(calm, "wait_whole", lambda _lab: SimpleNamespace(failures=()))
    monkeypatch.setattr(calm, "Writer", Writer)
    return Lab()


def test_a_node_that_booted_or_has_another_server_is_named(lab: Lab, tmp_path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(calm, "_rest", lambda _lab: lab.lives.update(db2="3"))
    found: dict[str, Any] = {}
    calm.measure(lab, 0.0, tmp_path, found.update, lambda _line: None)
    assert (found[LOAD]["changed"], found[LOSS]["changed"]) == (["db2"], [])


def test_a_backup_may_take_a_fifth_of_the_writes_and_200_mb() -> None:
    seen = {"megabytes": 1000, "seconds": 60.0, "before": 100.0, "during": 79.0, "memory": 100 << 20}
    assert [check.reached for check in backup_verdict.checks(seen)] == [False, True]
    assert [check.reached for check in backup_verdict.checks({**seen, "during": 80.0, "memory": 200 << 20})] == [True, False]
    assert backup_verdict.checks({}) == []
