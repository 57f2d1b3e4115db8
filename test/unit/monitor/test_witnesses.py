"""Who is asked in the client network, how often, and from which address."""

from __future__ import annotations

from pathlib import Path

import pytest

from hadb_core.monitor import netlink, network, packets
from hadb_core.monitor.reach import Reach

OWN, GATEWAY, VIPS = "10.0.0.11", "10.0.0.1", ["10.0.0.50", "10.0.0.51"]
RACK = [f"10.0.0.{number}" for number in range(100, 140)]


class Lan:
    """A link with a gateway and forty neighbours; ``sent`` has ``(target, source)`` for each look."""

    def __init__(self, node, monkeypatch, sysfs):
        self.node, self.addresses, self.gateway, self.known = node, [OWN], GATEWAY, RACK
        self.answering, self.sent = {GATEWAY, *RACK}, []
        self.carrier = sysfs / "eth0/carrier"
        self.carrier.parent.mkdir()
        self.carrier.write_text("1\n")
        monkeypatch.setattr("hadb_core.checks.network.NICS", sysfs)
        monkeypatch.setattr(netlink, "addresses", lambda nic: self.addresses)
        monkeypatch.setattr(packets, "neighbours", self._neighbours)
        monkeypatch.setattr(packets, "announce", lambda nic, vip: self.sent[-1].append((vip, vip)))
        monkeypatch.setattr(network.Segment, "_ip", self._ip)
        self.restart()

    def restart(self):
        (self.segment,) = network.segments(self.node)

    def _neighbours(self, nic, hosts, source=""):
        self.sent[-1] += [(host, source) for host in hosts]
        return {host: "02:00:00:00:00:01" for host in hosts if host in self.answering}

    def _ip(self, what):
        if what == "route":
            return [{"dst": "default", "gateway": self.gateway}] if self.gateway else []
        return [{"dst": host, "lladdr": "02:00:00:00:00:01"} for host in self.known]

    def after(self, seconds):
        """Let time pass, and return the code that is reported then."""
        for _ in range(seconds):
            self.node.now += 1
            self.sent.append([])
            self.segment.look()
        notice = self.segment.finding()
        return notice and notice.code

    def sources(self):
        return {source for look in self.sent for _, source in look}


@pytest.fixture
def lan(node, monkeypatch, tmp_path):
    return Lan(node, monkeypatch, tmp_path)


def test_a_node_speaks_for_a_vip_only_while_it_has_it_and_never_in_bursts(lan, node):
    Path(node.database["socket"]).touch()
    assert lan.after(70) is None
    assert lan.sources() == {OWN}
    lan.addresses = [OWN, *VIPS]
    lan.after(40)
    assert lan.sources() >= set(VIPS)
    lan.answering = set()
    lan.after(70)
    assert max(map(len, lan.sent)) == network.PACKETS_PER_LOOK == 3
    lan.addresses, lan.sent = [OWN], []
    lan.after(5)
    assert lan.sources() == {OWN}


def test_a_steady_node_announces_each_vip_and_reminds_the_gateway_about_once_a_minute(lan):
    lan.addresses = [OWN, *VIPS]
    lan.after(60)
    lan.sent = []
    lan.after(600)
    sent = [packet for look in lan.sent for packet in look]
    assert all(8 <= sent.count((host, vip)) <= 10 for vip in VIPS for host in (vip, GATEWAY))
    assert {(host, vip) for host in RACK[:30] for vip in VIPS} <= set(sent)
    assert max(map(len, lan.sent)) == network.PACKETS_PER_LOOK


def test_a_vip_that_another_host_answers_for_is_announced_only_when_that_has_gone(lan):
    lan.addresses = [OWN, *VIPS]
    lan.answering.add(VIPS[0])
    lan.after(60)
    lan.sent = []
    lan.after(130)
    assert lan.sources() & set(VIPS) == {VIPS[1]}
    lan.answering.remove(VIPS[0])
    lan.after(20)
    assert VIPS[0] in lan.sources()


def test_a_lost_gateway_is_reported_although_the_rack_answers(lan):
    assert lan.after(30) is None
    lan.answering.remove(GATEWAY)
    assert (lan.after(6), lan.after(1), lan.after(100)) == (None, "gateway-lost", "gateway-lost")
    lan.answering = set()
    assert lan.after(8) == "network-lost"
    lan.answering = {GATEWAY}
    assert lan.after(1) is None


@pytest.mark.parametrize("rack", [RACK, RACK[:1]], ids=["all answer", "one answers"])
@pytest.mark.parametrize("held_for", [5, 40], ids=["just after a move", "later"])
def test_a_lost_gateway_is_at_no_time_taken_for_a_lost_network(lan, rack, held_for):
    lan.answering = {GATEWAY, *rack}
    lan.after(30)
    lan.addresses = [OWN, *VIPS]
    lan.after(held_for)
    lan.answering.remove(GATEWAY)
    assert {lan.after(1) for _ in range(100)} == {None, "gateway-lost"}


def test_the_pillars_witnesses_take_the_gateways_place_and_one_of_them_is_enough(lan, node):
    node.witnesses = {"nova": RACK[-2:]}
    lan.restart()
    lan.answering = {RACK[-1]}
    assert lan.after(30) is None
    lan.answering = {RACK[-2]}
    assert [lan.after(1) for _ in range(30)] == [None] * 30
    lan.answering = {GATEWAY}
    assert lan.after(7)


def test_without_a_gateway_any_neighbour_is_a_witness(lan):
    lan.gateway = ""
    assert lan.after(30) is None
    lan.answering = {RACK[5]}
    assert [lan.after(1) for _ in range(30)] == [None] * 30
    lan.answering = set()
    assert lan.after(7) == "network-lost"


@pytest.mark.parametrize("gateway", [GATEWAY, ""])
def test_a_monitor_that_starts_during_an_outage_does_not_take_the_carrier_for_enough(lan, node, gateway):
    lan.gateway, lan.answering, node.peer = gateway, set(), Reach(witnesses=(f"glance={RACK[0]}",))
    assert (lan.after(1), lan.segment.is_measured) == (None, False)
    assert (lan.after(7), lan.segment.is_measured) == ("network-lost", False)


def test_where_nobody_was_ever_seen_only_the_carrier_counts(lan):
    lan.gateway, lan.known = "", []
    assert (lan.after(30), lan.segment.is_measured) == (None, True)
    lan.carrier.write_text("0\n")
    assert lan.after(7) == "network-lost"


def test_another_host_at_a_vip_is_named_until_it_is_gone(lan):
    lan.addresses = [OWN, *VIPS]
    lan.answering.add(VIPS[0])
    lan.after(35)
    assert [one.found for one in lan.segment.conflicts()] == [
        "another host (02:00:00:00:00:01) answers for the VIP 10.0.0.50"
    ]
    lan.answering.remove(VIPS[0])
    lan.after(4)
    assert not list(lan.segment.conflicts())
