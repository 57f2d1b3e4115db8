"""Two monitors whose relays are joined on loopback: db1 has lost its LUNs, and its Pacemaker does nothing."""

import dataclasses
import math
import socket
import time
from types import SimpleNamespace

import pytest

from hadb_core.checks import heartbeat
from hadb_core.monitor import last_resort, relay
from hadb_core.monitor.peer_stall import PeerStall
from hadb_core.monitor.relay import CONSENT, REQUEST, STALL
from hadb_core.monitor.system_disk import SystemDisk
from hadb_core.notices import TOLD
from hadb_core.past import signs

DUE = 18 + last_resort.PACEMAKERS_TURN


class Side:
    def __init__(self, node, link):
        self.node, self.link = node, link
        self.disks = SimpleNamespace(stalled=0, is_hopeless=lambda: True)
        self.relay = relay.Relay([], [], [])
        self.relay._links = {"own": link}
        self.system_disk, self.is_held_up = SystemDisk(node), False
        self.stall = PeerStall(node, self.disks, self.relay, self.system_disk)
        self.resort = last_resort.LastResort(
            node, self.disks, self.relay, lambda: self.is_held_up, lambda: bool(self.stall.of_system_disk())
        )

    def tick(self, is_stalled):
        self.node.now += 1
        self.disks.stalled = self.disks.stalled + 1 if is_stalled else 0
        self.relay._receive(self.link)
        self.stall.look()
        self.resort.look()
        if not self.relay.told[REQUEST].empty():
            self.resort.answer(*self.relay.told[REQUEST].get())


@pytest.fixture
def pair(node, cluster, monkeypatch, tmp_path, key_file):
    monkeypatch.setattr(heartbeat, "missing_vote", lambda _: None)
    monkeypatch.setattr(last_resort, "directly", cluster)
    for name in ("KERNEL_LOG", "SYSRQ"):
        monkeypatch.setattr(last_resort, name, tmp_path / name)
    peer = dataclasses.replace(node, name="db2")
    peer.in_cluster = True
    monkeypatch.setattr(node, "has_volume", lambda: True)
    one, other = socket.socketpair(type=socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
    db1, db2 = Side(node, one), Side(peer, other)
    db1.relay._send([])
    for side in (db2, db1, db2, db1):
        side.relay._receive(side.link)

    def resets_within(seconds, db1_stalls=True, db2_stalls=False):
        for _ in range(seconds):
            db1.tick(db1_stalls)
            db2.tick(db2_stalls)
        return last_resort.SYSRQ.exists()

    with one, other:
        yield SimpleNamespace(db1=db1, db2=db2, resets_within=resets_within)


def test_the_node_resets_itself_once_pacemaker_has_had_its_turn(pair, cluster, capsys):
    assert not pair.resets_within(DUE) and pair.resets_within(2)
    assert last_resort.SYSRQ.read_text() == "b"
    assert "--name hadb-outage --update storage-stalled --node db1" in cluster.changes[0]
    said = signs.Said(0, "db2", "hadb-monitor", capsys.readouterr().out)
    assert signs.read(said).cause.startswith(f"db1 had lacked its LUNs for {DUE} s, and reset itself")


def test_a_hung_system_disk_is_told_and_resets_the_node_only_once_it_holds_up_the_server(pair, capsys):
    pair.db1.system_disk._writing_since = pair.db1.node.now
    assert not pair.resets_within(300, db1_stalls=False)
    assert pair.db2.stall.of_system_disk().found == "the system disk of db1 hangs"
    pair.db1.is_held_up = True
    assert not pair.resets_within(DUE, db1_stalls=False) and pair.resets_within(2, db1_stalls=False)
    said = signs.Said(0, "db2", "hadb-monitor", capsys.readouterr().out)
    assert signs.read(said).cause.startswith("the system disk of db1 hung")


def test_the_peer_knows_of_a_stall_for_as_long_as_it_lasts(pair):
    pair.resets_within(TOLD - 1)
    assert not pair.db2.stall.finding()
    pair.resets_within(1)
    assert pair.db2.stall.finding().found == "db1 cannot read its LUNs"
    pair.resets_within(3, db1_stalls=False)
    assert not pair.db2.stall.finding()


def test_a_stall_of_the_passive_node_is_no_outage_whatever_it_says(pair):
    pair.db2.relay.tell(STALL, 0, 0)
    pair.resets_within(1, db1_stalls=False)
    assert not pair.db1.stall.finding()


def test_a_pause_that_the_peer_has_shared_is_waited_for(pair):
    assert not pair.resets_within(12, db2_stalls=True) and not pair.resets_within(300)


def test_a_peer_whose_monitor_began_during_the_stall_does_not_agree(pair):
    pair.db2.node.in_cluster = False
    assert not pair.resets_within(12)
    pair.db2.node.in_cluster = True
    assert not pair.resets_within(300)


def hold_the_database(cluster):
    cluster.outputs["crm_simulate"] = cluster.captured("crm_simulate-nothing")


def lose_quorum(cluster):
    cluster.outputs["crm_mon"] = cluster.outputs["crm_mon"].replace(
        'with_quorum="true"', 'with_quorum="false"'
    )


@pytest.mark.parametrize(
    "harm",
    [
        hold_the_database,
        lose_quorum,
        lambda cluster: cluster.failing.add("fence_ipmilan"),
        lambda cluster: cluster.failing.add("crm_mon"),
        lambda cluster: cluster.attributes.update({("hadb-fitness", "db2"): "[port-taken] it is; stop it"}),
    ],
    ids=["held", "no quorum", "no fencing", "no Pacemaker", "unfit"],
)
def test_the_conditions_are_those_for_giving_up_luns(pair, cluster, harm):
    harm(cluster)
    assert not pair.resets_within(2 * DUE)


def test_a_path_that_looks_alive_and_a_site_without_failover_after_reset_nothing(pair):
    pair.db1.disks.is_hopeless = lambda: False
    assert not pair.resets_within(2 * DUE)
    pair.db1.disks.is_hopeless, pair.db1.node.failover_after = lambda: True, 0
    assert not pair.resets_within(2 * DUE)


def test_luns_that_return_before_the_consent_are_kept_also_in_the_next_stall(pair):
    assert not pair.resets_within(DUE)
    assert not pair.resets_within(5, db1_stalls=False) and not pair.resets_within(DUE)


@pytest.mark.parametrize("answered", [0, math.nan, math.inf])
def test_a_consent_to_no_request_of_this_stall_counts_for_nothing(pair, cluster, answered):
    hold_the_database(cluster)
    assert not pair.resets_within(DUE)
    pair.db2.relay.tell(CONSENT, answered, 0)
    assert not pair.resets_within(2)


def test_a_node_with_its_luns_ignores_any_consent(pair):
    pair.db2.relay.tell(CONSENT, time.monotonic(), 0)
    assert not pair.resets_within(2 * DUE, db1_stalls=False)
