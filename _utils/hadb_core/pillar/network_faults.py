"""How the addresses of the document have to fit together: nodes, links, BMCs and virtual addresses."""

from __future__ import annotations

import ipaddress
from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Any

from hadb_core.pillar.wording import fault, line

Document = Mapping[str, Any]
Network = ipaddress.IPv4Network | ipaddress.IPv6Network
_LONGEST_IPV4 = 32


def faults(document: Document) -> Iterator[str]:
    """Yield what is wrong, in the order of the pillar."""
    yield from _twice(document)
    yield from _links(document)
    yield from _vips(document)
    yield from _witnesses(document)
    yield from _bind(document)


def _twice(document: Document) -> Iterator[str]:
    used: dict[str, list[str]] = defaultdict(list)
    for name, node in document["nodes"].items():
        used[_ip(node["address"])].append(f"hadb:nodes:{name}:address")
        if "bmc" in node:
            used[_ip(node["bmc"]["address"])].append(f"hadb:nodes:{name}:bmc:address")
        for index, link in enumerate(node["links"]):
            # A network that the site configures may carry a link beside all the rest.
            if document["heartbeat"]["manage"] or _ip(link) != _ip(node["address"]):
                used[_ip(link)].append(f"hadb:nodes:{name}:links:{index}")
    for name, vip in document["vips"].items():
        used[_ip(vip["address"])].append(f"hadb:vips:{name}:address")
    for address, paths in used.items():
        if len(paths) > 1:
            yield f"{' and '.join(paths)}: the same address {address}; give each its own"
    ids = [node.get("minion_id", name) for name, node in document["nodes"].items()]
    if len(set(ids)) != len(ids):
        yield "hadb:nodes:*:minion_id: both nodes have the same minion id; give each its own"


def _links(document: Document) -> Iterator[str]:
    heartbeat, nodes = document["heartbeat"], document["nodes"]
    ports, prefix = heartbeat["interfaces"], heartbeat["prefix_length"]
    bond = heartbeat["mode"] == "bond"
    wanted = 1 if bond else len(ports)
    why = "one, for the bond" if bond else f"one for each of {', '.join(ports)}"
    for name, node in nodes.items():
        if len(node["links"]) != wanted:
            yield f"hadb:nodes:{name}:links: has {len(node['links'])} addresses, but needs {wanted}; write {why}"
        for index, link in enumerate(node["links"]):
            if ipaddress.ip_address(link).is_link_local:
                alone = f"fd00:0:0:{index + 1}::{list(nodes).index(name) + 1}"
                path = f"hadb:nodes:{name}:links:{index}"
                yield fault(
                    path, f"is {link!r}, which is link-local and means nothing to the peer", line(path, alone)
                )
            elif bond and ":" in link:
                yield (
                    f"hadb:nodes:{name}:links:{index}: is {link!r}, but a bond watches its path by ARP, which needs IPv4; "
                    "write `172.16.1.1`, or `mode: links` under hadb:heartbeat"
                )
    for index, pair in enumerate(zip(*(node["links"] for node in nodes.values()), strict=False)):
        if len({network(address, prefix) for address in pair}) > 1:
            yield (
                f"hadb:nodes:*:links:{index}: {' and '.join(pair)} are not in one /{prefix} network; "
                "write the two ends of one cable, or the right hadb:heartbeat:prefix_length"
            )
    links = next(iter(nodes.values()))["links"]
    real = [link for link in links if not ipaddress.ip_address(link).is_link_local]
    if len({network(link, prefix) for link in real}) != len(real):
        yield (
            f"hadb:nodes:*:links: two links share one /{prefix} network, so losing one looks like losing both; "
            "give each cable its own, or write a longer hadb:heartbeat:prefix_length"
        )


def _vips(document: Document) -> Iterator[str]:
    for name, vip in document["vips"].items():
        path, prefix = f"hadb:vips:{name}", vip["prefix_length"]
        version = ipaddress.ip_address(vip["address"]).version
        if version == 4 and prefix > _LONGEST_IPV4:
            yield fault(
                f"{path}:prefix_length",
                f"is {prefix}, but IPv4 has at most {_LONGEST_IPV4}",
                "prefix_length: 24",
            )
        around = network(vip["address"], prefix)
        if around.num_addresses > 2 and ipaddress.ip_address(vip["address"]) in (
            around.network_address,
            around.broadcast_address,
        ):
            yield f"{path}:address: {vip['address']} is the network or broadcast address of {around}; write another"
        if vip["interface"] in document["heartbeat"]["interfaces"] and document["heartbeat"]["manage"]:
            yield (
                f"{path}:interface: {vip['interface']} is a heartbeat cable, where no client is; "
                "write the interface of the clients' network"
            )
        if version == 6 and document["database"]["bind_address"] == "0.0.0.0":
            yield fault(
                "hadb:database:bind_address",
                "is '0.0.0.0', which serves no IPv6 address",
                "bind_address: '*'",
            )


def _witnesses(document: Document) -> Iterator[str]:
    """A witness is asked on the link, and must not fail together with a node."""
    ours = {_ip(one["address"]) for one in (*document["nodes"].values(), *document["vips"].values())}
    ours |= {_ip(node["bmc"]["address"]) for node in document["nodes"].values() if "bmc" in node}
    for name, vip in document["vips"].items():
        around = network(vip["address"], vip["prefix_length"])
        for index, witness in enumerate(vip.get("witnesses", ())):
            path, host = f"hadb:vips:{name}:witnesses:{index}", ipaddress.ip_address(witness)
            if str(host) in ours:
                yield f"{path}: is {witness}, which belongs to this cluster; write a router or another host"
            elif host.version != around.version or (host not in around and not host.is_link_local):
                yield f"{path}: is {witness}, but only hosts in {around} can be asked; write the router that leads there"


def _bind(document: Document) -> Iterator[str]:
    """The server has to start on either node, so it can only listen on what both have."""
    bind = document["database"]["bind_address"]
    if bind not in ("*", "0.0.0.0", "::") and _ip(bind) not in {
        _ip(vip["address"]) for vip in document["vips"].values()
    }:
        yield fault("hadb:database:bind_address", f"is {bind!r}, which is not a VIP", "bind_address: '*'")


def _ip(address: str) -> str:
    return str(ipaddress.ip_address(address))


def network(address: str, prefix: int) -> Network:
    """Return the network of an address; a prefix length that is too long for it counts as the longest."""
    found = ipaddress.ip_address(address.partition("%")[0])
    return ipaddress.ip_network(f"{found}/{min(prefix, found.max_prefixlen)}", strict=False)
