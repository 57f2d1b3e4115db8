"""Where the kernel would send a packet, for one that is sent by a packet socket. See rtnetlink(7)."""

from __future__ import annotations

import contextlib
import errno
import socket
import struct

from hadb_core.effects.netlink import ATTRIBUTE, attributes, query

# The kernel's rtmsg and ndmsg, which have the same size.
_ROUTE, _NEIGHBOUR = struct.Struct("=BBB9x"), struct.Struct("=B3xi2xBx")
_GET_ROUTE, _NEW_NEIGHBOUR, _GET_NEIGHBOUR = 26, 28, 30
_REQUEST, _ACKNOWLEDGE, _CREATE = 0x1, 0x4, 0x400
_DESTINATION, _SOURCE, _NIC, _GATEWAY = 1, 2, 4, 5
_MAC = 2
_NTF_USE = 1


def find(family: int, source: bytes, destination: bytes) -> tuple[str, bytes]:
    """Return the NIC and the next hop's MAC address.

    Raises OSError without a route, and while the MAC address is unknown. The kernel then begins to resolve it.
    """
    bits = 8 * len(source)
    ends = _attribute(_DESTINATION, destination) + _attribute(_SOURCE, source)
    route = _query(_GET_ROUTE, _ROUTE.pack(family, bits, bits) + ends)
    (index,) = struct.unpack("=i", route[_NIC])
    hop = _attribute(_DESTINATION, route.get(_GATEWAY, destination))
    try:
        mac = _query(_GET_NEIGHBOUR, _NEIGHBOUR.pack(family, index, 0) + hop)[_MAC]
    except (FileNotFoundError, KeyError):
        _query(_NEW_NEIGHBOUR, _NEIGHBOUR.pack(family, index, _NTF_USE) + hop, _ACKNOWLEDGE | _CREATE)
        raise OSError(errno.EHOSTUNREACH, "the next hop is not resolved") from None
    return socket.if_indextoname(index), mac


def _attribute(kind: int, address: bytes) -> bytes:
    return ATTRIBUTE.pack(ATTRIBUTE.size + len(address), kind) + address


def _query(kind: int, request: bytes, flags: int = 0) -> dict[int, bytes]:
    """Return the attributes of the kernel's answer."""
    with contextlib.closing(query(socket.NETLINK_ROUTE, kind, request, _REQUEST | flags)) as answer:
        return dict(attributes(next(answer, b"")[_ROUTE.size :]))
