"""One fault after the other on a whole cluster, all invariants after each."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

import pytest

from scenario import causes, sites
from scenario.faults import needs, scenarios
from scenario.functions.function_table import AFTER_ALL_FAULTS
from scenario.lab import ORCHESTRATION_SECONDS, Lab, document
from scenario.results import Result
from scenario.scenario import Scenario, play
from scenario.session import Session

_SCENARIOS = (*scenarios.ALL, *sites.chosen().more)


@pytest.mark.parametrize(
    "scenario",
    [pytest.param(one, id=one.name.replace(" ", "-"), marks=getattr(pytest.mark, one.tier)) for one in _SCENARIOS],
)
def test_invariants_hold(
    scenario: Scenario, converged: Lab, session: Session, record: Callable[[Result], None]
) -> None:
    if features := sites.chosen().rules_out(scenario):
        pytest.skip(f"the fault has another outcome with {', '.join(features)}")
    if converged.has_containers and scenario.name in needs.NOT_IN_CONTAINERS:
        pytest.skip("containers cannot have this fault")
    # Until the verdict is known: whatever ends this test, the next one starts from the snapshot.
    session.touched()
    ask = partial(causes.ask, converged) if scenarios.EVERYTHING else None
    result = play(converged, scenario, ask=ask)
    record(result)
    assert not result.findings, "\n" + "\n".join(result.findings)
    session.settled()


@pytest.mark.smoke
def test_orchestration_finds_nothing_to_do_after_all_faults(converged: Lab) -> None:
    before = converged.epoch()
    done = converged.verb("salt-run", "--out=json", AFTER_ALL_FAULTS, check=False, timeout=ORCHESTRATION_SECONDS)
    told = document(done)
    assert (done.returncode, told["result"], told["changed"]) == (0, "ok", []), told
    assert converged.epoch() == before
