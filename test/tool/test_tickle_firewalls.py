"""Tickles through Linux's connection tracking on the client, on a router and on the node, over IPv4 and IPv6.

Each control takes one part of the product away, and shows the harm that the part prevents.
"""

from __future__ import annotations

import contextlib
import os
import select
import socket
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from relay_pair import Host
from scenario.wait import TooLateError, until

from hadb_core.monitor import netlink, tickle
from hadb_core.monitor.packets import Connection

pytestmark = [pytest.mark.timed, pytest.mark.skipif(os.geteuid() != 0, reason="needs root")]
_MANY = 40
_TCP_REPAIR = 19
_INVALID = "meta l4proto tcp ct state invalid drop;"
_ONLY_OUTWARDS = f"{_INVALID} ct state new tcp sport 3306 drop;"
_ONLY_SYNS = f"{_INVALID} ct state new tcp flags != syn drop;"


def _chain(hook: str, rules: str, kind: str = "filter") -> str:
    return f"chain {hook} {{ type {kind} hook {hook} priority 0; {rules} }};"


FIREWALLS = {
    "client": ("client", _chain("input", _ONLY_OUTWARDS)),
    # Before Linux 6.1, numbers behind the window are invalid too.
    "old client": ("client", _chain("input", f"{_ONLY_OUTWARDS} tcp flags == ack tcp sequence 0 drop;")),
    "router": ("router", _chain("forward", _ONLY_OUTWARDS)),
    "open router": ("router", _chain("forward", _INVALID)),
    "masquerading": ("router", _chain("postrouting", "oifname lan meta l4proto tcp masquerade;", "nat")),
    "node": ("node", _chain("input", _INVALID)),
    "strict node": ("node", _chain("input", _ONLY_SYNS) + _chain("output", _ONLY_SYNS)),
}


class Site:
    """A client, a router, and a node with the VIP and a listener."""

    def __init__(self, stack: contextlib.ExitStack, near: str, far: str, suffix: str) -> None:
        self.client, self.router, self.node = hosts = [Host() for _ in range(3)]
        self.vip, self.address, self._stack = f"{near}50", f"{far}2", stack
        for host in hosts:
            stack.callback(host.thread.shutdown)
            self.set(host, "ipv6/conf/default/accept_dad", 0)
        for nic, host, net, number in (("lan", self.node, near, 50), ("wan", self.client, far, 2)):
            self.router.ip(
                f"link add {nic} type veth peer name eth0 netns {host.id}",
                f"address add {net}1{suffix} dev {nic}",
                f"link set {nic} up",
            )
            host.ip(f"address add {net}{number}{suffix} dev eth0", "link set eth0 up")
            host.ip(f"route add default via {net}1")
        self.set(self.router, "ipv4/ip_forward", 1)
        self.set(self.router, "ipv6/conf/all/forwarding", 1)
        self._family = socket.AF_INET6 if ":" in near else socket.AF_INET
        self.listener = stack.enter_context(
            self.node.does(lambda: socket.create_server((self.vip, 3306), family=self._family))
        )
        self.listener.settimeout(10)

    @staticmethod
    def set(host: Host, name: str, value: int) -> None:
        host.does(Path("/proc/sys/net", name).write_text, str(value))

    def load(self, place: str, chains: str) -> None:
        getattr(self, place).does(subprocess.check_call, ["nft", f"table inet site {{ {chains} }}"])

    def filter(self, *names: str) -> None:
        for name in names:
            self.load(*FIREWALLS[name])

    def connecting(self, port: int = 0) -> socket.socket:
        one = self._stack.enter_context(self.client.does(socket.socket, self._family))
        one.setblocking(False)
        one.bind((self.address, port))
        one.connect_ex((self.vip, 3306))
        return one

    def abandoned(self) -> tuple[list[socket.socket], set[Connection]]:
        """Return clients whose server's sockets have gone without a word, and their connections."""
        waiting = [self.connecting() for _ in range(_MANY)]
        served = [self.listener.accept()[0] for _ in waiting]
        left = set(self.node.does(list, netlink.connections()))
        for one in served:
            one.setsockopt(socket.IPPROTO_TCP, _TCP_REPAIR, 1)
            one.close()
        return waiting, left

    def hanging(self, waiting: list[socket.socket], left: set[Connection]) -> int:
        """Return how many clients still wait after three rounds."""
        for _ in range(3):
            self.node.does(tickle.reset, left)
            _wait(lambda: not _silent(waiting), 0.5)
        return len(_silent(waiting))

    def kept_out(self, made: list[socket.socket], seconds: float) -> int:
        """Greet each client that the listener gets, and return how many have no greeting after so long."""

        def greet() -> bool:
            while not _silent([self.listener]):
                with contextlib.suppress(ConnectionError):
                    self._stack.enter_context(self.listener.accept()[0]).sendall(b"!")
            return not _silent(made)

        _wait(greet, seconds)
        late = _silent(made)
        return sum(one in late or bool(one.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)) for one in made)

    def unused(self) -> set[Connection]:
        return {Connection(self.vip, 3306, self.address, port) for port in range(20000, 20000 + _MANY)}


def _silent(sockets: list[socket.socket]) -> list[socket.socket]:
    ready = select.select(sockets, [], [], 0)[0]
    return [one for one in sockets if one not in ready]


def _wait(condition: Callable[[], object], seconds: float) -> None:
    with contextlib.suppress(TooLateError):
        until(condition, seconds, "", 0.02)


@pytest.fixture(
    params=[("192.0.2.", "198.51.100.", "/24"), ("2001:db8:1::", "2001:db8:2::", "/64")], ids=["IPv4", "IPv6"]
)
def site(request) -> Iterator[Site]:
    with contextlib.ExitStack() as stack:
        made = Site(stack, *request.param)
        made.connecting()
        made.listener.accept()[0].close()
        yield made


@pytest.mark.parametrize("firewall", ["client", "old client", "router", "masquerading"])
def test_waiting_clients_are_reset_behind_a_firewall(site, firewall, monkeypatch) -> None:
    site.filter(firewall)
    waiting, left = site.abandoned()
    with monkeypatch.context() as control:
        control.setattr(tickle, "_TICKLE", (tickle.ACK,))
        assert site.hanging(waiting, left)
    assert not site.hanging(waiting, left)


@pytest.mark.parametrize(
    ("firewall", "part", "without"),
    [
        ("node", "_bare_acks_to", lambda _: (tickle.bpf.DROP,)),
        ("strict node", "_bare_acks_to", lambda _: (tickle.bpf.DROP,)),
        ("strict node", "_Sender._send_below_firewall", lambda *_: None),
    ],
)
def test_they_are_reset_by_a_node_whose_firewall_drops_unknown_connections(
    site, firewall, part, without, monkeypatch
) -> None:
    site.filter("old client")
    waiting, left = site.abandoned()
    site.filter(firewall)
    site.set(site.node, "netfilter/nf_conntrack_tcp_loose", 0)
    with monkeypatch.context() as control:
        control.setattr(f"{tickle.__name__}.{part}", without)
        assert site.hanging(waiting, left) == _MANY
    site.node.ip("neigh flush dev eth0")
    assert not site.hanging(waiting, left)


@pytest.mark.parametrize("is_control", [False, True])
@pytest.mark.parametrize("firewall", ["node", "open router"])
def test_an_unanswered_tickle_keeps_no_later_connection_out(site, firewall, is_control, monkeypatch) -> None:
    site.filter("client", firewall)
    if is_control:
        monkeypatch.setattr(tickle, "_TICKLE", tickle._TICKLE[:-1])
    site.node.does(tickle.reset, site.unused())
    made = [site.connecting(one.client_port) for one in site.unused()]
    assert site.kept_out(made, 2) == (_MANY if is_control else 0)


@pytest.mark.parametrize("firewall", ["client", "router", "masquerading"])
def test_a_client_whose_syn_was_lost_with_the_node_connects(site, firewall) -> None:
    site.filter(firewall)
    site.load("node", _chain("input", "tcp dport 3306 drop;"))
    made = [site.connecting(one.client_port) for one in site.unused()]
    seen_as = site.vip.removesuffix("50") + "1" if firewall == "masquerading" else site.address
    site.node.does(tickle.reset, {one._replace(client=seen_as) for one in site.unused()})
    site.node.does(subprocess.check_call, ["nft", "delete table inet site"])
    assert not site.kept_out(made, 10)


@pytest.mark.parametrize("is_control", [False, True])
def test_a_tickle_leaves_no_half_open_entry_behind(site, is_control, monkeypatch) -> None:
    """Older kernels keep a stray SYN-ACK's numbers in such an entry, and then refuse the server's own."""
    site.filter("client", "router")
    site.load("node", _chain("input", "tcp dport 3306 drop;"))
    for one in site.unused():
        site.connecting(one.client_port).close()
    site.load("client", _chain("output", "tcp dport 3306 drop;"))
    if is_control:
        monkeypatch.setattr(tickle, "_TICKLE", tickle._TICKLE[:-1])
    site.node.does(tickle.reset, site.unused())
    entries = site.router.does(Path("/proc/thread-self/net/nf_conntrack").read_text)
    assert entries.count("SYN_SENT") == (_MANY if is_control else 0)


@pytest.mark.parametrize("is_control", [False, True])
def test_a_new_connection_from_a_tickled_port_is_not_reset(site, is_control, monkeypatch) -> None:
    site.filter("client", "router", "node")
    made = [site.connecting(one.client_port) for one in site.unused()]
    until(lambda: len(select.select([], made, [], 0)[1]) == _MANY, 10, "they do not connect", 0.02)
    if is_control:
        monkeypatch.setattr(netlink, "connections", list)
    site.node.does(tickle.reset, site.unused())
    assert site.kept_out(made, 5) == (_MANY if is_control else 0)
