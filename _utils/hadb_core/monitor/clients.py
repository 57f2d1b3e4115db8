"""Resetting the connections that a lost node has left. A client that waits for an answer would never notice.

The active node keeps a list of them on the volume. While that takes no writes, it hands the list to its peer.
"""

from __future__ import annotations

import base64
import contextlib
import functools
import ipaddress
import json
import os
import struct
import time
import zlib
from collections.abc import Collection, Iterator
from pathlib import Path

from hadb_core import daemon, files
from hadb_core.effects import attributes
from hadb_core.monitor import packets
from hadb_core.monitor.node import Node
from hadb_core.monitor.packets import Connection
from hadb_core.process import directly

_NAME = "hadb-clients"
_TIME_WAIT, _LISTEN = "06", "0A"
_LOOK = 0.25  # s
_WRITE = 2  # s between two writes that only show that the volume takes them
# Seconds after the server's start. Linux answers two such ACKs a second; an ARP cache may be stale for a minute.
_ROUNDS = (0, 0.6, 1.2, 2, 4, 8, 15, 30, 45, 60)


class Clients:
    """Two threads: :meth:`run` never writes to the volume, :meth:`save` may hang with it."""

    def __init__(self, node: Node) -> None:
        self._node, self._file = node, Path(node.mount_point, f".{_NAME}")
        self._vips = {str(ipaddress.ip_address(address)) for address, _ in node.vips.values()}
        self._known: frozenset[Connection] | None = None
        self._saved: frozenset[Connection] = frozenset()
        self._written = node.now

    @property
    def stalled(self) -> float:
        """For how many seconds a write to the volume has not ended."""
        return self._node.now - self._written

    def run(self) -> None:
        """Follow each server that runs on this node."""
        while True:
            if server := self._node.server():
                self._follow(server)
            self._known = None
            time.sleep(_LOOK)

    def save(self) -> None:
        """Keep the list on the volume."""
        while True:
            known = self._known
            if known is None or known != self._saved or self.stalled >= _WRITE:
                with contextlib.suppress(OSError):
                    if known is not None and self._node.is_mounted():
                        self._write(known)
                self._written = self._node.now
            time.sleep(_LOOK)

    def _write(self, known: frozenset[Connection]) -> None:
        if known != self._saved:
            files.replace(self._file, packed(known), mode=0o600)
            self._saved = known
        else:
            os.utime(self._file.parent)

    def _follow(self, server: int) -> None:
        left = unpacked(attributes.asked(directly, _NAME))
        with contextlib.suppress(OSError):
            self._saved = unpacked(files.read(self._file) or "")
        left |= self._saved
        began, rounds = time.monotonic(), list(_ROUNDS)
        unsaved: frozenset[Connection] = frozenset()
        handed = unsaved
        while server == self._node.server():
            tables = "".join(files.read(f"/proc/net/{name}") or "" for name in ("tcp", "tcp6"))
            live = frozenset(connections(tables, self._vips, self._node.database["port"]))
            if rounds and time.monotonic() >= began + rounds[0]:
                rounds.pop(0)
                for connection in left - live:
                    with contextlib.suppress(OSError):
                        packets.tickle(connection, len(rounds) % 2 << 31)
            # Those of the node before stay listed for that time: this one may be lost too.
            self._known = live | left if rounds else live
            overdue, unsaved = unsaved - self._saved, live - self._saved
            if overdue - handed and daemon.set_attribute(_NAME, packed(unsaved), self._node.other):
                handed = unsaved
            time.sleep(2 * _LOOK)


def connections(tables: str, vips: Collection[str], port: int) -> Iterator[Connection]:
    """Yield the connections to the VIPs in ``/proc/net/tcp`` and ``tcp6``, also those that are being closed."""
    ending = f":{port:04X}"
    for _, local, remote, state, _ in (line.split(None, 4) for line in tables.splitlines()):
        if local.endswith(ending) and state not in (_TIME_WAIT, _LISTEN) and _address(local[:-5]) in vips:
            yield Connection(_address(local[:-5]), port, _address(remote[:-5]), int(remote[-4:], 16))


def packed(some: Collection[Connection]) -> str:
    """Return connections as a word; thousands of them fit into an attribute."""
    return base64.b64encode(zlib.compress(json.dumps(sorted(some)).encode())).decode()


def unpacked(word: str) -> frozenset[Connection]:
    """Return what :func:`packed` was given; nothing of anything else."""
    try:
        return frozenset(Connection(*one) for one in json.loads(zlib.decompress(base64.b64decode(word))))
    except (ValueError, TypeError, zlib.error):
        return frozenset()


@functools.lru_cache(maxsize=4096)
def _address(digits: str) -> str:
    words = (int(digits[at : at + 8], 16) for at in range(0, len(digits), 8))
    address = ipaddress.ip_address(b"".join(struct.pack("=I", word) for word in words))
    return str(getattr(address, "ipv4_mapped", None) or address)
