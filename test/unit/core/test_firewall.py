"""A packet filter that keeps the cluster apart is named before anything is built; rulesets are nftables 1.0.6's own words."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
from facts import system

from documents import document
from hadb_core.orch import firewall, preflight
from hadb_core.orch.firewall import Port

PORTS = firewall.wanted(document())


def ruleset(name: str) -> Any:
    return json.loads((Path(__file__).parent / f"fixtures/nft-{name}.json").read_text())


def test_each_link_has_a_port_and_the_database_one() -> None:
    assert [Port("udp", 5405), Port("udp", 5406), Port("tcp", 3306)] == PORTS


@pytest.mark.parametrize(
    ("name", "shut"),
    [
        ("closed", {"inet filter input": ["UDP 5405", "UDP 5406", "TCP 3306"]}),
        # By ranges, by an interface, and in a chain of its own.
        ("open", {}),
        # The chain's policy lets everything in, its last rule nothing.
        ("ports", {"ip filter INPUT": ["UDP 5406"]}),
        # By verdict maps, one with a name, as in the examples of nftables' own manual.
        ("maps", {}),
        # Everybody is let in but a few, by matches of iptables that nftables only knows by name, one in a chain that refuses all.
        ("iptables", {}),
        # Such a chain without a condition.
        ("jump", {"inet filter input": ["UDP 5405", "UDP 5406"]}),
    ],
)
def test_only_what_no_rule_lets_in_is_closed(name: str, shut: dict[str, list[str]]) -> None:
    assert firewall.closed(ruleset(name), PORTS) == shut


def test_a_rule_about_somebody_s_address_counts_as_one_that_lets_in() -> None:
    assert firewall.closed(ruleset("closed"), [Port("tcp", 9100)]) == {}


def test_a_port_that_no_verdict_map_has_is_closed() -> None:
    ports = [Port("udp", 5408), Port("udp", 9999), Port("tcp", 3307)]
    assert firewall.closed(ruleset("maps"), ports) == {
        "inet filter input": ["UDP 5408", "UDP 9999", "TCP 3307"]
    }


def test_no_filter_keeps_nothing_out() -> None:
    assert firewall.closed({"nftables": [{"metainfo": {}}]}, PORTS) == {}


def test_the_rule_that_is_missing_is_told() -> None:
    facts = {
        "db1": {"system": system("db1", firewall={"ip filter INPUT": ["UDP 5406"]})},
        "db2": {"system": system("db2")},
    }
    (found,) = preflight.check(document(), facts)
    assert "`nft insert rule ip filter INPUT udp dport 5406 accept`" in str(found)


def test_the_rules_of_iptables_count_as_unread() -> None:
    assert [name for name in ("closed", "iptables", "open") if firewall.has_foreign_rules(ruleset(name))] == [
        "iptables"
    ]
