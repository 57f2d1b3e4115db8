"""Corosync's token outlasts the time that a heartbeat bond takes to drop a cable."""

from __future__ import annotations

from typing import Any

import pytest

from documents import load
from hadb_core import timeouts
from hadb_core.pillar.document import layers, merge
from hadb_core.timeouts import Bond, Timers, Token

SBD = {"fencing": {"sbd": {"wwid": "36001405f0e1d2c3b4a5968778695a4b3"}}}


def site(bond: dict[str, Any], **more: Any) -> dict[str, Any]:
    pillar = merge(load("docs/examples/bond.sls")["hadb"], {"heartbeat": {"bond": bond}}, more)
    return layers(load("hadb/parameters/defaults.yaml"), {}, "13", pillar)


@pytest.mark.parametrize(
    ("bond", "more", "token"),
    [
        ({"mode": "active-backup"}, {}, 1000),
        ({"mode": "balance-rr"}, {}, 1000),
        ({"mode": "active-backup", "arp_interval": 200}, {}, 1500),
        ({"mode": "active-backup", "arp_interval": "1s"}, {}, 7000),
        ({"mode": "802.3ad"}, {}, 4500),
        ({"mode": 4}, {}, 4500),
        ({"mode": "802.3ad"}, SBD, 4500),
        ({"mode": "802.3ad"}, {"corosync": {"token_retransmits_before_loss_const": 4}}, 6500),
        ({"mode": "802.3ad"}, {"corosync": {"token": 2000}}, 2000),
        ({"mode": "802.3ad"}, {"heartbeat": {"mode": "links"}}, 1000),
        # These would endanger the watchdog or a reload, so they are the operator's to write.
        ({"mode": "active-backup", "arp_interval": 1000}, SBD, 1000),
        ({"mode": "802.3ad"}, {**SBD, "corosync": {"consensus": 3600}}, 1000),
        ({"mode": "active-backup", "arp_interval": 5000}, {}, 1000),
        # The schema reports these.
        ({"mode": ["x"], "arp_interval": "soon"}, {"corosync": {"consensus": "x"}}, 1000),
    ],
)
def test_the_token_follows_the_bond_unless_the_pillar_has_one(
    bond: dict[str, Any], more: dict[str, Any], token: int
) -> None:
    assert site(bond, **more)["corosync"]["token"] == token


@pytest.mark.parametrize("pretimeout", [0, 9])
@pytest.mark.parametrize("path_failover", [0, 5, 15])
def test_a_header_that_was_made_for_the_old_token_is_safe_with_the_new_one(
    path_failover: int, pretimeout: int
) -> None:
    old = Timers(path_failover, pretimeout, membership=timeouts.membership(1000, 250))
    membership = timeouts.of_pillar(site({}, **SBD)).membership
    new = old._replace(watchdog=old.safe_watchdog, membership=membership)
    assert "watchdog-below-token" not in [one.code for one in timeouts.violated(timeouts.OF_SBD, new)]
    longer = new._replace(membership=timeouts.membership(21_000, 250))
    assert "watchdog-below-token" in [one.code for one in timeouts.violated(timeouts.OF_SBD, longer)]


@pytest.mark.parametrize(
    ("bond", "silence_ms", "failover_ms"),
    [
        (Bond("b", "active-backup", 100), 550, 550),
        (Bond("b", "active-backup", 100, arp_missed_max=5), 850, 850),
        (Bond("b", "balance-rr", 100), 350, 350),
        (Bond("b", "802.3ad"), 3500, 3500),
        (Bond("b", "802.3ad", lacp_rate="slow"), None, 100),
        (Bond("b", "active-backup", downdelay=2000), None, 2100),
    ],
)
def test_each_mode_has_its_time_to_drop_a_cable(bond: Bond, silence_ms: int | None, failover_ms: int) -> None:
    assert (bond.silence_ms, bond.failover_ms) == (silence_ms, failover_ms)


def test_no_token_is_advised_that_the_pillar_would_refuse() -> None:
    (one,) = timeouts.token_below_bond(Bond("b", "active-backup", 10_000), Token(1000, 10))
    assert "`token:" not in one.remedy and "`arp_interval`" in one.remedy
