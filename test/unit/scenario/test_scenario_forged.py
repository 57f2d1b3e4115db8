"""Forged packets: what shows that they had an effect. Corosync's own words are captured ones."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest
from scenario.faults import faults_forged
from scenario.faults.faults_forged import View

FIXTURES = Path(__file__).parents[1] / "corosync/fixtures"
# Of /proc/net/snmp, Linux 6.18.
UDP = """Udp: InDatagrams NoPorts InErrors OutDatagrams RcvbufErrors SndbufErrors InCsumErrors IgnoredMulti MemErrors
Udp: 105 0 0 130 0 0 0 0 0
"""


def told(state: str, version: str = "3.1.9", process: str = "812") -> str:
    texts = [(FIXTURES / version / f"{state}.{kind}").read_text() for kind in ("icmap", "stats")]
    return f"{''.join(texts)}process (str) = {process}\n{UDP}"


def view(state: str, **changed: str) -> View:
    found = faults_forged.parse(told(state))
    return replace(found, keys={**found.keys, **changed})


@pytest.mark.parametrize("version", ["3.1.7", "3.1.9", "3.1.10"])
def test_a_healthy_cluster_is_read_and_is_as_it_was(version: str) -> None:
    found = faults_forged.parse(told("healthy", version))
    assert found.datagrams == 105
    assert found.keys["runtime.members.2.status"] == "joined"
    assert found.keys["stats.knet.node2.link1.connected"] == "1"
    assert faults_forged.changes(found, found) == []


def test_what_is_not_all_of_it_is_refused() -> None:
    for text in ("", UDP, told("healthy").replace("Udp: 105", "Xdp: 105")):
        with pytest.raises(ValueError):
            faults_forged.parse(text)


def test_counters_that_go_on_by_themselves_are_no_change() -> None:
    more = {"stats.srp.orf_token_rx": "9999", "stats.knet.node2.link0.rx_total_packets": "9999", "stats.knet.node2.link0.latency_ave": "7",
            "stats.srp.mcast_rx": "99"}  # fmt: skip
    assert faults_forged.changes(view("healthy"), view("healthy", **more)) == []


@pytest.mark.parametrize(
    ("after", "said"),
    [
        (view("onelink"), "stats.knet.node2.link0.connected: 1 -> 0"),
        (view("alone"), "runtime.members.2.status: joined -> left"),
        (view("healthy", process="950"), "process: 812 -> 950"),
        (view("healthy", process=""), "process: 812 -> "),
        (view("healthy", **{"stats.srp.gather_entered": "3"}), "stats.srp.gather_entered: 2 -> 3"),
        (view("healthy", **{"stats.srp.operational_token_lost": "1"}), "stats.srp.operational_token_lost: 0 -> 1"),
        (view("healthy", **{"stats.srp.memb_join_rx": "4"}), "stats.srp.memb_join_rx: 3 -> 4"),
        (view("healthy", **{"stats.knet.node2.link1.down_count": "2"}), "stats.knet.node2.link1.down_count: 1 -> 2"),
        (view("healthy", **{"runtime.members.1.join_count": "2"}), "runtime.members.1.join_count: 1 -> 2"),
        (view("healthy", **{"runtime.members.3.status": "joined"}), "runtime.members.3.status: None -> joined"),
    ],
)
def test_every_effect_on_members_links_rings_and_the_process_is_told(after: View, said: str) -> None:
    assert said in faults_forged.changes(view("healthy"), after)


def test_datagrams_that_did_not_arrive_show_nothing() -> None:
    before = view("healthy")
    assert faults_forged.unread(before, replace(before, datagrams=105 + 95_000), 100_000) == []
    assert faults_forged.unread(before, replace(before, datagrams=105 + 50_000), 100_000) == ["only 50000 of 100000 datagrams were read"]


def test_packets_that_knet_took_beyond_those_of_its_peer_are_told() -> None:
    def grown(way: str, node: int, by: int) -> tuple[View, View]:
        before = view("healthy")
        # The captured node is db1 (id 1) with its cables to db2; to itself it has link 0 only.
        key = f"stats.knet.node{node}.link0.{way}_total_packets"
        return before, replace(before, keys={**before.keys, key: str(int(before.keys[key]) + by)})

    assert faults_forged.accepted(grown("rx", 2, 3000), grown("tx", 1, 2990), (1, 2)) == []
    assert faults_forged.accepted(grown("rx", 2, 60_000), grown("tx", 1, 2990), (1, 2)) == ["knet took 60000 packets, but its peer sent 2990"]
