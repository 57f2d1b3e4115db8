"""When a node gives the database up, second by second."""

import pytest

from hadb_core.monitor import clients, judge
from hadb_core.monitor.judge import BACK, LOST, OK, UNKNOWN, Reach
from hadb_core.monitor.packets import Connection


def storage_given_up(peer_lost=range(0), after=25):
    """The second of a stall of 120 in which the active node gives up."""
    storage = judge.Storage(after)
    peers = (Reach(LOST if second in peer_lost else OK) for second in range(120))
    return next((second for second, peer in enumerate(peers) if storage.gives_up(second, peer)), None)


def test_storage_is_given_up_only_where_the_peer_has_had_it_all_along():
    assert storage_given_up() == 25
    assert (storage_given_up(after=0), storage_given_up(after=3)) == (None, 11)
    for lost in (range(7, 120), range(7, 12), range(22, 110)):
        assert storage_given_up(lost) is None


def test_a_peer_that_tells_nothing_has_no_storage_and_each_stall_is_judged_anew():
    storage = judge.Storage(25)
    assert not storage.gives_up(30, judge.reach(""))
    assert not storage.gives_up(0, Reach(OK))
    assert storage.gives_up(30, Reach(OK))


def link_states(is_down, seconds=200):
    """What a node tells each second, and whether it would move to a peer that is well."""
    link, silent = judge.Link(), 0
    for second in range(1, seconds):
        silent = silent + 1 if is_down(second) else 0
        state = link.state(second, silent, True)
        yield state, link.gives_up(True, Reach(OK, OK))


@pytest.mark.parametrize(
    ("is_down", "moves"),
    [
        (lambda second: True, 20),
        (lambda second: second < 19, None),
        (lambda second: second % 10 < 5, None),
        (lambda second: second % 16 in range(1, 13), 27),
    ],
    ids=["lost", "a short loss", "hiccups", "flapping"],
)
def test_the_database_leaves_a_link_that_is_down_for_long(is_down, moves):
    assert next((second for second, (_, move) in enumerate(link_states(is_down), 1) if move), None) == moves


def test_a_new_loss_soon_after_a_long_one_leaves_the_peer_time_to_tell_of_its_own():
    moves = [move for _, move in link_states(lambda second: second <= 30 or second > 40)]
    assert moves[40:52] == [False] * 10 + [True] * 2


def test_a_link_is_no_refuge_until_it_has_been_back_for_a_minute():
    states = [state for state, _ in link_states(lambda second: second <= 10)]
    assert (states[9], states[10], states[69], states[70]) == (LOST, BACK, BACK, OK)


@pytest.mark.parametrize(
    ("peer", "has_carrier", "moves"),
    [
        (LOST, False, False),
        (BACK, False, False),
        ("", False, False),
        (UNKNOWN, True, False),
        (UNKNOWN, False, True),
    ],
)
def test_only_a_better_link_gets_the_database(peer, has_carrier, moves):
    link = judge.Link()
    link.state(30, 30, True)
    assert link.gives_up(has_carrier, Reach(OK, peer)) == moves


def test_what_a_node_tells_its_peer_reads_back():
    told = Reach(OK, BACK, "11.8.9-MariaDB", ("nova=10.0.0.1", "six=fd00::1"))
    assert judge.reach(str(told)) == told


WELL = {
    "version": "11.8.9-MariaDB",
    "read_only": "OFF",
    "max_connections": 10,
    "connections": 3,
    "committing": None,
    "running": 1,
}


@pytest.mark.parametrize(
    ("row", "blocked", "tables", "code"),
    [
        ({}, 6, "11.8.2-MariaDB", None),
        ({}, 7, "", "commits-stalled"),
        ({"committing": 1}, 0, "", "commits-stalled"),
        ({"running": 49}, 0, "", None),
        ({"running": 50}, 0, "", "overloaded"),
        ({"connections": 10}, 0, "", "connections-full"),
        ({"read_only": "1"}, 0, "", "read-only"),
        ({}, 0, "10.11.18-MariaDB", "upgrade-due"),
    ],
)
def test_a_server_that_answers_may_not_serve(row, blocked, tables, code):
    notice = judge.of_server(WELL | row, blocked, tables)
    assert (notice and notice.code) == code


def test_the_list_of_connections_reads_back_and_a_torn_one_is_empty():
    some = {
        Connection("10.0.0.50", 3306, f"10.0.1.{host}", 40000 + port)
        for host in range(64)
        for port in range(64)
    }
    word = clients.packed(some)
    assert clients.unpacked(word) == some and len(word) < 64_000
    assert clients.unpacked(word[:-9]) == clients.unpacked("") == frozenset()
