"""The timeouts that must nest: how each follows from the others, and the inequalities between them. Pure.

Times are in seconds, unless their name or description says ms. docs/timeouts.md is the operator's view of this file.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Mapping
from typing import Any, NamedTuple

from hadb_core.findings import Finding, finding

Document = Mapping[str, Any]

PER_SECOND_OF_PAUSE = {
    ("lvm", "stop"): 1,
    ("lvm", "monitor"): 1,
    ("fs", "start"): 1,
    ("fs", "stop"): 1,
    ("fs", "monitor"): 2,
    ("server", "stop"): 1,
    ("server", "monitor"): 1,
}
"""The operations that wait for the LUNs. The filesystem's monitor waits for half of its timeout."""
MONITOR = 60
"""For the monitor of a fence device: a slow machine is not a failed one (decision 0022), and nobody waits for it."""

_SHORTEST_WATCHDOG = 10
_LONGEST_MSGWAIT = 600
_SERVANT_RESTART = (
    5  # sbd's servant_restart_interval: a read that hangs ends the process that watches the LUN
)
_LAST_READ = 5  # sbd trusts its last read for timeout_io plus timeout_loop, in whole seconds
_SILENT_BMC = 6  # fence_hadb's one try
_PILL = 4  # until a poison pill is written and read
_BMC_SESSIONS = 15 + 30  # fence_hadb's two tries to ask for the power
_STORAGE_COMMANDS = 60  # a fence agent's, some of which may meet a path that has just died
_RESERVATION_RESET = 10  # for the watcher's own look, and the reset of its node
_STOCK_DETECTION = 10  # open-iscsi's noop_out_interval plus noop_out_timeout
# corosync-qdevice's own is 10 s, which every failover would wait for.
_DEVICE_TIMEOUT_MS = 3000
# AD_SHORT_TIMEOUT_TIME is 3 s, counted in ticks of 100 ms that each run late. One more tick disables the port.
_FAST_LACP_MS = 3500
_TOKEN_STEP_MS = 500
_LONGEST_TOKEN_MS = 60_000  # as in the schema
# A node rests with the token for 8 % of its timeout, which a peer that still has 1000 ms must outlast.
_LONGEST_DEFAULT_TOKEN_MS = 10_000


def no_path_retry(max_pause: int, polling_interval: int) -> int:
    """Return for how many polls multipath queues I/O. It needs two to see that a path is back."""
    return math.ceil(max_pause / polling_interval) + 2


def error_bound(multipath: Mapping[str, Any], detection: int) -> int:
    """Return when a node without any path sees I/O errors, where a dead path is noticed after ``detection``."""
    polls = int(multipath["no_path_retry"]) + 1
    return detection + int(multipath["fast_io_fail_tmo"]) + polls * int(multipath["polling_interval"])


def reservation_patience(document: Document) -> int:
    """Return how long the node with the reservation waits for the array before it resets itself.

    A change restarts the database, so it follows from the pillar alone. An inequality holds it against the node.
    """
    return error_bound(document["storage"]["multipath"], _STOCK_DETECTION)


def reservation_settle(document: Document) -> int:
    """Return when a node whose registration was taken has reset itself, whatever it sees of the array."""
    return reservation_patience(document) + _RESERVATION_RESET


def reservation_limit(document: Document) -> int:
    """Return Pacemaker's time limit for fencing by the array."""
    return _STORAGE_COMMANDS + reservation_settle(document)


def power_command(fencing: Mapping[str, Any]) -> int:
    """Return the time for one power command. Other agents than hadb's share it with all their questions."""
    return int(fencing.get("timeout", 20 if fencing["agent"] == "fence_hadb" else 60))


def power_limits(fencing: Mapping[str, Any]) -> dict[str, int]:
    """Return Pacemaker's time limits, by action, for a device that cuts the power."""
    command = power_command(fencing)
    if fencing["agent"] != "fence_hadb":
        # Its reboot is an off and an on, each waited for.
        reboot = command * (2 if fencing["action"] == "reboot" else 1)
        return {"reboot": reboot, "off": command, "monitor": command}
    # The fencing delay counts twice, for the tie-break. fence_hadb's reboot ends at "off".
    off = _BMC_SESSIONS + 2 * int(fencing["delay"]) + command
    return {"reboot": off, "off": off, "monitor": max(command, MONITOR)}


def pill_limits(document: Document) -> dict[str, int]:
    """Return Pacemaker's time limits, by action, for SBD. They fit any header, which the pillar does not know."""
    commands = _STORAGE_COMMANDS + document["storage"]["max_pause"]
    off = 2 * document["fencing"]["delay"] + commands + _LONGEST_MSGWAIT
    return {"reboot": off, "off": off, "monitor": MONITOR}


def device_timeout_ms(device: Mapping[str, Any]) -> int:
    """Return how often a node must reach the quorum device."""
    return int(device.get("timeout", _DEVICE_TIMEOUT_MS))


def vote(device_timeout_ms: int) -> int:
    """Return when a survivor has the quorum device's vote: qnetd gives a silent node 1.2 timeouts."""
    return math.ceil(device_timeout_ms * 12 / 10_000) + 1


def sync_timeout(device: Mapping[str, Any], sbd: Mapping[str, Any]) -> int:
    """Return how long Corosync waits for that vote, on a cluster with SBD: short enough for any header of hadb's."""
    shortest_watchdog = min(_SHORTEST_WATCHDOG, int(sbd.get("timeout", _SHORTEST_WATCHDOG)))
    return max(vote(device_timeout_ms(device)), shortest_watchdog)


def membership(token_ms: int, consensus_ms: int) -> int:
    """Return how long Corosync takes to go on without a lost node."""
    return math.ceil((token_ms + consensus_ms) / 1000)


class Timers(NamedTuple):
    """The timers of one node; 0 for what the site does not have.

    path_failover
        How long I/O hangs on a dead path before it takes another one.
    pretimeout
        How long before its timeout the watchdog raises an interrupt, which panics the kernel on some servers.
    watchdog, msgwait
        Of the SBD header.
    delay
        The fencing delay, where ``fence_hadb`` applies it.
    operation
        The shortest time that an operation waits for the LUNs.
    """

    path_failover: int = 0
    pretimeout: int = 0
    watchdog: int = 0
    msgwait: int = 0
    membership: int = 0
    vote: int = 0
    sync_timeout: int = 0
    delay: int = 0
    operation: int = 0
    reservation: int = 0

    @property
    def safe_watchdog(self) -> int:
        """The watchdog timeout that a new header gets, unless the pillar has one."""
        needed = (one.inner(self) for one in OF_SBD if one.outer == "watchdog")
        return max(_SHORTEST_WATCHDOG, *needed)


def of_pillar(document: Document) -> Timers:
    """Return the timers that the pillar decides."""
    fencing, corosync = document["fencing"], document["corosync"]
    device, operations = corosync.get("quorum_device"), document["pacemaker"]["operations"]
    waits = (
        operations[name][action]["timeout"] // share for (name, action), share in PER_SECOND_OF_PAUSE.items()
    )
    return Timers(
        membership=membership(corosync["token"], corosync["consensus"]),
        vote=vote(device_timeout_ms(device)) if device else 0,
        sync_timeout=sync_timeout(device, fencing["sbd"]) if device and fencing.get("sbd") else 0,
        delay=fencing["delay"] if fencing["agent"] == "fence_hadb" else 0,
        operation=min(waits),
        reservation=reservation_patience(document) if fencing.get("reservations") else 0,
    )


def msgwait(watchdog: int) -> int:
    """Return the time from a poison pill until its node counts as fenced, as sbd(8) recommends it."""
    return 2 * watchdog


class Inequality(NamedTuple):
    """``inner`` must not be longer than ``outer``.

    code
        Its row in the table of checks.
    outer
        A field of :class:`Timers`, or a constant.
    found, remedy
        Templates, with the timers as ``t`` and the value of ``inner`` as ``needed``.
    """

    code: str
    source: str
    inner: Callable[[Timers], int]
    outer: str | int
    found: str
    remedy: str

    def holds(self, timers: Timers) -> bool:
        """Return whether it holds, or is about something that the site does not have."""
        outer = getattr(timers, self.outer) if isinstance(self.outer, str) else self.outer
        return not outer or self.inner(timers) <= outer


_NEW_HEADER = (
    "SBD needs a header with {t.safe_watchdog} s: leave hadb:fencing:sbd:timeout out, and "
    "follow docs/howto/sbd.md#write-a-new-header if the LUN has one"
)
OF_SBD = (
    Inequality(
        "watchdog-below-path",
        "sbd 1.5.2, inquisitor_child(); Linux, hpwdt_pretimeout()",
        lambda t: t.path_failover + _SERVANT_RESTART + t.pretimeout,
        "watchdog",
        "the watchdog timeout is {t.watchdog} s, but a path failover of {t.path_failover} s and a pretimeout of "
        "{t.pretimeout} s need {needed} s, so a healthy node could be reset",
        _NEW_HEADER,
    ),
    Inequality(
        "watchdog-below-token",
        "sbd 1.5.2, sbd-cluster.c: its watcher of Corosync waits while a membership forms",
        lambda t: t.membership + t.pretimeout,
        "watchdog",
        "the watchdog timeout is {t.watchdog} s, but Corosync's token and consensus and the pretimeout take "
        "{needed} s, so a healthy node could be reset",
        _NEW_HEADER,
    ),
    Inequality(
        "watchdog-below-sync",
        "sbd 1.5.2, sbd_cpg_membership_health_update()",
        lambda t: t.sync_timeout,
        "watchdog",
        "the watchdog timeout is {t.watchdog} s, but the quorum device's sync_timeout is {needed} s, so sbd "
        "distrusts the quorum and a pause of the array would reset both nodes",
        f"`salt-run hadb.deploy` lowers sync_timeout as far as it can. If this stays, {_NEW_HEADER}",
    ),
    Inequality(
        "sync-below-vote",
        "corosync-qnetd(8), dpd_interval_coefficient",
        lambda t: t.vote,
        "sync_timeout",
        "the quorum device's sync_timeout is {t.sync_timeout} s, but its vote can take {needed} s, so the loss of "
        "the passive node would stop the database",
        "`salt-run hadb.deploy`",
    ),
    Inequality(
        "msgwait-below-watchdog",
        "sbd 1.5.2, inquisitor_child()",
        lambda t: t.watchdog + _LAST_READ,
        "msgwait",
        "the SBD header has a msgwait of {t.msgwait} s and a watchdog timeout of {t.watchdog} s, so a node could "
        "count as fenced before it is reset",
        _NEW_HEADER,
    ),
    Inequality(
        "fencing-below-msgwait",
        "sbd(8), Pacemaker CIB integration",
        lambda t: t.msgwait,
        _LONGEST_MSGWAIT,
        f"SBD's msgwait is {{t.msgwait}} s, but Pacemaker waits only {_LONGEST_MSGWAIT} s for it",
        _NEW_HEADER,
    ),
    Inequality(
        "delay-below-pill",
        "docs/decisions/0023-quorum-and-the-fence-race.md",
        lambda _: _SILENT_BMC + _PILL,
        "delay",
        "the fencing delay is {t.delay} s, but the active node needs {needed} s to find a BMC silent and deliver a "
        "poison pill, so it could lose a split brain",
        "write `delay: {needed}` or more under hadb:fencing",
    ),
)
OF_VOLUME = (
    Inequality(
        "operation-below-path",
        "docs/decisions/0012-storage-errors-in-bounded-time.md",
        lambda t: t.path_failover,
        "operation",
        "an operation of Pacemaker waits {t.operation} s for the LUNs, but a path failover takes {needed} s, so "
        "the loss of one path could fence the node",
        "write `max_pause: {needed}` or more under hadb:storage, "
        "and no shorter timeout under hadb:pacemaker:operations",
    ),
    Inequality(
        "reservation-below-path",
        "docs/decisions/0065-reservations-behind-the-bmc.md",
        lambda t: t.path_failover,
        "reservation",
        "the watcher of reservations waits {t.reservation} s for the array, but a path failover takes {needed} s, "
        "so the loss of one path could reset the node",
        "write `max_pause: {needed}` or more under hadb:storage",
    ),
)


def violated(inequalities: Iterable[Inequality], timers: Timers) -> list[Finding]:
    """Return a finding for each inequality that does not hold."""
    return [
        finding(
            one.code, *(text.format(t=timers, needed=one.inner(timers)) for text in (one.found, one.remedy))
        )
        for one in inequalities
        if not one.holds(timers)
    ]


class Bond(NamedTuple):
    """A bond's options by their kernel names, with times in ms. The defaults are those of a bond of hadb's."""

    name: str
    mode: str
    arp_interval: int = 0
    arp_missed_max: int = 2
    lacp_rate: str = "fast"
    miimon: int = 100
    downdelay: int = 0

    @property
    def silence_ms(self) -> int | None:
        """How long it sends into a cable that is silent both ways; ``None`` if that outlasts any token."""
        if self.mode == "broadcast":
            return 0
        if self.mode == "802.3ad":
            # Linux, ad_rx_machine(). The slow rate takes 90 s.
            return _FAST_LACP_MS if self.lacp_rate == "fast" else None
        if not self.arp_interval:
            return None
        # bond_time_in_interval() allows half an interval more, and the monitor runs once an interval.
        intervals = self.arp_missed_max + 1.5
        if self.mode == "active-backup":
            # bond_ab_arp_probe() tries one port an interval, and may begin with the dead one.
            intervals += 2
        return math.ceil(intervals * self.arp_interval)

    @property
    def failover_ms(self) -> int:
        """The longest time to drop a cable, of the faults that it notices."""
        # The ARP monitor takes the place of miimon, and treats a lost carrier as silence.
        has_arp_monitor = self.arp_interval and self.mode != "802.3ad"
        carrier_ms = 0 if has_arp_monitor else self.miimon + self.downdelay
        return max(carrier_ms, self.silence_ms or 0)


class Token(NamedTuple):
    """Corosync's ``token`` and ``token_retransmits_before_loss_const``."""

    timeout_ms: int
    retransmits: int

    @property
    def tolerated_ms(self) -> int:
        """The longest gap in the heartbeat that keeps the membership.

        The token may have rested for 0.8 retransmit intervals before the gap, and is sent again up to one interval
        after it (Corosync, totem_volatile_config_read()). knet keeps a single link up for two tokens, so adds nothing.
        """
        interval = self.timeout_ms / (self.retransmits + 0.2)
        return max(0, int(self.timeout_ms - 1.8 * interval))


def bond_of_pillar(heartbeat: Mapping[str, Any]) -> Bond | None:
    """Return the bond that ``hadb:heartbeat`` describes, if any."""
    bond = heartbeat["bond"]
    return Bond(bond["name"], bond["mode"], bond["arp_interval"]) if heartbeat["mode"] == "bond" else None


def token_of_pillar(corosync: Mapping[str, Any]) -> Token:
    """Return the token of ``hadb:corosync``."""
    return Token(corosync["token"], corosync["token_retransmits_before_loss_const"])


def token_for(bond: Bond, retransmits: int) -> int | None:
    """Return the shortest round token in ms that outlasts the bond's failover; ``None`` if the pillar allows none."""
    tokens = range(_TOKEN_STEP_MS, _LONGEST_TOKEN_MS + 1, _TOKEN_STEP_MS)
    return next((ms for ms in tokens if Token(ms, retransmits).tolerated_ms >= bond.failover_ms), None)


def default_token(bond: Bond, usual: Token, consensus_ms: int, *, has_sbd: bool) -> int:
    """Return the token in ms for a pillar that has none: the usual one, or what the bond needs if that is safe.

    The pillar does not know the SBD header. Any header that satisfies ``watchdog-below-path`` has
    ``_SERVANT_RESTART`` to spare, so a membership within that time satisfies ``watchdog-below-token``.
    """
    longest = 1000 * _SERVANT_RESTART - consensus_ms if has_sbd else _LONGEST_DEFAULT_TOKEN_MS
    needed = token_for(bond, usual.retransmits)
    return needed if needed and usual.timeout_ms < needed <= longest else usual.timeout_ms


def token_below_bond(bond: Bond, token: Token) -> list[Finding]:
    """Return a finding unless the inequality holds: the bond's failover <= the gap that the token tolerates."""
    if bond.failover_ms <= token.tolerated_ms:
        return []
    found = (
        f"the heartbeat's {bond.mode} bond {bond.name} takes up to {bond.failover_ms} ms to drop a dead cable, but "
        f"Corosync's token of {token.timeout_ms} ms tolerates only {token.tolerated_ms} ms, so the loss of one cable "
        "could get a node fenced"
    )
    needed = token_for(bond, token.retransmits)
    lines = [f"write `token: {needed}` or more under hadb:corosync"] if needed else []
    if bond.arp_interval and bond.mode != "802.3ad":
        lines.append("shorten the bond's `arp_interval` (hadb:heartbeat:bond, if hadb manages it)")
    if not needed:
        lines.append(
            "remove hadb:corosync:token_retransmits_before_loss_const, and any `downdelay` of the bond"
        )
    return [finding("token-below-bond", found, f"{', or '.join(lines)}; then `salt-run hadb.deploy`")]
