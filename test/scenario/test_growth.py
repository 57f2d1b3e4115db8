"""The volume grows by a LUN, with its LUN, and moves to another one, while a client writes; what worked before works after it."""

from __future__ import annotations

import os
from collections.abc import Callable

import pytest

from scenario import budgets
from scenario.faults.faults import power_off_active
from scenario.formula.pillars import saying
from scenario.formula.salt_result import changed, failed, orchestration
from scenario.functions.function_call import SPARE
from scenario.lab import ORCHESTRATION_SECONDS, Lab, document
from scenario.results import Result
from scenario.scenario import Scenario, hold
from scenario.session import Session
from scenario.stage import TAKEOVER_SECONDS, Stage, bad_paths, home_of, wait_paths, wait_whole
from scenario.wait import until

pytestmark = pytest.mark.faults

_LUNS = "hadb:storage:luns"
# The lab's name of the database's LUN, and by how many bytes the array enlarges it.
_LUN, _MORE = "lun0", 2**30


def test_a_volume_over_two_luns_is_proven_and_taken_over(
    converged: Lab, session: Session, record: Callable[[Result], None]
) -> None:
    # Nothing makes it smaller again: the next test starts from the snapshot.
    session.touched()
    hold(
        converged,
        Scenario("volume grown by a LUN", _grow, fenced=("active",), budget=budgets.FAILOVER),
        record,
    )


def test_a_volume_grows_with_its_lun_and_is_taken_over(
    converged: Lab, session: Session, record: Callable[[Result], None]
) -> None:
    session.touched()
    _enlarge(converged)
    hold(
        converged,
        Scenario("volume grown with its LUN", _take_in, fenced=("active",), budget=budgets.FAILOVER),
        record,
    )


def _enlarge(lab: Lab) -> None:
    """Let the array give the database's LUN more. The lab's array has to be off for that, so the database waits."""
    home = home_of(lab)
    lab.ask(home, "crm --wait resource stop db", timeout=TAKEOVER_SECONDS)
    lab.verb("power", lab.array, "off")
    # Paths of which a node has not noticed the loss would count as back.
    until(
        lambda: all(bad_paths(lab, node) for node in lab.nodes), TAKEOVER_SECONDS, "no path is lost", poll=1.0
    )
    disk = lab.run.lun(_LUN)
    os.truncate(disk, disk.stat().st_size + _MORE)
    lab.verb("power", lab.array, "on")
    wait_paths(lab, TAKEOVER_SECONDS)
    lab.ask(home, "crm --wait resource start db", timeout=TAKEOVER_SECONDS)
    wait_whole(lab)


def _take_in(stage: Stage) -> None:
    """`hadb.orch.grow` takes in what the array has added; then the active node loses its power."""
    lab, before = stage.lab, _size(stage)
    for words in (["test=True"], []):
        steps = changed(_run(lab, "hadb.orch.grow", *words))
        assert steps.keys() >= {"hadb nodes know how large the LUNs are", "hadb volume has grown"}, steps
    assert _size(stage) > before + _MORE // 2, "the filesystem has not grown"
    assert changed(_run(lab, "hadb.orch.grow")) == {}
    power_off_active(stage)


def test_a_volume_moves_to_another_lun_and_is_taken_over(
    converged: Lab, session: Session, record: Callable[[Result], None]
) -> None:
    session.touched()
    hold(
        converged,
        Scenario("volume moved to another LUN", _move, fenced=("active",), budget=budgets.FAILOVER),
        record,
    )


def _move(stage: Stage) -> None:
    """The LUN retires, `hadb.orch.grow` moves the volume to the other one, and the old one leaves the pillar; then the active node loses its power."""
    lab = stage.lab
    (old,) = lab.pillar["storage"]["luns"]
    with saying(lab, {_LUNS: [{**old, "retire": True}, {"wwid": SPARE}]}):
        assert changed(_run(lab, "hadb.orch.grow"))
        members = lab.ask(stage.active, "pvs --noheadings -o pv_name").stdout
        assert SPARE in members and old["wwid"] not in members, members
        assert changed(_run(lab, "hadb.orch.grow")) == {}
    with saying(lab, {_LUNS: [{"wwid": SPARE}]}):
        _run(lab, "hadb.orch")
        assert changed(_run(lab, "hadb.orch")) == {}
    for node in lab.nodes:
        maps = lab.ask(node, "dmsetup ls").stdout
        assert SPARE in maps and old["wwid"] not in maps, maps
    # Minions are told of the pillar, so both have to run until then.
    power_off_active(stage)


def _grow(stage: Stage) -> None:
    """A LUN more in the pillar, `hadb.orch.grow`, all proofs; then the active node loses its power."""
    lab = stage.lab
    before = _size(stage)
    with saying(lab, {_LUNS: [*lab.pillar["storage"]["luns"], {"wwid": SPARE}]}):
        assert changed(_run(lab, "hadb.orch.grow"))
        assert _size(stage) > before, "the filesystem has not grown"
        for again in ("hadb.orch.grow", "hadb.orch"):
            assert changed(_run(lab, again)) == {}, f"{again} finds something to do after the growth"
        assert lab.verified() == {"proven"}
    power_off_active(stage)


def _run(lab: Lab, sls: str, *words: str) -> dict:
    argv = ("salt-run", "--out=json", "state.orchestrate", sls, *words)
    done = lab.verb(*argv, check=False, timeout=ORCHESTRATION_SECONDS)
    steps = orchestration(document(done))
    assert not failed(steps), failed(steps)
    return steps


def _size(stage: Stage) -> int:
    return int(stage.lab.ask(stage.active, f"df --output=size -B1 {stage.lab.mount} | tail -1").stdout)
