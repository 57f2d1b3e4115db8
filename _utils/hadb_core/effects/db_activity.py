"""Asking the server what its sessions do, and who waits for whom."""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import TypeAlias

from hadb_core.database import db_facts, db_locks, db_processes
from hadb_core.database.db_blockers import Activity, Transaction
from hadb_core.database.db_locks import EVERYTHING, ROW, Lock, Wait
from hadb_core.database.db_processes import Process

Rows: TypeAlias = Sequence[Sequence[str]]
Ask: TypeAlias = Callable[[str], Rows]

# InnoDB tells its times in the system's zone, whatever the session's is.
_TRANSACTIONS = """SET time_zone = SYSTEM;
SELECT trx_mysql_thread_id, UNIX_TIMESTAMP(trx_started), trx_rows_locked, trx_rows_modified, trx_state, trx_id,
  trx_requested_lock_id FROM information_schema.INNODB_TRX ORDER BY trx_wait_started, trx_started DESC"""
# At once after that, InnoDB answers from the same copy. To make one, it holds up all who lock a row.
# Not INNODB_LOCK_WAITS: n sessions that wait for one row are n * n / 2 of its lines.
_MARIADB_ROWS = "SELECT lock_id, lock_trx_id, lock_table, lock_mode FROM information_schema.INNODB_LOCKS"
# Not data_locks, which has a line for each locked row. Only by its index does this one not take n * n / 2 steps.
_MYSQL_ROWS = """SELECT REQUESTING_ENGINE_TRANSACTION_ID, BLOCKING_ENGINE_TRANSACTION_ID, BLOCKING_ENGINE_LOCK_ID
FROM performance_schema.data_lock_waits WHERE REQUESTING_ENGINE_TRANSACTION_ID = {}"""
_MOST_ASKED = 25  # transactions of MySQL that wait longest, and as many rows that others wait for
# Not PLUGINS, which needs a temporary table on the volume. That may be full.
HAS_LOCK_PLUGIN = "SHOW TABLES FROM information_schema LIKE 'METADATA_LOCK_INFO'"
_MARIADB_TABLES = """SELECT THREAD_ID, CONCAT_WS('.', TABLE_SCHEMA, NULLIF(TABLE_NAME, '')), LOCK_MODE, 1
FROM information_schema.METADATA_LOCK_INFO WHERE LOCK_TYPE != 'User lock'"""
# Each schema change holds the backup lock, which stops only schema changes. It is not the lock that stops commits.
_MYSQL_TABLES = """SELECT PROCESSLIST_ID,
  IF(OBJECT_TYPE = 'BACKUP LOCK' AND LOCK_TYPE != 'SHARED' AND LOCK_STATUS = 'GRANTED', '-',
    CONCAT_WS('.', OBJECT_SCHEMA, OBJECT_NAME)), LOCK_TYPE, LOCK_STATUS = 'GRANTED'
FROM performance_schema.metadata_locks JOIN performance_schema.threads ON THREAD_ID = OWNER_THREAD_ID
WHERE PROCESSLIST_ID != CONNECTION_ID() AND OBJECT_TYPE NOT IN ('USER LEVEL LOCK', 'COLUMN STATISTICS')
  AND LOCK_STATUS IN ('GRANTED', 'PENDING')"""


def processes(ask: Ask) -> dict[int, Process]:
    """Return what the sessions do. Unlike information_schema, SHOW needs no temporary table on disk."""
    return {one.session: one for one in map(db_processes.of_row, ask("SHOW FULL PROCESSLIST"))}


def read(ask: Ask, version: str, listed: Mapping[int, Process]) -> Activity:
    """Return the transactions and waits of these sessions. Locks are asked for only where somebody waits."""
    at, is_mariadb = time.time(), db_facts.flavour(version) == "mariadb"
    answer = ask(f"{_TRANSACTIONS};\n{_MARIADB_ROWS}" if is_mariadb else _TRANSACTIONS)
    rows, row_locks = ([row for row in answer if len(row) == columns] for columns in (7, 4))
    transactions = {
        int(session): Transaction(int(float(began)), int(locked), int(changed), state == "ROLLING BACK")
        for session, began, locked, changed, state, *_ in rows
    }
    at_rows = [row for row in rows if row[4] == "LOCK WAIT" and int(row[0]) in listed]
    at_tables = any(map(db_locks.waits_for_a_table, listed.values()))
    locks = _locks(ask, is_mariadb) if at_tables or (at_rows and not is_mariadb) else []
    waits = list(db_locks.of_tables(listed, locks))
    if at_rows:
        holders = _mariadb_holders(rows, row_locks) if is_mariadb else _mysql_holders(ask, rows, locks)
        for session, *_ in at_rows:
            table, behind = holders.get(int(session), (EVERYTHING, frozenset()))
            waits.append(Wait(listed[int(session)], ROW, table, behind - {int(session)}))
    return Activity(at, listed, transactions, waits)


def _locks(ask: Ask, is_mariadb: bool) -> list[Lock]:
    if is_mariadb and not ask(HAS_LOCK_PLUGIN):
        return []
    rows = ask(_MARIADB_TABLES if is_mariadb else _MYSQL_TABLES)
    return [Lock(int(session), on, mode, is_granted == "1") for session, on, mode, is_granted in rows]


def _mariadb_holders(transactions: Rows, locks: Rows) -> dict[int, tuple[str, frozenset[int]]]:
    """Return the table and the holders by waiting session. A lock's id is its transaction's, and then its place."""
    requested = {row[6]: int(row[0]) for row in transactions if row[4] == "LOCK WAIT"}
    sessions = dict(_sessions(transactions))
    holders: dict[tuple[str, bool], set[int]] = defaultdict(set)
    for lock, transaction, _, mode in locks:
        if lock not in requested and transaction in sessions:
            holders[lock.partition(":")[2], "GAP" in mode].add(sessions[transaction])
    found = {}
    for lock, _, table, mode in locks:
        if lock in requested:
            # A lock on a row may cover the gap before it too, but not the other way round.
            place = lock.partition(":")[2]
            behind = holders[place, "GAP" in mode] or holders[place, False]
            found[requested[lock]] = table.partition(" /*")[0].replace("`", ""), frozenset(behind)
    return found


def _mysql_holders(
    ask: Ask, transactions: Rows, locks: Sequence[Lock]
) -> dict[int, tuple[str, frozenset[int]]]:
    """Return the same. The table is the one that both have in use, if that is one alone."""
    sessions = dict(_sessions(transactions))
    requested = {row[5]: row[6] for row in transactions if row[4] == "LOCK WAIT"}
    # A lock's id ends with tablespace, page, row and an address.
    places = {transaction: tuple(lock.split(":")[-4:-1]) for transaction, lock in requested.items()}
    firsts: dict[tuple[str, ...], str] = {}
    for transaction, place in places.items():
        firsts.setdefault(place, transaction)
    asked = {*list(requested)[:_MOST_ASKED], *list(firsts.values())[:_MOST_ASKED]}
    behind: dict[str, set[int]] = defaultdict(set)
    for waiting, holding, held in ask(";\n".join(map(_MYSQL_ROWS.format, asked))):
        if requested.get(holding) != held and holding in sessions:
            behind[waiting].add(sessions[holding])
    # The others stand in the same line.
    every = {sessions[one]: behind[one if one in asked else firsts[places[one]]] for one in requested}
    holders = {session: some for session, some in every.items() if some}
    used: dict[int, set[str]] = defaultdict(set)
    for lock in locks:
        if "." in lock.on:
            used[lock.session].add(lock.on)
    shared = {session: used[session] & used[min(some)] for session, some in holders.items()}
    return {
        session: (min(shared[session]) if len(shared[session]) == 1 else "", frozenset(some))
        for session, some in holders.items()
    }


def _sessions(transactions: Rows) -> Iterator[tuple[str, int]]:
    """Yield id and session of the transactions with locks. MariaDB gives all that have not written the id 0."""
    by_id: dict[str, list[int]] = defaultdict(list)
    for session, _, locked, _, state, transaction, _ in transactions:
        if transaction != "0" or (locked != "0" and state != "LOCK WAIT"):
            by_id[transaction].append(int(session))
    return ((transaction, found[0]) for transaction, found in by_id.items() if len(found) == 1)
