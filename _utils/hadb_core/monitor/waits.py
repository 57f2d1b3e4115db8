"""When clients have waited for long enough that somebody is to be told, and for whom. Pure."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from hadb_core import notices
from hadb_core.database import db_blockers
from hadb_core.database.db_blockers import Activity, Blocker
from hadb_core.database.db_locks import ROW, SERVER
from hadb_core.database.db_processes import WRITES, Process
from hadb_core.findings import Finding, finding

INTERVAL = 10  # s between two looks at the process list
PATIENCE = 25  # s; half of the time after which the server fails a statement that waits for a row
# Clients give up and come back. A transaction that has held none up for so many seconds holds nothing that they need.
_MEMORY = 60
_MOST_KILLS, _MOST_DETAILS = 5, 3
_MORE = "`salt-run hadb.activity` shows more"


class Episode(NamedTuple):
    """A finding that clients wait, when they were first and last seen to, and what else the journal is to keep."""

    finding: Finding
    first: float
    last: float
    details: Sequence[str] = ()


class _Culprit(NamedTuple):
    """A blocker as it was last seen, and for how long it has held clients up, first and last when.

    is_new
        The look before did not see it. It may be the next in line, whose turn has only just come.
    """

    blocker: Blocker
    seconds: float
    first: float
    last: float
    is_new: bool = False


@dataclass
class Waits:
    """Follows the chains of waits from look to look.

    The server's own times would not do: that of a statement includes its work, such as the hour of an ``ALTER``
    which then waits for a second.
    """

    _culprits: dict[int, _Culprit] = field(default_factory=dict)
    # By session: when its statement began, by the server, and when it was first seen to wait.
    _waiting: dict[int, tuple[float, float]] = field(default_factory=dict)
    _told: dict[str, tuple[Sequence[Blocker], Episode]] = field(default_factory=dict)

    @property
    def is_following(self) -> bool:
        """Whether somebody has held a client up lately."""
        return bool(self._culprits)

    def look(self, now: float, activity: Activity, is_stalled: bool) -> list[Episode]:
        """Take one look. Where commits stall, whoever holds a lock on all tables is named at once."""
        self._follow_waiting(now, activity)
        seen = {
            one.session: self._culprit(now, one) for one in db_blockers.blockers(activity) if _counts(one)
        }
        remembered = {
            session: one
            for session, one in self._culprits.items()
            if now - one.last < _MEMORY
            and _is_same_transaction(one.blocker, activity.transactions.get(session))
        }
        self._culprits = seen | {session: one for session, one in remembered.items() if session not in seen}
        due: dict[str, list[_Culprit]] = {}
        for one in self._culprits.values():
            kind = one.blocker.first.kind
            if kind == SERVER and is_stalled:
                due.setdefault("commits-stalled", []).append(one._replace(is_new=False))
            elif one.seconds >= PATIENCE:
                due.setdefault("rows-blocked" if kind == ROW else "writes-blocked", []).append(one)
        self._told = {code: self._episode(code, culprits) for code, culprits in due.items()}
        return [episode for _, episode in self._told.values()]

    def _follow_waiting(self, now: float, activity: Activity) -> None:
        before, self._waiting = self._waiting, {}
        for process in (wait.process for wait in activity.waits):
            began = activity.at - process.seconds
            known = before.get(process.session, (began, now))
            self._waiting[process.session] = known if began - known[0] < INTERVAL / 2 else (began, now)

    def _culprit(self, now: float, blocker: Blocker) -> _Culprit:
        """Count the longer of two times: that of one waiting statement, and that of all behind one transaction."""
        first = min(self._waiting[wait.process.session][1] for _, wait in blocker.waits)
        before = self._culprits.get(blocker.session)
        if not before or not _is_same_transaction(before.blocker, blocker.transaction):
            return _Culprit(blocker, now - first, first, now, is_new=not before or bool(blocker.transaction))
        seconds = max(now - first, before.seconds + min(now - before.last, INTERVAL))
        return _Culprit(blocker, seconds, min(first, before.first), now)

    def _episode(self, wait_code: str, culprits: Sequence[_Culprit]) -> tuple[Sequence[Blocker], Episode]:
        """Keep the words while they hold: each change of a finding is a message to the cluster, and in two journals."""
        blockers = [one.blocker for one in culprits]
        first, last = min(one.first for one in culprits), max(one.last for one in culprits)
        lasting = [one.blocker for one in culprits if not one.is_new]
        if wait_code in self._told and not _is_news(lasting, self._told[wait_code][0]):
            return self._told[wait_code][0], self._told[wait_code][1]._replace(last=last)
        found = db_blockers.told(blockers[0])
        found += f". {len(blockers) - 1} more hold others up" if len(blockers) > 1 else ""
        found = f"commits are stalled: {found}" if wait_code == "commits-stalled" else found
        ending = db_blockers.ending(lasting[:_MOST_KILLS]) if lasting else "the line moves, but slowly"
        remedy = f"{ending}. {_MORE}"
        details = [line for one in blockers[:_MOST_DETAILS] for line in db_blockers.chain(one, _MOST_DETAILS)]
        return lasting, Episode(finding(wait_code, found, remedy), first, last, details)


def _counts(blocker: Blocker) -> bool:
    """Return whether a client is held up. A schema change waits for a backup by design, and a backup for one."""
    return any(wait.kind != SERVER or wait.process.verb in WRITES for _, wait in blocker.waits)


def _is_same_transaction(blocker: Blocker, other: db_blockers.Transaction | None) -> bool:
    return blocker.transaction is not None and other is not None and blocker.transaction.began == other.began


def _is_news(blockers: Sequence[Blocker], told: Sequence[Blocker]) -> bool:
    def remedies(some: Sequence[Blocker]) -> set[str]:
        return {db_blockers.ending([one]) for one in some}

    def waiting(some: Sequence[Blocker]) -> int:
        return sum(len(one.waits) for one in some)

    return remedies(blockers) != remedies(told) or waiting(blockers) > 2 * waiting(told)


def connections_full(limit: int, processes: Iterable[Process], is_mariadb: bool) -> Finding:
    """Return who has most of the connections, and how to end the idle ones of them."""
    clients = [one for one in processes if one.is_client]
    found = f"all {limit} connections are in use: {db_blockers.clients(clients)}"
    most = next(iter(Counter(one.client for one in clients).most_common(1)), ("", 0))[0]
    idle = sorted(
        (one for one in clients if one.client == most and one.is_idle), key=lambda one: -one.seconds
    )
    if 2 * len(idle) <= sum(one.client == most for one in clients):
        return finding("connections-full", f"{found}. Most of them are at work or wait", _MORE)
    # Without the plain names a statement would need quoting, which depends on the session that it is pasted into.
    if is_mariadb and re.fullmatch(r"[\w.:@-]+", most) and idle[0].account != "root":
        ending = f"`KILL USER '{idle[0].account}'@'{idle[0].host}'` on the active node ends all of {most}"
    else:
        kills = db_blockers.killing(one.session for one in idle[: 2 * _MOST_KILLS])
        ending = f"{kills} on the active node ends the longest idle of {most}"
    return finding("connections-full", found, f"{ending}. Then limit that client's pool. {_MORE}")


@dataclass
class Journal:
    """What the journal is told of episodes, for ``hadb.history``: their beginning, each new culprit, and their end."""

    _open: Mapping[str, Episode] = field(default_factory=dict)

    def lines(self, now: float, episodes: Iterable[Episode]) -> Iterator[str]:
        """Yield what is new since the last call."""
        before, self._open = self._open, {one.finding.code: one for one in episodes}
        for code, one in before.items():
            if code not in self._open:
                yield notices.waited(one.finding, now - one.first, one.last - one.first, is_over=True)
        for code, one in self._open.items():
            if code not in before or before[code].finding != one.finding:
                yield notices.waited(one.finding, now - one.first, one.last - one.first, is_over=False)
                # Lines of one moment are put in order by their text.
                yield from (
                    f"[{code}] line {number:02}: {line}" for number, line in enumerate(one.details, 1)
                )
