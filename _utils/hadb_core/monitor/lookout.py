"""What a node sees of the client network at the moment it is about to fence its peer. The fence agents run this.

It prints two words: ``ok``, ``lost`` or ``unknown`` for this node's network, and ``serves``, ``answers`` or ``silent``
for the peer's VIPs. The second is ``unknown`` without ``--peer``, because silence takes time to tell. The monitor's own
report would be seconds old, and the monitor may be stopped.
"""

from __future__ import annotations

import contextlib
import itertools
import socket
import sys
from collections.abc import Collection, Iterable
from concurrent.futures import ThreadPoolExecutor

from hadb_core.effects import attributes
from hadb_core.errors import HadbError
from hadb_core.monitor import bridge, netlink, network, node, packets, reach

SERVES, ANSWERS, SILENT = "serves", "answers", "silent"
# Each round takes half a second at most. With the monitor's packets that stays below a switch's limit of 15 a second.
_ROUNDS, _HOSTS_PER_ROUND = 3, 3
_GREETING = 2  # s


def look(here: node.Node, for_peer: bool) -> tuple[str, str]:
    """Return the two words."""
    with contextlib.suppress(HadbError):
        # Segments learn witnesses from the peer's report. The peer is lost, so this node's last one stands in.
        here.peer = reach.parse(attributes.asked(here.run_all, reach.ATTRIBUTE))
    with ThreadPoolExecutor() as threads:
        seen = list(threads.map(_ask, network.segments(here), itertools.repeat(for_peer)))
    states = {state for state, _ in seen}
    vips = [vip for _, answering in seen for vip in answering]
    peer = SILENT if not vips else SERVES if _greets(vips, here.database["port"]) else ANSWERS
    return states.pop() if len(states) == 1 else reach.UNKNOWN, peer if for_peer else reach.UNKNOWN


def _ask(segment: network.Segment, for_peer: bool) -> tuple[str, Collection[str]]:
    """Return the state of one client network, and the peer's VIPs that answer in it."""
    if not bridge.has_carrier(segment.nic):
        return reach.LOST, ()
    on_nic = netlink.addresses(segment.nic)
    witnesses, others = segment.known_hosts(on_nic)
    hosts = itertools.cycle([*witnesses, *others])
    vips = {vip for vip in segment.vips[:1] if for_peer and vip not in on_nic}
    source = next((one for one in on_nic if ":" not in one), "")
    answers: dict[str, str] = {}
    guests: set[str] = set()
    for _ in range(_ROUNDS):
        asked = () if answers.keys() - guests else itertools.islice(hosts, _HOSTS_PER_ROUND)
        answers |= packets.neighbours(segment.nic, {*asked, *vips} - answers.keys(), source)
        local = bridge.guests(segment.nic)
        guests = {host for host, mac in answers.items() if mac in local}
    state = reach.OK if answers.keys() - guests else reach.LOST if set(witnesses) - guests else reach.UNKNOWN
    return state, vips & answers.keys()


def _greets(vips: Iterable[str], port: int) -> bool:
    for vip in vips:
        with contextlib.suppress(OSError), socket.create_connection((vip, port), _GREETING) as server:
            if server.recv(1):
                return True
    return False


if __name__ == "__main__":
    print(*look(node.read(), "--peer" in sys.argv))
