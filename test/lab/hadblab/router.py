"""The router between the lab's client networks and the clients' own one, as a data centre has it. Pure.

Router and clients are two namespaces inside the lab. The router filters by connection state, keeps ARP entries for four
hours as Cisco's do, and can masquerade.
"""

from __future__ import annotations

import ipaddress
from collections.abc import Iterator

from hadblab.addresses import bridge, own_namespace, tap
from hadblab.topology import Network, Topology

ROUTER, CLIENTS = "router", "clients"
# Of the clients' network, for each address family: the network, the router's address, and the clients'.
_BEHIND = (("10.99.0.0/24", "10.99.0.1", "10.99.0.2"), ("fd99::/64", "fd99::1", "fd99::2"))
_NEIGHBOUR_MS = 4 * 3600 * 1000
RULES = f"""table inet router {{
  chain forward {{
    type filter hook forward priority 0; policy drop;
    ct state established,related accept
    iifname "{CLIENTS}" ct state new accept
  }}
  chain leaving {{
    type nat hook postrouting priority 100;
  }}
}}
"""


def masquerading(*, is_on: bool) -> str:
    """Return nft's input that makes new connections come from the router's own address, or from the clients'."""
    rule = f'add rule inet router leaving iifname "{CLIENTS}" masquerade\n'
    return f"flush chain inet router leaving\n{rule * is_on}"


def addresses(network: Network) -> list[str]:
    """Return the router's addresses on a network, with their prefix lengths: each is the one after this machine's."""
    hosts = filter(None, (network.host and f"{network.host}/{network.prefix}", network.host6))
    return [f"{one.ip + 1}/{one.network.prefixlen}" for one in map(ipaddress.ip_interface, hosts)]


def routes(network: Network) -> list[tuple[str, str]]:
    """Return a node's routes to the clients over a network: destination and gateway."""
    gateways = (one.partition("/")[0] for one in addresses(network))
    return [(_BEHIND[":" in gateway][0], gateway) for gateway in gateways]


def create(namespace: str, topology: Topology) -> Iterator[list[str]]:
    """Yield the commands that add the router and the clients to a lab's namespace."""
    router, clients = (own_namespace(namespace, name) for name in (ROUTER, CLIENTS))
    yield from (["ip", "netns", "add", name] for name in (router, clients))
    settings = ["net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1", "net.ipv4.conf.all.rp_filter=0"]
    lines = [
        f"{router} link add {CLIENTS} type veth peer name eth0 netns {clients}",
        f"{router} link set {CLIENTS} up",
        f"{clients} link set eth0 up",
        f"{clients} link set lo up",
    ]
    for network, gateway, client in _BEHIND:
        length = network.partition("/")[2]
        lines.append(f"{router} address add {gateway}/{length} dev {CLIENTS}{_at_once(gateway)}")
        lines.append(f"{clients} address add {client}/{length} dev eth0{_at_once(client)}")
        lines.append(f"{clients} route add default via {gateway}")
    for one in (one for one in topology.networks.values() if one.host):
        port = tap(ROUTER, one.name)
        lines.append(f"{namespace} link add {port} type veth peer name {one.name} netns {router}")
        lines.append(f"{namespace} link set {port} master {bridge(one.name)} up")
        lines.append(f"{router} link set {one.name} up")
        lines += (f"{router} address add {own} dev {one.name}{_at_once(own)}" for own in addresses(one))
        settings.append(f"net.ipv4.conf.{one.name}.rp_filter=0")
        settings += (
            f"net.{ip}.neigh.{one.name}.base_reachable_time_ms={_NEIGHBOUR_MS}" for ip in ("ipv4", "ipv6")
        )
    yield from (["ip", "-n", *line.split()] for line in lines)
    yield ["ip", "netns", "exec", router, "sysctl", "--quiet", "--write", *settings]


def _at_once(address: str) -> str:
    return " nodad" if ":" in address else ""
