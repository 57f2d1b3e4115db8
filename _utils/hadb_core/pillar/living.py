"""The pillar of a pair that somebody built by hand and that lives, written from its cluster, volume and server."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Iterator, Mapping, Sequence
from pathlib import PurePath
from typing import Any, NamedTuple

from hadb_core import secret_values
from hadb_core.corosync import corosync_conf, corosync_wanted, quorum
from hadb_core.errors import Refused
from hadb_core.pacemaker.cib_values import milliseconds
from hadb_core.pillar import living_server
from hadb_core.pillar.discovery import Seen
from hadb_core.pillar.schema import COROSYNC, PACEMAKER
from hadb_core.storage import sbd
from hadb_core.storage.lvm_report import split_dm_name

_TODO = living_server.TODO
_SERVERS = ("mysql", "mariadb", "mysqld")
_VOLUMES = ("LVM-activate", "LVM")
_ADDRESSES = ("IPaddr2", "IPaddr", "IPv6addr")
# What people put around a service's name in the id of its address.
_AROUND = re.compile(
    r"(?:^|(?<=[-_.]))(?:p|primitive|rsc|res|resource|ip|ipaddr2?|vip|virtual|addr|address|cluster)(?=[-_.]|$)",
    re.I,
)
# Fence agents that speak IPMI to a BMC: hadb's own takes their place.
_IPMI = re.compile(r"fence_(ipmilan|ipmilanplus|idrac|ilo[345]|imm|hadb)|external/ipmi")
# What hadb's defaults are, by which this file leaves out what need not be said.
_PORT, _CIPHER = 5405, "17"
# Corosync 3.1's own.
_TOKEN, _RETRANSMITS = 3000, 4
_OF_A_BMC = re.compile(
    r"(ip|ipaddr)=[0-9a-fA-F.:]+|ipport=623|cipher=(3|17)|(pcmk_\w+|passw(or)?d(_script)?|\w+_timeout|username|login|lanplus"
    r"|privlvl|power_wait|delay|action|method|retry_on|verbose|ipmitool_path)=.*"
)
_POLICIES = {
    "resource-stickiness": "stickiness",
    "migration-threshold": "migration_threshold",
    "failure-timeout": "failure_timeout",
    "cluster-recheck-interval": "cluster_recheck_interval",
}
_PROPERTIES = ("load-threshold", "node-action-limit", "stonith-max-attempts", "transition-delay")


class Resource(NamedTuple):
    """A primitive of the cluster: its id, its agent's own name, and its parameters."""

    name: str
    agent: str
    kind: str
    params: Mapping[str, str]


def pillar(seen: Seen, told: Mapping[str, Mapping[str, Any]]) -> dict[str, Any]:
    """Return the pillar, ``{}`` where no cluster has a database and its filesystem.

    told
        ``{minion id: hadb.living()}`` of the two nodes.
    """
    one = next((known for known in told.values() if known["options"]), next(iter(told.values())))
    resources = _resources(one["objects"])
    mounts = [
        item
        for item in resources
        if item.agent == "Filesystem" and {"device", "directory"} <= item.params.keys()
    ]
    servers = [item for item in resources if item.agent.removesuffix(".service") in _SERVERS]
    if not servers or not mounts:
        return {}
    database = living_server.database(one, servers[0].params)
    datadir = PurePath(database["datadir"])
    mount = next((item for item in mounts if datadir.is_relative_to(item.params["directory"])), mounts[0])
    point = mount.params["directory"].rstrip("/")
    corosync = _resolved(seen, told, one["corosync"] or "")
    vg, lv = _volume(mount.params["device"], resources)
    luns = sorted(wwid for wwid, group in one["luns"].items() if group == vg)
    if not luns and (
        vg != _TODO or not mount.params["device"].startswith(("/dev/disk/", "-", "UUID=", "LABEL="))
    ):
        raise Refused(
            f"{mount.name} mounts {mount.params['device']}, which is not a logical volume on LUNs that both nodes see",
            "hadb needs LVM on shared LUNs: build a new pair and move the data, docs/howto/move-in.md",
        )
    bound = _bound(one["objects"], resources, {servers[0].name, mount.name})
    found = {
        "cluster_name": corosync.get("totem.cluster_name", "nova-db"),
        "nodes": {node["hostname"]: _node(minion, node, corosync, resources) for minion, node in seen.items()},
        "heartbeat": {"interfaces": _interfaces(seen, corosync), "manage": False},
        "corosync": _corosync(corosync),
        "storage": {
            "vg": vg, "lv": lv, "luns": luns,
            "multipath": {"manage": False},
            "filesystem": {
                "type": one.get("types", {}).get(point) or mount.params.get("fstype", _TODO),
                "mount_point": point,
                "options": mount.params.get("options", ""),
            },
        },
        "database": database,
        "vips": dict(_vips(seen, [item for item in resources if item.name in bound])),
        **_fencing(resources), **_pacemaker(one["objects"]),
    }  # fmt: skip
    named = [*found["heartbeat"]["interfaces"], *(vip["interface"] for vip in found["vips"].values())]
    for node in seen.values():
        if names := dict(_otherwise(seen, node, named)):
            found["nodes"][node["hostname"]]["interfaces"] = names
    return {"hadb": found}


def commented(text: str) -> str:
    """Return a pillar that was written as YAML with its comments."""
    return _HEAD + text.replace(f": {_TODO}\n", ": # TODO\n")


_HEAD = """\
# Written by `salt-run hadb.discover` from a pair that lives. Fill in what is marked with TODO: passwords of BMCs are in the cluster's
# own configuration (`crm configure show`), those of accounts in the configuration of the services. Then `salt-run hadb.adopt`.
# It holds passwords: give it to these nodes and to the master's orchestrations only.
"""


def _resources(objects: Mapping[str, Mapping[str, str]]) -> list[Resource]:
    """Return the primitives out of ``pacemaker.configuration()["objects"]``."""
    found = []
    for label, facts in objects.items():
        kind, _, name = label.partition(" ")
        if kind == "primitive":
            params = {
                key.removeprefix("param "): value for key, value in facts.items() if key.startswith("param ")
            }
            agent = facts["agent"]
            found.append(Resource(name, agent.rpartition(":")[2], agent.partition(":")[0], params))
    return found


def _first(resources: Sequence[Resource], wanted: Any) -> Resource | None:
    return next(filter(wanted, resources), None)


def _volume(device: str, resources: Sequence[Resource]) -> tuple[str, str]:
    """Return the volume group and the volume that are mounted; where that is by a label or UUID, those that the cluster activates."""
    place = PurePath(device)
    if place.parent == PurePath("/dev/mapper"):
        return split_dm_name(place.name)
    if place.parent.parent == PurePath("/dev"):
        return place.parent.name, place.name
    group = _first(resources, lambda item: item.agent in _VOLUMES)
    params = group.params if group else {}
    return _one_of(params, "vgname", "volgrpname") or _TODO, _one_of(params, "lvname") or _TODO


def _node(
    minion: str, node: Mapping[str, Any], corosync: Mapping[str, str], resources: Sequence[Resource]
) -> dict[str, Any]:
    name = node["hostname"]
    devices = [item for item in resources if item.kind == "stonith" and _aims_at(item, name)]
    devices = [item for item in devices if item.agent not in sbd.AGENTS]
    others = {_short(item.name): _device(item, name) for item in devices if not _is_bmc(item)}
    device = _first(devices, _is_bmc)
    params = device.params if device else {}
    bmc = {
        "address": _one_of(params, "ip", "ipaddr") or node["bmc"] or _TODO,
        "username": _one_of(params, "username", "login", "userid") or _TODO,
        "password": _TODO,
    }
    return {
        **({"minion_id": minion} if minion != name else {}),
        "address": node["address"],
        "links": _links(name, corosync) or _TODO,
        **({"bmc": bmc} if device or not others else {}),
        **({"fencing": others} if others else {}),
    }


def _device(item: Resource, node: str) -> dict[str, Any]:
    """Return another fence device; what of its parameters is secret is left to a human."""
    params = {key: value for key, value in item.params.items() if not key.startswith("pcmk_")}
    aliases = dict(re.findall(r"([\w.-]+)[:=]([^\s;,]+)", item.params.get("pcmk_host_map", "")))
    plug = {"plug": aliases[node]} if node in aliases else {}
    secret = [key for key, value in params.items() if secret_values.is_secret(key, value)]
    return {
        "agent": item.agent,
        "options": {key: value for key, value in params.items() if key not in secret} | plug,
        "secrets": {key.removesuffix("_script"): _TODO for key in secret},
    }


def _aims_at(device: Resource, node: str) -> bool:
    hosts = _one_of(device.params, "pcmk_host_list", "hostname", "pcmk_host_map")
    return node in re.split(r"[\s,;:]+", hosts)


def _one_of(params: Mapping[str, str], *names: str) -> str:
    return next((params[name] for name in names if name in params), "")


def _links(node: str, corosync: Mapping[str, str]) -> list[str]:
    place = f"nodelist.node[{node}].ring"
    return [
        value for key, value in sorted(corosync.items()) if key.startswith(place) and key.endswith("_addr")
    ]


def _interfaces(seen: Seen, corosync: Mapping[str, str]) -> list[str] | str:
    first = next(iter(seen.values()))
    links = _links(first["hostname"], corosync)
    known = {address.partition("/")[0]: name for name, of in first["interfaces"].items() for address in of}
    return [known[link] for link in links] if links and set(links) <= set(known) else _TODO


def _otherwise(seen: Seen, node: Mapping[str, Any], named: Sequence[str]) -> Iterator[tuple[str, str]]:
    """Yield the interfaces that a node does not have under these names, with its own: those in the same networks."""
    for name in named:
        if name in node["interfaces"]:
            continue
        there = [address for peer in seen.values() for address in peer["interfaces"].get(name, ())]
        networks = [ipaddress.ip_interface(address).network for address in there]
        for card, of in node["interfaces"].items():
            if any(ipaddress.ip_interface(address).network in networks for address in of):
                yield name, card
                break


def _vips(seen: Seen, resources: Sequence[Resource]) -> Iterator[tuple[str, dict[str, Any]]]:
    for number, item in enumerate((item for item in resources if item.agent in _ADDRESSES), 1):
        address, _, prefix = _one_of(item.params, "ip", "ipv6addr").partition("/")
        interface, length = _around(seen, address)
        yield (
            _short(item.name) or f"address{number}",
            {
                "address": address,
                "prefix_length": int(mask)
                if (mask := str(prefix or item.params.get("cidr_netmask") or length)).isdecimal()
                else mask,
                "interface": item.params.get("nic") or interface,
            },
        )


def _short(name: str) -> str:
    """Return the id of a resource without what people put around a service's name."""
    return re.sub(r"[-_.]+", "-", _AROUND.sub("", name)).strip("-").lower()


def _around(seen: Seen, address: str) -> tuple[str, int]:
    """Return the interface in whose network an address is, and that network's prefix length."""
    for node in seen.values():
        for name, of in node["interfaces"].items():
            for own in map(ipaddress.ip_interface, of):
                if ipaddress.ip_address(address) in own.network and own.network.num_addresses > 1:
                    return name, own.network.prefixlen
    return _TODO, 24


def _bound(
    objects: Mapping[str, Mapping[str, str]], resources: Sequence[Resource], found: set[str]
) -> set[str]:
    """Return what is grouped or colocated with the database's resources, not by way of another service."""
    kinds = (*_SERVERS, *_VOLUMES, *_ADDRESSES, "Filesystem")
    parts = {item.name for item in resources if item.agent.removesuffix(".service") in kinds}
    ties, others = [], set()
    for label, facts in objects.items():
        kind, _, name = label.partition(" ")
        members = set(facts.get("members", "").split())
        if kind == "group" and (members & found or members <= parts):
            ties.append({name, *members})
            parts.add(name)
        elif kind == "group":
            others |= members
        elif kind == "colocation" and not facts.get("score", "").startswith("-"):
            in_sets = re.findall(r'<resource_ref id="([^"]+)"', " ".join(facts.values()))
            ties.append({facts.get("rsc", ""), facts.get("with-rsc", ""), *in_sets})
    for _ in ties:
        found = found.union(*(tie & parts - others for tie in ties if tie & found))
    return found


def _resolved(seen: Seen, told: Mapping[str, Mapping[str, Any]], text: str) -> dict[str, str]:
    """Return corosync.conf by its paths, with each node's links as the addresses that it has."""
    flat = corosync_conf.flatten(corosync_conf.named(corosync_conf.parse(text)))
    names = sorted(value for path, value in flat.items() if path.endswith("].name"))
    for minion, node in seen.items():
        if names and node["hostname"] not in names:
            raise Refused(
                f"corosync.conf calls the nodes {' and '.join(names)}, but `uname -n` prints {node['hostname']} on {minion}",
                "hadb needs them equal: give the node its cluster's name (`hostnamectl hostname`), and the volume group that system ID",
            )
        own = {address.partition("/")[0] for of in node["interfaces"].values() for address in of}
        for path, name in flat.items():
            if path.startswith(f"nodelist.node[{node['hostname']}].ring"):
                meant = (
                    address for known in told.values() for address in known.get("addresses", {}).get(name, ())
                )
                flat[path] = next((address for address in meant if address in own), name)
    return flat


def _corosync(corosync: Mapping[str, str]) -> dict[str, Any]:
    """Return the site's times, also where they are Corosync's own: hadb's are meant for direct cables."""
    token, port = (
        int(corosync.get("totem.token", _TOKEN)),
        int(corosync.get("totem.interface[0].mcastport", _PORT)),
    )
    found: dict[str, Any] = {
        "token": token,
        "consensus": int(corosync.get("totem.consensus", token * 6 // 5)),
    }
    found["token_retransmits_before_loss_const"] = int(
        corosync.get("totem.token_retransmits_before_loss_const", _RETRANSMITS)
    )
    found |= {"port": port} if port != _PORT else {}
    for key in ("crypto_cipher", "crypto_hash"):
        if corosync.get(f"totem.{key}") in COROSYNC["properties"][key]["enum"]:
            found[key] = corosync[f"totem.{key}"]
    if host := corosync.get("quorum.device.net.host"):
        device_port = int(corosync.get("quorum.device.net.port", quorum.PORT))
        found["quorum_device"] = {
            "address": host,
            **({"port": device_port} if device_port != quorum.PORT else {}),
        }
        found["quorum_device"] |= {"tls": False} if corosync.get("quorum.device.net.tls") == "off" else {}
    names = sorted(value for path, value in corosync.items() if path.endswith("].name"))
    usual = {f"nodelist.node[{name}].nodeid": str(number) for number, name in enumerate(names, 1)}
    usual |= {"totem.interface[0].mcastport": str(port), "logging.to_syslog": "yes"}
    more = {
        path: value
        for path, value in corosync.items()
        if corosync_wanted.is_free(path) and usual.get(path) != value
    }
    return found | ({"settings": more} if more else {})


def _pacemaker(objects: Mapping[str, Mapping[str, str]]) -> dict[str, Any]:
    """Return the policies that the site has chosen and that hadb would set otherwise."""
    said = {**objects.get("property", {}), **objects.get("resource default", {})}
    found: dict[str, Any] = {}
    for name, key in _POLICIES.items():
        value = said.get(name, "").upper().lstrip("+").replace("INFINITY", "1000000")
        lasts = milliseconds(value.lower()) if name.endswith(("timeout", "interval")) else None
        number = lasts // 1000 if lasts is not None else int(value) if value.isdecimal() else None
        bounds = PACEMAKER["properties"][key]
        if number is not None and bounds["minimum"] <= number <= bounds["maximum"]:
            found[key] = number
    if properties := {name: said[name] for name in _PROPERTIES if name in said}:
        found["properties"] = properties
    return {"pacemaker": found} if found else {}


def _fencing(resources: Sequence[Resource]) -> dict[str, Any]:
    ciphers = {item.params.get("cipher", _CIPHER) for item in resources if _is_bmc(item)} - {_CIPHER}
    found: dict[str, Any] = {"cipher": int(ciphers.pop())} if len(ciphers) == 1 else {}
    if any(item.params.get("pcmk_reboot_action") == "off" for item in resources):
        found["action"] = "off"
    if device := _first(resources, lambda item: item.agent in sbd.AGENTS):
        found["sbd"] = sbd.wwid_in(_one_of(device.params, "devices", "sbd_device")) or _TODO
    return {"fencing": found} if found else {}


def _is_bmc(device: Resource) -> bool:
    """Return whether hadb's own agent can take a device's place; any other stays as a device of the site's."""
    plain = all(_OF_A_BMC.fullmatch(f"{key}={value}") for key, value in device.params.items())
    return bool(_IPMI.fullmatch(device.agent)) and (
        plain or not device.agent.startswith("fence_") or device.agent == "fence_hadb"
    )
