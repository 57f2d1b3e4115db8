"""Asking the kernel for what bridges know and for connections, without a program and without all of ``/proc/net/tcp``.

See rtnetlink(7) and sock_diag(7).
"""

from __future__ import annotations

import contextlib
import socket
import struct
from collections.abc import Iterator

from hadb_core.effects.netlink import addresses, attributes, query
from hadb_core.monitor.packets import Connection

__all__ = ["addresses", "bridged", "connections"]

_RTM_GETNEIGH = 30
_NEIGHBOUR_MESSAGE = struct.Struct("=B3xI4x")
_NDA_LLADDR = 2
_NETLINK_SOCK_DIAG, _SOCK_DIAG_BY_FAMILY = 4, 20
_DIAG_REQUEST = struct.Struct("=BBxxI")
_SOCKET_ID = struct.Struct("!HH16s16s12x")
_SOCKET_ID_OFFSET = 4
# TCP states by their numbers: all with a client that may wait, so not TIME_WAIT, CLOSE and LISTEN.
_WITH_A_CLIENT = sum(1 << state for state in (1, 3, 4, 5, 8, 9, 11))


def bridged() -> Iterator[tuple[str, int]]:
    """Yield the MAC addresses that bridges know, each with the interface index of its port."""
    for message in query(socket.NETLINK_ROUTE, _RTM_GETNEIGH, _NEIGHBOUR_MESSAGE.pack(socket.AF_BRIDGE, 0)):
        values = dict(attributes(message[_NEIGHBOUR_MESSAGE.size :]))
        yield values.get(_NDA_LLADDR, b"").hex(":"), _NEIGHBOUR_MESSAGE.unpack_from(message)[1]


def connections() -> Iterator[Connection]:
    """Yield the TCP connections of this node, also those that are being closed."""
    for family in (socket.AF_INET, socket.AF_INET6):
        request = _DIAG_REQUEST.pack(family, socket.IPPROTO_TCP, _WITH_A_CLIENT)
        # A kernel without IPv6 knows no such family.
        with contextlib.suppress(FileNotFoundError):
            for message in query(_NETLINK_SOCK_DIAG, _SOCK_DIAG_BY_FAMILY, request + bytes(_SOCKET_ID.size)):
                own_port, client_port, own, client = _SOCKET_ID.unpack_from(message, _SOCKET_ID_OFFSET)
                yield Connection(_text(family, own), own_port, _text(family, client), client_port)


def _text(family: int, packed: bytes) -> str:
    if family == socket.AF_INET:
        return socket.inet_ntoa(packed[:4])
    text = socket.inet_ntop(family, packed)
    # A server that listens on both protocols has its IPv4 clients as mapped addresses.
    return text.removeprefix("::ffff:") if "." in text else text
