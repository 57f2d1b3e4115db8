"""A client's connection during a drain, and the checks of its pool that are dropped.

A pool checks a connection before it uses it, and takes another one where that fails. So a connection that gets no
check through can be closed without failing a request.
"""

from __future__ import annotations

import contextlib
import socket
import struct

from hadb_core.effects.db_work import Work
from hadb_core.port import bpf, sockets, tap

_PAYLOAD_LENGTH = (*bpf.SKIP_TCP_HEADER, (bpf.LOAD_LENGTH, 0, 0, 0), (bpf.SUBTRACT_X, 0, 0, 0))
# A ping is known by its length, also inside TLS.
_DROP_PING = (
    (bpf.IF_EQUAL, 0, 2, 5),
    (bpf.LOAD_HALF_AT_X, 0, 0, 0),
    (bpf.IF_EQUAL, 3, 4, 0x0100),  # a command of one byte
    (bpf.IF_EQUAL, 0, 3, 27),
    (bpf.LOAD_HALF_AT_X, 0, 0, 0),
    (bpf.IF_EQUAL, 0, 1, 0x1703),  # the same in a record of TLS 1.3
    bpf.DROP,
    bpf.PASS,
)
# oslo.db's check with SQLAlchemy 1.4. Inside TLS it looks like ROLLBACK.
_DROP_SELECT = (
    (bpf.IF_EQUAL, 0, 8, 13),
    (bpf.LOAD_WORD_AT_X, 0, 0, 1),
    (bpf.IF_EQUAL, 0, 5, 3),  # COM_QUERY
    (bpf.LOAD_WORD_AT_X, 0, 0, 5),
    (bpf.IF_EQUAL, 0, 3, int.from_bytes(b"SELE", "big")),
    (bpf.LOAD_WORD_AT_X, 0, 0, 9),
    (bpf.IF_EQUAL, 0, 1, int.from_bytes(b"CT 1", "big")),
    bpf.DROP,
    bpf.PASS,
)
OK_PACKETS = (
    *bpf.SKIP_TCP_HEADER,
    (bpf.LOAD_WORD_AT_X, 0, 0, 1),
    (bpf.IF_EQUAL, 0, 4, 0x0100),  # a short first answer that says OK
    (bpf.LOAD_HALF_AT_X, 0, 0, 5),
    (bpf.IF_EQUAL, 0, 2, 0),  # to no rows
    (bpf.LOAD_HALF_AT_X, 0, 0, 7),  # with a status
    tap.KEEP,
    bpf.DROP,
)
"""For a tap: the server's answers to BEGIN, COMMIT and ROLLBACK, which say whether a transaction is open."""
_STATUS, _IN_TRANSACTION = 7, 0x01
# Of struct tcp_info: the state, and milliseconds since data was last sent and received.
_TCP_INFO, _ESTABLISHED = struct.Struct("B43xI4xI"), 1
_SO_MEMINFO, _DROPS = 55, struct.Struct("32xI")
# InnoDB tells a transaction's start in whole seconds, so for up to a second many short ones look like one.
_LONG = 1.1  # s


class Session:
    """A copy of the server's socket. Raises OSError where the client has left.

    has_begun
        Whether the last OK said that a transaction is open. That tells it where the server's performance schema is off.
    last
        Its last command, where the server has said that it was a pool's: ``PING`` or ``ROLLBACK``.
    drops_select
        Whether ``SELECT 1`` counts as a ping.
    has_long_transaction
        Whether one and the same transaction, or a lock, was seen for more than a second.
    """

    def __init__(self, connection: socket.socket) -> None:
        self._socket = connection
        address, self.client_port = connection.getpeername()[:2]
        self.ends = sockets.endpoint(connection), (sockets.canonical(address), self.client_port)
        self.has_begun = self.drops_select = self._needs_select = False
        self._drops_before: int | None = None
        self.work: Work | None = None
        self.last = ""
        self.has_long_transaction = False
        self._first_seen: dict[str, float] = {}
        self._reads = self._idle_reads = 0

    def __str__(self) -> str:
        if self.work:
            return str(self.work)
        return "the session of {}:{}".format(*self.ends[1])

    @property
    def is_busy(self) -> bool:
        """Whether it had a statement, a transaction or a lock when that was last known."""
        return self.has_begun or bool(self.work)

    @property
    def is_restless(self) -> bool:
        """Whether it was seen to begin new work again and again, without a check or a pause."""
        return len(self._first_seen) > 1 or self._idle_reads > self._reads * 2 / 3

    def note(self, work: Work | None, last: str, asked_at: float) -> None:
        """Take what the server has said of it."""
        self.work, self.last = work, last
        # While pings pass, a pool begins new work too.
        if self._drops_before is None:
            return
        self._reads += 1
        self._idle_reads += not work
        if work and work.identity:
            first_seen = self._first_seen.setdefault(work.identity, asked_at)
            self.has_long_transaction |= asked_at - first_seen > _LONG

    def drop_pings(self) -> None:
        """Let no ping through from now on."""
        if self._drops_before is None:
            self._drops_before = self._drops()
            self._filter()

    def hear(self, ok_packet: bytes) -> None:
        """Take note of an OK. From the first end of a transaction on, ``SELECT 1`` is dropped too."""
        self.has_begun = bool(ok_packet[_STATUS] & _IN_TRANSACTION)
        if not (self.has_begun or self._needs_select or self.drops_select):
            self.drops_select = True
            self._filter(*_DROP_SELECT)

    def is_held_up(self) -> bool:
        """Return whether its client waits for the answer to a packet that was dropped."""
        return self._drops_before is not None and self._drops() > self._drops_before

    def let_select_through(self) -> None:
        """For good. The client's TCP sends the dropped one again."""
        self._needs_select, self.drops_select = True, False
        self._filter()
        self._drops_before = self._drops()

    def resume(self) -> None:
        """Let everything through again."""
        sockets.detach(self._socket)

    def quiet_for(self) -> float:
        """Return the seconds without data either way; endless where the client has left."""
        state, *quiet = _TCP_INFO.unpack(
            self._socket.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _TCP_INFO.size)
        )
        return float(min(quiet)) / 1000 if state == _ESTABLISHED else float("inf")

    def close(self) -> None:
        """End it for server and client."""
        # The client may have been first.
        with contextlib.suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)

    def _filter(self, *more: bpf.Instruction) -> None:
        sockets.attach(self._socket, (*_PAYLOAD_LENGTH, *more, *_DROP_PING))

    def _drops(self) -> int:
        return int(_DROPS.unpack(self._socket.getsockopt(socket.SOL_SOCKET, _SO_MEMINFO, _DROPS.size))[0])
