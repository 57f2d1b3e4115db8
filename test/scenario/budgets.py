"""How long a client may wait in a scenario: the configured timers, plus work at the lab's measured speed.

The timers come from the pillar and never from the cluster, so a setting that is broken there overruns its budget.
"""

from __future__ import annotations

import enum
from collections.abc import Mapping
from dataclasses import dataclass, field
from statistics import median
from typing import Any

import yaml

import documents
from hadb_core import timeouts
from scenario.formula import pillars
from scenario.lab import Lab

# All in seconds.
_ISCSI_PINGS = 10  # open-iscsi's noop_out_interval and noop_out_timeout, as shipped
_POWER_OFF = 4  # power_off_seconds of test/lab/topology.toml
_SILENT_BMC = 6  # fence_hadb's one try where SBD follows
_BMC_SESSIONS = 45  # its two tries otherwise
_BAD_CLIENT_NETWORK = 20  # docs/failover.md#client-network
_MYSQL_START = 35  # of work, beyond MariaDB's start
# The array runs nothing of hadb, so a fault of hadb does not make the lab look slow.
_PROGRAMS = "s=$(date +%s%N); for n in $(seq 100); do /bin/true; done; echo $(($(date +%s%N) - s))"
_PROGRAMS_AT_FULL_SPEED = 0.5


class Timer(enum.Enum):
    """What a client waits for on any machine."""

    FENCING = "a lost node is noticed and switched off"
    FENCING_DELAY = "the head start of the node with the database"
    SILENT_BMC = "a BMC is given up"
    POISON_PILL = "SBD's msgwait, with open-iscsi's own timers"
    QUICK_POISON_PILL = "SBD's msgwait, with the manual's short timers"
    RESERVATION = "a node without its reservation has reset itself"
    PATH_FAILOVER = "I/O takes another path"
    NO_LUNS = "a node without any path leaves the database to its peer"
    IO_ERRORS = "I/O without any path fails"
    NO_CLIENT_NETWORK = "a node without the client network counts as bad"


@dataclass(frozen=True)
class Budget:
    """The longest outage of a scenario.

    work
        Seconds of calculation, in a lab at full speed.
    fault
        Seconds for which the scenario itself keeps the database away.
    starts
        How often a server starts.
    """

    work: float = 0
    timers: tuple[Timer, ...] = ()
    fault: float = 0
    starts: int = 0

    def __add__(self, other: Budget) -> Budget:
        return Budget(
            self.work + other.work,
            self.timers + other.timers,
            self.fault + other.fault,
            self.starts + other.starts,
        )


NO_OUTAGE = Budget(work=5)
FAILOVER = Budget(work=50, timers=(Timer.FENCING,), starts=1)
COLD_START = Budget(work=150, timers=(Timer.FENCING,), starts=1)
LOST_PATH = Budget(work=15, timers=(Timer.PATH_FAILOVER,))
LOST_LUNS = Budget(work=11, timers=(Timer.NO_LUNS, Timer.FENCING), starts=1)
"""The active node has lost the array, and its peer has not."""
LOST_ARRAY = Budget(work=24, timers=(Timer.IO_ERRORS, Timer.FENCING), starts=1)
"""The same where the node waits for the array as long as it may."""
LOST_CLIENTS = Budget(work=25, timers=(Timer.NO_CLIENT_NETWORK,), starts=1)


def timers_of(document: Mapping[str, Any]) -> dict[Timer, float]:
    """Return the seconds of each timer on a site."""
    configured, fencing, storage = timeouts.of_pillar(document), document["fencing"], document["storage"]
    path_failover = _ISCSI_PINGS + storage["multipath"]["fast_io_fail_tmo"]
    noticed = configured.membership + configured.vote
    # Other agents than hadb's wait before every fencing.
    delay = 0 if fencing["agent"] == "fence_hadb" else fencing["delay"]
    pill, quick_pill = (
        noticed + _SILENT_BMC + timeouts.msgwait(configured._replace(path_failover=seconds).safe_watchdog)
        for seconds in (path_failover, 0)
    )
    return {
        Timer.FENCING: noticed + delay + _POWER_OFF,
        Timer.FENCING_DELAY: fencing["delay"],
        Timer.SILENT_BMC: _BMC_SESSIONS,
        Timer.POISON_PILL: pill,
        Timer.QUICK_POISON_PILL: quick_pill,
        Timer.RESERVATION: timeouts.reservation_settle(document),
        Timer.PATH_FAILOVER: path_failover,
        Timer.NO_LUNS: _ISCSI_PINGS + storage["failover_after"],
        Timer.IO_ERRORS: timeouts.error_bound(storage["multipath"], _ISCSI_PINGS),
        Timer.NO_CLIENT_NETWORK: _BAD_CLIENT_NETWORK,
    }


@dataclass(frozen=True)
class Pace:
    """A site's complete pillar, and how many times longer work takes in its lab than at full speed."""

    document: Mapping[str, Any] = field(default_factory=documents.document)
    slowness: float = 1

    def seconds(self, budget: Budget) -> float:
        """Return what a budget comes to."""
        timers = timers_of(self.document)
        start = _MYSQL_START if self.document["database"]["flavour"] == "mysql" else 0
        work = (budget.work + budget.starts * start) * self.slowness
        return round(budget.fault + sum(timers[one] for one in budget.timers) + work, 1)


def pace_of(lab: Lab, more: pillars.More) -> Pace:
    """Measure a lab whose pillar says ``more``. Raises LabError if the array does not answer."""
    pillar = yaml.safe_load(pillars.text(more, lab.file.read_text(encoding="utf-8")))
    # One look can meet a busy moment, and would double the budget.
    seconds = median(int(lab.ask(lab.array, _PROGRAMS).stdout) for _ in range(3)) / 1e9
    return Pace(documents.completed(pillar), max(1, seconds / _PROGRAMS_AT_FULL_SPEED))
