"""The monitor's announcements and witnesses between real network stacks. The monitor's clock is the test's."""

from __future__ import annotations

import ctypes
import os
import socket
import subprocess
from pathlib import Path

import pytest
from relay_pair import Host
from scenario.wait import until

from hadb_core.checks.network import attribute
from hadb_core.monitor import bridge, lookout, network, packets
from hadb_core.monitor.node import Node
from hadb_core.monitor.reach import Reach
from hadb_core.port import instance

pytestmark = [pytest.mark.timed, pytest.mark.skipif(os.geteuid() != 0, reason="needs root")]
_NEW_MOUNTS = 0x20000
_OLD_MAC = "02:00:00:00:00:99"
_ROUTER, _OWN, _VIP, _GUEST = 1, 11, 50, 77


class Site:
    """A node and a router on a switch."""

    def __init__(self, prefix: str) -> None:
        self.prefix, self.is_six = prefix, ":" in prefix
        self.hosts = self.switch, self.router, self.server, self.guest = [Host() for _ in range(4)]
        for host in self.hosts:
            host.does(Path("/proc/sys/net/ipv6/conf/default/accept_dad").write_text, "0")
        assert self.server.does(ctypes.CDLL(None).unshare, _NEW_MOUNTS) == 0
        own_sysfs = "mount --make-rprivate / && mount -t sysfs sysfs /sys"
        self.server.does(subprocess.check_call, ["sh", "-c", own_sysfs])
        self.switch.ip("link add name lan up type bridge mcast_snooping 0")
        for port, host in (("to-router", self.router), ("to-node", self.server)):
            self.switch.ip(f"link add name {port} up master lan type veth peer name eth0 netns {host.id}")
            host.ip("link set eth0 up")
        self.add(self.router, _ROUTER)

    def address(self, number: int) -> str:
        return f"{self.prefix}{number}"

    def add(self, host: Host, number: int, nic: str = "eth0") -> None:
        host.ip(f"address add {self.address(number)}/{64 if self.is_six else 24} dev {nic}")

    def start_monitor(self, nic: str = "eth0") -> None:
        vips, ours = {"nova": [self.address(_VIP), nic]}, [self.address(_OWN)]
        self.node = Node(["db1", "db2"], [], "", "", {"port": 3306}, vips, ours, 18)
        self.node.run_all = lambda *_, **__: {"retcode": 6}
        (self.segment,) = network.segments(self.node)

    def after(self, seconds: int) -> str | None:
        """Let the monitor work, and return the code that it reports then."""
        for _ in range(seconds):
            self.node.now += 1
            self.server.does(self.segment.look)
        found = self.segment.finding()
        return found and found.code

    def until_reached(self, nic: str = "eth0", number: int = _ROUTER) -> None:
        host = [self.address(number)]
        until(lambda: self.server.does(packets.neighbours, nic, host), 30, "the neighbour does not answer")

    def mislead_router(self) -> None:
        """Give the router the VIP's old place, for four hours."""
        family = "ipv6" if self.is_six else "ipv4"
        for name, value in (("base_reachable_time_ms", "14400000"), ("locktime", "0")):
            self.router.does(Path(f"/proc/sys/net/{family}/neigh/eth0/{name}").write_text, value)
        self.router.ip(f"neighbour replace {self.address(_VIP)} lladdr {_OLD_MAC} nud reachable dev eth0")

    def drop_announcements(self) -> None:
        name = "ipv6/conf/eth0/drop_unsolicited_na" if self.is_six else "ipv4/conf/eth0/drop_gratuitous_arp"
        self.router.does(Path("/proc/sys/net", name).write_text, "1")

    def serves(self) -> bool:
        family = socket.AF_INET6 if self.is_six else socket.AF_INET
        with (
            self.server.does(lambda: socket.create_server(("", 3306), family=family)),
            self.router.does(socket.socket, family) as client,
        ):
            client.settimeout(0.5)
            return client.connect_ex((self.address(_VIP), 3306)) == 0


@pytest.fixture(params=["192.0.2.", "2001:db8::"])
def site(request, monkeypatch, tmp_path):
    monkeypatch.setattr(packets, "_ANSWER", 0.02)
    monkeypatch.setattr(instance, "STATE", str(tmp_path))
    made = Site(request.param)
    yield made
    for host in made.hosts:
        host.thread.shutdown()


@pytest.mark.parametrize("monitor", ["runs", "restarts"])
@pytest.mark.parametrize("router", ["gateway", "route", "route beside a gateway", "unknown"])
def test_clients_are_served_soon_after_an_outage_in_which_the_vip_has_moved(site, router, monitor):
    site.add(site.server, _OWN)
    if "route" in router:
        far = "2001:db8:1::/64" if site.is_six else "198.51.100.0/24"
        site.server.ip(f"route add {far} via {site.address(_ROUTER)}")
    if "gateway" in router:
        site.server.ip(f"route add default via {site.address(_ROUTER if router == 'gateway' else 2)}")
    if router != "unknown":
        site.drop_announcements()
    site.start_monitor()
    site.after(5)
    site.mislead_router()
    site.switch.ip("link set to-node nomaster")
    site.after(10)
    site.add(site.server, _VIP)
    if monitor == "restarts":
        site.start_monitor()
    site.after(80)
    site.switch.ip("link set to-node master lan")
    assert not site.serves(), "the router has learnt it without the monitor"
    site.after(7)
    assert site.serves()


@pytest.mark.parametrize("route", ["via {} table 100", "nexthop via {} nexthop via {}"])
def test_a_gateway_of_another_table_or_a_multipath_route_is_a_witness(site, route):
    site.add(site.server, _OWN)
    site.server.ip("route add default " + route.format(site.address(_ROUTER), site.address(2)))
    site.start_monitor()
    site.after(5)
    assert site.address(_ROUTER) in site.segment.witnesses


@pytest.fixture
def serving(site):
    """The node has had the VIP for a while, and then the router has learnt a wrong place."""
    site.add(site.server, _OWN)
    site.add(site.server, _VIP)
    site.server.ip(f"route add default via {site.address(_ROUTER)}")
    site.until_reached()
    site.start_monitor()
    site.after(40)
    site.mislead_router()
    return site


def test_a_vip_is_announced_once_a_minute(serving):
    serving.after(20)
    assert not serving.serves()
    serving.after(40)
    assert serving.serves()


def test_a_vip_is_announced_when_the_carrier_returns(serving):
    for state, carrier in (("down", "0"), ("up", "1")):
        assert not serving.serves()
        serving.switch.ip(f"link set to-node {state}")
        until(lambda c=carrier: serving.server.does(attribute, "eth0", "carrier") == c, 30, "no change")
        if state == "up":
            serving.until_reached()
        serving.after(1)
    assert serving.serves()


def test_a_vip_that_is_being_stopped_is_not_announced(serving, tmp_path):
    mark = tmp_path / f"{serving.address(_VIP).upper()}.leaving"
    mark.touch()
    serving.after(70)
    assert not serving.serves()
    mark.unlink()
    serving.after(70)
    assert serving.serves()


def _bridge(site: Site, nic: str) -> None:
    """Put the node's address on a bridge with a guest. The macvlan ``upper`` stands for a VLAN on it."""
    site.server.ip(
        "link add name br0 up type bridge mcast_snooping 0",
        # A veth would count as a local port.
        "link add link eth0 name uplink up master br0 type macvlan mode passthru",
        f"link add name v0 up master br0 type veth peer name eth0 netns {site.guest.id}",
        "link add link br0 name upper up type macvlan mode bridge",
    )
    site.guest.ip("link set eth0 up")
    site.add(site.guest, _GUEST)
    site.add(site.server, _OWN, nic)
    for number in (_ROUTER, _GUEST):
        site.until_reached(nic, number)
        site.server.ip(f"neighbour replace {site.address(number)} lladdr {_OLD_MAC} nud stale dev {nic}")
    site.start_monitor(nic)


@pytest.mark.parametrize("nic", ["br0", "upper"])
@pytest.mark.parametrize("cut", ["nomaster", "down"])
def test_a_guest_on_the_bridge_does_not_hide_a_lost_uplink(site, monkeypatch, nic, cut):
    _bridge(site, nic)
    assert site.after(10) is None
    assert site.segment.witnesses == [site.address(_ROUTER)]
    report = Reach(witnesses=(f"nova={site.address(_ROUTER)}",))
    monkeypatch.setattr(lookout.reach, "parse", lambda _: report)
    assert site.server.does(lookout.look, site.node, False)[0] == "ok"
    site.switch.ip(f"link set to-node {cut}")
    until(lambda: site.server.does(bridge.has_carrier, nic) == (cut != "down"), 30, "the carrier is wrong")
    assert site.after(10) == "network-lost"
    assert site.server.does(lookout.look, site.node, False)[0] == "lost"
    # The control: taken for an uplink, the guest's port hides the loss.
    monkeypatch.setattr(bridge.network, "GUEST_KINDS", ())
    assert site.after(15) is None
    assert site.server.does(lookout.look, site.node, False)[0] == "ok"


@pytest.mark.parametrize("role", ["gateway", "the peer's witness"])
def test_a_node_whose_only_witness_would_be_its_guest_goes_by_the_carrier(site, role):
    _bridge(site, "br0")
    site.router.ip("address flush dev eth0")
    if role == "gateway":
        site.server.ip(f"route add default via {site.address(_GUEST)}")
    else:
        site.node.peer = Reach(witnesses=(f"nova={site.address(_GUEST)}",))
    assert (site.after(20), site.segment.witnesses, site.segment.is_measured) == (None, [], True)
    site.switch.ip("link set to-node down")
    until(lambda: site.after(1) == "network-lost", 30, "the lost uplink is not reported")
