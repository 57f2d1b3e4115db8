"""make relay: how soon the peer knows of a thousand new connections a second, and what that costs. No lab."""

from __future__ import annotations

import os
import socket
import statistics
import struct
import subprocess
import sys
import time
from pathlib import Path

import relay_pair
from scenario.wait import until

_RATE, _SECONDS, _ROUNDS = 1000, 10, 3
_VIP = relay_pair.VIPS[0]
_ACTIVE = (
    "from relay_pair import Relay; "
    f"Relay({relay_pair.VIPS}, {relay_pair.NICS}, {relay_pair.links(1, 2)}).run()"
)


def _connect(listener: socket.socket, peer: relay_pair.Relay) -> tuple[list[float], list[float]]:
    """Return the seconds of each handshake, and from each that the peer has heard of until it had."""
    began, handshakes, delays, start = {}, [], [], time.monotonic()
    for number in range(_RATE * (_SECONDS + 1)):
        time.sleep(max(0, start + number / _RATE - time.monotonic()))
        delays += [
            time.monotonic() - began.pop(one.client_port) for one in peer.take() if one.client_port in began
        ]
        if number < _RATE * _SECONDS:
            with socket.socket() as client:
                client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                client.bind(("", 10_000 + number))
                began[10_000 + number] = at = time.monotonic()
                client.connect((_VIP, 3306))
                handshakes.append(time.monotonic() - at)
            listener.accept()[0].close()
    return handshakes, delays


def _cpu(pid: int) -> float:
    return sum(map(int, Path(f"/proc/{pid}/stat").read_text().split()[13:15])) / os.sysconf("SC_CLK_TCK")


def main() -> None:
    client, active, passive = (relay_pair.Host() for _ in range(3))
    relay_pair.wire(client, active, passive)
    listener, peer = active.does(socket.create_server, (_VIP, 3306)), relay_pair.started(passive, 2, 1)
    for _ in range(_ROUNDS):
        alone, _ = client.does(_connect, listener, peer)
        with active.does(subprocess.Popen, [sys.executable, "-c", _ACTIVE]) as relay:
            try:
                until(lambda: time.monotonic() - peer.heard_at < 1, 30, "the relay does not start")
                before = _cpu(relay.pid)
                handshakes, delays = client.does(_connect, listener, peer)
                share = (_cpu(relay.pid) - before) / _SECONDS
            finally:
                relay.kill()
        print(
            f"{len(delays)} of {len(handshakes)} known after {statistics.median(delays) * 1000:.1f} ms, "
            f"at most {max(delays) * 1000:.1f} ms; {share:.1%} of a core; a handshake takes "
            f"{statistics.median(handshakes) * 1e6:.0f} µs, and {statistics.median(alone) * 1e6:.0f} µs without it"
        )


if __name__ == "__main__":
    main()
