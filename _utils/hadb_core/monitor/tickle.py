"""Resetting connections whose sequence numbers were lost with their node, through stateful firewalls and NAT.

A client answers a segment that does not fit with an ACK, which has the number that a reset needs.
Decision 0078 has the reasons for each segment.
"""

from __future__ import annotations

import contextlib
import functools
import socket
import struct
import time
from collections.abc import Collection

from hadb_core.monitor import netlink, next_hop, packets
from hadb_core.monitor.packets import Connection
from hadb_core.port import bpf, sockets, tap

SYN, RST, PSH, ACK = 0x02, 0x04, 0x08, 0x10
_TICKLE = (
    # The answer to this does not count against a host's limit on challenge ACKs, but conntrack drops most of them.
    ACK,
    # Conntrack passes this on an established connection, whatever its numbers are.
    SYN | ACK,
    # This removes what the two have left in conntrack where no connection is established. Clients ignore it.
    RST,
)
_ROUND_TRIP = 0.1  # s
_READ_BETWEEN = 16  # segments after each tickle, so that thousands of answers do not overflow the tap
_HOPS = 64
_TCP = struct.Struct("!HHIIBBH4x")
_SO_SNDBUFFORCE, _BUFFER = 32, 64 << 20


def reset(connections: Collection[Connection]) -> None:
    """Tickle each connection, and reset those whose clients answer.

    The kernel resets them too, but only if this node's firewall lets an ACK of an unknown connection in.
    """
    if not connections:
        return
    expected: dict[Connection, int] = {}
    answers = _bare_acks_to({one.port for one in connections})
    with tap.opened(tap.BOTH_WAYS, answers) as link, contextlib.closing(_Sender(link)) as sender:

        def read(*most: int) -> None:
            for answer in tap.segments(link, *most):
                if (one := Connection(*answer.destination, *answer.source)) in connections:
                    expected[one] = answer.acknowledged

        for connection in connections:
            for flags in _TICKLE:
                sender.send(connection, flags)
            read(_READ_BETWEEN)
        time.sleep(_ROUND_TRIP)
        read()
        # A client may have made a new connection from the same port meanwhile.
        for connection in expected.keys() - netlink.connections():
            sender.send(connection, RST, expected[connection])


def _bare_acks_to(ports: Collection[int]) -> tuple[bpf.Instruction, ...]:
    """Return a tap's program for the answers. To read queries and SAN traffic too would slow the new server."""
    return (
        (bpf.LOAD_HALF_AT_X, 0, 0, 2),
        # A range, because the list on the volume may name more ports than a program can hold.
        (bpf.IF_GREATER, 5, 0, max(ports)),
        (bpf.IF_GREATER, 0, 4, min(ports) - 1),
        (bpf.LOAD_BYTE_AT_X, 0, 0, 13),
        (bpf.AND, 0, 0, SYN | RST | PSH | ACK),
        (bpf.IF_EQUAL, 0, 1, ACK),
        tap.KEEP,
        bpf.DROP,
    )


class _Sender:
    """Sends segments without data. It keeps its sockets and next hops, because a round has thousands.

    link
        A packet socket, for what this node's firewall does not let out.
    """

    def __init__(self, link: socket.socket) -> None:
        self._link = link
        self._raw: dict[str, socket.socket] = {}
        self._next_hop = functools.cache(next_hop.find)

    def close(self) -> None:
        """Close the sockets that it has opened."""
        for raw in self._raw.values():
            raw.close()

    def send(self, connection: Connection, flags: int, sequence: int = 0) -> None:
        """Send the client a segment. It is lost if this node lacks the VIP or a route."""
        family = socket.AF_INET6 if ":" in connection.vip else socket.AF_INET
        vip, client = (socket.inet_pton(family, one) for one in (connection.vip, connection.client))
        header = _TCP.pack(connection.port, connection.client_port, sequence, 0, 5 << 4, flags, 1024)
        segment = packets.checksummed(vip + client, header)
        with contextlib.suppress(OSError):
            if connection.vip not in self._raw:
                self._raw[connection.vip] = _raw_socket(family, connection.vip)
            try:
                self._raw[connection.vip].sendto(segment, socket.MSG_DONTWAIT, (connection.client, 0))
            except PermissionError:
                self._send_below_firewall(family, vip, client, segment)

    def _send_below_firewall(self, family: int, vip: bytes, client: bytes, segment: bytes) -> None:
        if family == socket.AF_INET6:
            protocol = tap.ARRIVING_IPV6
            header = struct.pack("!IHBB", 6 << 28, len(segment), socket.IPPROTO_TCP, _HOPS) + vip + client
        else:
            protocol = tap.ARRIVING_IPV4
            start = struct.pack("!BxH4xBB", 0x45, 20 + len(segment), _HOPS, socket.IPPROTO_TCP)
            header = start + packets.checksum(start + vip + client) + vip + client
        nic, mac = self._next_hop(family, vip, client)
        self._link.sendto(header + segment, socket.MSG_DONTWAIT, (nic, protocol, 0, 0, mac))


def _raw_socket(family: int, vip: str) -> socket.socket:
    raw = socket.socket(family, socket.SOCK_RAW, socket.IPPROTO_TCP)
    try:
        # A raw socket would get a copy of every segment to the VIP.
        sockets.attach(raw, [bpf.DROP])
        raw.bind((vip, 0))
        # Segments that wait for a dead client's MAC address count against the buffer, and must not fill it.
        raw.setsockopt(socket.SOL_SOCKET, _SO_SNDBUFFORCE, _BUFFER)
    except OSError:
        raw.close()
        raise
    return raw
