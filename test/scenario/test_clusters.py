"""Two clusters on one master: built, looked at and broken at the same time, and neither knows of the other."""

from __future__ import annotations

import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from scenario import budgets, results, two_clusters
from scenario.at_once import of_each
from scenario.client.writer import Writer
from scenario.formula.salt_result import failed, orchestration
from scenario.lab import ORCHESTRATION_SECONDS, UP_SECONDS, Lab, document
from scenario.results import Result
from scenario.scenario import Scenario, hold
from scenario.session import down
from scenario.stage import Stage, wait_whole
from scenario.two_clusters import NORTH, SOUTH
from scenario.verdict import invariants

pytestmark = pytest.mark.faults


def test_two_clusters_are_built_looked_at_and_broken_at_the_same_time(
    record: Callable[[Result], None],
) -> None:
    folder = results.BUILD / "clusters"
    topology, pillar, labs = two_clusters.described(folder)
    lab = labs[NORTH]
    lab.verb("down")
    lab.verb("up", f"--topology={topology}", f"--pillar={pillar}", "--no-state-events", timeout=UP_SECONDS)
    try:
        # The builds share the cores that carry one pair in the other tests.
        seconds = len(labs) * ORCHESTRATION_SECONDS
        built = of_each(
            list(labs),
            lambda name: orchestration(document(labs[name].orchestrate(_named(name), timeout=seconds))),
        )
        for name, steps in built.items():
            assert not failed(steps), failed(steps)
            assert _minions(steps) <= set(labs[name].nodes), f"{name} shows others: {_minions(steps)}"
            assert not any("Waited for" in str(step["comment"]) for step in steps.values()), f"{name} waited"
        of_each(list(labs), lambda name: wait_whole(labs[name]))
        _look(labs)
        hold(
            lab,
            Scenario(
                "two clusters lose a node",
                lambda stage: _lose_both(stage, labs[SOUTH], folder),
                fenced=("active",),
                budget=budgets.FAILOVER,
            ),
            record,
        )
    finally:
        down(lab)


def _named(name: str) -> str:
    return f"pillar={{hadb_cluster: {name}}}"


def _minions(steps: dict[str, Any]) -> set[str]:
    """Return the minions whose answers a run shows."""
    returned = (step["changes"].get("ret") for step in steps.values() if isinstance(step["changes"], dict))
    return {minion for answer in returned if isinstance(answer, dict) for minion in answer}


def _look(labs: dict[str, Lab]) -> None:
    master = labs[NORTH]
    listed = document(master.verb("salt-run", "--out=json", "hadb.status"))["clusters"]
    assert len(listed) == len(labs) and all(": OK: " in line for line in listed), listed
    told = of_each(
        list(labs), lambda name: master.verb("salt-run", "--out=json", "hadb.status", name, check=False)
    )
    for one in told.values():
        assert one.returncode == 0, one.stdout + one.stderr
    assert {name: set(document(one)["nodes"]) for name, one in told.items()} == {
        name: set(labs[name].nodes) for name in labs
    }


def _lose_both(stage: Stage, south: Lab, folder: Path) -> None:
    """Both clusters lose their active node at the same moment; each takes over for itself."""
    writer = Writer(south, "south", folder)
    writer.start()
    other = Stage(south, writer, south.status(south.nodes[0]))
    began = time.monotonic()
    of_each([stage.active, other.active], lambda node: south.verb("power", node, "off"))
    of_each([stage, other], lambda one: one.wait_home(one.passive))
    end = writer.stop()
    found = invariants.no_acknowledged_write_lost(writer.read(), writer.read_back()["ids"])
    found += invariants.outage_within(writer.read(), end, stage.pace.seconds(budgets.FAILOVER))
    assert not found and end > began, found
    south.verb("power", other.active, "on")
    wait_whole(south)
