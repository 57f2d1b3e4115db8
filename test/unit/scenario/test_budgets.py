"""What a scenario's budget comes to, and what counts against it."""

from __future__ import annotations

from scenario import budgets
from scenario.budgets import Budget, Pace
from scenario.client.client_log import ClientLog, Gap
from scenario.faults.faults_sbd import PLUG_PULLED
from scenario.verdict.invariants import outage_within

import documents

# No answer from 10 to 110.
LOG = ClientLog({}, {1: 9.0, 2: 10.0, 3: 110.0, 4: 111.0})


def test_a_slow_lab_gets_more_time_for_work_and_none_for_timers():
    # Token and consensus 2 s, the silent BMC 6, msgwait 40; work 17.
    assert [Pace(slowness=times).seconds(PLUG_PULLED.budget) for times in (1, 2)] == [65, 82]
    assert Pace(slowness=3).seconds(Budget(fault=120)) == 120


def test_a_budget_follows_the_timers_of_the_pillar():
    patient = Pace(documents.changed("storage:failover_after", 60))
    assert (Pace().seconds(budgets.LOST_LUNS), patient.seconds(budgets.LOST_LUNS)) == (45, 87)
    assert patient.seconds(budgets.NO_OUTAGE) == 5


def test_the_tests_own_work_is_left_out_as_far_as_it_lies_in_the_outage():
    assert outage_within(LOG, 111.0, 50) == ["I6: no answer for 100.0 s; the budget is 50 s"]
    assert outage_within(LOG, 111.0, 50, [Gap(20, 50), Gap(90, 200)]) == []
    assert outage_within(LOG, 111.0, 50, [Gap(0, 20), Gap(110, 200)]) == [
        "I6: no answer for 90.0 s; the budget is 50 s"
    ]
