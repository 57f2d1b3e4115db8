"""When a copy is throttled, and when it gives way to the server's sessions."""

from __future__ import annotations

import pytest

from hadb_core.database.db_backup_guard import BLOCKED, DDL_BLOCKED, STALLED, Guard, Sample
from hadb_core.database.db_processes import BACKUP_LOCK, TABLE_LOCK, Process

MIB = 1 << 20
ALTER = Process(BACKUP_LOCK, "/* alembic */ alter table t add c int")
COMMIT = Process(BACKUP_LOCK, "COMMIT")
BACKUP = Process(BACKUP_LOCK, "BACKUP STAGE BLOCK_DDL")
READER = Process(TABLE_LOCK, "SELECT * FROM t")


def verdicts(waiting=(), *, copies=True, questions=100, redo=0, redo_size=96 * MIB, lock_wait_timeout=86400):
    """Yield one verdict a second, for two hours in which nothing changes but the counters."""
    guard = Guard(10 * MIB)
    for second in range(7200):
        counters = (questions * second, redo * second, redo_size, lock_wait_timeout, copies * second)
        yield guard.look(Sample(1000.0 + second, *counters, waiting))


@pytest.mark.parametrize(
    ("waiting", "how", "after", "cause"),
    [
        ([COMMIT], {}, BLOCKED, "still copying"),
        ([COMMIT, ALTER], {"copies": False}, BLOCKED, "the share hangs"),
        ([Process(BACKUP_LOCK, "")], {}, BLOCKED, "still copying"),
        ([Process(BACKUP_LOCK, "LOCK TABLES t WRITE")], {}, BLOCKED, "still copying"),
        ([COMMIT, BACKUP], {}, BLOCKED, "another session's statement"),
        ([ALTER, READER], {}, BLOCKED, "a table whose schema change"),
        ([ALTER], {}, DDL_BLOCKED, "a schema change has waited 3600 s"),
        ([ALTER, Process(TABLE_LOCK, "DROP TABLE t")], {}, DDL_BLOCKED, "a schema change has waited 3600 s"),
        ([ALTER], {"copies": False}, STALLED, "the share hangs"),
        ([ALTER, BACKUP], {}, STALLED, "another session's statement"),
        ([ALTER], {"lock_wait_timeout": 50}, 25, "lock_wait_timeout, which is 50 s"),
    ],
)
def test_the_copy_is_given_up_in_time_and_for_the_true_cause(waiting, how, after, cause):
    second, why = next((second, one.why) for second, one in enumerate(verdicts(waiting, **how)) if one.why)
    assert second == after + 1 and cause in why


@pytest.mark.parametrize("waiting", [[], [BACKUP], [READER], [BACKUP, READER]])
def test_a_copy_that_delays_nobody_is_never_given_up(waiting):
    assert not any(one.why for one in verdicts(waiting, copies=False))


def test_short_waits_do_not_add_up():
    guard = Guard(10 * MIB)
    for second in range(100):
        waiting = [COMMIT] if second % BLOCKED else []
        assert not guard.look(Sample(second, 0, 0, 96 * MIB, 86400, second, waiting)).why


@pytest.mark.parametrize(
    ("how", "is_slow"),
    [
        ({}, True),
        ({"redo": MIB}, True),
        ({"redo": 2 * MIB, "redo_size": 1024 * MIB}, True),
        ({"questions": 2}, False),
        ({"waiting": [ALTER]}, False),
        ({"waiting": [COMMIT]}, False),
        ({"redo": 2 * MIB}, False),
        ({"redo": 5 * MIB, "redo_size": 4096 * MIB}, False),
    ],
)
def test_the_copy_is_slow_for_busy_clients_unless_one_waits_or_the_redo_log_would_be_lost(how, is_slow):
    assert list(verdicts(**how))[5].go_slow is is_slow
