"""Whether this node reaches the client network: its NIC has a carrier, and a witness answers.

Witnesses are the hosts that the pillar names, else the gateways, else any neighbour that has answered either node.
A guest on this node's own bridge is none. The VIPs' announcements go out here too, within the same limit of packets.
"""

from __future__ import annotations

import contextlib
import ipaddress
import json
import math
import time
from collections import deque
from collections.abc import Collection, Iterator
from typing import Any

from hadb_core.checks import network
from hadb_core.errors import HadbError
from hadb_core.findings import Finding, finding
from hadb_core.monitor import announcements, bridge, netlink, packets
from hadb_core.monitor.node import Node
from hadb_core.notices import NO_GATEWAY, TOLD
from hadb_core.process import directly, run

# A switch with Dynamic ARP Inspection shuts a port down at 15 a second. ocf:hadb:address sends one more for each VIP.
PACKETS_PER_LOOK = 3
_WITNESSES, _CANDIDATES = 4, 32
_SURVEY_INTERVAL, _URGENT_SURVEY_INTERVAL = 60, 5  # s
_SUSPECT = 2  # s without a witness after which other hosts are asked too


class Segment:
    """The VIPs of one address family on one NIC; both nodes know it by its first VIP's ``name``."""

    def __init__(self, node: Node, name: str, nic: str) -> None:
        self.name, self.nic = name, nic
        self.vips: list[str] = []
        self.configured: list[str] = []
        self.witnesses: list[str] = []
        self._node = node
        self._has_carrier = True
        self._required: list[str] = []
        self._routers: list[str] = []
        self._candidates: list[str] = []
        self._guests: set[str] = set()
        self._unasked: deque[str] = deque()
        self._alive: dict[str, float] = {}
        self._witnessed_at = node.now
        self._was_witnessed = False
        self._surveyed_at = -math.inf
        self._held: deque[str] = deque()
        self._rounds = announcements.Rounds()
        self._looks_unwitnessed = 0
        self._rivals: dict[str, str] = {}

    @property
    def silent(self) -> float:
        """For how many seconds no witness has answered."""
        return self._node.now - self._witnessed_at

    @property
    def is_silent(self) -> bool:
        """Whether more than a single answer is missing."""
        return self.silent > _SUSPECT

    @property
    def is_measured(self) -> bool:
        """Whether a witness has ever answered, or neither node knows one and the carrier is all there is."""
        is_blind = self._surveyed_at >= 0 and self._has_carrier and not (self.witnesses or self._of_peer())
        return self._was_witnessed or is_blind

    def finding(self) -> Finding | None:
        """Return that the network is lost, or only the way to routed clients."""
        if self.silent < TOLD:
            return None
        silent_hosts = ", ".join(sorted(self.witnesses))
        if self._has_carrier and any(self._node.now - at < TOLD for at in list(self._alive.values())):
            found = f"{silent_hosts} does not answer on interface {self.nic}, so the clients behind it are cut off"
            return finding(
                NO_GATEWAY, found, f"repair that host, or name others in hadb:vips:{self.name}:witnesses"
            )
        why = f"no answer from {silent_hosts}" if self._has_carrier else "no carrier"
        found = f"the client network on interface {self.nic} is lost ({why})"
        return finding(
            "network-lost", found, f"`ip link show {self.nic}` there, then its cable, switch and VLAN"
        )

    def conflicts(self) -> Iterator[Finding]:
        """Yield the VIPs of this node that another host answers for."""
        for vip, mac in sorted(self._rivals.items()):
            yield finding(
                "vip-conflict",
                f"another host ({mac}) answers for the VIP {vip}",
                "remove the address from that host",
            )

    def known_hosts(self, on_nic: list[str]) -> tuple[list[str], list[str]]:
        """Return the witnesses, and the other neighbours, without asking any."""
        self._survey(on_nic)
        witnesses = self.witnesses or self._of_peer()
        return witnesses, [host for host in self._candidates if host not in (*witnesses, *self._guests)]

    def run(self) -> None:
        """Work for ever."""
        while True:
            self.look()
            time.sleep(1)

    def look(self) -> None:
        """Send :data:`PACKETS_PER_LOOK` packets at most: one to a witness, the others as they are needed."""
        had_carrier, self._has_carrier = self._has_carrier, bridge.has_carrier(self.nic)
        if self._has_carrier and not had_carrier:
            self._rounds.restart(self._node.now)
        on_nic = netlink.addresses(self.nic)
        is_urgent = not self.witnesses or self.is_silent
        if self._node.now - self._surveyed_at >= (_URGENT_SURVEY_INTERVAL if is_urgent else _SURVEY_INTERVAL):
            self._survey(on_nic)
        self._follow_vips([vip for vip in self.vips if vip in on_nic])
        sent = self._announce() or self._look_for_rival()
        # Never from a VIP: it may have moved by the time the question is sent.
        vips = {address for address, _ in self._node.vips.values()}
        source = next((one for one in on_nic if ":" not in one and one not in vips), "")
        self._ask_hosts(PACKETS_PER_LOOK - sent, source)

    def _follow_vips(self, held: list[str]) -> None:
        with_arp = [vip for vip in held if ":" not in vip]
        if set(with_arp) != set(self._held):
            self._held = deque(with_arp)
            self._rivals = {}
        # The rival may be the peer that has taken over, whose clients must stay there.
        self._rounds.follow(self._node.now, [vip for vip in held if vip not in self._rivals])

    def _announce(self) -> int:
        """Send the announcements and reminders that are due, and return how many were."""
        is_witnessed = bool(self.witnesses) and not self._looks_unwitnessed
        due = self._rounds.due(self._node.now, self._routers, self._candidates, is_witnessed)
        for vip, host in due:
            # The answer to the one before may have taken half a second.
            if vip in announcements.leaving() or vip not in netlink.addresses(self.nic):
                continue
            if host == announcements.EVERYONE:
                packets.announce(self.nic, vip)
            else:
                answers = self._ask([host], vip)
                self._alive |= dict.fromkeys(answers, self._node.now)
                self._rounds.note(host, host in (*answers, *self._guests))
        return len(due)

    def _ask(self, hosts: Collection[str], source: str) -> set[str]:
        """Return the hosts that answer from beyond this node, and note those that are its guests."""
        answers = packets.neighbours(self.nic, hosts, source)
        self._note_guests(answers)
        return answers.keys() - self._guests

    def _note_guests(self, macs: dict[str, str]) -> None:
        local = bridge.guests(self.nic) if macs else set()
        self._guests = self._guests - macs.keys() | {host for host, mac in macs.items() if mac in local}
        self._required = [host for host in self._required if host not in self._guests]
        self.witnesses = [host for host in self.witnesses if host not in self._guests]

    def _look_for_rival(self) -> int:
        if not self._held:
            return 0
        self._held.rotate()
        vip = self._held[0]
        mac = packets.neighbours(self.nic, [vip]).get(vip)
        rivals = {one: other for one, other in self._rivals.items() if one != vip}
        if mac and mac not in (network.attribute(nic.name, "address") for nic in network.NICS.iterdir()):
            rivals[vip] = mac
        self._rivals = rivals
        return 1

    def _ask_hosts(self, count: int, source: str) -> None:
        now = self._node.now
        if not self._unasked and self.is_silent:
            self._unasked.extend(self._candidates)
        asked = self.witnesses[:1]
        if self._required and self.is_silent and count > len(asked):
            # A neighbour's answer tells a lost gateway from a lost network, and a round of them all takes too long.
            asked += sorted(self._alive.keys() - asked, key=self._alive.__getitem__)[-1:]
        asked += [self._unasked.popleft() for _ in range(min(count - len(asked), len(self._unasked)))]
        answers = self._ask(set(asked), source)
        alive = {
            host: at for host, at in self._alive.items() if host not in asked and host in self._candidates
        }
        self._alive = alive | dict.fromkeys(answers, now)
        proofs = [
            host for host in asked if host in answers and (host in self._required or not self._required)
        ]
        if proofs:
            self.witnesses = list(dict.fromkeys([*proofs, *self.witnesses]))[
                : len(self._required) or _WITNESSES
            ]
        else:
            # The peer's count too: a monitor that starts during an outage has none of its own.
            self.witnesses = [*self.witnesses[1:], *self.witnesses[:1]] or self._of_peer()
        # One look without an answer is a lost packet, or one of several witnesses that is down.
        if proofs and self._looks_unwitnessed > 1:
            self._rounds.restart(now)
        self._looks_unwitnessed = 0 if proofs else self._looks_unwitnessed + 1
        self._was_witnessed |= bool(proofs)
        if self._has_carrier and (proofs or not self.witnesses):
            self._witnessed_at = self._node.now

    def _survey(self, on_nic: list[str]) -> None:
        """Learn the gateways and neighbours, and begin a round of questions to them."""
        ours = {str(ipaddress.ip_address(one)) for one in (*on_nic, *self._node.ours, *self.vips)}
        routes = [one for one in self._ip("route") if one.get("gateway", "") not in ("", *ours)]
        gateways = [one["gateway"] for one in [one for one in routes if one["dst"] == "default"] or routes]
        self._routers = list(dict.fromkeys((*gateways, *(one["gateway"] for one in routes))))
        known = {one["dst"]: one["lladdr"] for one in self._ip("neighbour") if "lladdr" in one}
        # A bridge forgets a quiet guest, so only an answer shows that a host is none any more.
        self._note_guests({host: mac for host, mac in known.items() if host not in self._guests})
        required = [host for host in dict.fromkeys(self.configured or gateways) if host not in self._guests]
        # A NIC that is down has lost its routes.
        if set(required) != set(self._required) and (required or self._has_carrier):
            self._required, self.witnesses = required, list(required)
        neighbours = (host for host in known if not host.startswith("fe80"))
        others = (host for host in (*self._of_peer(), *self._alive, *neighbours) if host not in ours)
        # Guests are asked last, but they are asked: one may have moved to another machine.
        hosts = dict.fromkeys((*self.witnesses, *others, *self._guests))
        self._candidates = sorted(hosts, key=self._guests.__contains__)[:_CANDIDATES]
        if not self._unasked:
            self._unasked.extend(self._candidates)
        self._surveyed_at = self._node.now

    def _of_peer(self) -> list[str]:
        pairs = (one.partition("=") for one in self._node.peer.witnesses)
        return [host for name, _, host in pairs if name == self.name and host not in self._guests]

    def _ip(self, what: str) -> list[dict[str, Any]]:
        with contextlib.suppress(HadbError, ValueError):
            family = "-6" if ":" in self.vips[0] else "-4"
            # A VLAN of VIPs often has a routing table of its own, and `dev` would hide routes with several next hops.
            which = ["table", "all"] if what == "route" else ["dev", self.nic]
            entries = json.loads(run(directly, ["ip", family, "-json", what, "show", *which]).out)
            hops = [one | hop for one in entries for hop in one.get("nexthops", [{}])]
            return [one for one in hops if one.get("dev", self.nic) == self.nic]
        return []


def segments(node: Node) -> list[Segment]:
    """Return the client networks of a node."""
    found: dict[tuple[str, bool], Segment] = {}
    for name, (address, nic) in sorted(node.vips.items()):
        segment = found.setdefault((nic, ":" in address), Segment(node, name, nic))
        segment.vips.append(str(ipaddress.ip_address(address)))
        segment.configured += [str(ipaddress.ip_address(host)) for host in node.witnesses.get(name, ())]
    return list(found.values())
