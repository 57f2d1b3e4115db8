"""Asking the server what each session would lose with its connection."""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import NamedTuple

from hadb_core.effects.db_activity import HAS_LOCK_PLUGIN
from hadb_core.effects.db_session import DbSession

PING, ROLLBACK = "statement/com/Ping", "statement/sql/rollback"
"""A pool checks a connection with the first before it hands it out, and sends the second when it gets it back."""
# Each row begins with its kind. They are joined here: MariaDB has no index on these tables.
# Never a statement's text: it may hold a password. InnoDB's times are in the system's zone. What a standby
# applies it takes up again after the move, and a prepared XA transaction outlasts its session.
_SESSIONS = f"""SET time_zone = 'SYSTEM';
SELECT 'session', ID, USER, HOST, COMMAND, COALESCE(TIME, 0) FROM information_schema.PROCESSLIST
 WHERE USER <> 'system user' AND COMMAND NOT LIKE 'Binlog Dump%' AND ID <> CONNECTION_ID();
SELECT 'innodb', trx_mysql_thread_id, trx_started, TIMESTAMPDIFF(SECOND, trx_started, NOW())
 FROM information_schema.INNODB_TRX;
SELECT 'thread', PROCESSLIST_ID, THREAD_ID FROM performance_schema.threads WHERE PROCESSLIST_ID IS NOT NULL;
SELECT 'begun', THREAD_ID, EVENT_ID FROM performance_schema.events_transactions_current
 WHERE STATE = 'ACTIVE' AND AUTOCOMMIT = 'NO' AND COALESCE(XA_STATE, '') NOT IN ('PREPARED', 'COMMITTED');
SELECT 'last', THREAD_ID, EVENT_NAME FROM performance_schema.events_statements_current
 WHERE EVENT_NAME IN ('{PING}', '{ROLLBACK}')"""
# Only the modes that a session asks for itself. Any statement takes the others, and MySQL leaves some of them behind.
_LOCKS_BY_PLUGIN = """SELECT IF(LOCK_TYPE = 'User lock', 'user lock', 'table lock'), THREAD_ID
 FROM information_schema.METADATA_LOCK_INFO
 WHERE LOCK_MODE RLIKE 'READ_ONLY|NO_WRITE|NO_READ_WRITE|BACKUP_(FTWRL|START|FLUSH|WAIT)'"""
_LOCKS_BY_SCHEMA = """SELECT IF(OBJECT_TYPE IN ('USER LEVEL LOCK', 'LOCKING SERVICE'), 'user lock', 'table lock'),
 PROCESSLIST_ID FROM performance_schema.metadata_locks JOIN performance_schema.threads ON THREAD_ID = OWNER_THREAD_ID
 WHERE LOCK_STATUS = 'GRANTED' AND (LOCK_TYPE RLIKE 'READ_ONLY|NO_WRITE|NO_READ_WRITE'
  OR OBJECT_TYPE IN ('USER LEVEL LOCK', 'LOCKING SERVICE')
  OR LOCK_TYPE = 'SHARED' AND OBJECT_TYPE IN ('GLOBAL', 'BACKUP LOCK'))"""
_SWITCHED_ON = """SELECT NAME FROM performance_schema.setup_instruments
 WHERE ENABLED = 'YES' AND NAME IN ('transaction', 'wait/lock/metadata/sql/mdl');
SELECT NAME FROM performance_schema.setup_consumers WHERE ENABLED = 'YES'"""
_FOR_BEGIN = {"transaction", "events_transactions_current", "thread_instrumentation"}
_LOCK = "lock"


class Work(NamedTuple):
    """What the server does or holds for a session.

    identity
        Stays the same for one transaction, and while a lock is held. Empty for a statement outside a transaction.
    """

    name: str
    identity: str
    seconds: int

    @property
    def holds_lock(self) -> bool:
        """Whether it is a lock. The server does not know its age: ``seconds`` is the time since the last command."""
        return self.identity == _LOCK

    def __str__(self) -> str:
        return f"{self.name} ({self.seconds} s{', holds a lock' if self.holds_lock else ''})"


class Answer(NamedTuple):
    """Both by the client's port. ``last`` has the idle sessions whose last command was a PING or a ROLLBACK."""

    work: dict[str, Work]
    last: dict[str, str]


class Questions:
    """What one server can be asked. Raises as :meth:`DbSession.rows`.

    is_blind
        Whether it cannot tell of a BEGIN, or of locks: its performance schema is off, or it lacks the plugin.
    """

    def __init__(self, server: DbSession) -> None:
        has = {row[0].lower() for row in server.rows(f"{HAS_LOCK_PLUGIN};\n{_SWITCHED_ON}")}
        by_schema = _LOCKS_BY_SCHEMA if "wait/lock/metadata/sql/mdl" in has else ""
        locks = _LOCKS_BY_PLUGIN if "metadata_lock_info" in has else by_schema
        self._sql = f"{_SESSIONS};\n{locks}" if locks else _SESSIONS
        self.is_blind = not (locks and has >= _FOR_BEGIN)

    def ask(self, server: DbSession) -> Answer:
        """Return what the sessions have now."""
        rows: dict[str, dict[str, list[str]]] = defaultdict(dict)
        for kind, key, *rest in server.rows(self._sql):
            rows[kind][key] = rest
        answer, ports = Answer({}, {}), Counter[str]()
        for number, (user, host, command, since) in rows["session"].items():
            (thread,) = rows["thread"].get(number, [""])
            # InnoDB knows of a transaction only from its first table on.
            started, seconds = rows["innodb"].get(number, ["", since])
            (identity,) = rows["begun"].get(thread, [started])
            is_idle = command == "Sleep" and not identity
            if number in rows["user lock"] or (is_idle and number in rows["table lock"]):
                identity, is_idle = _LOCK, False
            # The server may give a client's name instead of its address. Two clients with one port count as one, so
            # the drain waits for the work of both.
            port = host.rpartition(":")[2] if ":" in host else f"socket {number}"
            if not is_idle:
                answer.work[port] = Work(f"session {number} of {user}@{host}", identity, int(seconds))
            elif thread in rows["last"]:
                (answer.last[port],) = rows["last"][thread]
            ports[port] += 1
        return answer._replace(last={port: last for port, last in answer.last.items() if ports[port] == 1})
