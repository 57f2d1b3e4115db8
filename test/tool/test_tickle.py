"""Tickle ACKs and questions to neighbours between real kernels' network stacks, over IPv4 and IPv6."""

from __future__ import annotations

import ctypes
import os
import select
import socket
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from scenario.wait import until

from hadb_core.monitor import clients, packets

pytestmark = [pytest.mark.timed, pytest.mark.skipif(os.geteuid() != 0, reason="needs root")]
_NEW_NETWORK = 0x40000000
_MAC = "02:00:00:00:00:50"


class Host:
    """A thread with a network namespace of its own, which ends with it."""

    def __init__(self) -> None:
        self.thread = ThreadPoolExecutor(1)
        assert self.does(ctypes.CDLL(None).unshare, _NEW_NETWORK) == 0
        self.id = self.thread._threads.copy().pop().native_id

    def does(self, function, *arguments):
        return self.thread.submit(function, *arguments).result(60)

    def ip(self, *lines: str) -> None:
        for line in lines:
            self.does(subprocess.check_call, ["ip", *line.split()])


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
        tables = "".join(
            old.does(Path(f"/proc/thread-self/net/{name}").read_text) for name in ("tcp", "tcp6")
        )
        (known,) = clients.unpacked(clients.packed(list(clients.connections(tables, [vip], 3306))))
        old.ip(f"link set eth0 netns {new.id}")
        new.ip(*serve)
        until(lambda: new.does(packets.neighbours, "eth0", [address]), 30, "the link is not back")
        assert select.select([waiting], [], [], 0.5)[0] == [], "it has noticed by itself"
        until(
            lambda: new.does(packets.tickle, known, 0) or select.select([waiting], [], [], 0.6)[0],
            30,
            "it hangs",
        )
        with pytest.raises(ConnectionResetError):
            waiting.recv(1)
