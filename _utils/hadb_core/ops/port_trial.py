"""The topic ``ports`` of ``hadb.facts``: both nodes send to each other's ports at once, and each tells what it got."""

from __future__ import annotations

import contextlib
import math
import socket
import time
from typing import Literal, NamedTuple

from hadb_core import waiting
from hadb_core.corosync import quorum
from hadb_core.effects import firewall, ports, server_paths
from hadb_core.host import Host
from hadb_core.orch.open_ports import Outcome, Trial, TriedPort
from hadb_core.pillar import document as documents
from hadb_core.pillar import interfaces, services
from hadb_core.port import arrivals, sockets
from hadb_core.port.arrivals import Route, Seen
from hadb_core.settings import Document

PEER_BEGINS = 10.0  # s by which the other minion may start the job later
# A stateful firewall lets the relay in only after this node has sent too, as a running monitor does once a second.
_SECOND_CHANCE = 2.5  # s
_PAUSE = 0.1  # s


class _Need(NamedTuple):
    """A route that has to be open, who uses it, and the NICs on which that one's packets come."""

    user: Literal["Corosync", "the monitor", "the database"]
    route: Route
    nics: list[str]


def is_unbuilt(settings: Document) -> bool:
    """Return whether this node has neither a database nor a Corosync on its links, which a trial could disturb."""
    # A wrong host name is the preflight's finding; without the right one, no route is known.
    if socket.gethostname() not in settings["nodes"]:
        return False
    if server_paths.in_force(settings["database"]["config_file"]):
        return False
    routes = [need.route for need in _needs(settings) if need.user == "Corosync"]
    return not any(ports.is_udp_bound(one.own, one.port) for one in routes if sockets.is_local(one.own))


def trial(host: Host, settings: Document) -> Trial:
    """Read the topic."""
    needs = _needs(settings)
    seen = _exchange([need for need in needs if _is_possible(need.route)])
    tried: list[TriedPort] = []
    to_open: list[firewall.Port] = []
    for need in needs:
        own, peer, protocol, port = need.route
        outcome = _outcome(need, seen.get(need.route))
        tried.append(
            TriedPort(user=need.user, port=f"{protocol.upper()} {port}", address=own, outcome=outcome)
        )
        if outcome != "open":
            to_open += [firewall.Port(protocol, port, nic) for nic in need.nics]
    is_any_blocked = any(one["outcome"] == "blocked" for one in tried)
    return {
        "tried": tried,
        "opening": firewall.opening(host.run_all, to_open) if is_any_blocked else "",
        "quorum_device": _why_no_device(settings),
    }


def _needs(settings: Document) -> list[_Need]:
    node = socket.gethostname()
    own, peer = settings["nodes"][node], settings["nodes"][documents.peer_of(settings, node)]
    names = interfaces.own(settings, node)
    of_vips = sorted({names[vip["interface"]] for vip in settings["vips"].values()})
    needs = [
        _Need(
            "the database",
            Route(own["address"], peer["address"], "tcp", settings["database"]["port"]),
            of_vips,
        )
    ]
    links = zip(
        interfaces.links(interfaces.heartbeat(settings, node)), own["links"], peer["links"], strict=True
    )
    for number, (nic, here, there) in enumerate(links):
        needs.append(
            _Need("Corosync", Route(here, there, "udp", settings["corosync"]["port"] + number), [nic])
        )
        needs.append(_Need("the monitor", Route(here, there, "udp", services.relay_port(settings)), [nic]))
    return needs


def _is_possible(route: Route) -> bool:
    return (":" in route.own) == (":" in route.peer) and sockets.is_local(route.own)


def _exchange(needs: list[_Need]) -> dict[Route, Seen]:
    """Send until the peer's packets have come, and once more: only then is it sure that the peer watches."""
    seen = {need.route: Seen() for need in needs}
    all_arrived_at = math.inf
    with contextlib.ExitStack() as stack:
        watches = {route: stack.enter_context(contextlib.closing(arrivals.Watch(route))) for route in seen}
        for _ in waiting.polls(PEER_BEGINS, _PAUSE):
            for route, watch in watches.items():
                new = watch.seen()
                seen[route] = Seen(new.nic or seen[route].nic, new.has_passed or seen[route].has_passed)
            for need in needs:
                _send(need)
            if all(one.nic for one in seen.values()):
                all_arrived_at = min(all_arrived_at, time.monotonic())
            if (
                all(one.has_passed for one in seen.values())
                or time.monotonic() > all_arrived_at + _SECOND_CHANCE
            ):
                break
    return seen


def _send(need: _Need) -> None:
    own, peer, protocol, port = need.route
    if protocol == "tcp":
        ports.knock(own, peer, port)
    else:
        # The relay may pass a firewall as a reply. Corosync's port has to be open whoever sends first.
        ports.send_datagram((own, port if need.user == "the monitor" else 0), (peer, port))


def _outcome(need: _Need, seen: Seen | None) -> Outcome:
    if seen is None:
        return "no address"
    if need.user == "the database" and seen.nic and seen.nic not in need.nics:
        return "other network"
    return "open" if seen.has_passed else "blocked" if seen.nic else "lost"


def _why_no_device(settings: Document) -> str:
    """Its daemon may come with the build, so a port without a listener will do."""
    device = settings["corosync"].get("quorum_device")
    if not device:
        return ""
    try:
        address = socket.getaddrinfo(device["address"], None, type=socket.SOCK_STREAM)[0][4][0]
    except socket.gaierror as error:
        return str(error.strerror).lower()
    return ports.connect(str(address), device.get("port", quorum.PORT), needs_listener=False)
