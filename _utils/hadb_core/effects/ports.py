"""Trying a TCP port as a client would."""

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
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    with socket.socket(family) as client:
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 0)
        client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _RESET_AT_CLOSE)
        client.setsockopt(*_RECEIVE_ERRORS[family], not needs_listener)
        client.settimeout(_TIMEOUT)
        try:
            client.connect((address, port))
        except OSError as error:
            if error.errno == errno.ECONNREFUSED and not needs_listener:
                return "rejected" if _has_icmp(client) else ""
            return "" if error.errno == errno.ENETUNREACH else (error.strerror or "no answer").lower()
    return ""


def _has_icmp(client: socket.socket) -> bool:
    """Return whether an ICMP message has refused the connection, as a firewall's REJECT sends one."""
    client.setblocking(False)
    with contextlib.suppress(OSError):
        return bool(client.recvmsg(1, 512, socket.MSG_ERRQUEUE)[1])
    return False
