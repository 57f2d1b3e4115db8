"""Which cable leads to which interface of the other node: both nodes broadcast on each, and listen."""

from __future__ import annotations

import contextlib
import json
import select
import socket
import time
from pathlib import Path

from hadb_core.host import Host

_SYSFS_NET = Path("/sys/class/net")
# IEEE 802: "local experimental ethertype 1"; no switch and no system minds it.
_ETHERTYPE = 0x88B5
_BROADCAST = b"\xff" * 6
_MARK = b"hadb looks for the other end:"
_ARPHRD_ETHER = "1"
_IFF_UP = 1
_INTERVAL = 0.5  # s between two broadcasts
_HEADER, _LEAST_PAYLOAD, _LARGEST_FRAME = 14, 46, 1600  # bytes


def other_ends(host: Host, seconds: float) -> dict[str, list[list[str]]]:
    """Return who was heard on each interface within that time: ``{"eth2": [["db2", "eth2"]]}``.

    An interface that is down is up meanwhile.
    """
    names = [entry.name for entry in sorted(_SYSFS_NET.iterdir()) if _is_cable(entry)]
    down = [name for name in names if not int((_SYSFS_NET / name / "flags").read_text(), 16) & _IFF_UP]
    for name in down:
        host.run("ip", "link", "set", "dev", name, "up")
    try:
        return _exchange(names, seconds)
    finally:
        for name in down:
            host.run("ip", "link", "set", "dev", name, "down")


def _is_cable(entry: Path) -> bool:
    """Return whether an interface is Ethernet, and neither a bond, bridge or VLAN nor part of one."""
    return (
        (entry / "type").is_file()
        and (entry / "type").read_text().strip() == _ARPHRD_ETHER
        and not (entry / "master").exists()
        and not (entry / "bridge").exists()
        and not list(entry.glob("lower_*"))
    )


def _exchange(names: list[str], seconds: float) -> dict[str, list[list[str]]]:
    heard: dict[str, set[tuple[str, str]]] = {name: set() for name in names}
    hostname = socket.gethostname()
    with contextlib.ExitStack() as stack:
        sockets = {}
        for name in names:
            raw = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(_ETHERTYPE))
            stack.enter_context(raw).bind((name, _ETHERTYPE))
            sockets[raw] = name
        next_broadcast = time.monotonic()
        end = next_broadcast + seconds
        while (now := time.monotonic()) < end:
            # By the clock, not by what is heard: two ends that answer each other would never rest.
            if now >= next_broadcast:
                next_broadcast = now + _INTERVAL
                for raw, name in sockets.items():
                    _broadcast(raw, hostname, name)
            for raw in select.select(list(sockets), [], [], max(0.0, next_broadcast - now))[0]:
                payload = raw.recv(_LARGEST_FRAME)[_HEADER:]
                if payload.startswith(_MARK):
                    sender, interface = json.loads(payload.removeprefix(_MARK).rstrip(b"\0"))
                    heard[sockets[raw]].add((str(sender), str(interface)))
    return {
        name: sorted([sender, interface] for sender, interface in ends if sender != hostname)
        for name, ends in heard.items()
    }


def _broadcast(raw: socket.socket, hostname: str, interface: str) -> None:
    payload = (_MARK + json.dumps([hostname, interface]).encode()).ljust(_LEAST_PAYLOAD, b"\0")
    with contextlib.suppress(OSError):  # no carrier
        raw.send(_BROADCAST + raw.getsockname()[4] + _ETHERTYPE.to_bytes(2, "big") + payload)
