"""What a node's probes and checks mean over time. Pure."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

from hadb_core.checks import table
from hadb_core.findings import Finding, finding
from hadb_core.monitor.reach import BACK, LOST, OK, Reach
from hadb_core.notices import BAD, DEGRADED, GOOD, TOLD

NETWORK = 20  # s without the client network, within the last STEADY, until a node is bad
PEER_REPORT_DUE = TOLD + 4  # s of a loss after which the peer has reported whether it shares it
STEADY = 60  # s that a link must have been back until its node is good
MOVE_BEGUN = 10  # s that a node stays bad at least, so that a move is not called off as it begins
_UNSTEADY = finding("network-unsteady", "its client network has been back for less than a minute", "wait")


@dataclass
class Storage:
    """Decides when the active node may stop waiting for its LUNs; with ``after`` 0 never."""

    after: int
    is_shared: bool = False

    def gives_up(self, stalled: float, peer: Reach) -> bool:
        """Take one look. A pause that the peer has seen too is the array's, also when its paths return first."""
        self.is_shared = stalled >= TOLD and (self.is_shared or peer.storage != OK)
        return bool(self.after) and stalled >= max(PEER_REPORT_DUE, self.after) and not self.is_shared


@dataclass(frozen=True)
class Link:
    """The last minute of a node's client network; ``state`` is ``OK``, ``LOST`` or ``BACK``.

    losses
        When it was found lost, each with the seconds that this adds.
    bad_since
        Since when the database is better off on a good peer.
    """

    state: str = OK
    losses: tuple[tuple[float, float], ...] = ()
    looked_at: float = 0.0
    bad_since: float | None = None

    def after(self, now: float, silent: float, has_server: bool) -> Link:
        """Return the link after one more look, when no witness has answered for ``silent`` seconds."""
        is_lost = silent >= TOLD
        losses = tuple(loss for loss in self.losses if loss[0] >= now - STEADY)
        if is_lost:
            losses += ((now, now - self.looked_at if self.state == LOST else silent),)
        state, bad_since = LOST if is_lost else BACK if losses else OK, self.bad_since
        if bad_since is None:
            if silent >= PEER_REPORT_DUE and sum(seconds for _, seconds in losses) >= NETWORK:
                bad_since = now
        # A node that serves its clients again is not bad. One that has lost the database stays so until its link is
        # steady: without that, the move could end halfway, and a site's preference would pull the database back.
        elif state == OK or (state == BACK and has_server and now - bad_since >= MOVE_BEGUN):
            bad_since = None
        return Link(state, losses, now, bad_since)


class Readings(NamedTuple):
    """What the probes and checks have at one moment.

    is_measured
        Whether each has looked once.
    silent
        Seconds for which no witness has answered.
    hung_writes
        That writes to the volume do not end although its LUNs answer, as on a frozen filesystem.
    """

    has_volume: bool
    has_server: bool
    is_measured: bool
    silent: float
    found: Sequence[Finding]
    hung_writes: Sequence[Finding] = ()


class Verdict(NamedTuple):
    """What a node tells the cluster.

    link
        The input of the next verdict.
    health
        What the rule in the CIB reads.
    found, unfit
        All findings, and those that degrade the health.
    """

    link: Link
    health: str
    found: list[Finding]
    unfit: list[Finding]


def verdict(before: Link, now: float, seen: Readings) -> Verdict:
    """Return the health that moves the database, and the findings to report."""
    link = before.after(now, seen.silent, seen.has_server)
    # A node that lacks the network itself cannot tell whether clients reach a VIP.
    found = [one for one in seen.found if link.state == OK or one.code != "vip-unreachable"]
    if link.bad_since is not None and seen.silent < TOLD:
        found.append(_UNSTEADY)
    found = table.concerning(seen.has_volume, found)
    # The active node runs the database already, so only its LUNs count; its link has a state of its own.
    decisive = {"storage-stalled"} if seen.has_volume else table.DECISIVE
    unfit = [one for one in found if one.code in decisive]
    is_good = seen.is_measured and not unfit and link.state == OK
    health = BAD if link.bad_since is not None else GOOD if is_good else DEGRADED
    return Verdict(link, health, found if unfit else [*seen.hung_writes, *found], unfit)
