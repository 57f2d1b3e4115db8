"""ocf:hadb:address keeps a VIP from being the source of the node's own connections; a check reports the rest."""

from __future__ import annotations

import os
import socket
from pathlib import Path
from types import SimpleNamespace

import pytest
from agent_chroot import SUCCESS, Agents
from chroots import WITH_MARIADB
from relay_pair import Host

from hadb_core.checks import network

pytestmark = [pytest.mark.timed, pytest.mark.skipif(os.geteuid() != 0, reason="needs root")]
_VIPS, _SIX = ("192.0.2.50", "192.0.2.51"), "2001:db8::50"


class Site:
    """A node with the agent, and a client on its cable."""

    def __init__(self, suite: str, directory: Path) -> None:
        self.node, self.client = Host(), Host()
        self.node.ip(
            f"link add name eth0 up type veth peer name eth0 netns {self.client.id}", "link set lo up"
        )
        self.client.ip("link set eth0 up", "address add 192.0.2.1/24 dev eth0")
        self.agents = Agents(suite, directory)

    def act(self, action: str, *vips: str) -> None:
        for vip in vips:
            parameters = {"ip": vip, "cidr_netmask": "64" if ":" in vip else "24", "nic": "eth0"}
            done = self.node.does(self.agents.act, "address", action, parameters)
            assert done.returncode == SUCCESS, done.stderr

    def found(self) -> list[str]:
        node = SimpleNamespace(vips={vip: (vip, "eth0") for vip in (*_VIPS, _SIX)})
        return [one.code for one in self.node.does(list, network.sources(node))]

    def source(self, host: str) -> str:
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        with self.node.does(socket.socket, family, socket.SOCK_DGRAM) as probe:
            probe.connect((host, 9))
            return probe.getsockname()[0]

    def record_ip(self) -> None:
        """Log each run of ip, and ``lost`` if the node lacks a VIP after it."""
        log = self.agents.directory / "ip"
        tests = "".join(f'/bin/ip -o address | grep -q " {vip}/" || echo lost >>{log}\n' for vip in _VIPS)
        self.agents.fake("ip", f'#!/bin/sh\necho "$*" >>{log}\n/bin/ip "$@" || exit\n{tests}')


@pytest.fixture(params=WITH_MARIADB)
def site(request, tmp_path):
    made = Site(request.param, tmp_path)
    yield made
    for host in (made.node, made.client):
        host.thread.shutdown()


def test_an_ipv6_vip_is_no_source_also_if_an_earlier_release_has_added_it(site):
    site.node.ip("address add 2001:db8::1011/64 dev eth0 nodad", f"address add {_SIX}/64 dev eth0 nodad")
    assert (site.source("2001:db8::1"), site.found()) == (_SIX, ["vip-is-source"])
    site.act("monitor", _SIX)
    assert (site.source("2001:db8::1"), site.found()) == ("2001:db8::1011", [])
    site.act("stop", _SIX)
    site.act("start", _SIX)
    assert (site.source("2001:db8::1"), site.found()) == ("2001:db8::1011", [])
    site.act("stop", _SIX)


@pytest.mark.parametrize("cause", ["promoted", "first"])
def test_ipv4_vips_step_behind_the_nodes_address_and_keep_their_clients(site, cause):
    own = "192.0.2.11/24 dev eth0"
    vips = [f"address add {vip}/24 dev eth0" for vip in _VIPS]
    promotion = Path("/proc/sys/net/ipv4/conf/eth0/promote_secondaries")
    site.node.does(promotion.write_text, str(int(cause == "promoted")))
    site.node.ip(*([f"address add {own}", *vips, f"address del {own}"] if cause == "promoted" else vips))
    site.node.ip(f"address add {own}", "route add default via 192.0.2.1")
    assert (site.source("198.51.100.1"), site.found()) == (_VIPS[0], ["vip-is-source"])
    site.record_ip()
    with (
        site.node.does(socket.create_server, ("", 3306)) as listener,
        site.client.does(socket.create_connection, (_VIPS[0], 3306), 10) as client,
        listener.accept()[0] as session,
    ):
        site.act("monitor", *_VIPS)
        session.sendall(b"x")
        assert client.recv(1) == b"x"
    assert "lost" not in site.agents.said("ip")
    assert {site.source("192.0.2.1"), site.source("198.51.100.1")} == {"192.0.2.11"}
    assert site.found() == []


def test_vips_alone_in_their_subnet_are_reported_and_left_alone_until_the_node_has_an_address(site):
    site.act("start", *_VIPS)
    site.record_ip()
    site.act("monitor", *_VIPS)
    assert len(site.agents.said("ip").splitlines()) == len(_VIPS), "a monitor action runs ip once"
    assert site.found() == ["vip-is-source"]
    site.node.ip("address add 192.0.2.11/24 dev eth0")
    site.act("monitor", *_VIPS)
    assert site.found() == []
    site.act("stop", *_VIPS)
    assert site.source("192.0.2.1") == "192.0.2.11"


def test_a_vip_is_marked_as_leaving_for_as_long_as_it_is_being_stopped(site):
    state = site.agents.directory / "state"
    site.agents.fake("ip", f'#!/bin/sh\necho "$2" {state}/*.leaving >>{state}/../ip\nexec /bin/ip "$@"\n')
    site.act("start", _VIPS[0])
    assert f"{_VIPS[0]}.leaving" not in site.agents.said("ip")
    site.act("stop", _VIPS[0])
    assert f"del {state}/{_VIPS[0]}.leaving" in site.agents.said("ip")
    assert not list(state.glob("*.leaving"))
