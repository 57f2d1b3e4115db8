"""Whether this node's firewall lets the peer's packets to a port in, seen without listening on that port.

A packet socket gets its copy before the firewall, and a raw socket after it; see packet(7) and raw(7). So it does not
matter whether the firewall drops, rejects or resets, and no program finds its port taken.
"""

from __future__ import annotations

import contextlib
import ipaddress
import socket
import struct
import time
from collections.abc import Iterator
from typing import Literal, NamedTuple

from hadb_core.port import bpf, sockets, tap

Protocol = Literal["tcp", "udp"]
_NUMBERS = {"tcp": socket.IPPROTO_TCP, "udp": socket.IPPROTO_UDP}
_IP_HEADER, _PACKET_TYPE = 0xFFF00000, 0xFFFFF004  # as offsets: SKF_NET_OFF, SKF_AD_PKTTYPE
_IN_THE_FIREWALL = 0.05  # s that a packet may take from one socket to the other
_MOST = 1000  # packets that are read at a time


class Route(NamedTuple):
    """The way from the peer's address to a port at one of this node's, and back to the same port there."""

    own: str
    peer: str
    protocol: Protocol
    port: int


class Seen(NamedTuple):
    """On which NIC packets have arrived, ``""`` if none has; and whether one has passed the firewall."""

    nic: str = ""
    has_passed: bool = False


class Watch:
    """Collects the packets of a route until it is closed. This node must have the route's address."""

    def __init__(self, route: Route) -> None:
        is_ipv6 = ":" in route.own
        family = socket.AF_INET6 if is_ipv6 else socket.AF_INET
        traffic = socket.htons(tap.ARRIVING_IPV6 if is_ipv6 else tap.ARRIVING_IPV4)
        with contextlib.ExitStack() as opened:
            self._before = opened.enter_context(socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, traffic))
            self._behind = opened.enter_context(
                socket.socket(family, socket.SOCK_RAW, _NUMBERS[route.protocol])
            )
            # The kernel then makes no copies of what clients send to a VIP.
            self._behind.bind((route.own, 0))
            for one in (self._before, self._behind):
                one.setblocking(False)
                sockets.attach(one, [bpf.DROP])
                # These came before any program was there to choose.
                list(_origins(one))
            # In this order, lest a packet seem to have arrived and not passed.
            for one in (self._behind, self._before):
                sockets.attach(one, _choosing(route))
            self.close = opened.pop_all().close

    def seen(self) -> Seen:
        """Return what has come since the last call."""
        nics = list(_origins(self._before))
        has_passed = bool(list(_origins(self._behind)))
        if nics and not has_passed:
            time.sleep(_IN_THE_FIREWALL)
            has_passed = bool(list(_origins(self._behind)))
        return Seen(nics[-1] if nics else "", has_passed)


def _origins(watching: socket.socket) -> Iterator[str]:
    """Take the packets that wait, and yield where each is from: a packet socket names the NIC."""
    with contextlib.suppress(BlockingIOError):
        for _ in range(_MOST):
            yield watching.recvfrom(1)[1][0]


def _choosing(route: Route) -> list[bpf.Instruction]:
    """Return the program that keeps a route's packets. hadb's own have no IP options, so all offsets are fixed."""
    addresses = ipaddress.ip_address(route.peer).packed + ipaddress.ip_address(route.own).packed
    protocol_at, addresses_at = (6, 8) if ":" in route.own else (9, 12)
    words = struct.unpack(f"!{len(addresses) // 4}I", addresses)
    addresses_at += _IP_HEADER
    conditions = [
        # What a switch floods for another MAC address never gets as far as the firewall.
        (bpf.LOAD_WORD, _PACKET_TYPE, socket.PACKET_HOST),
        *((bpf.LOAD_WORD, addresses_at + 4 * index, word) for index, word in enumerate(words)),
        (bpf.LOAD_BYTE, _IP_HEADER + protocol_at, _NUMBERS[route.protocol]),
        (bpf.LOAD_HALF, addresses_at + len(addresses) + 2, route.port),
    ]
    program: list[bpf.Instruction] = []
    for load, offset, wanted in conditions:
        program += [(load, 0, 0, offset), (bpf.IF_EQUAL, 1, 0, wanted), bpf.DROP]
    return [*program, tap.KEEP]
