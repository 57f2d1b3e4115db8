"""When fencing was last seen to work, in words."""

from __future__ import annotations

import datetime

from hadb_core.orch.rehearsal import proven, too_slow

NOW = datetime.datetime(2026, 12, 20, 12, tzinfo=datetime.timezone.utc)


def test_a_rehearsal_is_due_after_half_a_year() -> None:
    at = {"db1": NOW.timestamp() - 199 * 86400, "db2": NOW.timestamp() - 201 * 86400}
    assert proven(
        {
            "db2": {"fenced": {"node": "db1", "at": at["db1"]}},
            "db1": {"fenced": {"node": "db2", "at": at["db2"]}},
        },
        NOW,
    ) == {
        "db1": "2026-06-04",
        "db2": "2026-06-02; `salt-run hadb.drill` is due",
    }


def test_who_cannot_tell_is_left_out_and_never_is_said() -> None:
    facts = {"db1": {"fenced": {"node": "db2", "at": None}}, "db2": {"fenced": {"error": "no answer"}}}
    assert proven(facts, NOW) == {"db2": "never; `salt-run hadb.drill`"}
    assert proven({"db1": {"minion": "silent"}}, NOW) == {}


def test_a_bmc_that_is_too_slow_for_the_fencing_delay_is_named():
    facts = {
        "db1": {"fenced": {"node": "db2", "at": 1, "seconds": 16}},
        "db2": {"fenced": {"error": "no BMC"}},
    }
    assert too_slow(facts, 20) == []
    (warning,) = too_slow(facts, 10)
    assert "the BMC of db2 needs 16 s" in warning and "`delay: 21`" in warning
