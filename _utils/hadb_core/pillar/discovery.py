"""The pillar of a new site, written from what both nodes tell of themselves; what only a human knows is named in it."""

from __future__ import annotations

import ipaddress
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from hadb_core.database import db_memory

Seen = Mapping[str, Mapping[str, Any]]
"""``{minion id: hadb.surroundings()}`` of the two nodes."""

_GIB = 1 << 30
_SMALL = 8 * _GIB  # bytes of memory, below which the server keeps its default
# An empty instance takes up to 200 MB. Arrays present smaller LUNs for their own commands, such as gatekeepers.
_SMALLEST_LUN = 256 << 20
_CANDIDATES = 16
_LINKS = 2
_CABLES = [ipaddress.IPv4Network(f"172.16.{number}.0/24") for number in range(1, 255)]


def cables(seen: Seen) -> list[tuple[str, str]]:
    """Return the interfaces that end at each other and serve nothing else, one pair for each cable."""
    one, other = seen.values()
    found = []
    for name, ends in one["heard"].items():
        if len(ends) != 1 or ends[0][0] != other["hostname"]:
            continue
        there = ends[0][1]
        back = other["heard"].get(there)
        # One with an address is somebody's network, such as the storage's.
        if (
            back == [[one["hostname"], name]]
            and not one["interfaces"].get(name)
            and not other["interfaces"].get(there)
        ):
            found.append((name, there))
    return found


def networks(seen: Seen) -> list[tuple[tuple[str, str], list[str]]]:
    """Return up to two pairs of interfaces by which both nodes are in one network, with their addresses; the servers' own comes first.

    The storage's networks are left out: where they are congested, the nodes must not lose each other too.
    """
    one, other = seen.values()
    portals = [ipaddress.ip_address(address) for node in seen.values() for address in node["portals"]]
    found = []
    for name, addresses in one["interfaces"].items():
        for here in map(ipaddress.ip_interface, addresses):
            there = [
                (its_name != name, its_name, str(end.ip))
                for its_name, of in other["interfaces"].items()
                for end in map(ipaddress.ip_interface, of)
                if end in here.network
            ]
            if there and not any(portal in here.network for portal in portals):
                _, its_name, address = min(there)
                found.append(((name, its_name), [str(here.ip), address]))
                break
    return sorted(found, key=lambda link: link[1][0] != one["address"])[:_LINKS]


def otherwise(seen: Seen) -> dict[str, str]:
    """Return the interfaces of the pillar that the second node calls otherwise, by the first one's names."""
    servers = tuple(_interface(node) for node in seen.values())
    pairs = [servers, *(cables(seen) or [pair for pair, _ in networks(seen)])]
    return {name: there for name, there in pairs if name != there}


def free(seen: Seen) -> list[str]:
    """Return addresses in the nodes' network that none of them has: candidates for a virtual one."""
    first = next(iter(seen.values()))
    network = _network(first)
    taken = {
        address.partition("/")[0]
        for node in seen.values()
        for of in node["interfaces"].values()
        for address in of
    }
    taken |= {node["bmc"] for node in seen.values()}
    last = max(ipaddress.ip_address(node["address"]) for node in seen.values())
    found = []
    for step in range(1, 256):
        address = last + step
        if address not in network or address == network.broadcast_address:
            break
        if str(address) not in taken:
            found.append(str(address))
    return found[:_CANDIDATES]


def pillar(seen: Seen, vip: str) -> str:
    """Return the pillar as a file with comments.

    vip
        An address at which nobody answers, ``""`` when there is none.
    """
    return (
        "\n".join([*_head(seen), *_heartbeat(seen), *_storage(seen), *_database(seen), *_vips(seen, vip)])
        + "\n"
    )


def _head(seen: Seen) -> Iterator[str]:
    yield "# Written by `salt-run hadb.discover` from the two nodes' facts. Fill in what is marked with TODO, then `salt-run hadb.check`."
    yield "# It holds passwords: give it to these nodes and to the master's orchestrations only."
    yield "hadb:"
    yield "  nodes:"
    links, names = _links(seen), otherwise(seen)
    for number, (minion, node) in enumerate(seen.items()):
        yield f"    {node['hostname']}:"
        if minion != node["hostname"]:
            yield f"      minion_id: {minion}"
        yield f"      address: {node['address']}"
        if links:
            yield f"      links: [{', '.join(pair[number] for pair in links)}]"
        if number and names:
            own = ", ".join(f"{name}: {there}" for name, there in names.items())
            yield f"      interfaces: {{{own}}}  # their names on this node"
        yield "      bmc:"
        yield f"        address: {node['bmc'] or '# TODO: the system of this node does not know it'}"
        yield "        username: # TODO: an account with the right to switch the power"
        yield "        password: # TODO"


def _links(seen: Seen) -> list[list[str]]:
    """Return what Corosync's links get: each an address for either node."""
    if not cables(seen):
        return [pair for _, pair in networks(seen)]
    used = [
        ipaddress.ip_interface(address).network
        for node in seen.values()
        for of in node["interfaces"].values()
        for address in of
    ]
    unused = [
        one for one in _CABLES if not any(one.version == net.version and one.overlaps(net) for net in used)
    ]
    return [[str(net[1]), str(net[2])] for net, _ in zip(unused, cables(seen), strict=False)]


def _heartbeat(seen: Seen) -> Iterator[str]:
    found = cables(seen)
    yield "  heartbeat:"
    if not found:
        yield from _without_cables([name for (name, _), _ in networks(seen)])
        return
    yield f"    interfaces: [{', '.join(name for name, _ in found)}]"
    if len(found) == 1:
        yield "    # One cable: whoever pulls it gets the passive node fenced. Two are better, or the servers' network beside it (docs/examples/lan-link.sls)."


def _without_cables(names: Sequence[str]) -> Iterator[str]:
    if not names:
        yield "    interfaces: # TODO: no direct cable was found between the nodes: [eth2, eth3], and `links` for each node above"
        return
    yield "    # No direct cable was found between the nodes, so the heartbeat uses the networks that they share."
    yield f"    interfaces: [{', '.join(names)}]"
    yield "    manage: false  # the site configures them itself"
    if len(names) == 1:
        yield "    # One network: when it fails, one node fences the other. A second link or a direct cable is better."
    yield "  corosync:"
    yield "    token: 3000  # ms; with the default for direct cables, a short stall of a switch would get a node fenced"


def _storage(seen: Seen) -> Iterator[str]:
    one, other = ({lun["wwid"]: lun for lun in node["luns"]} for node in seen.values())
    shared = [one[wwid] for wwid in one if wwid in other]
    blank = [lun for lun in shared if not lun["holds"] and lun["size"] >= _SMALLEST_LUN]
    yield "  storage:"
    yield "    luns:" if blank else "    luns: # TODO: both nodes see no blank LUN in common"
    for lun in blank:
        yield f"      - {{wwid: '{lun['wwid']}', min_size: {lun['size']}}}  # {_size(lun['size'])}, blank"
    for lun in shared:
        if lun["holds"]:
            yield f"      # {lun['wwid']}, {_size(lun['size'])}, is not blank: {', '.join(lun['holds'])}"
        elif lun not in blank:
            yield f"      # {lun['wwid']}, {_size(lun['size'])}, is too small for a database, which needs {_size(_SMALLEST_LUN)} or more"


def _database(seen: Seen) -> Iterator[str]:
    yield "  database:"
    yield from _user(seen)
    memory = min(node["memory"] for node in seen.values())
    yield "    settings:"
    yield "      loose-character-set-collations: utf8mb3=utf8mb3_general_ci  # one collation for all tables"
    if memory >= _SMALL:
        pool = memory // 2 // _GIB
        yield f"      innodb_buffer_pool_size: {pool}G  # half of the memory"
        if redo := db_memory.redo_for(pool * _GIB):
            yield f"      innodb_log_file_size: {redo}  # the redo log that suits this pool"
    yield "    presets: [openstack_nova, openstack_placement]  # more: docs/howto/connect-openstack.md"
    yield "    accounts:"
    for account in ("nova", "placement"):
        yield f"      {account}:"
        yield "        password: # TODO"


def _user(seen: Seen) -> Iterator[str]:
    """Another number for the server's account, where somebody else has the usual one."""
    names = [{int(number): name for number, name in node["uids"].items()} for node in seen.values()]
    taken = {number for known in names for number, name in known.items() if name != "mysql"}
    own = {number for known in names for number, name in known.items() if name == "mysql"}
    if len(own) == 1 and not own & taken:
        (number,) = own
    else:
        number = next(one for one in range(3306, 60000) if one not in taken)
    if number != 3306:
        yield f"    user: {{uid: {number}, gid: {number}}}"


def _vips(seen: Seen, vip: str) -> Iterator[str]:
    first = next(iter(seen.values()))
    yield "  vips:"
    yield (
        "    # Nobody answered at this address just now. Make sure that nobody else gets it."
        if vip
        else "    # TODO: a free address."
    )
    yield f"    nova: {{address: {vip or '...'}, prefix_length: {_network(first).prefixlen}, interface: {_interface(first)}}}"


def own_address(towards_master: str, named: Sequence[str], interfaces: Mapping[str, Sequence[str]]) -> str:
    """Return a node's address: that by which it reaches the master. Where it is the master, that of its name, or its first."""
    own = [address.partition("/")[0] for of in interfaces.values() for address in of]
    return next((one for one in (towards_master, *named, *own) if one in own), towards_master)


def _interface(node: Mapping[str, Any]) -> str:
    """Return the interface that has a node's own address."""
    return next(name for name, of in node["interfaces"].items() if _has(of, node["address"]))


def _has(addresses: Sequence[str], wanted: str) -> bool:
    return any(address.partition("/")[0] == wanted for address in addresses)


def _network(node: Mapping[str, Any]) -> Any:
    own = (
        address for of in node["interfaces"].values() for address in of if _has([address], node["address"])
    )
    return ipaddress.ip_interface(next(own)).network


def _size(count: int) -> str:
    return f"{count / _GIB:.0f} GiB" if count >= _GIB else f"{count >> 20} MiB"
