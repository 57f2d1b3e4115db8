"""Asking the kernel for addresses, links and connections, without a program and without all of ``/proc/net/tcp``.

See netlink(7), rtnetlink(7) and sock_diag(7).
"""

from __future__ import annotations

import contextlib
import ipaddress
import os
import socket
import struct
from collections.abc import Generator, Iterator

from hadb_core.monitor.packets import Connection

_HEADER = struct.Struct("=IHHII")
_ERROR, _DONE = 2, 3
_DUMP_REQUEST = 0x301
_RTM_GETLINK, _RTM_GETADDR, _RTM_GETNEIGH = 18, 22, 30
_LINK_MESSAGE_SIZE = 16
_IFLA_IFNAME, _IFLA_LINKINFO, _IFLA_INFO_KIND = 3, 18, 1
_NEIGHBOUR_MESSAGE = struct.Struct("=B3xI4x")
_NDA_LLADDR = 2
_ADDRESS_MESSAGE = struct.Struct("=BBBBI")
ATTRIBUTE = struct.Struct("=HH")
_IFA_ADDRESS, _IFA_LOCAL = 1, 2
_NETLINK_SOCK_DIAG, _SOCK_DIAG_BY_FAMILY = 4, 20
_DIAG_REQUEST = struct.Struct("=BBxxI")
_SOCKET_ID = struct.Struct("!HH16s16s12x")
_SOCKET_ID_OFFSET = 4
# TCP states by their numbers: all with a client that may wait, so not TIME_WAIT, CLOSE and LISTEN.
_WITH_A_CLIENT = sum(1 << state for state in (1, 3, 4, 5, 8, 9, 11))


def addresses(nic: str) -> list[str]:
    """Return the addresses on a NIC; none where there is no such NIC."""
    try:
        index = socket.if_nametoindex(nic)
    except OSError:
        return []
    found = []
    for message in query(socket.NETLINK_ROUTE, _RTM_GETADDR, bytes(_ADDRESS_MESSAGE.size)):
        if _ADDRESS_MESSAGE.unpack_from(message)[-1] == index:
            values = dict(attributes(message[_ADDRESS_MESSAGE.size :]))
            found.append(str(ipaddress.ip_address(values.get(_IFA_LOCAL) or values[_IFA_ADDRESS])))
    return found


def kinds() -> Iterator[tuple[str, str]]:
    """Yield each NIC's name and kind, such as ``veth``; that of hardware is empty."""
    for message in query(socket.NETLINK_ROUTE, _RTM_GETLINK, bytes(_LINK_MESSAGE_SIZE)):
        values = dict(attributes(message[_LINK_MESSAGE_SIZE:]))
        kind = dict(attributes(values.get(_IFLA_LINKINFO, b""))).get(_IFLA_INFO_KIND, b"")
        yield os.fsdecode(values[_IFLA_IFNAME].rstrip(b"\0")), kind.rstrip(b"\0").decode()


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


def query(
    protocol: int, kind: int, request: bytes, flags: int = _DUMP_REQUEST
) -> Generator[bytes, None, None]:
    """Yield the messages of the kernel's answer, without their headers. Raises OSError with the kernel's error.

    Only a dump and an acknowledgement have an end. Of any other answer, take one message.
    """
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, protocol) as kernel:
        kernel.send(_HEADER.pack(_HEADER.size + len(request), kind, flags, 0, 0) + request)
        while True:
            data, offset = kernel.recv(1 << 16), 0
            while offset < len(data):
                length, answer, *_ = _HEADER.unpack_from(data, offset)
                payload = data[offset + _HEADER.size : offset + length]
                if answer in (_ERROR, _DONE):
                    if code := -struct.unpack_from("=i", payload)[0]:
                        raise OSError(code, os.strerror(code))
                    return
                yield payload
                offset += _aligned(length)


def attributes(data: bytes) -> Iterator[tuple[int, bytes]]:
    while data:
        length, kind = ATTRIBUTE.unpack_from(data)
        yield kind, data[ATTRIBUTE.size : length]
        data = data[_aligned(length) :]


def _aligned(length: int) -> int:
    return (length + 3) & ~3
