"""Ending the sessions of a server between their transactions, while new connections are kept for the next server."""

from __future__ import annotations

import contextlib
import math
import os
import resource
import signal
import socket
import sys
import time
from collections.abc import Iterator, Sequence

from hadb_core.effects.db_session import DbSession
from hadb_core.effects.db_work import PING, ROLLBACK, Questions, Work
from hadb_core.errors import HadbError
from hadb_core.port import gates, instance, sockets, tap
from hadb_core.port.instance import Instance
from hadb_core.port.session import OK_PACKETS, Session

LONGEST = 2.0
"""Seconds. A client whose SYNs are dropped sends the last one after 7; by then the VIP has to have moved."""
# Seconds of quiet after which a session without work is closed, unless its ping was dropped. After a ping that has
# passed, a client has just got its connection, and after a ROLLBACK it has most likely given it back.
_QUIET, _AFTER_PING, _AFTER_ROLLBACK = 0.5, LONGEST, 0.05
# InnoDB renews INNODB_TRX only when nobody has read it for 0.1 s.
_BETWEEN_READS = 0.11  # s
_UNTIL_NEXT_READ = 0.25  # s at most, while some session is still active
_POLL = 0.01  # s between two looks at the sockets; the kernel signals no dropped packet
_SURELY_OPEN = 2  # s; a younger transaction that was not watched may well end before the server does
_UNSEEN = (
    "{} idle session(s) that may have said BEGIN or held a lock: this server runs without performance_schema, or "
    "without the plugin metadata_lock_info"
)
_NAMED = 5  # sessions in a message
_MANY = 100  # sessions
# To close more would lengthen the pause. To close them before makes each pool open all of its connections twice.
_TOO_MANY = 1500
# Seconds: a fifth of the action's timeout, which ocf:hadb:address allows for it.
_LONGEST_THINNING = int(os.environ.get("OCF_RESKEY_CRM_meta_timeout", "60000")) / 5000  # noqa: SIM112
_LONGEST_LOGIN, _LONGEST_LOGIN_AMONG_MANY = 1.0, 3.0  # s; a server that hangs serves no client meanwhile
_MOST_LOST = 1.5  # s that a transaction gets back at most; a server that hangs is awaited so much longer
_FIRST_RETRANSMISSION = 0.25  # s after a client's packet; each further one takes twice as long


class Drain:
    """One try to end the sessions at some VIPs, on whichever ports the server listens."""

    def __init__(self, ours: Instance, vips: Sequence[str]) -> None:
        # A copy of each of the server's connections is open at once.
        _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        self._ours, self._vips = ours, vips
        self._pid = instance.server() or instance.holder()
        self._server = DbSession(ours.socket)
        self._questions: Questions | None = None
        self._read_at = -math.inf
        self._listeners: list[socket.socket] = []
        self._sessions: dict[object, Session] = {}
        self._known_sockets: set[str] = set()
        # Those of clients that come by the node's own address or the Unix socket, and so cannot be paused.
        self._other_transactions: list[Work] = []
        self._closed_unseen = 0
        self._find_new()

    def log_in(self, seconds: float = 0) -> bool:
        """Return whether the server answers in time. One that is known to have failed is not asked."""
        usual = _LONGEST_LOGIN_AMONG_MANY if len(self._sessions) > _MANY else _LONGEST_LOGIN
        if self._has_server():
            with self._asking(seconds or usual):
                self._questions = Questions(self._server)
                return True
        return False

    def older_than(self, seconds: int) -> list[str]:
        """Return in words the sessions whose transaction or statement has lasted so long."""
        with self._asking(_LONGEST_LOGIN_AMONG_MANY):
            self._read_work()
        at_vips = [one.work for one in self._sessions.values() if one.work]
        return [
            str(one) for one in (*(one for one in at_vips if one.seconds >= seconds), *self._others(seconds))
        ]

    def has_other_transactions(self) -> bool:
        """Return whether the server's last answer had one, or a lock, that did not come by a VIP."""
        return bool(self._other_transactions)

    def thin_out(self) -> None:
        """Of very many sessions close the idle ones, and wait until the server is done with them. Clients work on."""
        if len(self._sessions) <= _TOO_MANY:
            return
        with self._asking(_LONGEST_THINNING):
            staying, before = self._connected(), math.inf
            asked_at = self._read_work()
            for session in list(self._sessions.values()):
                if not session.work and _is_quiet(session.quiet_for(), asked_at, _patience(session)):
                    self._close_idle(session)
                    staying -= 1
            # Clients may open new ones.
            while (left := self._connected()) > staying + _MANY or left < before:
                before = left
                time.sleep(_BETWEEN_READS)

    @contextlib.contextmanager
    def paused(self, *, is_last_try: bool = True) -> Iterator[list[str]]:
        """Keep new work out until the context ends. Gives in words the sessions that have not finished in time."""
        # While clients still work.
        self._wait_for_fresh_answer()
        try:
            with gates.closed(self._listeners, self._vips):
                yield self._wait_for_transactions(is_last_try) if self._has_server() else []
        finally:
            for session in self._sessions.values():
                session.resume()

    def close_the_rest(self) -> str:
        """Close the sessions that were not found idle. Return them in words, and leave that for ``pacemaker.move``."""
        self._find_new()
        others = self._others(_SURELY_OPEN)
        cut_off = named([*others, *sorted(self._sessions.values(), key=lambda one: not one.is_busy)])
        if self._closed_unseen:
            cut_off = " and ".join(filter(None, (cut_off, _UNSEEN.format(self._closed_unseen))))
        for session in list(self._sessions.values()):
            self._close(session)
        if cut_off:
            with contextlib.suppress(OSError), open(instance.CUT_OFF_FILE, "w", encoding="utf-8") as file:
                file.write(cut_off)
        return cut_off

    def reset_waiting(self) -> None:
        """For VIPs that leave this node: what waits for a server here would wait for ever."""
        sockets.reset_waiting(self._listeners)

    def _others(self, seconds: int) -> list[Work]:
        """Return the old work of clients that cannot be paused. A lock counts as old: its age is not known."""
        return [one for one in self._other_transactions if one.seconds >= seconds or one.holds_lock]

    def _has_server(self) -> bool:
        return self._ours.is_served() and not instance.server_hangs()

    def _wait_for_transactions(self, is_last_try: bool) -> list[str]:
        with self._asking(LONGEST + _MOST_LOST):
            # It stays open, because the kernel takes tens of milliseconds to close one.
            self._answers = tap.opened(tap.BOTH_WAYS, OK_PACKETS)
            self._close_between_transactions()
            # No moment suits a restless session. In the last try, one without long work is taken for such.
            return [
                str(one)
                for one in self._sessions.values()
                if (one.is_busy and (one.has_long_transaction or one.quiet_for() >= _QUIET))
                or not (one.is_restless or is_last_try)
            ]
        # Without the server's word, any session may be in a transaction.
        return list(map(str, self._sessions.values()))

    def _close_between_transactions(self) -> None:
        """Return when no session is left, or the time is up."""
        deadline = end = time.monotonic() + LONGEST
        while self._has_sessions():
            self._wait_until_all_rest()
            # Before the server is asked: such a session stands still, so the answer holds for it.
            held_up = {session for session in self._sessions.values() if session.is_held_up()}
            asked_at = self._read_work()
            self._hear_answers()
            for session in list(self._sessions.values()):
                quiet = session.quiet_for()
                if quiet == math.inf:
                    self._close(session)
                elif not session.is_busy:
                    if _is_quiet(quiet, asked_at, 0 if session in held_up else _patience(session)):
                        self._close_idle(session)
                elif session in held_up and session.drops_select:
                    # That `SELECT 1` is part of a transaction, which gets back the time until it is sent again.
                    session.let_select_through()
                    end = max(end, deadline + 2 * quiet + _FIRST_RETRANSMISSION)
            if asked_at > end:
                return

    def _has_sessions(self) -> bool:
        # In this order, because the server moves a connection from the listener to its files.
        is_one_waiting = bool(sockets.with_waiting(self._listeners))
        self._find_new()
        return is_one_waiting or bool(self._sessions)

    def _wait_until_all_rest(self) -> None:
        """Return when the server's next answer could end the drain, or is due anyway."""
        due = time.monotonic() + _UNTIL_NEXT_READ
        for session in self._sessions.values():
            session.drop_pings()
        while time.monotonic() < due:
            self._hear_answers()
            if all(one.is_held_up() or one.quiet_for() >= _AFTER_ROLLBACK for one in self._sessions.values()):
                return
            time.sleep(_POLL)

    def _hear_answers(self) -> None:
        for ok in tap.segments(self._answers):
            if answered := self._sessions.get((ok.source, ok.destination)):
                answered.hear(ok.payload)

    def _read_work(self) -> float:
        """Tell each session what the server does for it, and return when that was asked."""
        self._wait_for_fresh_answer()
        asked_at = time.monotonic()
        self._questions = self._questions or Questions(self._server)
        by_port, last = self._questions.ask(self._server)
        self._read_at = time.monotonic()
        ports = {session: str(session.client_port) for session in self._sessions.values()}
        for session, port in ports.items():
            session.note(by_port.get(port), last.get(port, ""), asked_at)
        at_vips = set(ports.values())
        self._other_transactions = [
            work for port, work in by_port.items() if work.identity and port not in at_vips
        ]
        return asked_at

    def _wait_for_fresh_answer(self) -> None:
        time.sleep(max(0, self._read_at + _BETWEEN_READS - time.monotonic()))

    def _connected(self) -> int:
        return int(self._server.rows("SHOW GLOBAL STATUS LIKE 'Threads_connected'")[0][1])

    def _find_new(self) -> None:
        vips = set(map(sockets.canonical, self._vips))
        for name, one in sockets.copies(self._pid, self._known_sockets):
            if sockets.listens(one):
                self._listeners.append(one)
            elif sockets.endpoint(one)[0] in vips:
                with contextlib.suppress(OSError):
                    session = Session(one)
                    self._sessions[session.ends] = session
            self._known_sockets.add(name)

    def _close_idle(self, session: Session) -> None:
        self._closed_unseen += bool(self._questions and self._questions.is_blind)
        self._close(session)

    def _close(self, session: Session) -> None:
        session.close()
        del self._sessions[session.ends]

    @contextlib.contextmanager
    def _asking(self, seconds: float) -> Iterator[None]:
        """End the context where the server refuses, or after some time, also while it waits for a server that hangs."""

        def interrupt(*_: object) -> None:
            raise _TimeIsUp

        signal.signal(signal.SIGALRM, interrupt)
        try:
            signal.setitimer(signal.ITIMER_REAL, seconds)
            try:
                yield
            finally:
                signal.setitimer(signal.ITIMER_REAL, 0)
        except (_TimeIsUp, HadbError, OSError):
            # A connection that was interrupted would answer the question before.
            self._server = DbSession(self._ours.socket)


def named(sessions: Sequence[object]) -> str:
    """Return the first few of some sessions in words."""
    more = f" and {len(sessions) - _NAMED} more" if len(sessions) > _NAMED else ""
    return ", ".join(map(str, sessions[:_NAMED])) + more


def exit_at_signals() -> None:
    """Let a process that is told to end open its gates and remove its filters."""
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: sys.exit("the drain was interrupted"))


def _patience(session: Session) -> float:
    return {PING: _AFTER_PING, ROLLBACK: _AFTER_ROLLBACK}.get(session.last, _QUIET)


def _is_quiet(quiet_for: float, asked_at: float, at_least: float) -> bool:
    # What the server has said holds only for a session that has been quiet since.
    return quiet_for >= max(at_least, time.monotonic() - asked_at)


class _TimeIsUp(BaseException):
    """No OSError, which the code in between takes for a socket that has gone."""
