"""Ending the sessions of a server between their transactions, while new connections are kept for the next server."""

from __future__ import annotations

import contextlib
import fcntl
import itertools
import math
import os
import resource
import signal
import socket
import time
from collections.abc import Collection, Iterator, Sequence

from hadb_core.effects.db_session import DbSession
from hadb_core.errors import HadbError
from hadb_core.port import bpf, instance, sockets, tap
from hadb_core.port.instance import Instance
from hadb_core.port.session import OK_PACKETS, Session

LONGEST = 2.0
"""Seconds. A client whose SYNs are dropped sends the last one after 7; by then the VIP has to have moved."""
# A client that has been quiet for less may be between its ping and its first statement, unless that ping was dropped.
_QUIET = 0.5  # s
# InnoDB renews INNODB_TRX only when nobody has read it for 0.1 s.
_BETWEEN_READS = 0.11  # s
_BUSY = """SELECT SUBSTRING_INDEX(HOST, ':', -1) FROM information_schema.PROCESSLIST
 WHERE COMMAND <> 'Sleep' AND COMMAND NOT LIKE 'Binlog Dump%'
 OR ID IN (SELECT trx_mysql_thread_id FROM information_schema.INNODB_TRX)"""
_MANY = 100  # sessions; to close more would lengthen the pause
# Seconds: a fifth of the action's timeout, which ocf:hadb:address allows for it.
_LONGEST_THINNING = int(os.environ.get("OCF_RESKEY_CRM_meta_timeout", "60000")) / 5000  # noqa: SIM112
_LONGEST_LOGIN, _LONGEST_LOGIN_AMONG_MANY = 1.0, 3.0  # s; a server that hangs serves no client meanwhile
_MOST_LOST = 1.5  # s that a transaction gets back at most; a server that hangs is awaited so much longer
_FIRST_RETRANSMISSION = 0.25  # s after a client's packet; each further one takes twice as long


class _Sessions:
    """The listeners of a process, on whichever ports, and its open sessions at some VIPs by their ends."""

    def __init__(self, pid: int, vips: Collection[str]) -> None:
        self.listeners: list[socket.socket] = []
        self.open: dict[object, Session] = {}
        self._pid, self._vips = pid, vips
        self._known: set[str] = set()
        self.find_new()

    def find_new(self) -> None:
        for name, one in sockets.copies(self._pid, self._known):
            if sockets.listens(one):
                self.listeners.append(one)
            elif sockets.endpoint(one)[0] in self._vips:
                with contextlib.suppress(OSError):
                    session = Session(one)
                    self.open[session.ends] = session
            self._known.add(name)

    def close(self, session: Session) -> None:
        session.close()
        del self.open[session.ends]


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
    with _together():
        sessions = _Sessions(instance.server() or instance.holder(), vips)
        server = _prepared(sessions, ours, leaving=leaving)
    with contextlib.ExitStack() as gates:
        for listener, vip in itertools.product(sessions.listeners, vips):
            if _is_reached_by(listener, vip):
                gates.enter_context(_gate(listener, vip))
        if ours.is_served():
            with contextlib.suppress(HadbError, OSError), _within(LONGEST + _MOST_LOST):
                answers = gates.enter_context(tap.opened(tap.BOTH_WAYS, OK_PACKETS))
                _close_between_transactions(sessions, server, answers)
        sessions.find_new()
        for session in sessions.open.values():
            session.close()
        if leaving:
            sockets.reset_waiting(sessions.listeners)
        yield


@contextlib.contextmanager
def _together() -> Iterator[None]:
    """End the context when the drains of the other VIPs have ended theirs, so that no pause begins early."""
    with open(f"{instance.STATE}/port.preparing", "wb") as drains:
        fcntl.flock(drains, fcntl.LOCK_SH)
        yield
        with _within(_LONGEST_THINNING):
            fcntl.flock(drains, fcntl.LOCK_EX)


def _prepared(sessions: _Sessions, ours: Instance, *, leaving: bool) -> DbSession:
    """Do what can be done while clients still work, and return a connection to the server."""
    server, are_many = DbSession(ours.socket), leaving and len(sessions.open) > _MANY
    if not sessions.open or not ours.is_served():
        return server
    if _logs_in(server, _LONGEST_LOGIN_AMONG_MANY if are_many else _LONGEST_LOGIN):
        with contextlib.suppress(HadbError, OSError), _within(_LONGEST_THINNING):
            if are_many:
                _thin_out(sessions, server)
            return server
    # One that was interrupted would answer the question before.
    return DbSession(ours.socket)


def _logs_in(server: DbSession, seconds: float) -> bool:
    with contextlib.suppress(HadbError, OSError), _within(seconds):
        return bool(server.rows("SELECT 1"))
    return False


def _thin_out(sessions: _Sessions, server: DbSession) -> None:
    """Close the idle sessions, and wait until the server is done with them."""
    staying, before = _connected(server), math.inf
    with _turn_to_ask() as asked_at:
        busy = _busy_ports(server)
    for session in list(sessions.open.values()):
        if str(session.client_port) not in busy and _is_quiet(session.quiet_for(), asked_at, _QUIET):
            sessions.close(session)
            staying -= 1
    # Clients may open new ones.
    while (left := _connected(server)) > staying + _MANY or left < before:
        before = left
        time.sleep(_BETWEEN_READS)


def _connected(server: DbSession) -> int:
    return int(server.rows("SHOW GLOBAL STATUS LIKE 'Threads_connected'")[0][1])


def _is_quiet(quiet_for: float, asked_at: float, at_least: float) -> bool:
    # What the server has said holds only for a session that has been quiet since.
    return quiet_for >= max(at_least, time.monotonic() - asked_at)


def _is_reached_by(listener: socket.socket, vip: str) -> bool:
    address = sockets.endpoint(listener)[0]
    if address == "::" and ":" not in vip:
        return not listener.getsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY)
    return address in (vip, "::" if ":" in vip else "0.0.0.0")


def _gate(listener: socket.socket, vip: str) -> socket.socket:
    """Return a listener for the VIP alone, which the kernel prefers, and which drops everything.

    Unlike a firewall's rule it needs no kernel option, and cannot outlive this process.
    """
    gate = sockets.tcp(vip)
    # Two listeners share a port only where both allow it and have one owner.
    for one in (listener, gate):
        one.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
    os.fchown(gate.fileno(), os.fstat(listener.fileno()).st_uid, -1)
    sockets.attach(gate, [bpf.DROP])
    gate.bind((vip, sockets.endpoint(listener)[1]))
    gate.listen()
    # A server that listens on the VIP alone is the gate's equal, and the first of the two.
    sockets.attach(gate, [(bpf.RETURN, 0, 0, 1)], sockets.CHOICE)
    return gate


def _close_between_transactions(sessions: _Sessions, server: DbSession, answers: socket.socket) -> None:
    """Return when no session is left, or the time is up."""
    began, lost = time.monotonic(), 0.0
    sessions.find_new()
    while sessions.open or sockets.with_waiting(sessions.listeners):
        for session in sessions.open.values():
            session.drop_pings()
        with _turn_to_ask() as asked_at:
            # Before the server is asked: such a session stands still, so the answer holds for it.
            held_up = {session for session in sessions.open.values() if session.is_held_up()}
            may_have_selected = {session for session in held_up if session.drops_select}
            if asked_at > began + LONGEST + lost and not may_have_selected:
                return
            busy = _busy_ports(server)
        for ok in tap.segments(answers):
            if answered := sessions.open.get((ok.source, ok.destination)):
                answered.hear(ok.payload)
        for session in list(sessions.open.values()):
            quiet, is_busy = session.quiet_for(), session.has_begun or str(session.client_port) in busy
            is_idle = not is_busy and _is_quiet(quiet, asked_at, 0 if session in held_up else _QUIET)
            if quiet == math.inf or is_idle:
                sessions.close(session)
            elif is_busy and session in may_have_selected:
                # That `SELECT 1` is part of a transaction, which gets back the time until it is sent again.
                session.let_select_through()
                lost = max(lost, 2 * quiet + _FIRST_RETRANSMISSION)
        sessions.find_new()


@contextlib.contextmanager
def _turn_to_ask() -> Iterator[float]:
    """Give the time from which on :func:`_busy_ports` has a fresh answer."""
    with open(f"{instance.STATE}/port.reader", "wb") as turn:
        # Each VIP has a drain of its own.
        fcntl.flock(turn, fcntl.LOCK_EX)
        time.sleep(_BETWEEN_READS)
        yield time.monotonic()


def _busy_ports(server: DbSession) -> set[str]:
    """Return the client ports of the sessions with a statement or a transaction."""
    return {row[0] for row in server.rows(_BUSY)}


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
