"""Telling the peer of each connection to a VIP as it is made, by UDP on every heartbeat link.

The peer keeps those that the list on the volume does not have yet. Both nodes send from the port that they receive on,
so a stateful firewall takes the other's datagrams for replies. A rebooted node gets its connections back.
The words of ``last_resort`` and ``peer_stall`` travel the same way. ``signatures`` says which datagrams count.
"""

from __future__ import annotations

import contextlib
import ipaddress
import math
import queue
import select
import socket
import struct
import threading
import time
from collections.abc import Callable, Collection, Sequence

from hadb_core.monitor import signatures
from hadb_core.monitor.packets import Connection
from hadb_core.monitor.unanswered import Syns
from hadb_core.port import bpf, instance, sockets, tap

_SYNS = (
    (bpf.LOAD_BYTE_AT_X, 0, 0, 13),
    (bpf.AND, 0, 0, 0x12),
    (bpf.IF_EQUAL, 0, 1, 0x02),
    tap.KEEP,
    bpf.DROP,
)
# A version; by the sender's clock, now and when its list on the volume was made (0: it keeps none).
_HEADER, _VERSION = struct.Struct("!5sdd"), b"hadb1"
# Takes the place of the version, before entries whose SYN has come while the sender lacked the VIP.
_UNANSWERED = b"hadb-"
# These take the place of the version, before two numbers of their own. A monitor that does not know them drops them.
REQUEST, CONSENT, STALL, SYSTEM_DISK = _WORDS = b"hadb?", b"hadb!", b"hadb.", b"hadb/"
_ENTRY = struct.Struct("!16sH16sH")
_IN_A_DATAGRAM = 32  # entries, for IPv6's smallest MTU
_REST = 0.001  # s after each turn, so that a flood leaves the monitor's other threads their time
_IN_A_TURN = 4  # datagrams that are read from one link
_GREETING = 1  # s between two datagrams at most, and between two checks of the links
_LATE = 10  # s by which a datagram on one link may lag behind one on another
_HANDSHAKE = 1.0  # s from a SYN until its connection is surely in the kernel's table
# Linux gives a client's next connection to a service a port that is 2 to 16 higher. This covers three at least.
_NEXT_PORTS = range(2, 50, 2)
_MOST = 1 << 14  # connections that are kept, whatever is sent


class Relay:
    """Both directions, in the thread of :meth:`run`.

    nics, links
        For each link: its NIC or bond; this node's address, the peer's, and the port of both.
    keep
        Gets each SYN that comes while this node lacks its VIP.
    unanswered
        Such SYNs of the peer. After a tickle, a firewall would take their connections for closed.
    saved_at, heard_at
        When the list on the volume was made, 0 unless this node keeps it; when the peer last sent anything.
    rejected_at
        When a datagram last came that was not signed with this node's key.
    told
        For each word, the numbers of one that the peer has sent and nobody has taken.
    """

    def __init__(
        self,
        vips: Collection[str],
        nics: Sequence[str],
        links: Sequence[Sequence[str | int]],
        keep: Callable[[tap.Segment], None] = lambda _: None,
    ) -> None:
        self.unanswered = Syns()
        self.saved_at, self.heard_at = 0.0, -math.inf
        self.signatures, self.rejected_at = signatures.Signatures(), -math.inf
        self.told = {word: queue.Queue[tuple[float, float]](1) for word in _WORDS}
        self._vips, self._keep = vips, keep
        self._wanted = [
            (nic, str(own), str(peer), int(port)) for nic, (own, peer, port) in zip(nics, links, strict=False)
        ]
        self._links: dict[str, socket.socket] = {}
        self._young: dict[bytes, float] = {}
        self._peer_uptime = 0.0
        self._lock = threading.Lock()

    def peek(self) -> list[Connection]:
        """Return the peer's young connections, the oldest first."""
        with self._lock:
            return list(map(_connection, self._young))

    def take(self) -> list[Connection]:
        """Return the peer's young connections, the oldest first, and forget them."""
        with self._lock:
            young, self._young = self._young, {}
        return list(map(_connection, young))

    def tell(self, word: bytes, first: float, second: float) -> None:
        """Send :data:`REQUEST`, :data:`CONSENT`, :data:`STALL` or :data:`SYSTEM_DISK`."""
        self._send_signed(_HEADER.pack(word, first, second))

    def heard(self, word: bytes) -> tuple[float, float] | None:
        """Take the numbers of a word that the peer has sent, without waiting for one."""
        try:
            return self.told[word].get_nowait()
        except queue.Empty:
            return None

    def run(self) -> None:
        """Work for ever."""
        families = {tap.ARRIVING_IPV6 if ":" in vip else tap.ARRIVING_IPV4 for vip in self._vips}
        taps, greet_at = [tap.opened(family, _SYNS) for family in families], 0.0
        while True:
            if time.monotonic() >= greet_at:
                self._open_links()
                self._send([])
                greet_at = time.monotonic() + _GREETING
            sources = [*taps, *self._links.values()]
            for ready in select.select(sources, [], [], max(0, greet_at - time.monotonic()))[0]:
                if ready in taps:
                    self._pass_on(ready)
                else:
                    self._receive(ready)
            time.sleep(_REST)

    def _open_links(self) -> None:
        """Open those that have got their NIC and address, and bind the others to their NIC again."""
        for nic, own, peer, port in self._wanted:
            with contextlib.suppress(OSError):
                if own in self._links:
                    # The kernel keeps the NIC's index, and one that was deleted and made again has another.
                    _bind_to(self._links[own], nic)
                else:
                    self._links[own] = _opened(nic, own, peer, port)

    def _pass_on(self, syns: socket.socket) -> None:
        ours = [one for one in tap.segments(syns, _IN_A_DATAGRAM) if one.destination[0] in self._vips]
        held = set(filter(sockets.is_local, {one.destination[0] for one in ours}))
        # A switch may flood a SYN that the peer answers.
        unanswered = [one for one in ours if one.destination[0] not in held and one.addressed_to]
        gated = set(filter(instance.is_gated, held))
        for one in (*unanswered, *(one for one in ours if one.destination[0] in gated)):
            self._keep(one)
        for word, some in (
            (_VERSION, [one for one in ours if one.destination[0] in held]),
            (_UNANSWERED, unanswered),
        ):
            if some:
                self._send([_entry(Connection(*one.destination, *one.source)) for one in some], word)

    def _send(self, entries: Sequence[bytes], word: bytes = _VERSION, receiver: bytes = b"") -> None:
        self._send_signed(_HEADER.pack(word, time.monotonic(), self.saved_at) + b"".join(entries), receiver)

    def _send_signed(self, message: bytes, receiver: bytes = b"") -> None:
        for datagram in self.signatures.signed(message, receiver):
            # The relay's thread may open a link while another one sends.
            for link in list(self._links.values()):
                # A cable may be cut, or the peer down.
                with contextlib.suppress(OSError):
                    link.send(datagram)

    def _receive(self, link: socket.socket) -> None:
        with contextlib.suppress(OSError):
            for _ in range(_IN_A_TURN):
                self.hear(link.recv(_HEADER.size + _IN_A_DATAGRAM * _ENTRY.size + signatures.SIZE))

    def hear(self, datagram: bytes) -> None:
        """Take in a datagram from the peer's address. It may hold any bytes."""
        if (opened := self.signatures.opened(datagram)) is None:
            self.rejected_at = time.monotonic()
            return
        if opened.stranger:
            self._send([], receiver=opened.stranger)
        self._believe(opened.message)

    def _believe(self, message: bytes) -> None:
        if len(message) < _HEADER.size:
            return
        version, sent_at, saved_at = _HEADER.unpack_from(message)
        if version in self.told:
            with contextlib.suppress(queue.Full):
                self.told[version].put_nowait((sent_at, saved_at))
        # Entries dated NaN would never expire, and a list from the future would expire them all.
        if version not in (_VERSION, _UNANSWERED) or not 0 <= saved_at <= sent_at < math.inf:
            return
        starts = range(_HEADER.size, len(message) - _ENTRY.size + 1, _ENTRY.size)
        entries = [message[start : start + _ENTRY.size] for start in starts]
        valid = {
            entry: one for entry in entries if (one := _connection(entry)).vip in self._vips and is_valid(one)
        }
        if version == _UNANSWERED:
            for one in valid.values():
                self.unanswered.add(one)
            return
        for one in valid.values():
            self.unanswered.discard(one)
        if _has_rebooted(self._peer_uptime, sent_at):
            self._tell_back()
        self.heard_at, self._peer_uptime = time.monotonic(), sent_at
        with self._lock:
            remember(self._young, list(valid), sent_at, saved_at)

    def _tell_back(self) -> None:
        """Send the peer its own connections, and keep them: either node may start the next server."""
        with self._lock:
            entries = list(self._young)
        for first in range(0, len(entries), _IN_A_DATAGRAM):
            self._send(entries[first : first + _IN_A_DATAGRAM])
            time.sleep(_REST)


def _opened(nic: str, own: str, peer: str, port: int) -> socket.socket:
    """Return a socket that takes datagrams only from the peer's address, and only on one NIC."""
    link = socket.socket(socket.AF_INET6 if ":" in own else socket.AF_INET, socket.SOCK_DGRAM)
    try:
        _bind_to(link, nic)
        link.bind((own, port))
        link.connect((peer, port))
    except OSError:
        link.close()
        raise
    link.setblocking(False)
    return link


def _bind_to(link: socket.socket, nic: str) -> None:
    link.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, nic.encode())


def is_valid(one: Connection) -> bool:
    """Return whether untrusted values can be a TCP connection, spelled as the kernel reports one."""
    if [type(part) for part in one] != [str, int, str, int]:
        return False
    try:
        vip, client = ipaddress.ip_address(one.vip), ipaddress.ip_address(one.client)
        is_canonical = all(sockets.canonical(address) == address for address in (one.vip, one.client))
    except (ValueError, OSError):
        return False
    is_host = not (client.is_multicast or client.is_unspecified)
    has_ports = all(0 < port < 1 << 16 for port in (one.port, one.client_port))
    return is_canonical and vip.version == client.version and is_host and has_ports


def _has_rebooted(before: float, now: float) -> bool:
    """Return whether the peer's clock has begun anew. A small step back is a datagram from the slower link."""
    return before > now + _LATE


def remember(young: dict[bytes, float], entries: Sequence[bytes], sent_at: float, saved_at: float) -> None:
    """Add entries to those of the peer, the oldest first, and drop those that are on the volume."""
    for entry in entries:
        young.pop(entry, None)
        young[entry] = sent_at
    while young:
        oldest, seen_at = next(iter(young.items()))
        if len(young) <= _MOST and not (
            saved_at and (seen_at < saved_at - _HANDSHAKE or _has_rebooted(seen_at, sent_at))
        ):
            return
        del young[oldest]


def successors(young: Sequence[Connection]) -> set[Connection]:
    """Return what each client may have opened next: a node is lost before it can tell of its very last connections."""
    newest = {(one.vip, one.port, one.client): one for one in young}
    return {
        one._replace(client_port=one.client_port + step)
        for one in newest.values()
        for step in _NEXT_PORTS
        if one.client_port + step < 1 << 16
    }


def _entry(one: Connection) -> bytes:
    vip, client = (
        socket.inet_pton(socket.AF_INET6, address if ":" in address else f"::ffff:{address}")
        for address in (one.vip, one.client)
    )
    return _ENTRY.pack(vip, one.port, client, one.client_port)


def _connection(entry: bytes) -> Connection:
    own, port, other, client_port = _ENTRY.unpack(entry)
    vip, client = (sockets.canonical(socket.inet_ntop(socket.AF_INET6, one)) for one in (own, other))
    return Connection(vip, port, client, client_port)
