"""The histories of a database, and the backups on them. Pure.

A timeline is one unbroken sequence of binlogs. A restore starts a new one, which records where it forked.
"""

from __future__ import annotations

import datetime
import itertools
import math
import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from hadb_core.backup.store.binlog import Position
from hadb_core.errors import Refused

STAMP = re.compile(r"\d{4}-\d\d-\d\dT\d{6}Z")
NAME = re.compile(rf"log-(.*)-(first|{STAMP.pattern})")
AS_IN_BINLOGS = re.compile(r"#?(\d\d)(\d\d)(\d\d) +(\d\d?):(\d\d:\d\d)")
"""A time as ``mariadb-binlog`` prints it."""
LIST = "`salt-run hadb.backup test=True` lists what can be restored"
# MariaDB's GTID, unless it is a date; MySQL's; a binlog and an offset.
_COMMIT = re.compile(r"(?!\d{4}-\d\d-\d\d$)\d+-\d+-\d+|[0-9a-f-]{36}:\d+|[\w.-]+\.\d{6,}:\d+")


class Timeline(NamedTuple):
    """One timeline.

    name
        Also that of its directory in the archive: ``log-FILESYSTEM-first``, or with a time stamp at the end.
    began
        From when on clients saw it, in seconds since 1970.
    parent, fork
        It begins with all that this timeline had up to this position. Without a parent, as after
        ``RESET MASTER``, only its own backups lead to it.
    backup
        The backup that it was restored from.
    first
        The number of its first binlog.
    """

    name: str
    began: float = 0.0
    parent: str = ""
    fork: Position | None = None
    backup: str = ""
    first: int = 1

    @property
    def filesystem(self) -> str:
        """The UUID of the volume's filesystem: it tells one cluster's database from another's."""
        return NAME.sub(r"\1", self.name)


History = Mapping[str, Timeline]


class Backup(NamedTuple):
    """A backup: ``position`` is where the binlog takes over, ``about`` its whole manifest."""

    name: str
    timeline: str
    position: Position | None
    copied: float
    about: Mapping[str, Any]

    @property
    def filesystem(self) -> str:
        """As of a timeline."""
        return str(self.about["filesystem"])

    @property
    def origin(self) -> str:
        """Who made it, for people."""
        cluster = f"cluster {self.about['cluster']}, " if self.about.get("cluster") else ""
        return f"{cluster}node {self.about['node']}, volume {self.filesystem[:8]}"

    def damaged(self, databases: Collection[str] = ()) -> list[tuple[str, str]]:
        """Return database and name of its damaged tables; with ``databases`` only of those."""
        tables = ((one["database"], one["table"]) for one in self.about.get("damaged") or ())
        return [table for table in tables if not databases or table[0] in databases]


class Leg(NamedTuple):
    """A stretch of one timeline's binlogs; without ``stop`` to their end."""

    timeline: str
    start: Position
    stop: Position | None


def stamp(moment: float) -> str:
    """Return a moment as part of a name: such names sort by age, whatever the zone."""
    return datetime.datetime.fromtimestamp(moment, datetime.timezone.utc).strftime("%Y-%m-%dT%H%M%SZ")


def stamped(text: str) -> float:
    """Return the moment of a :func:`stamp`."""
    return datetime.datetime.strptime(text, "%Y-%m-%dT%H%M%S%z").timestamp()


def format_time(moment: float) -> str:
    """Return a moment for people, as ``until=`` takes it."""
    return datetime.datetime.fromtimestamp(int(moment)).astimezone().isoformat(" ")


def alone(backup: str) -> str:
    """Return how an operator gets a backup without binlogs."""
    return f"name={backup} in place of `until` restores that backup alone"


def moment(until: object) -> float | None:
    """Return the whole second that an operator has written, without a zone in this machine's; ``now`` is endless."""
    if until is None or until == "":
        return None
    text = re.sub(r" ?(Z|UTC)$", "+00:00", str(until).strip().upper())
    # Only whole seconds count, and Python 3.10 takes a fraction only with three or six digits.
    text = re.sub(r"(?<=:\d\d:\d\d)[.,]\d+", "", text)
    if parts := AS_IN_BINLOGS.fullmatch(text):
        text = "20{}-{}-{} {:0>2}:{}".format(*parts.groups())
    if text == "NOW":
        return math.inf
    try:
        said = datetime.datetime.fromisoformat(text)
    except ValueError:
        raise Refused(
            f"until is {until!r}, not a date and time",
            "write until='2026-12-20 14:05:00', until=now, or the GTID of the last commit to keep",
        ) from None
    if said.timestamp() != said.replace(fold=1).timestamp():
        raise Refused(
            f"the clocks changed around {until}", f"add the offset: until='{format_time(said.timestamp())}'"
        )
    return max(1, math.floor(said.timestamp()))


def goal(until: object) -> float | str | None:
    """Return the name of the commit that an operator has written, or else the :func:`moment`."""
    text = re.sub(r"(?i)^GTID\s+", "", str(until).strip())
    return text if _COMMIT.fullmatch(text) else moment(until)


def by_name(name: str) -> Timeline:
    """Return what its name alone tells of a timeline, which is all that backup format 1 recorded."""
    found = STAMP.search(name)
    return Timeline(name, stamped(found[0]) if found else 0.0)


def began(history: History, name: str) -> float:
    """Return from when on clients saw a timeline."""
    return history.get(name, by_name(name)).began


def following(history: History, filesystem: str, now: float) -> Timeline:
    """Return a new timeline, later than all others of its volume also where a clock was put back."""
    began = max([now, *(one.began + 0.001 for one in history.values() if one.filesystem == filesystem)])
    names = (f"log-{filesystem}-{stamp(began + later)}" for later in range(len(history) + 1))
    return Timeline(next(name for name in names if name not in history), began)


def dumped(history: History) -> list[dict[str, Any]]:
    """Return timelines as they are recorded."""
    return [one._asdict() for one in history.values()]


def loaded(recorded: Iterable[Mapping[str, Any]]) -> dict[str, Timeline]:
    """Return what :func:`dumped` was given."""
    read = (Timeline(**one) for one in recorded)
    return {one.name: one._replace(fork=Position(*one.fork) if one.fork else None) for one in read}


def is_sound(history: History) -> bool:
    """Return whether loaded timelines have the types that hadb writes, and none descends from itself."""
    for one in history.values():
        numbers = (one.began, one.first, *(one.fork or ()))
        if not NAME.fullmatch(one.name) or not all(isinstance(number, int | float) for number in numbers):
            return False
        if len(list(itertools.islice(ancestry(history, one), len(history) + 2))) > len(history) + 1:
            return False
    return True


def seen(history: History, filesystem: str, moment: float) -> list[Timeline]:
    """Return the timelines that the clients of a volume had seen by a moment, the latest first."""
    found = (one for one in history.values() if one.filesystem == filesystem and one.began <= moment)
    return sorted(found, key=lambda one: one.began, reverse=True)


def ancestry(history: History, timeline: Timeline) -> Iterator[Timeline]:
    """Yield a timeline, its parent, and so on."""
    yield timeline
    while timeline.parent:
        timeline = history.get(timeline.parent) or by_name(timeline.parent)
        yield timeline


def legs(history: History, backup: Backup, target: Timeline) -> list[Leg]:
    """Return the binlogs that lead from a backup to the end of a timeline; nothing where none do."""
    way: list[Leg] = []
    stop = None
    for one in ancestry(history, target):
        if one.name == backup.timeline:
            if backup.position is None or (stop and backup.position > stop):
                break
            return [Leg(one.name, backup.position, stop), *way]
        way.insert(0, Leg(one.name, Position(one.first, 0), stop))
        stop = one.fork
        if stop is None:
            return way if one.backup == backup.name else []
    return []


def bases(history: History, backups: Iterable[Backup], target: Timeline, moment: float) -> list[Backup]:
    """Return the backups from which a timeline can be followed to a moment, the newest first."""
    able = (one for one in backups if one.copied <= moment and legs(history, one, target))
    return sorted(able, key=lambda one: one.copied, reverse=True)
