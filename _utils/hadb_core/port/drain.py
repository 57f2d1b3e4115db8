"""Ending the sessions of a server between their transactions, while new connections are kept for the next server."""

from __future__ import annotations

import contextlib
import fcntl
import itertools
import os
import resource
import signal
import socket
import struct
import time
from collections.abc import Collection, Iterator, Sequence

from hadb_core.effects.db_session import DbSession
from hadb_core.errors import HadbError
from hadb_core.port import instance, sockets
from hadb_core.port.instance import Instance

LONGEST = 2.0
"""Seconds. A client whose SYNs are dropped sends the last one after 7; by then the VIP has to have moved."""
# A client that has been quiet for less may be between its ping and its first statement.
_QUIET = 0.5  # s
# InnoDB renews INNODB_TRX only when nobody has read it for 0.1 s.
_BETWEEN_READS = 0.11  # s
_BUSY = """SELECT SUBSTRING_INDEX(HOST, ':', -1) FROM information_schema.PROCESSLIST
 WHERE COMMAND <> 'Sleep' AND COMMAND NOT LIKE 'Binlog Dump%'
 OR ID IN (SELECT trx_mysql_thread_id FROM information_schema.INNODB_TRX)"""
# Of struct tcp_info: the state, and milliseconds since data was last sent and received.
_TCP_INFO, _ESTABLISHED = struct.Struct("B43xI4xI"), 1

_LOAD_BYTE, _LOAD_LENGTH, _LOAD_WORD_AT_X, _AND, _SHIFT_RIGHT = 0x30, 0x80, 0x48, 0x54, 0x74
_TO_X, _SUBTRACT_X, _IF_EQUAL, _RETURN = 0x07, 0x1C, 0x15, 0x06
_DROP, _PASS = (_RETURN, 0, 0, 0), (_RETURN, 0, 0, 0xFFFFFFFF)
# A pool pings a connection before it uses it, and takes another one where that fails. So a connection that gets no
# ping through can be closed without failing a request. A ping is known by its length, also inside TLS.
_NO_PINGS = (
    (_LOAD_BYTE, 0, 0, 12),
    (_AND, 0, 0, 0xF0),
    (_SHIFT_RIGHT, 0, 0, 2),
    (_TO_X, 0, 0, 0),  # the length of the TCP header
    (_LOAD_LENGTH, 0, 0, 0),
    (_SUBTRACT_X, 0, 0, 0),  # and that of the payload
    (_IF_EQUAL, 0, 2, 5),
    (_LOAD_WORD_AT_X, 0, 0, 0),
    (_IF_EQUAL, 3, 4, 0x0100),  # a command of one byte
    (_IF_EQUAL, 0, 3, 27),
    (_LOAD_WORD_AT_X, 0, 0, 0),
    (_IF_EQUAL, 0, 1, 0x1703),  # the same in a record of TLS 1.3
    _DROP,
    _PASS,
)


@contextlib.contextmanager
def drained(ours: Instance, vips: Sequence[str], *, leaving: bool) -> Iterator[None]:
    """Close the sessions at some VIPs, and drop the SYNs for them until the context ends.

    leaving
        The VIPs leave this node, so what waits for a server here would wait for ever.
    """
    # A copy of each of the server's connections is open at once.
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    vips = [sockets.canonical(vip) for vip in vips]
    listeners = sockets.shared(instance.server() or instance.holder(), [ours.port], listening=True)
    with contextlib.ExitStack() as gates:
        for listener, vip in itertools.product(listeners, vips):
            if _is_reached_by(listener, vip):
                gates.enter_context(_gate(listener, vip, ours.port))
        if ours.is_served():
            _close_between_transactions(ours, vips, listeners)
        for session in _sessions(ours, vips):
            _close(session)
        if leaving:
            sockets.reset_waiting(listeners)
        yield


def _is_reached_by(listener: socket.socket, vip: str) -> bool:
    address = sockets.endpoint(listener)[0]
    if address == "::" and ":" not in vip:
        return not listener.getsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY)
    return address in (vip, "::" if ":" in vip else "0.0.0.0")


def _gate(listener: socket.socket, vip: str, port: int) -> socket.socket:
    """Return a listener for the VIP alone, which the kernel prefers, and which drops everything.

    Unlike a firewall's rule it needs no kernel option, and cannot outlive this process.
    """
    gate = sockets.tcp(vip)
    # Two listeners share a port only where both allow it and have one owner.
    for one in (listener, gate):
        one.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
    os.fchown(gate.fileno(), os.fstat(listener.fileno()).st_uid, -1)
    sockets.attach(gate, [_DROP])
    gate.bind((vip, port))
    gate.listen()
    # A server that listens on the VIP alone is the gate's equal, and the first of the two.
    sockets.attach(gate, [(_RETURN, 0, 0, 1)], sockets.CHOICE)
    return gate


def _close_between_transactions(
    ours: Instance, vips: Collection[str], listeners: Sequence[socket.socket]
) -> None:
    """Return when no session is left, the time is up, or the server does not answer."""
    server = DbSession(ours.socket)
    with contextlib.suppress(HadbError, OSError), _within(LONGEST):
        while (sessions := _sessions(ours, vips)) or sockets.with_waiting(listeners):
            for session in sessions:
                sockets.attach(session, _NO_PINGS)
            asked_at, busy = _busy_ports(server)
            for session in sessions:
                # What the server has said holds only for a session that has been quiet since.
                is_quiet = _quiet_for(session) >= max(_QUIET, time.monotonic() - asked_at)
                if is_quiet and _client_port(session) not in busy:
                    _close(session)
                session.close()


def _busy_ports(server: DbSession) -> tuple[float, set[str]]:
    """Return when the server was asked, and the client ports of its sessions with a statement or a transaction."""
    with open(f"{instance.STATE}/port.reader", "wb") as turn:
        # Each VIP has a drain of its own.
        fcntl.flock(turn, fcntl.LOCK_EX)
        time.sleep(_BETWEEN_READS)
        return time.monotonic(), {row[0] for row in server.rows(_BUSY)}


def _sessions(ours: Instance, vips: Collection[str]) -> list[socket.socket]:
    connections = sockets.shared(instance.server(), [ours.port], listening=False)
    return [one for one in connections if sockets.endpoint(one)[0] in vips and _info(one)[0] == _ESTABLISHED]


def _info(session: socket.socket) -> tuple[int, ...]:
    return _TCP_INFO.unpack(session.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _TCP_INFO.size))


def _quiet_for(session: socket.socket) -> float:
    return min(_info(session)[1:]) / 1000


def _client_port(session: socket.socket) -> str:
    try:
        return str(session.getpeername()[1])
    except OSError:
        return ""


def _close(session: socket.socket) -> None:
    # The client may have been first.
    with contextlib.suppress(OSError):
        session.shutdown(socket.SHUT_RDWR)


class _TimeIsUp(BaseException):
    """No OSError, which the code in between takes for a socket that has gone."""


@contextlib.contextmanager
def _within(seconds: float) -> Iterator[None]:
    """End the context after some time, also while it waits for a server that hangs."""

    def interrupt(*_: object) -> None:
        raise _TimeIsUp

    signal.signal(signal.SIGALRM, interrupt)
    with contextlib.suppress(_TimeIsUp):
        signal.setitimer(signal.ITIMER_REAL, seconds)
        try:
            yield
        finally:
            signal.setitimer(signal.ITIMER_REAL, 0)
