"""Resetting the connections that a lost node has left. A client that waits for an answer would never notice.

The active node keeps a list of them on the volume. While that takes no writes, it hands the list to its peer.
"""

from __future__ import annotations

import base64
import contextlib
import ipaddress
import json
import os
import threading
import time
import zlib
from collections.abc import Collection, Iterable
from pathlib import Path

from hadb_core import files, untrusted
from hadb_core.effects import attributes
from hadb_core.errors import HadbError
from hadb_core.findings import Finding, finding
from hadb_core.monitor import netlink, packets
from hadb_core.monitor.node import Node
from hadb_core.monitor.packets import Connection
from hadb_core.notices import TOLD
from hadb_core.port import instance
from hadb_core.process import directly

_NAME = "hadb-clients"
_IDLE_INTERVAL = 0.25  # s between two looks for a server
_INTERVAL = 1.0  # s between two looks at its connections
_WRITE_INTERVAL = 2  # s between two writes that only show that the volume takes them
# Seconds after the server's start. Linux answers two such ACKs a second; an ARP cache may be stale for a minute.
_ROUNDS = (0, 0.6, 1.2, 2, 4, 8, 15, 30, 45, 60)
_LARGEST_LIST = 1 << 24  # bytes; 100,000 connections are the server's own limit


class Clients:
    """Two threads: :meth:`run` never writes to the volume, :meth:`save` may hang with it."""

    def __init__(self, node: Node) -> None:
        self._node, self._file = node, Path(node.mount_point, f".{_NAME}")
        self._vips = {str(ipaddress.ip_address(address)) for address, _ in node.vips.values()}
        self._known: frozenset[Connection] | None = None
        self._saved: frozenset[Connection] = frozenset()
        self._changed = threading.Event()
        self._written_at = node.now

    def findings(self) -> list[Finding]:
        """Return that a write to the volume does not end."""
        # Wait 3 s longer, so that a stalled LUN is reported before the filesystem on it.
        if self._node.now - self._written_at < TOLD + 3:
            return []
        remedy = "is it frozen? Else `multipath -ll` there, then the array, the switches and the cables"
        return [finding("storage-stalled", f"writes to {self._node.mount_point} hang", remedy)]

    def run(self) -> None:
        """Follow each server that runs on this node."""
        while True:
            if _clients_wait(self._node):
                self._hand_over_waiting()
            elif server := self._node.server():
                self._follow(server)
            self._known = None
            time.sleep(_IDLE_INTERVAL)

    def save(self) -> None:
        """Keep the list on the volume."""
        while True:
            self._changed.wait(_WRITE_INTERVAL)
            self._changed.clear()
            with contextlib.suppress(OSError):
                if (known := self._known) is not None and self._node.is_mounted():
                    self._write(known)
            self._written_at = self._node.now

    def _write(self, known: frozenset[Connection]) -> None:
        if known != self._saved:
            files.replace(self._file, packed(known), mode=0o600)
            self._saved = known
        else:
            os.utime(self._file.parent)

    def _follow(self, server: int) -> None:
        left = self._left_behind()
        began, rounds = time.monotonic(), list(_ROUNDS)
        unsaved: frozenset[Connection] = frozenset()
        handed = unsaved
        while server == self._node.server() and not _clients_wait(self._node):
            live = self._ours(netlink.connections(self._node.database["port"]))
            if rounds and time.monotonic() >= began + rounds[0]:
                rounds.pop(0)
                for connection in left - live:
                    with contextlib.suppress(OSError):
                        packets.tickle(connection, len(rounds) % 2 << 31)
            # Those of the node before stay listed for that time: this one may be lost too.
            self._known = live | left if rounds else live
            if self._known != self._saved:
                self._changed.set()
            overdue, unsaved = unsaved - self._saved, live - self._saved
            if overdue - handed and attributes.publish(directly, _NAME, packed(unsaved), self._node.other):
                handed = unsaved
            next_round = began + rounds[0] - time.monotonic() if rounds else _INTERVAL
            time.sleep(min(_INTERVAL, max(_IDLE_INTERVAL, next_round)))

    def _hand_over_waiting(self) -> None:
        """Tell the peer who waits here for a server: should this node be lost, they would wait for ever."""
        handed: frozenset[Connection] = frozenset()
        while _clients_wait(self._node):
            waiting = self._ours(netlink.connections(self._node.database["port"]))
            if waiting - handed and attributes.publish(directly, _NAME, packed(waiting), self._node.other):
                handed = waiting
                time.sleep(_IDLE_INTERVAL)
            time.sleep(_IDLE_INTERVAL)

    def _left_behind(self) -> frozenset[Connection]:
        """Return the connections of the server before, from the volume and from the peer's last hand-over."""
        handed: frozenset[Connection] = frozenset()
        with contextlib.suppress(HadbError):
            handed = unpacked(attributes.asked(directly, _NAME))
        with contextlib.suppress(OSError):
            self._saved = unpacked(untrusted.text(self._file, _LARGEST_LIST))
        return self._ours(handed | self._saved)

    def _ours(self, some: Iterable[Connection]) -> frozenset[Connection]:
        port = self._node.database["port"]
        return frozenset(one for one in some if one.vip in self._vips and one.port == port)


def _clients_wait(node: Node) -> bool:
    """Return whether the port is held without a server. One that was killed has left its socket behind."""
    return bool(instance.holder()) and not (instance.server() and node.server())


def packed(some: Collection[Connection]) -> str:
    """Return connections as a word; thousands of them fit into an attribute."""
    return base64.b64encode(zlib.compress(json.dumps(sorted(some)).encode())).decode()


def unpacked(word: str) -> frozenset[Connection]:
    """Return what :func:`packed` was given, and nothing for other text: the server's account can write it."""
    try:
        listed = json.loads(zlib.decompressobj().decompress(base64.b64decode(word), _LARGEST_LIST))
        return frozenset(_checked(Connection(*one)) for one in listed)
    except (ValueError, TypeError, RecursionError, zlib.error):
        return frozenset()


def _checked(one: Connection) -> Connection:
    if [type(part) for part in one] != [str, int, str, int] or not 0 <= one.client_port < 1 << 16:
        raise ValueError(one)
    if ipaddress.ip_address(one.vip).version != ipaddress.ip_address(one.client).version:
        raise ValueError(one)
    return one
