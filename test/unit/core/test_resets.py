"""Which connections are reset when, through losses of the client network."""

from __future__ import annotations

from hadb_core.monitor.packets import Connection
from hadb_core.monitor.resets import Resets

NOVA, GLANCE = "10.20.0.50", "10.20.0.51"
OLD, LIVE, OTHER = (
    Connection(vip, 3306, "10.99.0.2", port) for vip, port in ((NOVA, 40000), (NOVA, 40002), (GLANCE, 40004))
)


def reset_in(resets, seconds, live=(), lost=()):
    """Look once a second, and return what is due by the second."""
    found = {}
    for now in seconds:
        resets.follow(now, frozenset(live), set(lost))
        if due := resets.due(now, frozenset(live)):
            found[now] = due
    return found


def test_what_the_server_before_left_is_reset_for_a_minute_and_listed_at_first() -> None:
    resets = Resets(0, frozenset({OLD, LIVE}))
    assert resets.owed(1) == {OLD, LIVE}
    assert reset_in(resets, range(200), [LIVE]) == {now: {OLD} for now in (0, 1, 2, 3, 4, 8, 15, 30, 45, 60)}
    assert not resets.owed(200)


def test_resets_that_met_a_lost_network_are_repeated_when_it_returns() -> None:
    resets = Resets(0, frozenset({OLD}))
    reset_in(resets, range(200), lost=[NOVA, GLANCE])
    assert resets.owed(200) == {OLD}
    again = reset_in(resets, range(200, 400), lost=[GLANCE])
    assert (min(again), max(again), again[200]) == (200, 260, {OLD})


def test_a_connection_that_ends_unheard_stays_listed_and_is_reset() -> None:
    resets = Resets(0, frozenset())
    reset_in(resets, range(100, 103), [OLD, LIVE, OTHER])
    reset_in(resets, range(103, 105), [LIVE])
    reset_in(resets, range(105, 110), [LIVE], lost=[NOVA])
    assert resets.owed(110) == {OLD, LIVE}
    assert reset_in(resets, [110], [LIVE]) == {110: {OLD}}


def test_a_later_loss_of_the_network_repeats_nothing() -> None:
    resets = Resets(0, frozenset({OLD}))
    reset_in(resets, range(100), [LIVE])
    assert not reset_in(resets, range(100, 110), [LIVE], lost=[NOVA])
    assert not reset_in(resets, range(110, 200), [LIVE])
