"""What belongs together of that which both journals say: one incident, its cause and what became of the database. Pure."""

from __future__ import annotations

import math
import re
import time
from bisect import bisect
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from hadb_core import notices
from hadb_core.past import outages, signs, waits
from hadb_core.past.outages import Event, Outage
from hadb_core.past.signs import Said, Sign

# Seconds without a word, after which something new begins, unless the database is still away.
_CALM = 30.0
# Seconds within which what has no cause of its own follows from what was before: nodes that boot, a resource that is cleaned up.
_RECOVERY = 180.0
MOST_LINES = 60
"""Lines of the journals that one incident is told with; the rest of them say the same again."""


class Incident(NamedTuple):
    """What happened from ``at`` on; ``outages`` and ``fenced`` are empty where the database and the nodes stayed."""

    at: float
    cause: str
    outages: list[Outage]
    fenced: list[str]
    said: list[Said]
    waited: waits.Waited | None = None

    @property
    def counts(self) -> bool:
        """Whether the database was away, a node was switched off, or clients waited."""
        return bool(self.outages or self.fenced or self.waited)


def incidents(said: Iterable[Said]) -> list[Incident]:
    """Return what happened, in order.

    said
        Lines of both nodes' journals, at one clock.
    """
    every = sorted(set(said))
    events = {line: event for line in every if (event := _event(line))}
    alive = _mutual(events)
    lines = [line for line in _unwanted(every, events) if line not in alive]
    lines = list(_news(lines, events))
    events = {line: events[line] for line in lines if line in events}
    begins = {line.node: line.at for line in every if (line.speaker, line.text) == signs.BEGINS}
    running = [
        Event(line.at, outages.RUNNING, line.node) for line in lines if re.search(signs.SERVING, line.text)
    ]
    away = outages.outages([*events.values(), *running], begins)
    first = _first_boots(events, begins)
    known = {line: sign for line in lines if line not in first and (sign := signs.read(line))}
    idle = {line for line in first if all(one.at != line.at for one in away)}
    groups = _groups([line for line in lines if line in known or (line in events and line not in idle)], away)
    groups = _with_what_followed(groups, known, away)
    # An outage that is dated back may begin during the lines of the one before: the last claim counts.
    owner = {one: number for number, group in enumerate(groups) for one in _outages_of(group, away)}
    failures = [
        _incident(
            group,
            [known[line] for line in group if line in known],
            [events[line] for line in group if line in events],
            [one for one in away if owner.get(one) == number],
        )
        for number, group in enumerate(groups)
    ]
    waited = (Incident(one.at, one.cause, [], [], one.said, one) for one in waits.episodes(every))
    return sorted((*failures, *waited), key=lambda one: one.at)


def line(one: Incident) -> str:
    """Return an incident for a person, by this machine's clock."""
    became = [*(outages.way(away) for away in one.outages), *(f"{node} fenced" for node in one.fenced)]
    became += [f"clients waited {one.waited.length} on {one.waited.node}"] if one.waited else []
    return f"{_clock(one.at)} {', '.join(became)}{': ' if became else ''}{one.cause}"


def row(one: Incident) -> tuple[str, ...]:
    """Return the same in cells: when, where the database went, downtime, who was fenced, cause."""
    ways = [outages.way(away._replace(seconds=None, troubles=())) for away in one.outages]
    cause = "; ".join((one.cause, *(trouble for away in one.outages for trouble in away.troubles)))
    lengths = [outages.length(away) or "unknown" for away in one.outages]
    if one.waited:
        ways, lengths = [f"clients waited on {one.waited.node}"], [one.waited.length]
    return (_clock(one.at), *(", ".join(cell) or "-" for cell in (ways, lengths, one.fenced)), cause)


def journal(one: Incident) -> list[str]:
    """Return what the journals said, for a person."""
    lines = [
        f"{_clock(said.at, ms=True)} {said.node} {said.speaker}: {said.text.strip()}" for said in one.said
    ]
    more = len(lines) - MOST_LINES
    return lines[:MOST_LINES] + (
        [f"... and {more} lines more: salt-run hadb.report NAME has both journals"] if more > 0 else []
    )


def _incident(
    said: list[Said], found: Sequence[Sign], events: Sequence[Event], ended: list[Outage]
) -> Incident:
    # Of one rank the first: the others follow from it.
    first = min(
        _causes(found, events, {one.source for one in ended}),
        key=lambda sign: (sign.rank, sign.said.at),
        default=None,
    )
    fenced = sorted({event.node for event in events if event.what == outages.FENCED})
    cause = first.cause if first else _without_a_cause(events, ended)
    return Incident(said[0].at, cause, ended, fenced, said)


def _without_a_cause(events: Sequence[Event], away: Sequence[Outage]) -> str:
    """Return what is to be said where no line tells a cause: a start alone, as that of a new cluster, is no failure."""
    if not away and {event.what for event in events} == {outages.STARTED}:
        return f"the database was started on {events[-1].node}"
    return "the journals do not say why"


def _causes(found: Sequence[Sign], events: Sequence[Event], sources: Collection[str]) -> Sequence[Sign]:
    """Leave out an operator's acts that explain no outage: a stop of the passive node, a fencing without effect."""
    if not sources:
        return found
    gone = {one.node for one in events if one.what in (outages.LOST, outages.FENCED, outages.BOOTED)}

    def explains(said: Said) -> bool:
        if request := re.search(signs.FENCE_REQUEST, said.text):
            return request[1] in gone
        return said.node in sources or not re.search(signs.ON_PURPOSE, said.text)

    return [sign for sign in found if explains(sign.said)] or found


def _event(line: Said) -> Event | None:
    if re.search(signs.BOOT, line.text):
        return Event(line.at, outages.BOOTED, line.node)
    if re.search(signs.STALL, line.text):
        return Event(line.at, outages.STALLED, line.node)
    if lacked := re.search(signs.LACKED, line.text):
        # Dated when the stalled node's own monitor would have reported it.
        return Event(line.at - int(lacked[2]) + notices.TOLD, outages.UNSERVED, lacked[1])
    return outages.event(line.at, line.text)


def _unwanted(lines: Iterable[Said], events: Mapping[Said, Event]) -> Iterator[Said]:
    """Leave out the loss of a node whose Pacemaker was stopped: where it had the database, it has stopped that first."""
    # Until when the loss of a node is no news.
    leaving: dict[str, float] = {}
    for one in lines:
        lost = events[one].node if one in events and events[one].what == outages.LOST else ""
        if re.search(signs.LEAVING, one.text):
            leaving[one.node] = math.inf
        elif re.search(signs.SERVING, one.text):
            # Where both were stopped, nobody has seen this one leave.
            leaving.pop(one.node, None)
        elif one.at < leaving.get(lost, 0):
            leaving[lost] = min(leaving[lost], one.at + outages.SAME)
            continue
        yield one


def _mutual(events: Mapping[Said, Event]) -> set[Said]:
    """Return the lines in which both nodes call each other lost: both live, and may meet again before one is fenced."""
    losses = [line for line, event in events.items() if event.what == outages.LOST]
    times = [line.at for line in losses]

    def around(at: float) -> list[Said]:
        return losses[bisect(times, at - outages.SAME) : bisect(times, at + outages.SAME)]

    return {line for line in losses if any(other.node != line.node for other in around(line.at))}


def _news(lines: Iterable[Said], events: Mapping[Said, Event]) -> Iterator[Said]:
    """Leave out the start of a node of which it is known how it ended: it may come minutes later, and is no new failure."""
    gone: set[str] = set()
    # Until when a node's fencing is the confirmation of its pill. A fencing that fails has none.
    poisoned: dict[str, float] = {}
    for one in lines:
        what = events[one].what if one in events else ""
        if what == outages.BOOTED:
            if one.node in gone:
                gone.discard(one.node)
                continue
        elif re.search(signs.SHUTDOWN, one.text):
            gone.add(one.node)
        elif pill := re.search(signs.POISON_PILL, one.text):
            # The node boots before msgwait is over and it counts as fenced.
            gone.add(pill[1])
            poisoned[pill[1]] = one.at + int(pill[2]) + _CALM
        elif what == outages.FENCED and one.at < poisoned.get(events[one].node, 0):
            del poisoned[events[one].node]
        elif what in (outages.LOST, outages.FENCED):
            gone.add(events[one].node)
        yield one


def _first_boots(events: Mapping[Said, Event], begins: Mapping[str, float]) -> set[Said]:
    """Return the boots with which a journal begins: how that node had ended is unknown, and a new one never has."""
    return {
        line
        for line, event in events.items()
        if event.what == outages.BOOTED and abs(line.at - begins.get(line.node, math.inf)) <= outages.SAME
    }


def _groups(said: Sequence[Said], away: Sequence[Outage]) -> list[list[Said]]:
    groups: list[list[Said]] = []
    msgwait_ends = 0.0
    for one in said:
        before = groups[-1][-1].at if groups else 0.0
        recovering = any(past.at <= before and one.at <= past.at + (past.seconds or 0) + 1 for past in away)
        soon = one.at - max(before, msgwait_ends) < _CALM
        if groups and (soon or recovering) and not _is_news(one, groups[-1], away):
            groups[-1].append(one)
        else:
            groups.append([one])
        if pill := re.search(signs.POISON_PILL, one.text):
            msgwait_ends = one.at + int(pill[2])
    return groups


def _is_news(one: Said, group: Sequence[Said], away: Sequence[Outage]) -> bool:
    """Return whether a line begins an incident, however soon: a command, or the way to the next outage."""
    if re.search(signs.COMMAND, one.text):
        return True
    own = next(iter(_outages_of(group, away)), None)
    if not own or one.at <= own.at + (own.seconds or 0):
        return False
    # A node that was fenced comes back afterwards, which is no news.
    return any(own.at < past.at <= one.at + notices.TOLD for past in away)


def _outages_of(group: Sequence[Said], away: Sequence[Outage]) -> list[Outage]:
    """Return the outages that began during these lines. The monitor reports one some seconds after it began."""
    reported = {line.at - notices.TOLD for line in group if re.search(signs.OUTAGE, line.text)}
    reported |= {line.at - int(lacked[2]) for line in group if (lacked := re.search(signs.LACKED, line.text))}
    return [one for one in away if one.at in reported or group[0].at <= one.at <= group[-1].at]


def _with_what_followed(
    groups: Iterable[list[Said]], known: Mapping[Said, Sign], away: Sequence[Outage]
) -> list[list[Said]]:
    found: list[list[Said]] = []
    for group in groups:
        follows = (
            found and group[0].at - found[-1][-1].at < _RECOVERY and not any(line in known for line in group)
        )
        if follows and not (_outages_of(group, away) and _outages_of(found[-1], away)):
            found[-1] += group
        else:
            found.append(group)
    return found


def _clock(at: float, *, ms: bool = False) -> str:
    return time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(at)) + (
        f".{int(at % 1 * 1000):03d}" if ms else ""
    )
