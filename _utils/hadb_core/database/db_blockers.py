"""The sessions at the head of the chains of waits, and how a person is told of them. Pure."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from hadb_core.database.db_locks import ROW, SERVER, Wait
from hadb_core.database.db_processes import Process
from hadb_core.findings import first_few

NO_SESSION, UNKNOWN = 0, -1
"""In the place of a holder's session: a transaction that has none, and one that the server does not name."""


class Transaction(NamedTuple):
    """An open transaction of InnoDB; ``began`` in seconds since 1970."""

    began: int
    rows_locked: int
    rows_changed: int
    is_rolling_back: bool


class Activity(NamedTuple):
    """What the server's sessions do at one moment, in seconds since 1970; by session."""

    at: float
    processes: Mapping[int, Process]
    transactions: Mapping[int, Transaction]
    waits: Sequence[Wait]


class Blocker(NamedTuple):
    """A session that others wait for while it waits for none.

    since
        When its transaction began, or else its statement or its silence; None where that is unknown.
    waits
        Those that wait for itself come first, then those that stand behind them; each with its distance.
    """

    session: int
    process: Process | None
    transaction: Transaction | None
    since: float | None
    waits: Sequence[tuple[int, Wait]]

    @property
    def first(self) -> Wait:
        """The longest of the waits for itself."""
        return self.waits[0][1]

    @property
    def is_rolling_back(self) -> bool:
        """Whether its transaction is ending already."""
        return self.transaction is not None and self.transaction.is_rolling_back


def blockers(activity: Activity) -> list[Blocker]:
    """Return the heads of all chains, the one with the most behind it first."""
    waits = sorted(activity.waits, key=lambda wait: -wait.process.seconds)
    waiting = {wait.process.session for wait in waits}
    behind: dict[int, list[Wait]] = {}
    for wait in waits:
        for holder in wait.behind or {UNKNOWN}:
            behind.setdefault(holder, []).append(wait)
    found = [_blocker(activity, head, behind) for head in behind if head not in waiting]
    # The server sees no circle of waits that has both a row and a table in it. Any of its sessions is its head.
    reached = {wait.process.session for one in found for _, wait in one.waits}
    for head in behind:
        if head in waiting and head not in reached:
            circle = _blocker(activity, head, behind)
            chain = {wait.process.session for _, wait in circle.waits}
            if any(wait.process.session == head for one in chain for wait in behind.get(one, ())):
                found.append(circle)
                reached |= chain
    return sorted(found, key=lambda one: (-len(one.waits), one.since or activity.at))


def _blocker(activity: Activity, head: int, behind: Mapping[int, Sequence[Wait]]) -> Blocker:
    chain, seen, holders = [], {head}, [(head, 0)]
    for holder, distance in holders:
        for wait in behind.get(holder, ()):
            if wait.process.session not in seen:
                seen.add(wait.process.session)
                chain.append((distance + 1, wait))
                holders.append((wait.process.session, distance + 1))
    process, transaction = activity.processes.get(head), activity.transactions.get(head)
    since = transaction.began if transaction else activity.at - process.seconds if process else None
    return Blocker(head, process, transaction, since, chain)


def holder(one: Blocker) -> str:
    """Return who blocks and since when, as in ``session 7 of nova@10.0.0.5 (idle, in a transaction since ...)``."""
    if one.session == UNKNOWN:
        return "a session that the server does not name"
    since = f" since {clock(one.since)}" if one.since else ""
    if not one.process:
        return f"a transaction without a session (open{since})"
    if one.is_rolling_back:
        does = f"rolling back a transaction open{since}"
    else:
        does = "idle" if one.process.is_idle else f"running {one.process.verb or one.process.command}"
        does += f", in a transaction{since}" if one.transaction else since
    return f"session {one.session} of {one.process.client} ({does})"


def held(wait: Wait) -> str:
    """Return what is waited for."""
    if wait.kind == SERVER:
        return "a lock on all tables"
    table = wait.on or "a table"
    return f"rows of {table}" if wait.kind == ROW else f"a lock on {table}"


def told(one: Blocker) -> str:
    """Return who blocks, since when, what and whom."""
    first, whom = one.first.process, clients(wait.process for _, wait in one.waits)
    found = f"{holder(one)} holds {held(one.first)}, and has held up {whom}"
    is_queue = one.first.kind != ROW and one.waits[-1][0] > 1
    return f"{found}, behind the {first.verb} of session {first.session}" if is_queue else found


def chain(one: Blocker, most: int) -> Iterator[str]:
    """Yield a line for the blocker, and indented ones for those behind it; equal statements share a line."""
    runs = f": {one.process.shape}" if one.process and one.process.statement else ""
    yield f"{holder(one)} holds {held(one.first)}{runs}"
    alike: dict[tuple[int, str, str], list[Process]] = {}
    for distance, wait in one.waits:
        alike.setdefault((distance, wait.process.account, wait.process.shape), []).append(wait.process)
    for (distance, account, shape), (first, *more) in list(alike.items())[:most]:
        who = (
            f"{len(more) + 1} sessions of {account}" if more else f"session {first.session} of {first.client}"
        )
        yield f"{'  ' * min(distance, 4)}{who}, {first.seconds} s: {shape}"
    if rest := sum(map(len, list(alike.values())[most:])):
        yield f"  and {rest} more"


def clients(processes: Iterable[Process], most: int = 3) -> str:
    """Return whose sessions these are, as in ``12 of nova@10.0.0.5, 1 of root@localhost``."""
    counted = Counter(one.client for one in processes).most_common()
    return first_few([f"{count} of {client}" for client, count in counted], most)


def ending(found: Sequence[Blocker]) -> str:
    """Return what ends these waits, for a remedy."""
    alive = [one for one in found if one.process and not one.is_rolling_back]
    if alive:
        kills = killing(one.session for one in alive)
        return f"{kills} on the active node ends that, and rolls back what is not committed"
    if any(one.is_rolling_back for one in found):
        return "wait for the rollback, which a restart would only begin anew"
    if any(one.session == NO_SESSION for one in found):
        return "`XA RECOVER` on the active node lists it if it is prepared, and `XA ROLLBACK` ends it"
    return "`KILL` the oldest transaction that has used the table"


def killing(sessions: Iterable[int]) -> str:
    """Return the statements that end sessions."""
    return f"`{'; '.join(f'KILL {session}' for session in sessions)}`"


def clock(at: float) -> str:
    """Return a time for a message that is read later, and perhaps in another zone."""
    return time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(at))
