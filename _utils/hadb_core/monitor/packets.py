"""The packets that the monitor sends itself: questions to neighbours."""

from __future__ import annotations

import contextlib
import ipaddress
import socket
import struct
import time
from collections.abc import Collection, Iterator
from typing import NamedTuple

_ARP, _REQUEST, _REPLY = 0x0806, 1, 2
_ARP_PACKET = struct.Struct("!HHBBH6s4s6s4s")
_SOLICITATION, _ADVERTISEMENT = 135, 136
_ANSWER = 0.5  # s


class Connection(NamedTuple):
    """A client's TCP connection to a VIP."""

    vip: str
    port: int
    client: str
    client_port: int


def neighbours(nic: str, addresses: Collection[str], source: str = "") -> dict[str, str]:
    """Ask for addresses of one family on a link; return those that answer, for IPv4 with their MAC address.

    Hosts answer this whatever their firewall says, and the NIC needs no address of its own.

    source
        The IPv4 address to ask from; without one no neighbour's cache is changed (RFC 5227).
    """
    found: dict[str, str] = {}
    with contextlib.suppress(OSError):
        is_six = any(":" in one for one in addresses)
        for address, mac in (
            (_solicit(nic, addresses) if is_six else _arp(nic, addresses, source)) if addresses else ()
        ):
            if address in addresses:
                found[address] = mac
            if len(found) == len(addresses):
                break
    return found


def _arp(nic: str, addresses: Collection[str], source: str) -> Iterator[tuple[str, str]]:
    with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, 0) as link:
        link.bind((nic, _ARP))
        sender = link.getsockname()[4], socket.inet_aton(source or "0.0.0.0")
        for address in addresses:
            request = _ARP_PACKET.pack(
                1, 0x0800, 6, 4, _REQUEST, *sender, bytes(6), socket.inet_aton(address)
            )
            link.sendto(request, socket.MSG_DONTWAIT, (nic, _ARP, 0, 0, b"\xff" * 6))
        for packet in _received(link, _ARP_PACKET.size):
            *_, kind, mac, answered, _, _ = _ARP_PACKET.unpack_from(packet)
            if kind == _REPLY:
                yield socket.inet_ntoa(answered), mac.hex(":")


def _solicit(nic: str, addresses: Collection[str]) -> Iterator[tuple[str, str]]:
    with socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6) as link:
        link.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, nic.encode())
        link.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
        with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, 0) as card:
            card.bind((nic, 0))
            mac = card.getsockname()[4]
        for target in (ipaddress.IPv6Address(one).packed for one in addresses):
            group = f"ff02::1:ff{target[13]:02x}:{target[14:].hex()}"
            request = struct.pack("!B7x16sBB6s", _SOLICITATION, target, 1, 1, mac)
            link.sendto(request, socket.MSG_DONTWAIT, (group, 0, 0, socket.if_nametoindex(nic)))
        for packet in _received(link, 24):
            if packet[0] == _ADVERTISEMENT:
                yield str(ipaddress.IPv6Address(packet[8:24])), ""


def _received(link: socket.socket, least: int) -> Iterator[bytes]:
    deadline = time.monotonic() + _ANSWER
    while (left := deadline - time.monotonic()) > -_ANSWER:
        # What has come meanwhile counts also where this process had no processor.
        link.settimeout(max(0, left))
        if len(packet := link.recv(128)) >= least:
            yield packet
