"""Print time, source and target of each ARP broadcast from one MAC address: ``count_arp.py CARD MAC SECONDS``.

It runs on a machine of the lab, with the standard library alone.
"""

import contextlib
import socket
import struct
import sys
import time

_ARP = 0x0806
_SO_TIMESTAMP = 29
_SOURCE, _TARGET = slice(14, 18), slice(24, 28)


def main(card: str, mac: str, seconds: str) -> None:
    """Listen for so long."""
    end = time.monotonic() + float(seconds)
    with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, 0) as link, contextlib.suppress(TimeoutError):
        # The kernel's time: on a busy machine this process would read several packets at once.
        link.setsockopt(socket.SOL_SOCKET, _SO_TIMESTAMP, 1)
        link.bind((card, _ARP))
        while (left := end - time.monotonic()) > 0:
            link.settimeout(left)
            packet, ((_, _, stamp),), _, (_, _, kind, _, sender) = link.recvmsg(128, 64)
            if kind == socket.PACKET_BROADCAST and sender.hex(":") == mac:
                whole, micro = struct.unpack("ll", stamp)
                print(whole + micro / 1e6, *(socket.inet_ntoa(packet[part]) for part in (_SOURCE, _TARGET)))


if __name__ == "__main__":
    main(*sys.argv[1:])
