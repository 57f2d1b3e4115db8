"""When waits become a finding, whom it names, and what the history makes of the monitor's lines."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from hadb_core.database import db_blockers, db_locks
from hadb_core.database.db_blockers import Activity, Transaction
from hadb_core.database.db_locks import ROW, SERVER, TABLE, Lock, Wait
from hadb_core.database.db_processes import TABLE_LOCK, Process
from hadb_core.findings import finding
from hadb_core.monitor import waits
from hadb_core.monitor.waiting_clients import WaitingClients
from hadb_core.past import incidents
from hadb_core.past.signs import MONITOR, Said

OPEN = Transaction(began=-100, rows_locked=1, rows_changed=1, is_rolling_back=False)


def process(session, statement="", seconds=0, state=""):
    return Process(
        state, statement, session, "nova", "ctl", "nova", "Query" if statement else "Sleep", seconds
    )


def wait(session, behind, seconds=0, kind=ROW, statement="UPDATE t SET a = 1"):
    return Wait(process(session, statement, seconds), kind, "nova.t", frozenset(behind))


def activity(now, *some, transaction=OPEN):
    processes = {1: process(1), 2: process(2)} | {one.process.session: one.process for one in some}
    return Activity(now, processes, {1: transaction} if transaction else {}, some)


def followed(at_each_look, looks=12):
    """Return the findings by the second of the look; nothing for a look without one."""
    follower, seconds = waits.Waits(), range(0, 10 * looks, 10)
    found = {now: [one.finding for one in follower.look(now, at_each_look(now), False)] for now in seconds}
    return {now: some for now, some in found.items() if some}


def test_one_long_wait_is_told_in_the_same_words_until_its_holder_ends():
    found = followed(
        lambda now: activity(now, wait(5, [1], now)) if now < 60 else activity(now, transaction=None)
    )
    assert list(found) == [30, 40, 50] and found[30] == found[50]
    assert found[30][0].code == "rows-blocked" and found[30][0].remedy.startswith("`KILL 1` ")


def test_clients_that_give_up_and_come_back_count_together_and_keep_the_finding():
    found = followed(
        lambda now: activity(now, *([wait(5 + now, [1])] if now % 20 == 0 and now <= 80 else [])), 16
    )
    assert list(found) == list(range(60, 140, 10))


def test_short_waits_for_ever_new_transactions_are_no_finding():
    assert not followed(lambda now: activity(now, wait(5, [1], 1), transaction=OPEN._replace(began=now - 2)))


def test_the_next_in_line_is_not_to_be_killed_for_the_wait_behind_the_one_before():
    def in_turn(now):
        return activity(now, wait(5, [1], now), transaction=OPEN._replace(began=min(now // 40, 1)))

    found = followed(in_turn)
    assert ["`KILL 1`" in found[now][0].remedy for now in (30, 40, 50)] == [True, False, True]


def test_a_long_alter_that_waits_for_a_moment_at_its_end_is_no_finding():
    alter = wait(5, [1], 3600, TABLE, "ALTER TABLE t FORCE")
    assert not followed(lambda now: activity(now, *([alter] if now == 50 else [])))


def test_a_schema_change_may_wait_for_a_backup_but_not_with_clients_behind_it():
    def during_a_backup(now, *more):
        return activity(now, wait(5, [2], now, SERVER, "ALTER TABLE t FORCE"), *more)

    assert not followed(during_a_backup)
    assert (
        followed(lambda now: during_a_backup(now, wait(6, [5], now, TABLE)))[30][0].code == "writes-blocked"
    )


@pytest.mark.parametrize(
    ("behind", "transaction", "remedy"),
    [
        ([], OPEN, "oldest transaction"),
        ([1], OPEN._replace(is_rolling_back=True), "wait for the rollback"),
        ([0], OPEN, "XA"),
    ],
)
def test_no_session_is_to_be_killed_where_that_ends_nothing(behind, transaction, remedy):
    (found,) = followed(lambda now: activity(now, wait(5, behind, now), transaction=transaction))[30]
    assert remedy in found.remedy and "`KILL 1" not in found.remedy


@settings(derandomize=True, max_examples=200, deadline=None)
@given(st.dictionaries(st.integers(1, 8), st.sets(st.integers(1, 8), max_size=3)))
def test_each_wait_has_a_blocker_also_in_a_circle_and_ending_them_all_frees_somebody(graph):
    some = [wait(session, behind - {session}) for session, behind in graph.items()]
    found = db_blockers.blockers(activity(0, *some))
    heads = {one.session for one in found}
    assert {one.process.session for head in found for _, one in head.waits} | heads >= set(graph)
    assert all(one.waits and one.session in (one.first.behind or {db_blockers.UNKNOWN}) for one in found)


def test_a_table_of_the_same_name_in_another_database_is_not_waited_for():
    listed = {5: process(5, "DROP TABLE instances", state=TABLE_LOCK)}
    locks = [Lock(1, "nova_cell0.instances", "MDL_SHARED_READ"), Lock(2, "nova.instances", "MDL_SHARED_READ")]
    assert [(one.on, one.behind) for one in db_locks.of_tables(listed, locks)] == [("nova.instances", {2})]


@pytest.mark.parametrize(
    ("statement", "shape"),
    [
        (
            "UPDATE t1 SET a='it''s', b=\"x\" WHERE id IN (1, 2.5e3,0xFF)",
            "UPDATE t1 SET a=?, b=? WHERE id IN (?, ...)",
        ),
        ("/* user 'bob' */ SELECT\\n\\t`a b` -- why\\nFROM t", "SELECT `a b` FROM t"),
        ("SET PASSWORD = 'a\\\\' secret' + 'more'", "SET PASSWORD = ? ..."),
        ("INSERT INTO t VALUES (_binary'cut off", "INSERT INTO t VALUES (_binary? ..."),
        ("/*!50000 SET a='*/', b='secret' */", "/*!? SET a=?, b=? */"),
        ("SELECT \x1b[2J 1", "SELECT [? ?"),
    ],
)
def test_a_statement_is_shown_without_its_values(statement, shape):
    assert Process("", statement).shape == shape


def test_an_episode_goes_on_while_the_monitor_gets_no_connection():
    clients = WaitingClients(lambda _: [])
    clients.shut_out(10)
    assert [(one.finding.code, one.first, one.last) for one in clients.shut_out(70)] == [
        ("connections-full", 10, 70)
    ]


def noted(*spans):
    """Return the incidents of a monitor that had a finding during each span of seconds."""
    journal, said, full = waits.Journal(), [], finding("connections-full", "all 9 connections are in use", "")
    for now in range(1000):
        episodes = [
            waits.Episode(full, first, now, ["head", "  behind"])
            for first, last in spans
            if first <= now <= last
        ]
        said += [Said(now, "db1", MONITOR, text) for text in journal.lines(now, episodes)]
    return [one for one in incidents.incidents(reversed(said)) if one.counts]


def test_an_episode_has_its_chain_in_order():
    (one,) = noted((10, 20))
    assert [line.text.split()[-1] for line in one.said] == ["use", "head", "behind", "use"]


def test_the_history_has_each_episode_once_with_its_length():
    assert [incidents.line(one)[20:] for one in noted((10, 20), (30, 45), (300, 310), (990, 2000))] == [
        f"clients waited {length} on db1: all 9 connections are in use"
        for length in ("35 s", "10 s", "0 s or more")
    ]
