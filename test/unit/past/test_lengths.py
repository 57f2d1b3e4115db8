"""How long an outage is said to have taken, where the journals have not seen all of it or contradict each other."""

from __future__ import annotations

import math

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from hadb_core.past.incidents import incidents, line
from hadb_core.past.outages import way
from hadb_core.past.signs import BEGINS, Said

DAY = 86400
OTHER = {"db1": "db2", "db2": "db1"}
NO_PATH = ("multipathd", "360014051000000000000000000000000: remaining active paths: 0")


def controller(at, node, text):
    return Said(at, node, "pacemaker-controld", f" notice: {text}")


def started(at, node):
    return controller(at, node, f"Result of start operation for db-server on {node}: OK")


def stopping(at, node):
    return controller(at, node, f"Requesting local execution of stop operation for db-server on {node}")


def lost(at, node):
    return controller(at, OTHER[node], f"Node {node} state is now lost")


def fenced(at, node):
    by = OTHER[node]
    return controller(
        at, by, f"Peer {node} was terminated (reboot) by {by} on behalf of pacemaker-fenced.1224@{by}: OK"
    )


def booted(at, node):
    return Said(at, node, "kernel", "Linux version 6.12.57 (debian-kernel@lists.debian.org)")


def history(*said):
    """Return what became of a database that runs on db1, without dates and causes."""
    return [line(one)[20:].partition(": ")[0] for one in incidents([started(0, "db1"), *said]) if one.counts]


TAKEOVER = (lost(1010, "db1"), fenced(1010.5, "db1"), started(1015, "db2"))


@pytest.mark.parametrize(
    "stall",
    [
        NO_PATH,
        ("pacemaker-attrd", "notice: Setting hadb-fitness[db1]: fit -> LUN 360014051 cannot be read"),
        ("filesystem(db-fs)", "writing to /srv/db failed"),
        ("filesystem(db-fs)", "writing to /srv/db takes longer than 30 s"),
        ("server(db-server)", "the server (process 1540) lives, but does not answer within 6 s: nothing"),
    ],
)
def test_clients_have_waited_since_before_a_stall_was_noticed(stall):
    assert history(Said(1000, "db1", *stall), *TAKEOVER) == ["db1 -> db2, at least 15 s, db1 fenced"]


@pytest.mark.parametrize(("at", "node"), [(500, "db1"), (1000, "db2")], ids=["long before", "of the standby"])
def test_another_stall_is_no_part_of_the_outage(at, node):
    assert history(Said(at, node, *NO_PATH), *TAKEOVER) == ["db1 -> db2, 5 s, db1 fenced"]


def test_a_node_that_is_lost_after_a_move_may_have_served():
    moved = (stopping(1000, "db1"), lost(1020, "db2"), fenced(1021, "db2"), started(1025, "db1"))
    assert history(*moved) == ["again on db1, at most 25 s, db2 fenced"]
    assert history(*moved, started(1004, "db2")) == ["db1 -> db2, 4 s", "db2 -> db1, 5 s, db2 fenced"]


def test_so_may_one_that_is_lost_a_second_time():
    twice = (lost(1000, "db1"), booted(1020, "db1"), lost(1050, "db1"), started(1090, "db1"))
    assert history(*twice) == ["again on db1, at most 90 s"]


def test_a_start_that_follows_another_within_seconds_ends_its_outage():
    restarts = (stopping(1000, "db1"), started(1002, "db1"), stopping(1003, "db1"), started(1006, "db1"))
    moved = (stopping(DAY, "db1"), started(DAY + 4, "db2"))
    assert history(*restarts, *moved) == ["again on db1, 2 s", "again on db1, 3 s", "db1 -> db2, 4 s"]


SPLIT = (lost(1000, "db1"), lost(1000, "db2"), fenced(1003, "db2"), booted(1100, "db2"))


def test_the_winner_of_a_fence_race_has_not_lost_the_database():
    assert history(*SPLIT, stopping(DAY, "db1"), started(DAY + 4, "db2")) == ["db2 fenced", "db1 -> db2, 4 s"]


def test_nodes_that_lost_each_other_serve_until_one_is_fenced():
    apart = (lost(1000, "db1"), lost(1000.1, "db2"))
    assert history(*apart, stopping(DAY, "db1"), started(DAY + 4, "db2")) == ["db1 -> db2, 4 s"]
    assert history(*apart, fenced(1300, "db1"), started(1304, "db2")) == ["db1 -> db2, 4 s, db1 fenced"]


def test_a_later_crash_of_that_winner_is_news():
    assert history(*SPLIT, booted(DAY, "db1"), started(DAY + 40, "db1")) == [
        "db2 fenced",
        "again on db1, at least 40 s",
    ]


def test_a_node_that_had_to_boot_was_lost_whomever_it_fences_then():
    back = (lost(1000, "db1"), booted(1100, "db1"), fenced(1130, "db2"), started(1135, "db1"))
    assert history(*back) == ["again on db1, 135 s, db2 fenced"]


UNKNOWN = "ended on db1, the other node's journal is missing"


@pytest.mark.parametrize("left", [stopping, booted])
@pytest.mark.parametrize("begins", [math.inf, DAY + 100], ids=["is still off", "keeps its journal in memory"])
def test_the_time_on_a_node_without_a_journal_is_no_outage(left, begins):
    back = (lost(DAY, "db2"), fenced(DAY + 1, "db2"), started(DAY + 5, "db1"))
    assert history(Said(begins, "db2", *BEGINS), left(1000, "db1"), *back) == [
        UNKNOWN,
        "db2 -> db1, 5 s, db2 fenced",
    ]


def test_nor_is_the_time_that_was_rotated_out_of_its_journal():
    again = (stopping(DAY, "db2"), started(DAY + 3, "db2"))
    assert history(Said(5000, "db2", *BEGINS), stopping(1000, "db1"), *again) == [
        UNKNOWN,
        "again on db2, 3 s",
    ]


@pytest.mark.parametrize(("begins", "seconds"), [(500, 3600), (math.inf, 3)])
def test_an_outage_that_was_seen_whole_is_told_whole(begins, seconds):
    restart = (stopping(1000, "db1"), started(1000 + seconds, "db1"))
    assert history(Said(begins, "db2", *BEGINS), *restart) == [f"again on db1, {seconds} s"]


def test_the_journal_of_the_node_that_is_left_tells_a_slow_takeover_alone():
    said = [
        Said(math.inf, "db2", *BEGINS),
        stopping(1000, "db1"),
        lost(DAY, "db2"),
        started(DAY + 900, "db1"),
    ]
    assert [away.seconds for one in incidents(said) for away in one.outages] == [None, 900]


@pytest.mark.parametrize(
    ("begins", "told"), [(0, ["back on db1, at least 40 s"]), (DAY, [])], ids=["an old cluster", "a new one"]
)
def test_a_blackout_counts_though_the_start_before_it_is_forgotten(begins, told):
    said = [
        *(Said(begins, node, *BEGINS) for node in OTHER),
        booted(DAY, "db2"),
        booted(DAY + 5, "db1"),
        started(DAY + 40, "db1"),
    ]
    assert [way(away) for one in incidents(said) for away in one.outages] == told


def happening(what, at, home):
    """Return what the journals say of it, and where the database starts, if it does."""
    other = OTHER[home]

    def loss(node):
        return [lost(at, node), fenced(at + 1, node), booted(at + 120, node)]

    return {
        "switchover": ([stopping(at, home)], other),
        "restart": ([stopping(at, home)], home),
        "active lost": (loss(home), other),
        "standby lost": (loss(other), None),
        "split": ([lost(at, home), *loss(other)], None),
        "blackout": ([booted(at, home), booted(at, other)], home),
        "paths away for a moment": ([Said(at, home, *NO_PATH)], None),
    }[what]


def lived(days):
    """Return the journals of a cluster to which something happens each day, and its outages."""
    said, ways, home = [started(0, "db1")], [], "db1"
    for day, what in enumerate(days, 1):
        lines, target = happening(what, day * DAY, home)
        said += lines
        if target:
            said.append(started(day * DAY + 10, target))
            ways.append((day * DAY, 10, target))
            home = target
    return said, ways


def measured(said):
    return [
        (away.at, away.seconds, away.target)
        for one in incidents(said)
        for away in one.outages
        if away.seconds is not None
    ]


DAYS = st.lists(
    st.sampled_from(
        [
            "switchover",
            "restart",
            "active lost",
            "standby lost",
            "split",
            "blackout",
            "paths away for a moment",
        ]
    ),
    max_size=8,
)
BEGIN = st.integers(0, 9).map(lambda day: day * DAY)


@given(DAYS)
def test_whole_journals_tell_every_outage_as_it_was(days):
    said, ways = lived(days)
    assert measured(said) == ways


@settings(max_examples=500)
@given(DAYS, st.fixed_dictionaries({"db1": BEGIN, "db2": BEGIN}))
def test_wherever_the_journals_begin_no_outage_is_made_up(days, begins):
    said, ways = lived(days)
    kept = [one for one in said if one.at >= begins[one.node]]
    assert set(measured([*kept, *(Said(at, node, *BEGINS) for node, at in begins.items())])) <= set(ways)


def outage(at, node, code, before="over"):
    return Said(at, node, "pacemaker-attrd", f" notice: Setting hadb-outage[{node}]: {before} -> {code}")


def test_a_link_that_flaps_has_each_outage_once():
    first = (outage(1007, "db1", "network-lost"), outage(1020, "db1", "over", "network-lost"))
    second = (outage(1025, "db1", "network-lost"), stopping(1033, "db1"), started(1041, "db2"))
    assert history(*first, *second) == ["stalled on db1, 20 s", "db1 -> db2, 23 s"]


def test_each_outage_has_its_own_row_and_cause_also_where_the_journals_never_fall_silent():
    chatter = [
        Said(at, "db1", "corosync", "[KNET  ] link: host: 2 link: 0 is down") for at in range(990, 1300, 20)
    ]
    network = (outage(1007, "db1", "network-lost"), stopping(1022, "db1"), started(1030, "db2"))
    storage = (
        outage(1207, "db2", "storage-stalled"),
        lost(1225, "db2"),
        fenced(1226, "db2"),
        started(1232, "db1"),
    )
    rows = [
        line(one)[20:] for one in incidents([started(0, "db1"), *chatter, *network, *storage]) if one.counts
    ]
    assert rows == [
        "db1 -> db2, 30 s: db1 had lost the client network",
        "db2 -> db1, 32 s, db2 fenced: db2 had lost every path to a LUN, or its storage stalled",
    ]
