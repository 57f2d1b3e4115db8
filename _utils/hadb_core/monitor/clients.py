"""Resetting the connections that a lost node has left. A client that waits for an answer would never notice.

The active node keeps a list of them on the volume. Its peer hears of the younger ones by the relay.
Whichever port they use, they are lost with the VIP.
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
from collections.abc import Collection, Iterable, Sequence
from pathlib import Path

from hadb_core import files, untrusted
from hadb_core.effects import attributes
from hadb_core.errors import HadbError
from hadb_core.findings import Finding, finding
from hadb_core.monitor import netlink, tickle
from hadb_core.monitor.network import Segment
from hadb_core.monitor.node import Node
from hadb_core.monitor.packets import Connection
from hadb_core.monitor.relay import Relay, is_valid, successors
from hadb_core.monitor.resets import Resets
from hadb_core.monitor.unanswered import Forwarder
from hadb_core.notices import TOLD
from hadb_core.port import instance, sockets, tap

# A private attribute: this monitor has a relay, which that of release 1.1 has not.
ATTRIBUTE = "hadb-relay"
_UNHEARD = 25  # s
_IDLE_INTERVAL = 0.25  # s between two looks for a server
_INTERVAL = 1.0  # s between two looks at its connections
_WRITE_INTERVAL = 2  # s between two writes that only show that the volume takes them
_LARGEST_LIST = 1 << 24  # bytes; 100,000 connections are the server's own limit


class Clients:
    """Two threads: :meth:`run` never writes to the volume, :meth:`save` may hang with it."""

    def __init__(self, node: Node, segments: Sequence[Segment] = ()) -> None:
        self._segments = segments
        self._node, self._file = node, Path(node.mount_point, ".hadb-clients")
        nics = {str(ipaddress.ip_address(address)): nic for address, nic in node.vips.values()}
        self._vips = set(nics)
        self.forwarders = {vip: Forwarder(vip, nic) for vip, nic in nics.items()}
        self.relay = Relay(self._vips, node.links, node.relay, self._keep)
        # When the kernel was asked, and what is to be on the volume.
        self._known: tuple[float, frozenset[Connection]] | None = None
        self._saved: frozenset[Connection] = frozenset()
        self._changed = threading.Event()
        self._written_at = node.now
        self._next_look, self._silent_looks = node.now + _UNHEARD, 0

    def unheard_peer(self) -> Finding | None:
        """Return that the peer has had a relay at two looks in a row, and nothing comes from it that counts."""
        node = self._node
        if time.monotonic() - self.relay.heard_at < _UNHEARD or not node.relay:
            self._silent_looks = 0
        elif node.now >= self._next_look:
            self._next_look = node.now + _UNHEARD
            with contextlib.suppress(HadbError):
                self._silent_looks = (
                    self._silent_looks + 1 if attributes.asked(node.run_all, ATTRIBUTE, node.other) else 0
                )
        if self._silent_looks < 2:
            return None
        found = (
            f"{node.name} does not hear of new connections to {node.other}, "
            "so their clients may hang after a failover"
        )
        remedy = f"allow UDP port {node.relay[0][-1]} on the heartbeat links, both ways"
        if time.monotonic() - self.relay.rejected_at < _UNHEARD:
            found += f". Datagrams come that are not signed with the Corosync key of {node.name}"
            remedy = (
                "if the nodes have different releases of hadb, `salt-run hadb.deploy`. "
                "If they have different keys, `salt-run hadb.rotate key=True`"
            )
        return finding("relay-silent", found, remedy)

    def findings(self) -> list[Finding]:
        """Return that a write to the volume does not end."""
        # Wait 3 s longer, so that a stalled LUN is reported before the filesystem on it.
        if self._node.now - self._written_at < TOLD + 3:
            return []
        remedy = "is it frozen? Else `multipath -ll` there, then the array, the switches and the cables"
        return [finding("storage-stalled", f"writes to {self._node.mount_point} hang", remedy)]

    def run(self) -> None:
        """Follow each server that runs on this node, and the clients that wait for it."""
        while True:
            server = self._node.server()
            # MySQL starts before the VIPs, and the answer to a tickle has to reach this node.
            if server and not _clients_wait(self._node) and self._has_vip():
                self._follow(server)
            elif self._awaits_server():
                self._list_waiting()
                # A rest here would delay the first tickles.
                continue
            self._known, self.relay.saved_at = None, 0
            time.sleep(_IDLE_INTERVAL)

    def save(self) -> None:
        """Keep the list on the volume."""
        while True:
            self._changed.wait(_WRITE_INTERVAL)
            self._changed.clear()
            with contextlib.suppress(OSError):
                if (known := self._known) and self._node.is_mounted():
                    self._write(known[1])
                    self.relay.saved_at = known[0]
            self._written_at = self._node.now

    def _write(self, known: frozenset[Connection]) -> None:
        if known != self._saved:
            files.replace(self._file, packed(known), mode=0o600)
            self._saved = known
        else:
            os.utime(self._file.parent)

    def _keep(self, syn: tap.Segment) -> None:
        self.forwarders[syn.destination[0]].keep(syn)

    def _has_vip(self) -> bool:
        return any(map(sockets.is_local, self._vips))

    def _awaits_server(self) -> bool:
        return _clients_wait(self._node) and self._has_vip() and self._node.is_mounted()

    def _list(self, asked_at: float, connections: frozenset[Connection]) -> None:
        self._known = asked_at, connections
        if connections != self._saved:
            self._changed.set()

    def _list_waiting(self) -> None:
        """List those at the held port too. In a failover the peer is down, so nobody else knows of them."""
        left, next_look = self._left_behind(self.relay.peek()), 0.0
        while self._awaits_server():
            if (now := time.monotonic()) >= next_look:
                self._list(now, left | self._ours(netlink.connections()))
                next_look = now + _INTERVAL
            time.sleep(_IDLE_INTERVAL)

    def _follow(self, server: int) -> None:
        left = self._left_behind(self.relay.take())
        resets = Resets(time.monotonic(), left)
        while server == self._node.server() and not _clients_wait(self._node):
            asked_at, live = time.monotonic(), self._ours(netlink.connections())
            resets.follow(
                asked_at, live, {vip for one in self._segments if one.is_silent for vip in one.vips}
            )
            tickle.reset(resets.due(asked_at, live))
            self._list(asked_at, live | resets.owed(asked_at))
            time.sleep(min(_INTERVAL, max(_IDLE_INTERVAL, resets.next_round_at - time.monotonic())))

    def _left_behind(self, young: Sequence[Connection]) -> frozenset[Connection]:
        """Return the connections of the server before, from the volume and from the peer."""
        with contextlib.suppress(OSError):
            self._saved = unpacked(untrusted.text(self._file, _LARGEST_LIST))
        guessed = successors(young).union(young) - self.relay.unanswered.connections()
        return self._ours(self._saved | guessed)

    def _ours(self, some: Iterable[Connection]) -> frozenset[Connection]:
        return frozenset(one for one in some if one.vip in self._vips)


def _clients_wait(node: Node) -> bool:
    """Return whether the port is held without a server. One that was killed has left its socket behind."""
    return bool(instance.holder()) and not (instance.server() and node.server())


def packed(some: Collection[Connection]) -> str:
    """Return connections as the list on the volume has them."""
    return base64.b64encode(zlib.compress(json.dumps(sorted(some)).encode())).decode()


def unpacked(word: str) -> frozenset[Connection]:
    """Return the valid entries of what :func:`packed` has returned. The server's account can write any text there."""
    try:
        listed = json.loads(zlib.decompressobj().decompress(base64.b64decode(word), _LARGEST_LIST))
        entries = [one for one in listed if isinstance(one, list) and len(one) == len(Connection._fields)]
    except (ValueError, TypeError, RecursionError, zlib.error):
        return frozenset()
    return frozenset(filter(is_valid, map(Connection._make, entries)))
