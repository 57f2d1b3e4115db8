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
        serves = has_server(second)
        link, found[second], *_ = judge.verdict(
            link, second, judge.Readings(serves, serves, True, silent, [])
        )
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


STEADY, BACK_LATELY = judge.Link(), judge.Link(BACK, ((90, 8),), 99)
LONG_LOST, BAD_AND_BACK = judge.Link(LOST, ((99, 19),), 99), judge.Link(BACK, ((80, 30),), 99, bad_since=70)


@pytest.mark.parametrize(
    ("role", "link", "silent", "found", "health", "unfit", "reported"),
    [
        ("passive", STEADY, 0, "", GOOD, "", ""),
        ("passive", STEADY, 6, "", GOOD, "", ""),
        ("passive", STEADY, 7, "network-lost", DEGRADED, "network-lost", "network-lost"),
        ("passive", STEADY, 7, "gateway-lost", DEGRADED, "gateway-lost", "gateway-lost"),
        ("passive", STEADY, 0, "storage-stalled", DEGRADED, "storage-stalled", "storage-stalled"),
        ("passive", STEADY, 0, "path-lost port-taken", DEGRADED, "port-taken", "port-taken path-lost"),
        ("passive", STEADY, 0, "volume-foreign", GOOD, "", "volume-foreign"),
        ("passive", STEADY, 0, "check-failed", GOOD, "", "check-failed"),
        ("passive", STEADY, 0, "vip-unreachable", GOOD, "", "vip-unreachable"),
        ("passive", STEADY, 0, "server-silent", GOOD, "", ""),
        ("passive", BACK_LATELY, 0, "vip-unreachable", DEGRADED, "", ""),
        ("passive", LONG_LOST, 20, "network-lost", BAD, "network-lost", "network-lost"),
        ("passive", BAD_AND_BACK, 0, "", BAD, "network-unsteady", "network-unsteady"),
        ("unmeasured", STEADY, 0, "", DEGRADED, "", ""),
        ("active", STEADY, 0, "", GOOD, "", ""),
        ("active", STEADY, 0, "disk-full", GOOD, "", "disk-full"),
        ("active", STEADY, 0, "commits-stalled", GOOD, "", "commits-stalled"),
        ("active", STEADY, 0, "port-taken", GOOD, "", ""),
        ("active", STEADY, 0, "storage-stalled", DEGRADED, "storage-stalled", "storage-stalled"),
        ("active", STEADY, 19, "network-lost", DEGRADED, "", "network-lost"),
        ("active", LONG_LOST, 20, "network-lost", BAD, "", "network-lost"),
        ("active", BAD_AND_BACK, 0, "", DEGRADED, "", ""),
    ],
)
def test_the_health_follows_from_the_readings_and_the_time(
    role, link, silent, found, health, unfit, reported
):
    is_active, findings = role == "active", [finding(code, "", "") for code in found.split()]
    seen = judge.Readings(is_active, is_active, role != "unmeasured", silent, findings)
    verdict = judge.verdict(link, 100, seen)
    assert verdict == judge.verdict(link, 100, seen)
    assert verdict.health == health
    assert [[one.code for one in some] for some in (verdict.unfit, verdict.found)] == [
        unfit.split(),
        reported.split(),
    ]


def test_hung_writes_are_an_outage_that_degrades_nothing_and_yields_to_a_stalled_lun():
    writes, lun = (finding("storage-stalled", found, "") for found in ("writes hang", "a LUN is silent"))
    frozen = judge.verdict(STEADY, 100, judge.Readings(True, True, True, 0, [], [writes]))
    assert (frozen.health, frozen.found, frozen.unfit) == (GOOD, [writes], [])
    assert judge.verdict(STEADY, 100, judge.Readings(True, True, True, 0, [lun], [writes])).found == [lun]


def test_what_a_node_tells_its_peer_reads_back():
    told = Reach(OK, BACK, "11.8.9-MariaDB", ("nova=10.0.0.1", "six=fd00::1"))
    assert reach.parse(str(told)) == told


def test_one_notice_hides_no_other_and_a_servers_words_forge_none():
    refusal = finding("server-refuses", 'it says "no"; [quorum-device] forged', "see its log")
    no_vote = finding("quorum-device", "it does not vote", "look; or take it out")
    first, second = notices.read(notices.written(refusal, no_vote))
    assert (first.found, second) == ("it says 'no', (quorum-device) forged", no_vote)
    assert notices.read(notices.written()) == notices.read("fit") == notices.read("") == []


def test_a_notice_is_read_from_the_answer_of_attrd_updater():
    said = notices.value(
        'name="hadb-fitness" host="db2" value="[lun-unseen] LUN 36 is not there; `multipath -ll` there"\n'
    )
    assert notices.read(said) == [finding("lun-unseen", "LUN 36 is not there", "`multipath -ll` there")]
