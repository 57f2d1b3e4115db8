"""When a node gives its LUNs up, and what it publishes of its client network, second by second."""

import pytest

from hadb_core import notices
from hadb_core.findings import finding
from hadb_core.monitor import judge, reach
from hadb_core.monitor.reach import BACK, LOST, OK, Reach
from hadb_core.notices import BAD, DEGRADED, GOOD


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
    assert not storage.gives_up(30, reach.parse(""))
    assert not storage.gives_up(0, Reach(OK))
    assert storage.gives_up(30, Reach(OK))


def healths(is_down, has_server=lambda second: True):
    """What a node publishes in each second, by that second."""
    link, silent, found = judge.Link(), 0, {}
    for second in range(1, 200):
        silent = silent + 1 if is_down(second) else 0
        link.look(second, silent, has_server(second))
        found[second] = link.health(is_fit=True)
    return found


def seconds_of(health, published):
    return [second for second, value in published.items() if value == health]


@pytest.mark.parametrize(
    ("is_down", "bad_from"),
    [
        (lambda second: True, 20),
        (lambda second: second < 19, None),
        (lambda second: second % 10 < 5, None),
        (lambda second: second % 16 in range(1, 13), 27),
    ],
    ids=["lost", "a short loss", "hiccups", "flapping"],
)
def test_a_node_is_bad_when_its_link_is_down_for_long(is_down, bad_from):
    assert next(iter(seconds_of(BAD, healths(is_down))), None) == bad_from


def test_a_new_loss_soon_after_a_long_one_leaves_the_peer_time_to_report_its_own():
    assert seconds_of(BAD, healths(lambda second: second <= 30 or 40 < second <= 52))[11:13] == [51, 52]


def test_a_link_is_no_refuge_until_it_has_been_back_for_a_minute():
    assert seconds_of(DEGRADED, healths(lambda second: second <= 10)) == list(range(7, 71))


def test_a_node_that_serves_again_is_not_bad_once_a_move_would_have_begun():
    assert seconds_of(BAD, healths(lambda second: second <= 40)) == list(range(20, 41))
    assert seconds_of(BAD, healths(lambda second: second <= 21)) == list(range(20, 30))


def test_a_node_that_has_lost_the_database_stays_bad_until_its_link_is_steady():
    published = healths(lambda second: second <= 22, has_server=lambda second: second < 25)
    assert (seconds_of(BAD, published), published[83]) == (list(range(20, 83)), GOOD)


@pytest.mark.parametrize("passive_returns", [25, 39, 40, 41, 55])
def test_after_a_loss_of_both_the_first_link_back_does_not_get_the_database(passive_returns):
    active = healths(lambda second: second <= 40)
    passive = healths(lambda second: second <= passive_returns, has_server=lambda second: False)
    assert set(seconds_of(BAD, active)).isdisjoint(seconds_of(GOOD, passive))


def test_a_node_that_could_not_run_the_database_is_not_good():
    assert judge.Link().health(is_fit=False) == DEGRADED


def test_what_a_node_tells_its_peer_reads_back():
    told = Reach(OK, BACK, "11.8.9-MariaDB", ("nova=10.0.0.1", "six=fd00::1"))
    assert reach.parse(str(told)) == told


def test_one_notice_hides_no_other_and_a_servers_words_forge_none():
    refusal = finding("server-refuses", 'it says "no"; [quorum-device] forged', "see its log")
    no_vote = finding("quorum-device", "it does not vote", "look; or take it out")
    first, second = notices.read(notices.written(refusal, no_vote))
    assert (first.found, second) == ("it says 'no', (quorum-device) forged", no_vote)
    assert notices.read(notices.written()) == notices.read("fit") == notices.read("") == []


def test_a_notice_of_an_old_release_has_no_code():
    said = notices.value(
        'name="hadb-fitness" host="db2" value="LUN 36 is not there; `multipath -ll` there"\n'
    )
    assert notices.read(said) == [finding("not-ready", "LUN 36 is not there", "`multipath -ll` there")]


def test_a_lost_gateway_keeps_the_passive_node_from_taking_over_only_where_the_active_one_has_it():
    lost = finding(notices.NO_GATEWAY, "", "")
    assert (notices.is_obstacle(lost, []), notices.is_obstacle(lost, [lost])) == (True, False)
