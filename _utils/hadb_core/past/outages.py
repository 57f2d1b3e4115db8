"""When the database was away, and from where to where it went: from what Pacemaker's controllers said in both journals. Pure.

Messages are those of Pacemaker 2.1 and 3.0. What is not known is left out, never an error.
"""

from __future__ import annotations

import math
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from hadb_core import notices
from hadb_core.resources import FILESYSTEM, SERVER, VOLUME

LOST, FENCED, NOT_FENCED, FAILED, STOPPING, STARTED, NOT_STARTED, BOOTED, STALLED = (
    "lost", "fenced", "not fenced", "failed", "stopping", "started", "not started", "booted", "stalled"
)  # fmt: skip
UNSERVED, SERVED = "unserved", "served"
"""What hadb-monitor says of the active node's clients."""
RUNNING = "running"
"""Pacemaker finds the server on a node, which may have been started under another name, as before an adoption."""
# hadb-outage is "over", or the code of a finding whose severity is down.
_DOWN = r"(?!over\b)[a-z-]+"
_NODE = r"(?P<node>\w[\w.-]*)"
_SAID = {
    LOST: rf"Node {_NODE} state is now lost",
    FENCED: rf"Peer {_NODE} was terminated \((?:reboot|off)\) .*: OK",
    NOT_FENCED: rf"Peer {_NODE} was not terminated|Peer {_NODE.replace('node', 'other')} was terminated .*: (?!OK)",
    FAILED: rf"Result of monitor operation for {SERVER} on {_NODE}: (?!OK\b|ok\b)|{SERVER}_asyncmon_0 on {_NODE.replace('node', 'other')}",
    STOPPING: rf"Requesting local execution of stop operation for {SERVER} on {_NODE}",
    STARTED: rf"Result of start operation for {SERVER} on {_NODE}: (?:OK|ok)",
    NOT_STARTED: rf"Result of start operation for (?:{VOLUME}|{FILESYSTEM}|{SERVER}) on {_NODE}: (?!OK|ok)",
    STALLED: rf"Setting hadb-fitness\[{_NODE}\].* -> (?:\S+ )?LUN \S+ cannot be read",
    UNSERVED: rf"Setting hadb-outage\[{_NODE}\].* -> (?:{_DOWN})",
    SERVED: rf"Setting hadb-outage\[{_NODE}\].* (?:{_DOWN}) -> over",
}
_PATTERNS = {what: re.compile(pattern) for what, pattern in _SAID.items()}
WORDS = (
    rf"state is now lost|terminated|(start|stop|monitor) operation for {SERVER} |{SERVER}_asyncmon"
    rf"|start operation for ({VOLUME}|{FILESYSTEM}) |Setting hadb-outage"
)
"""What journalctl is to look for: the rest of a journal is not even sent."""
# What takes the database away from a node. Where nobody saw a node go, its next start says so.
_GONE = (LOST, FENCED, FAILED, STOPPING, BOOTED)
# Seconds before a failure within which a stall was its beginning: the storage's bound for errors (docs/decisions/0012).
_STALL = 30.0
# Seconds without a word, after which the database may be on a node whose journal is missing.
_SILENCE = 60.0
SAME = 5.0
"""Seconds within which both nodes, and several of their programs, say the same of one event."""


class Event(NamedTuple):
    """Something that a node's journal says; ``at`` in seconds since 1970."""

    at: float
    what: str
    node: str


class Outage(NamedTuple):
    """The database was away from ``at`` on, for ``seconds``; None when the journals do not say since when.

    ``bound``: ``at least`` or ``at most``, where the journals have not seen all of it. ``source`` or ``target`` is empty where they do not tell it.
    ``stood``: the server ran on, and did not serve.
    """

    at: float
    seconds: float | None
    source: str
    target: str
    troubles: tuple[str, ...]
    bound: str = ""
    stood: bool = False


def event(at: float, message: str) -> Event | None:
    """Return what one message of a journal says, None for what is not known here."""
    for what, pattern in _PATTERNS.items():
        if found := pattern.search(message):
            named = found.groupdict()
            return Event(at, what, named["node"] or named.get("other") or "")
    return None


def outages(events: Iterable[Event], begins: Mapping[str, float] | None = None) -> list[Outage]:
    """Return every outage that has ended, in order. The first start that the journals know ends none.

    events
        Those of both nodes, at one clock.
    begins
        From when on each node's journal is there. Only that tells of a start of the database on this node.
    """
    found = []
    since: list[Event] = []
    home = ""
    for one in _once(sorted(events)):
        if one.what == RUNNING:
            if not home:
                home, since = one.node, []
            continue
        silent = bool(since) and one.at - since[-1].at > _SILENCE
        if silent and (left := _out_of_sight(home, since, begins or {})):
            found.append(Outage(left.at, None, left.node, "", _troubles(since)))
            home, since = "", []
        elif silent and one.what == BOOTED and not home:
            # The start that follows is this node's own recovery: it does not show that a node lost before had the database.
            since = [past for past in since if past.what not in (LOST, FENCED)]
        if one.what == SERVED:
            found += _standstill(since, one)
            since = [past for past in since if (past.what, past.node) != (UNSERVED, one.node)]
            continue
        if one.what != STARTED:
            since.append(one)
            continue
        home = home or _former(since, one.node)
        if home:
            found.append(_outage(home, since, one))
        elif boot := _blackout(since, begins or {}):
            found.append(_outage(boot.node, since[since.index(boot) :], one)._replace(source=""))
        home, since = one.node, []
    return found


def way(outage: Outage) -> str:
    """Return for a person where the database went, how long it took, and what was in the way."""
    if not outage.target:
        moved = f"ended on {outage.source}, the other node's journal is missing"
    elif not outage.source:
        moved = f"back on {outage.target}"
    elif outage.stood:
        moved = f"stalled on {outage.target}"
    elif outage.source == outage.target:
        moved = f"again on {outage.target}"
    else:
        moved = f"{outage.source} -> {outage.target}"
    return ", ".join(filter(None, (moved, length(outage), *outage.troubles)))


def length(outage: Outage) -> str:
    """Return the downtime for a person, ``""`` where the journals do not tell it."""
    return "" if outage.seconds is None else f"{outage.bound} {outage.seconds:g} s".lstrip()


def _gone(home: str, events: Sequence[Event]) -> Event | None:
    """Return what took the database from its node; what happened to the other one did not."""
    return next((one for one in events if one.node == home and one.what in _GONE), None)


def _unserved(home: str, events: Sequence[Event]) -> Event | None:
    """Return from when on a node's monitor found its clients without service."""
    told = next((one for one in events if (one.what, one.node) == (UNSERVED, home)), None)
    return told and told._replace(at=told.at - notices.TOLD)


def _standstill(events: Sequence[Event], end: Event) -> list[Outage]:
    """Return the outage that has ended without a start of the server, if there was one."""
    first = _unserved(end.node, events)
    if not first or _gone(end.node, [one for one in events if one.at > first.at]):
        return []
    return [Outage(first.at, round(end.at - first.at, 1), end.node, end.node, (), stood=True)]


def _out_of_sight(home: str, events: Sequence[Event], begins: Mapping[str, float]) -> Event | None:
    """Return what took the database from its node, if the other one's journal of that time is missing."""
    gone = _gone(home or _former(events, ""), events)
    return gone if gone and any(gone.at < at for node, at in begins.items() if node != gone.node) else None


def _blackout(events: Sequence[Event], begins: Mapping[str, float]) -> Event | None:
    """Return the boot of a node that the other one did not see go, though both journals reach back further."""
    whole = max(begins.values(), default=math.inf) + _SILENCE
    return next((one for one in events if one.what == BOOTED and one.at > whole), None)


def _outage(home: str, events: Sequence[Event], end: Event) -> Outage:
    gone = _gone(home, events)
    if gone is None:
        return Outage(end.at, None, home, end.node, _troubles(events))
    stalls = (one for one in events if (one.what, one.node) == (STALLED, home))
    first = next((one for one in stalls if 0 <= gone.at - one.at <= _STALL), gone)
    first = min(first, _unserved(home, events) or first)
    seconds = round(end.at - first.at, 1)
    return Outage(first.at, seconds, home, end.node, _troubles(events), _bound(first, events))


def _bound(first: Event, events: Sequence[Event]) -> str:
    if first.what in (BOOTED, STALLED):
        return "at least"
    # A node that is lost takes the end of its journal along, and may have served meanwhile.
    other = {one.what for one in events if one.node != first.node and one.at > first.at}
    twice = sum((one.what, one.node) == (LOST, first.node) for one in events) > 1
    return "at most" if twice or (LOST in other and NOT_STARTED not in other) else ""


def _once(events: Iterable[Event]) -> Iterator[Event]:
    last: dict[tuple[str, str], float] = {}
    for one in events:
        if one.at - last.get((one.what, one.node), -SAME) >= SAME:
            yield one
        last[one.what, one.node] = one.at
        # A server may be started and stopped again within that time.
        if one.what in (STARTED, STOPPING):
            last.pop((STOPPING if one.what == STARTED else STARTED, one.node), None)


def _former(events: Sequence[Event], target: str) -> str:
    """Return where the database was when it started before the journals begin; empty where it is new."""
    refused: set[str] = set()
    had = []
    for one in events:
        # What is stopped, or fenced, after it did not start had nothing to lose.
        if one.what == NOT_STARTED:
            refused.add(one.node)
        elif one.node not in refused:
            had.append(one)
    served = [one.node for one in had if one.what in (FAILED, STOPPING, UNSERVED)]
    lost = [one.node for one in had if one.what == LOST]
    # It comes back to a node that was lost only where the other one could not run it.
    return next(iter([*served, *(node for node in lost if node != target), *lost]), "")


def _troubles(events: Sequence[Event]) -> tuple[str, ...]:
    tried = sum(one.what == NOT_FENCED for one in events)
    refused = sorted({one.node for one in events if one.what == NOT_STARTED})
    return (
        *([f"fencing failed {tried} x first"] if tried else []),
        *([f"not started on {', '.join(refused)}"] if refused else []),
    )
