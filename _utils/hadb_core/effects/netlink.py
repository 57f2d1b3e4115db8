"""Asking the kernel for addresses and links, without a program. See netlink(7) and rtnetlink(7)."""

from __future__ import annotations

import os
import socket
import struct
from collections.abc import Generator, Iterator

_HEADER = struct.Struct("=IHHII")
_ERROR, _DONE = 2, 3
_DUMP_REQUEST = 0x301
_RTM_GETLINK, _RTM_GETADDR = 18, 22
_LINK_MESSAGE_SIZE = 16
_IFLA_IFNAME, _IFLA_LINKINFO, _IFLA_INFO_KIND = 3, 18, 1
_ADDRESS_MESSAGE = struct.Struct("=BBBBI")
ATTRIBUTE = struct.Struct("=HH")
_IFA_ADDRESS, _IFA_LOCAL = 1, 2
_OPTIMISTIC, _TENTATIVE = 0x04, 0x40


def addresses(nic: str) -> list[str]:
    """Return the addresses on a NIC; none where there is no such NIC."""
    try:
        index = socket.if_nametoindex(nic)
    except OSError:
        return []
    return [
        socket.inet_ntop(socket.AF_INET if len(address) == 4 else socket.AF_INET6, address)
        for address, its_index, _ in _addresses(socket.AF_UNSPEC)
        if its_index == index
    ]


def has_ipv6_address(address: str) -> bool:
    """Return whether this node has an address and may use it, which it may not while it looks for a duplicate."""
    wanted = socket.inet_pton(socket.AF_INET6, address.partition("%")[0])
    return any(
        one == wanted and flags & (_TENTATIVE | _OPTIMISTIC) != _TENTATIVE
        for one, _, flags in _addresses(socket.AF_INET6)
    )


def _addresses(family: int) -> Iterator[tuple[bytes, int, int]]:
    """Yield each address, the index of its NIC, and its flags."""
    for message in query(socket.NETLINK_ROUTE, _RTM_GETADDR, _ADDRESS_MESSAGE.pack(family, 0, 0, 0, 0)):
        _, _, flags, _, index = _ADDRESS_MESSAGE.unpack_from(message)
        values = dict(attributes(message[_ADDRESS_MESSAGE.size :]))
        yield values.get(_IFA_LOCAL) or values[_IFA_ADDRESS], index, flags


def kinds() -> Iterator[tuple[str, str]]:
    """Yield each NIC's name and kind, such as ``veth``; that of hardware is empty."""
    for message in query(socket.NETLINK_ROUTE, _RTM_GETLINK, bytes(_LINK_MESSAGE_SIZE)):
        values = dict(attributes(message[_LINK_MESSAGE_SIZE:]))
        kind = dict(attributes(values.get(_IFLA_LINKINFO, b""))).get(_IFLA_INFO_KIND, b"")
        yield os.fsdecode(values[_IFLA_IFNAME].rstrip(b"\0")), kind.rstrip(b"\0").decode()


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
