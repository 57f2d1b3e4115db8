"""One fault after the other on a whole cluster, all invariants after each."""

from __future__ import annotations

import fcntl
from collections.abc import Callable
from functools import partial

import pytest

from scenario import causes, results
from scenario.faults import scenarios
from scenario.functions.function_table import AFTER_ALL_FAULTS
from scenario.lab import ORCHESTRATION_SECONDS, Lab, document
from scenario.results import Result
from scenario.scenario import FAILOVER, NO_OUTAGE, Scenario, play
from scenario.session import Session


def needs_both_cores(scenario: Scenario) -> bool:
    """What `make test` runs beside the lab lengthens outages even at idle priority. The two usual budgets have room for that."""
    return NO_OUTAGE < scenario.budget < FAILOVER


SCENARIOS = scenarios.ALL if scenarios.EVERYTHING else sorted(scenarios.FIRST, key=needs_both_cores)


def wait_until_alone() -> None:
    results.BUILD.mkdir(parents=True, exist_ok=True)
    with (results.BUILD.parent / "beside.lock").open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)


@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda scenario: scenario.name.replace(" ", "-"))
def test_invariants_hold(
    scenario: Scenario, converged: Lab, session: Session, record: Callable[[Result], None]
) -> None:
    if needs_both_cores(scenario):
        wait_until_alone()
    # Until the verdict is known: whatever ends this test, the next one starts from the snapshot.
    session.touched()
    ask = partial(causes.ask, converged, scenario.name) if scenarios.EVERYTHING else None
    result = play(converged, scenario, ask=ask)
    record(result)
    assert not result.findings, "\n" + "\n".join(result.findings)
    session.settled()


def test_orchestration_finds_nothing_to_do_after_all_faults(converged: Lab) -> None:
    before = converged.epoch()
    done = converged.verb("salt-run", "--out=json", AFTER_ALL_FAULTS, check=False, timeout=ORCHESTRATION_SECONDS)
    told = document(done)
    assert (done.returncode, told["result"], told["changed"]) == (0, "ok", []), told
    assert converged.epoch() == before
