"""Whether commits stall, by the server's counters and its process list."""

import pytest

from hadb_core.database.db_processes import Process
from hadb_core.monitor import commits
from hadb_core.monitor.commits import Sample

WELL = Sample(
    "11.8.9-MariaDB", read_only=False, max_connections=10, connections=3, running=2, logged=0, changed=0
)
BACKUP_LOCK, TABLE_LOCK = "Waiting for backup lock", "Waiting for table metadata lock"


def codes(process, advances=False, purges=False):
    """The code at each look, one every 2 s, while a session is in one state."""
    followed, found = commits.Commits(), []
    for second in range(0, 12, 2):
        sample = WELL._replace(logged=second * (advances or purges), changed=second * advances)
        notice = followed.look(second, sample, [process] if followed.needs_processes(sample) else [])
        found.append(notice and notice.code)
    return found


@pytest.mark.parametrize(
    ("process", "code"),
    [
        (Process(BACKUP_LOCK, "INSERT INTO t VALUES (1)"), "commits-stalled"),
        (Process("Waiting for global read lock", "/* nova */ update t set a = 1"), "commits-stalled"),
        (Process("Commit", "COMMIT"), "commits-stalled"),
        (Process(TABLE_LOCK, "\\n  DELETE FROM t"), None),
        (Process(TABLE_LOCK, "ALTER TABLE t FORCE"), None),
        (Process(BACKUP_LOCK, "ALTER TABLE t FORCE"), None),
        (Process(BACKUP_LOCK, "/* migration 12 */\\n-- why\\n\\talter table t force"), None),
        (Process(BACKUP_LOCK, "/*!40000 DROP TABLE t */"), None),
        (Process(BACKUP_LOCK, "GRANT SELECT ON *.* TO a"), None),
        (Process(BACKUP_LOCK, "SET STATEMENT lock_wait_timeout = 9 FOR ALTER TABLE t FORCE"), None),
        (Process("User sleep", "DO SLEEP(60)"), None),
    ],
)
def test_a_writer_that_waits_while_nothing_commits_is_reported_after_seven_seconds(process, code):
    assert codes(process) == [None] * 4 + [code] * 2


def test_a_stall_counts_from_the_look_before_the_last_commits():
    followed, waiting = commits.Commits(), [Process(BACKUP_LOCK, "DELETE FROM t")]
    followed.look(100, WELL, [])
    stalled = WELL._replace(logged=1, changed=1)
    followed.look(102, stalled, [])
    assert [bool(followed.look(second, stalled, waiting)) for second in (104, 106, 107)] == [
        False,
        False,
        True,
    ]


def test_purge_under_a_global_lock_does_not_delay_that():
    assert codes(Process(BACKUP_LOCK, "DELETE FROM t"), purges=True) == [None] * 4 + ["commits-stalled"] * 2


def test_while_others_commit_one_slow_commit_is_no_outage_and_the_process_list_is_not_read():
    assert codes(Process("Commit", "COMMIT"), advances=True) == [None] * 6
    followed = commits.Commits()
    followed.look(0, WELL, [])
    assert not followed.needs_processes(WELL._replace(logged=1, changed=1))
    assert not followed.needs_processes(WELL._replace(running=1))


@pytest.mark.parametrize(
    ("changed", "tables", "expected"),
    [
        ({"running": 49}, "11.8.2-MariaDB", []),
        ({"running": 50}, "", ["overloaded"]),
        (
            {"read_only": True},
            "10.11.18-MariaDB",
            ["read-only", "upgrade-due"],
        ),
    ],
)
def test_a_server_that_answers_may_not_serve(changed, tables, expected):
    assert [one.code for one in commits.of_server(WELL._replace(**changed), tables, 1)] == expected
