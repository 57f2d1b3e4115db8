"""From what the interfaces are to what they should be, without touching any that is not ours."""

from __future__ import annotations

import ipaddress
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, TypedDict

from hadb_core.errors import Refused
from hadb_core.heartbeat import heartbeat_networkd
from hadb_core.heartbeat.heartbeat_managers import MANAGERS, NETPLAN
from hadb_core.heartbeat.heartbeat_wanted import Interface
from hadb_core.plan import Plan, Step

Facts = Mapping[str, Any]

# Bond options that the kernel does not change while the bond is up (drivers/net/bonding/bond_options.c,
# BOND_OPTFLAG_IFDOWN).
_FIXED = ("mode", "lacp_rate")

# `ip -json` has another name and words for one option.
_LACP_RATE = {"slow": "0", "fast": "1"}

_LEFT_ALONE = "configure it by hand and set hadb:heartbeat:manage to false, or give hadb another interface"


class Link(TypedDict):
    """An interface as the kernel has it."""

    up: bool
    master: str | None
    addresses: list[str]
    kind: str | None
    options: dict[str, str]


class Network(TypedDict):
    """A node's interfaces and who configures them; :func:`plan` explains each key."""

    manager: str
    files: dict[str, str]
    links: dict[str, Link]
    default_routes: list[str]
    declared: dict[str, str]
    applied: dict[str, str]
    corosync_running: bool
    unknown: list[str]


class _Obstacle(TypedDict):
    found: str
    remedy: str


class Obstacle(_Obstacle, total=False):
    """Why the cables cannot be configured. What a running cluster has already is only a ``warning``."""

    warning: bool


def read_links(links: Iterable[Mapping[str, Any]]) -> dict[str, Link]:
    """Return interfaces by name from the objects of ``ip -json -details address show``.

    ``{"vec1": {"up": True, "master": None, "addresses": ["172.16.1.1/24"], "kind": None, "options": {}}}``;
    link-local addresses are left out, the kernel makes them by itself.
    """
    return {str(link["ifname"]): _link(link) for link in links}


def _link(link: Mapping[str, Any]) -> Link:
    info = link.get("linkinfo", {})
    data = info.get("info_data", {}) if info.get("info_kind") == "bond" else {}
    return {
        "up": "UP" in link.get("flags", ()),
        "master": link.get("master"),
        "addresses": [
            f"{a['local']}/{a['prefixlen']}"
            for a in link.get("addr_info", ())
            if a.get("scope") != "link" and "local" in a
        ],
        "kind": info.get("info_kind"),
        "options": _options(data),
    }


def _options(data: Mapping[str, Any]) -> dict[str, str]:
    """Return a bond's options by their kernel names."""
    options = {key: _option(value) for key, value in data.items()}
    if "ad_lacp_rate" in options:
        options["lacp_rate"] = _LACP_RATE[options["ad_lacp_rate"]]
    return options


def _option(value: Any) -> str:
    return ",".join(map(str, value)) if isinstance(value, list) else str(value)


def plan(facts: Facts, wanted: Sequence[Interface]) -> Plan:
    """Return the steps for one node.

    facts
        A :class:`Network`: ``manager`` (of the network), ``files`` (hadb's for it, text by path),
        ``links`` (:func:`read_links`),
        ``default_routes`` (interfaces with a default route), ``declared`` (interface -> the other
        file that describes it), ``applied`` (interface -> the file that networkd goes by),
        ``unknown`` (why these two could not be read), ``corosync_running``.
    wanted
        The interfaces, see :func:`hadb_core.heartbeat.heartbeat_wanted.wanted`.

    Raises :class:`~hadb_core.errors.Refused` rather than touch an interface that is used for
    something else, or take away an address that a running Corosync may use.
    """
    manager = MANAGERS[facts["manager"]]
    ours = {one.name: one for text in facts["files"].values() for one in manager.parse(text)}
    rivals = _tolerated_rivals(facts, wanted, ours)
    unrivalled = [one for one in wanted if one.name not in rivals]
    for interface in unrivalled:
        _refuse_foreign(facts, interface, ours)
    new = {interface.name: interface for interface in wanted}
    leaving = [old for name, old in ours.items() if not _stays_up(old, new.get(name)) and _live(facts, old)]
    if leaving and facts["corosync_running"]:
        raise Refused(
            f"Corosync is running and would lose {', '.join(f'{old.name} ({old.address})' for old in leaving)}",
            "run `crm cluster stop` on this node, apply again, then `crm cluster start`",
        )
    steps = [
        Step("down", f"interface {old.name}", _shown(old), None, {"interface": old.name}) for old in leaving
    ]
    texts = dict.fromkeys(facts["files"], "") | manager.render(wanted)
    steps += [
        Step("write_file", path, _names(ours), _names(new) if text else None, {"path": path, "text": text})
        for path, text in texts.items()
        if facts["files"].get(path) != text
    ]
    for interface in unrivalled:
        steps += _bring_up(facts, interface, again=interface.name in {old.name for old in leaving})
    remarks = (
        f"{one}, which can cost the heartbeat its address; remove it there"
        for some in rivals.values()
        for one in some
    )
    return Plan(tuple(steps), (*remarks, *facts.get("unknown", ())))


def _stays_up(old: Interface | None, new: Interface | None) -> bool:
    """Return whether they differ at most in the ARP interval, which a bond takes while it carries traffic."""

    def lasting(one: Interface) -> Interface:
        return replace(one, options=tuple(pair for pair in one.options if pair[0] != "arp_interval"))

    return old is not None and new is not None and lasting(old) == lasting(new)


def _tolerated_rivals(
    facts: Facts, wanted: Sequence[Interface], ours: Mapping[str, Interface]
) -> dict[str, list[str]]:
    """Return what else configures each interface that a running cluster has. Raises Refused for any other one."""
    rivals = {one.name: found for one in wanted if (found := list(_rivals(facts, one)))}
    in_use = {one.name for one in wanted if facts["corosync_running"] and _stays_up(ours.get(one.name), one)}
    if in_the_way := [rival for name, some in rivals.items() if name not in in_use for rival in some]:
        generate = "netplan generate; " if facts["manager"] == NETPLAN else ""
        reload = f" and run `{generate}networkctl reload`" if facts.get("applied") else ""
        raise Refused("; ".join(in_the_way), f"remove it there{reload}, or {_LEFT_ALONE}")
    return rivals


def _rivals(facts: Facts, interface: Interface) -> Iterator[str]:
    """Yield what else configures an interface or its ports."""
    unit = MANAGERS[facts["manager"]].unit
    for name in (interface.name, *interface.ports):
        applied = facts.get("applied", {}).get(name)
        if name in facts["declared"]:
            yield f"{name} is configured in {facts['declared'][name]}"
        elif applied and (not unit or heartbeat_networkd.wins(applied, unit(name))):
            yield f"{name} is configured in {applied}"


def _bring_up(facts: Facts, interface: Interface, *, again: bool) -> list[Step]:
    name, link = interface.name, facts["links"].get(interface.name)
    path = f"interface {name}"
    if again or link is None or not _has(link, interface.address):
        old = None if again or link is None else ", ".join(link["addresses"]) or "no address"
        return [Step("up", path, old, _shown(interface), {"interface": name})]
    steps = []
    if not link["up"]:
        steps.append(Step("link_up", path, "down", "up", {"interface": name}))
    steps += [
        Step(
            "enslave",
            f"{path} port {port}",
            facts["links"][port]["master"],
            name,
            {"bond": name, "interface": port},
        )
        for port in interface.ports
        if facts["links"][port]["master"] != name
    ]
    drifted = {key: value for key, value in interface.options if link["options"].get(key, "") != value}
    fixed = [
        f"{key} {link['options'].get(key)!r} instead of {drifted[key]!r}" for key in _FIXED if key in drifted
    ]
    if fixed:
        raise Refused(
            f"{name} is a bond with {' and '.join(fixed)}, which cannot be changed while it is up",
            f"run `crm cluster stop` and `{MANAGERS[facts['manager']].remove_bond} {name}` on this node, "
            "apply again, then `crm cluster start`",
        )
    if drifted:
        old_options = {key: link["options"].get(key) for key in drifted}
        steps.append(
            Step("bond_options", f"{path} options", old_options, drifted, {"bond": name, "options": drifted})
        )
    return steps


def _refuse_foreign(facts: Facts, interface: Interface, ours: Mapping[str, Interface]) -> None:
    links = facts["links"]
    mine = {old.address for old in ours.values()} | {interface.address}
    for name in (interface.name, *interface.ports):
        link = links.get(name)
        is_bond = bool(interface.ports) and name == interface.name
        if link is None:
            if is_bond:
                continue
            raise Refused(
                f"interface {name} does not exist (there are {', '.join(sorted(set(links) - {'lo'}))})",
                "correct `hadb:heartbeat:interfaces`, or check the NIC",
            )
        if name in facts["default_routes"]:
            raise Refused(
                f"the default route goes over {name}; hadb needs interfaces of its own for the heartbeat",
                _LEFT_ALONE,
            )
        if is_bond and link["kind"] != "bond":
            raise Refused(
                f"{name} exists and is not a bond", "choose another name in hadb:heartbeat:bond:name"
            )
        foreign = [address for address in link["addresses"] if not any(_same(address, own) for own in mine)]
        if foreign:
            raise Refused(f"{name} has the address {', '.join(foreign)}, which is not hadb's", _LEFT_ALONE)
        if link["master"] and link["master"] not in (interface.name, *ours):
            raise Refused(f"{name} is part of {link['master']}", _LEFT_ALONE)


def _live(facts: Facts, old: Interface) -> bool:
    link = facts["links"].get(old.name)
    return link is not None and (bool(old.ports) or _has(link, old.address))


def _has(link: Mapping[str, Any], address: str) -> bool:
    return any(_same(address, present) for present in link["addresses"])


def _same(one: str, other: str) -> bool:
    return ipaddress.ip_interface(one) == ipaddress.ip_interface(other)


def _shown(interface: Interface) -> str:
    return interface.address + (f" over {' and '.join(interface.ports)}" if interface.ports else "")


def _names(interfaces: Mapping[str, Interface]) -> dict[str, str] | None:
    return {name: _shown(interface) for name, interface in interfaces.items()} or None
