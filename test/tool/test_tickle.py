"""Tickle ACKs, the relay and questions to neighbours between real kernels' network stacks, over IPv4 and IPv6."""

from __future__ import annotations

import contextlib
import os
import select
import socket
import subprocess
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace

import pytest
import relay_pair
from relay_pair import Host
from scenario.wait import until

from hadb_core.monitor import clients, netlink, packets, relay, signatures, tickle, vips
from hadb_core.monitor.relay import Relay, successors
from hadb_core.port import tap

pytestmark = [pytest.mark.timed, pytest.mark.skipif(os.geteuid() != 0, reason="needs root")]
_MAC = "02:00:00:00:00:50"


@pytest.fixture
def hosts() -> Iterator[list[Host]]:
    made = [Host() for _ in range(3)]
    yield made
    for host in made:
        host.thread.shutdown()


@pytest.mark.parametrize(
    ("vip", "own"), [("192.0.2.50", "192.0.2.1/24"), ("2001:db8::50", "2001:db8::1/64 nodad")]
)
def test_a_client_that_waits_for_a_lost_node_is_reset_by_the_new_one(
    hosts: list[Host], vip: str, own: str
) -> None:
    client, old, new = hosts
    address, _, rest = own.partition("/")
    client.ip(
        f"link add eth0 type veth peer name eth0 address {_MAC} netns {old.id}", f"address add {own} dev eth0"
    )
    serve = f"address add {vip}/{rest} dev eth0", "link set eth0 up"
    client.ip("link set eth0 up")
    old.ip(*serve)
    until(lambda: old.does(packets.neighbours, "eth0", [address]), 30, "the neighbour does not answer")
    assert old.does(packets.neighbours, "eth0", [f"{address}1"]) == {}
    # One socket for both protocols, as with bind_address '*'.
    listener = old.does(lambda: socket.create_server(("", 3306), family=socket.AF_INET6, dualstack_ipv6=True))
    with listener, client.does(socket.create_connection, (vip, 3306)) as waiting, listener.accept()[0]:
        (known,) = clients.unpacked(clients.packed(old.does(list, netlink.connections())))
        assert (known.vip, known.client) == (vip, address)
        assert vip in old.does(netlink.addresses, "eth0") and old.does(netlink.addresses, "eth1") == []
        old.ip(f"link set eth0 netns {new.id}")
        new.ip(*serve)
        until(lambda: new.does(packets.neighbours, "eth0", [address]), 30, "the link is not back")
        assert select.select([waiting], [], [], 0.5)[0] == [], "it has noticed by itself"
        until(
            lambda: new.does(tickle.reset, {known}) or select.select([waiting], [], [], 0.6)[0],
            30,
            "it hangs",
        )
        with pytest.raises(ConnectionResetError):
            waiting.recv(1)


@pytest.mark.parametrize(("port", "payloads"), [(3260, set()), (3306, {b""}), (3307, {b""}), (3308, set())])
def test_looking_for_answers_to_tickles_reads_neither_queries_nor_other_ports(
    hosts: list[Host], port: int, payloads: set[bytes]
) -> None:
    client, node, _ = hosts
    relay_pair.wire(*hosts)
    with (
        node.does(tap.opened, tap.BOTH_WAYS, tickle._bare_acks_to({3306, 3307})) as link,
        node.does(socket.create_server, ("", port)) as listener,
        client.does(socket.create_connection, (relay_pair.VIPS[0], port)) as asking,
        listener.accept()[0] as served,
    ):
        asking.sendall(b"query")
        assert served.recv(5) == b"query"
        assert {one.payload for one in tap.segments(link)} == payloads


def test_the_peers_connection_to_a_vip_never_reaches_the_server_and_a_failure_has_its_reason(
    hosts: list[Host],
) -> None:
    passive, active, _ = hosts
    passive.ip(f"link add eth0 type veth peer name eth0 netns {active.id}")
    assert passive.does(vips.connect, "192.0.2.50", 3306) == "", "without a route nothing is known"
    passive.ip("address add 192.0.2.12/24 dev eth0", "link set eth0 up")
    active.ip("address add 192.0.2.50/24 dev eth0", "link set eth0 up")
    until(
        lambda: passive.does(vips.connect, "192.0.2.50", 3306) == "connection refused",
        30,
        "it is not refused",
    )
    with active.does(socket.create_server, ("", 3306)) as listener:
        assert passive.does(vips.connect, "192.0.2.50", 3306) == ""
        assert select.select([listener], [], [], 0.5)[0] == []
        active.ip("route add blackhole 192.0.2.12/32")
        assert passive.does(vips.connect, "192.0.2.50", 3306) == "no answer"


@pytest.mark.parametrize(("vip", "cut"), list(zip(relay_pair.VIPS, ("hb1", "hb2"), strict=True)))
def test_the_peer_hears_of_connections_to_a_vip_over_either_link_and_behind_a_firewall(
    hosts, vip, cut
) -> None:
    client, active, passive = hosts
    relay_pair.wire(*hosts)
    rules = "type filter hook input priority 0; policy drop; ct state established accept; meta l4proto icmpv6 accept;"
    passive.does(subprocess.check_call, ["nft", f"table inet site {{ chain input {{ {rules} }}; }}"])
    active.ip(f"link set {cut} down")
    peer, heard = relay_pair.started(passive, 2, 1), set()
    active.does(
        threading.Thread(
            target=Relay(relay_pair.VIPS, relay_pair.NICS, relay_pair.links(1, 2)).run, daemon=True
        ).start
    )
    until(lambda: peer.heard_at > 0, 30, "the relays do not meet")
    with active.does(lambda: socket.create_server(("", 3307), family=socket.AF_INET6, dualstack_ipv6=True)):
        made = [
            client.does(socket.create_connection, (address, 3307)) for address in ("192.0.2.11", *[vip] * 100)
        ]
        wanted = {packets.Connection(vip, 3307, *one.getsockname()[:2]) for one in made[1:]}
        until(
            lambda: heard.update(peer.take()) or heard >= wanted, 30, lambda: f"it has heard of {len(heard)}"
        )
    assert heard == wanted


def test_a_node_that_has_rebooted_is_told_its_own_connections_and_its_peer_keeps_them(hosts) -> None:
    _, active, passive = hosts
    relay_pair.wire(*hosts)
    peer, heard = relay_pair.started(passive, 2, 1), set()
    left = [packets.Connection(relay_pair.VIPS[0], 3306, "192.0.2.1", port) for port in range(40000, 40050)]
    own, other, port = relay_pair.links(1, 2)[0]
    a_day_longer_up = relay._HEADER.pack(relay._VERSION, time.monotonic() + 86400, 0)
    with active.does(socket.socket, socket.AF_INET, socket.SOCK_DGRAM) as earlier_boot:
        earlier_boot.bind((own, port))
        for some in (left[:25], left[25:]):
            datagram = _signed(a_day_longer_up + b"".join(map(relay._entry, some)), peer)
            earlier_boot.sendto(datagram, (other, port))
    until(lambda: len(peer._young) == len(left), 30, "the peer has not heard of them")
    rebooted = relay_pair.started(active, 1, 2)
    until(lambda: heard.update(rebooted.take()) or heard == set(left), 30, lambda: f"it knows {len(heard)}")
    assert peer.take() == left


def _signed(message: bytes, receiver: Relay) -> bytes:
    """Return a datagram as from a monitor that has the key and has met the receiver."""
    (datagram,) = signatures.Signatures().signed(message, receiver.signatures._name)
    return datagram


def _say(host: Host, nic: str, link: list, client_port: int, receiver: Relay) -> packets.Connection:
    """Send the peer one entry from a link's address, through a NIC."""
    own, other, port = link
    entry = packets.Connection(relay_pair.VIPS[0], 3306, "192.0.2.1", client_port)
    with host.does(relay._opened, nic, own, other, port) as sender:
        sender.send(
            _signed(relay._HEADER.pack(relay._VERSION, time.monotonic(), 0) + relay._entry(entry), receiver)
        )
    return entry


@pytest.mark.parametrize("is_control", [False, True])
@pytest.mark.parametrize("number", [0, 1], ids=["IPv4", "IPv6"])
def test_the_relay_does_not_hear_the_peers_address_on_the_client_nic(
    hosts, number, is_control, monkeypatch
) -> None:
    client, active, passive = hosts
    relay_pair.wire(*hosts)
    link, gateway = relay_pair.links(2, 1)[number], ("192.0.2.11", "2001:db8::11")[number]
    for name in ("all", "eth0"):
        active.does(Path(f"/proc/sys/net/ipv4/conf/{name}/rp_filter").write_text, "0")
    client.ip(f"address add {link[0]} dev eth0" + " nodad" * number, f"route add {link[1]} via {gateway}")
    until(lambda: client.does(packets.neighbours, "eth0", [gateway]), 30, "the client network is not up")
    if is_control:
        monkeypatch.setattr(relay, "_bind_to", lambda *_: None)
    own = relay_pair.started(active, 1, 2)
    stray = _say(client, "eth0", link, 40000, own)
    until(
        lambda: _say(passive, relay_pair.NICS[number], link, 40001, own) in own.peek(),
        30,
        "the peer is not heard",
    )
    assert (stray in own.peek()) == is_control


@pytest.mark.parametrize("number", [0, 1], ids=["IPv4", "IPv6"])
def test_the_relay_hears_and_speaks_on_a_nic_that_was_deleted_and_made_again(hosts, number) -> None:
    _, active, passive = hosts
    relay_pair.wire(*hosts)
    both = relay_pair.started(active, 1, 2), relay_pair.started(passive, 2, 1)
    active.ip("link delete eth0", "link delete hb1", "link delete hb2")
    relay_pair.wire(*hosts)
    active.ip(f"link delete {relay_pair.NICS[1 - number]}")
    since = time.monotonic()
    until(lambda: all(one.heard_at > since + 1 for one in both), 30, "the relays do not meet again")


@contextlib.contextmanager
def _working(host: Host, node: SimpleNamespace, *loops) -> Iterator[None]:
    """Run endless loops on a host. Afterwards the node is emptied, which ends each at its next look at it."""

    def work(loop) -> None:
        try:
            loop()
        except AttributeError:
            if vars(node):
                raise

    threads = [threading.Thread(target=work, args=(loop,), daemon=True) for loop in loops]
    for thread in threads:
        host.does(thread.start)
    try:
        yield
    finally:
        vars(node).clear()
        for thread in threads:
            thread.join(30)
    assert not any(thread.is_alive() for thread in threads)


def test_a_client_that_waits_for_a_starting_server_is_listed_beside_those_of_the_node_before(
    hosts, tmp_path, monkeypatch
) -> None:
    client, active, _ = hosts
    relay_pair.wire(*hosts)
    service, file = (relay_pair.VIPS[0], 3306), tmp_path / ".hadb-clients"
    earlier = packets.Connection(*service, "192.0.2.2", 40000)
    file.write_text(clients.packed([earlier]))
    node = SimpleNamespace(
        mount_point=tmp_path, vips={"nova": (service[0], "eth0")}, links=[], relay=[], now=0
    )
    node.server, node.is_mounted = lambda: 0, lambda: True
    monkeypatch.setattr(clients.instance, "holder", os.getpid)
    watched = clients.Clients(node)
    with (
        _working(active, node, watched.run, watched.save),
        active.does(socket.create_server, service),
        client.does(socket.create_connection, service) as waiting,
    ):
        wanted = {earlier, packets.Connection(*service, *waiting.getsockname())}
        until(lambda: clients.unpacked(file.read_text()) == wanted, 30, "it is not listed")


def test_the_next_connection_of_a_client_is_foreseen(hosts) -> None:
    client, active, _ = hosts
    relay_pair.wire(*hosts)
    service = (relay_pair.VIPS[0], 3307)
    with active.does(socket.create_server, service):
        made = [client.does(socket.create_connection, service) for _ in range(50)]
    young = [packets.Connection(*service, *one.getsockname()) for one in made]
    missed = [one for known, one in enumerate(young[1:], 1) if one not in successors(young[:known])]
    # Linux begins at another port every 10 s, and at the end of its range.
    assert len(missed) <= 2
