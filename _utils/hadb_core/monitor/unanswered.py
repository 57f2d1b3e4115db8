"""SYNs that reach a node during their VIP's drain or after it, passed on to the node that announces the VIP next.

A client repeats its SYN at ever longer intervals, so by itself it may come as late again as the pause was long.
"""

from __future__ import annotations

import contextlib
import socket
import threading
import time

from hadb_core.monitor import packets
from hadb_core.monitor.packets import Connection
from hadb_core.port import instance, sockets, tap

_LONGEST_INTERVAL = 65  # s between two SYNs of a Linux client that has not given up
_MOST = 1 << 12  # SYNs that are kept, whatever is sent
_PACE = (
    0.001  # s between two SYNs, so that they do not overflow the backlog of a server that has just started
)


class Syns:
    """The last SYN of each connection whose client may still wait. Any thread may use it."""

    def __init__(self) -> None:
        self._kept: dict[Connection, tuple[float, bytes]] = {}
        self._lock = threading.Lock()

    def add(self, connection: Connection, packet: bytes = b"") -> None:
        """Keep a SYN, if need be in the place of the oldest."""
        with self._lock:
            self._kept.pop(connection, None)
            self._kept[connection] = time.monotonic(), packet
            if len(self._kept) > _MOST:
                del self._kept[next(iter(self._kept))]

    def discard(self, connection: Connection) -> None:
        """Forget a SYN."""
        with self._lock:
            self._kept.pop(connection, None)

    def connections(self) -> set[Connection]:
        """Return those whose SYN has not expired."""
        oldest = time.monotonic() - _LONGEST_INTERVAL
        with self._lock:
            return {connection for connection, (at, _) in self._kept.items() if at > oldest}

    def take(self) -> list[bytes]:
        """Return the packets that have not expired, the newest first, and forget all."""
        oldest = time.monotonic() - _LONGEST_INTERVAL
        with self._lock:
            taken, self._kept = self._kept, {}
        return [packet for at, packet in reversed(taken.values()) if at > oldest]


class Forwarder:
    """Passes a VIP's SYNs on over the client network, so that the other node's firewall judges them as it does any."""

    def __init__(self, vip: str, nic: str) -> None:
        self._vip, self._nic = vip, nic
        self._syns = Syns()
        self._has_more = threading.Event()

    def keep(self, syn: tap.Segment) -> None:
        """Take a SYN that has come while this node drains the VIP, or lacks it."""
        # One from another network would get into the clients' network this way.
        if syn.addressed_to == self._nic:
            self._syns.add(Connection(*syn.destination, *syn.source), syn.packet)
            self._has_more.set()

    def run(self) -> None:
        """Work for ever."""
        while True:
            self._has_more.wait()
            self._has_more.clear()
            # If the NIC is down or gone, the clients' next SYNs bring another try.
            with contextlib.suppress(OSError):
                self._follow_claims()

    def _follow_claims(self) -> None:
        for mac in packets.claims(self._nic, self._vip):
            if sockets.is_local(self._vip):
                if instance.is_gated(self._vip) and self._syns.connections():
                    continue
                # The VIP has come back, so its clients connect by themselves.
                self._syns.take()
            elif mac:
                self._pass_on(mac)
            if not self._syns.connections():
                return

    def _pass_on(self, mac: bytes) -> None:
        protocol = tap.ARRIVING_IPV6 if ":" in self._vip else tap.ARRIVING_IPV4
        with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, 0) as link:
            for packet in filter(None, map(with_checksum, self._syns.take())):
                link.sendto(packet, (self._nic, protocol, 0, 0, mac))
                time.sleep(_PACE)


def with_checksum(packet: bytes) -> bytes:
    """Return a tap's packet as it can be sent; nothing if the tap has cut it short.

    A sender on the same machine, such as another guest of a hypervisor, leaves the TCP checksum unfinished.
    """
    if packet[0] >> 4 == 4:
        tcp_at, end, addresses = (packet[0] & 15) * 4, int.from_bytes(packet[2:4], "big"), packet[12:20]
    else:
        tcp_at, addresses = tap.IPV6_HEADER, packet[8 : tap.IPV6_HEADER]
        end = tcp_at + int.from_bytes(packet[4:6], "big")
    if not tcp_at + packets.TCP_HEADER <= end <= len(packet):
        return b""
    return packet[:tcp_at] + packets.checksummed(addresses, packet[tcp_at:end])
