"""Trying a port as a client would."""

from __future__ import annotations

import contextlib
import errno
import socket
import struct

_TIMEOUT = 2  # s; a lost SYN is sent again after one
_RESET_AT_CLOSE = struct.pack("ii", 1, 0)
# IP_RECVERR and IPV6_RECVERR of the kernel's in.h and in6.h; Python names them only since 3.14.
_RECEIVE_ERRORS = {socket.AF_INET: (socket.IPPROTO_IP, 11), socket.AF_INET6: (socket.IPPROTO_IPV6, 25)}


def connect(address: str, port: int, needs_listener: bool = True) -> str:
    """Return why a TCP connection fails; ``""`` where it succeeds, or this node has no route to try it by.

    needs_listener
        Without it a reset counts as success: the packet has passed every filter.

    The server never sees it, and so logs no aborted login: the handshake's last ACK is held back, and a reset is
    sent in its place.
    """
    family = _family(address)
    with _unseen_client(family) as client:
        client.setsockopt(*_RECEIVE_ERRORS[family], not needs_listener)
        client.settimeout(_TIMEOUT)
        try:
            client.connect((address, port))
        except OSError as error:
            if error.errno == errno.ECONNREFUSED and not needs_listener:
                return "rejected" if _has_icmp(client) else ""
            return "" if error.errno == errno.ENETUNREACH else (error.strerror or "no answer").lower()
    return ""


def knock(source: str, address: str, port: int) -> None:
    """Send one SYN, for a receiver that watches for it. As with :func:`connect`, no server sees it."""
    with contextlib.suppress(OSError), _unseen_client(_family(address)) as client:
        client.setblocking(False)
        client.bind((source, 0))
        client.connect((address, port))


def send_datagram(source: tuple[str, int], destination: tuple[str, int]) -> None:
    """Send an empty datagram, unless another program has the source's port, or there is no way out."""
    with contextlib.suppress(OSError), socket.socket(_family(source[0]), socket.SOCK_DGRAM) as sender:
        sender.bind(source)
        sender.sendto(b"", socket.MSG_DONTWAIT, destination)


def is_udp_bound(address: str, port: int) -> bool:
    """Return whether a program receives at a UDP port of one of this node's addresses."""
    with socket.socket(_family(address), socket.SOCK_DGRAM) as probe:
        try:
            probe.bind((address, port))
        except OSError as error:
            return error.errno == errno.EADDRINUSE
    return False


def _family(address: str) -> socket.AddressFamily:
    return socket.AF_INET6 if ":" in address else socket.AF_INET


def _unseen_client(family: socket.AddressFamily) -> socket.socket:
    client = socket.socket(family)
    client.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 0)
    client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET_AT_CLOSE)
    return client


def _has_icmp(client: socket.socket) -> bool:
    """Return whether an ICMP message has refused the connection, as a firewall's REJECT sends one."""
    client.setblocking(False)
    with contextlib.suppress(OSError):
        return bool(client.recvmsg(1, 512, socket.MSG_ERRQUEUE)[1])
    return False
