"""A cluster that somebody built by hand becomes hadb's: which of its objects go, because hadb's do the same. Pure."""

from __future__ import annotations

import copy
import re
import xml.etree.ElementTree as ET
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass

from hadb_core.pacemaker.cib_conflicts import rivals
from hadb_core.pacemaker.cib_facts import label
from hadb_core.pacemaker.cib_merge import owned
from hadb_core.pacemaker.cib_objections import parameters
from hadb_core.pacemaker.cib_wanted import Wanted
from hadb_core.resources import GROUP, SERVER
from hadb_core.storage import sbd

# Of systemd's and the older standards: such a resource names no data directory.
_SERVERS = frozenset(("mariadb", "mysql", "mysqld"))
_SERVICES = frozenset(("systemd", "service", "lsb", "upstart"))
_REFERENCES = ("rsc", "with-rsc", "first", "then")


@dataclass(frozen=True)
class Predecessor:
    """What somebody built that hadb's resources will do instead.

    objects
        What goes, in an order in which nothing that is left names what has gone.
    strangers
        What is in one group with it and does something else: ``{resource: group}``.
    successors
        The id of hadb's resource for each that goes, but for fence devices.
    bound, rebound
        The constraints among ``objects`` that stay in force, and each as it will name the successors.
    """

    objects: tuple[ET.Element, ...]
    strangers: dict[str, str]
    successors: dict[str, str]
    bound: tuple[ET.Element, ...]
    rebound: tuple[ET.Element, ...]

    @property
    def labels(self) -> list[str]:
        """What goes for good, as operators name it."""
        return [label(item) for item in self.objects if item not in self.bound]

    def taken_from(self, root: ET.Element) -> ET.Element:
        """Return a copy of a CIB without the objects, and without the history of their resources."""
        rest = copy.deepcopy(root)
        going = {(one.tag, one.get("id")) for one in self.objects}
        for section in rest.iterfind("configuration/*"):
            section[:] = [one for one in section if (one.tag, one.get("id")) not in going]
        gone = {one.get("id") for top in self.objects for one in top.iter("primitive")}
        for history in rest.iterfind("status/node_state/lrm/lrm_resources"):
            history[:] = [one for one in history if one.get("id") not in gone]
        return rest

    def succeeded(self, root: ET.Element, node: str, running: Collection[str]) -> ET.Element:
        """Return a copy of hadb's CIB with the constraints that stay, and these resources found running on a node."""
        new = copy.deepcopy(root)
        for constraints in new.iterfind("configuration/constraints"):
            constraints.extend(self.rebound)
        for history in new.iterfind(f"status/node_state[@uname='{node}']/lrm/lrm_resources"):
            history.extend([_found_running(one) for one in new.iter("primitive") if one.get("id") in running])
        return new


def _found_running(primitive: ET.Element) -> ET.Element:
    """Return the history of a resource that a probe has found running."""
    name, key = primitive.get("id", ""), "0:0:0:00000000-0000-0000-0000-000000000000"
    agent = {word: value for word, value in primitive.attrib.items() if word in ("class", "provider", "type")}
    history = ET.Element("lrm_resource", {"id": name, **agent})
    probe = {
        "id": f"{name}_last_0",
        "operation_key": f"{name}_monitor_0",
        "operation": "monitor",
        "interval": "0",
    }
    result = {
        "call-id": "1",
        "rc-code": "0",
        "op-status": "0",
        "transition-key": key,
        "transition-magic": f"0:0;{key}",
    }
    ET.SubElement(history, "lrm_rsc_op", {**probe, **result})
    return history


def predecessor(root: ET.Element, wanted: Wanted) -> Predecessor:
    """Return what of a live CIB goes. Nothing, where hadb has configured the cluster."""
    tops = root.findall("configuration/resources/*")
    successors = rivals(root, wanted.resources)
    successors |= dict.fromkeys(_servers(root, successors), SERVER)
    going = {*successors, *_others(root, wanted)} - set(owned(root))
    held = [top for top in tops if going & {item.get("id", "") for item in top.iter("primitive")}]
    members = {item.get("id", ""): top.get("id", "") for top in held for item in top.iter("primitive")}
    gone = {item.get("id", "") for top in held for item in top.iter()}
    constraints = [item for item in root.iterfind("configuration/constraints/*") if gone & set(named(item))]
    levels = [
        item
        for item in root.iterfind("configuration/fencing-topology/*")
        if gone & set(item.get("devices", "").split(","))
    ]
    successors = {name: successor for name, successor in successors.items() if name in going}
    for top in (top for top in held if top.tag != "primitive"):
        inside = [
            successors[name] for name, its in members.items() if its == top.get("id") and name in successors
        ]
        if inside:
            successors[top.get("id", "")] = GROUP if set(inside) & set(wanted.members()) else inside[0]
    bound = tuple(item for item in constraints if _outlives(item, gone, successors))
    return Predecessor(
        (*constraints, *levels, *held),
        {name: top for name, top in members.items() if name not in going},
        successors,
        bound,
        tuple(_rebound(item, successors) for item in bound),
    )


def _outlives(constraint: ET.Element, gone: Collection[str], successors: Collection[str]) -> bool:
    """Return whether a constraint says more than how the database's parts hang together, or where a fence device runs."""
    names = set(named(constraint))
    is_inner = constraint.tag in ("rsc_order", "rsc_colocation") and all(name in gone for name in names)
    return not is_inner and all(name in successors for name in names if name in gone)


def _rebound(constraint: ET.Element, successors: Mapping[str, str]) -> ET.Element:
    new = copy.deepcopy(constraint)
    for key in (key for key in _REFERENCES if key in new.attrib):
        new.set(key, successors.get(new.attrib[key], new.attrib[key]))
    for item in new.iter("resource_ref"):
        item.set("id", successors.get(item.attrib["id"], item.attrib["id"]))
    # `crm_resource --clear` finds a ban by its id.
    for item in new.iter() if "rsc" in new.attrib else ():
        pattern = (
            rf"^(cli-(?:ban|prefer|standby)-(?:rule-|expr-)?){re.escape(constraint.attrib['rsc'])}(?=-on-|$)"
        )
        if "id" in item.attrib:
            item.set("id", re.sub(pattern, rf"\g<1>{new.attrib['rsc']}", item.attrib["id"]))
    return new


def _servers(root: ET.Element, parts: Collection[str]) -> Iterator[str]:
    """Yield the servers that name no data directory: a service, or a stock agent that is bound to the other ``parts``."""
    tops = {
        item.get("id", ""): top.get("id", "")
        for top in root.iterfind("configuration/resources/*")
        for item in top.iter()
    }
    ours = {tops[name] for name in parts}
    together = ({tops.get(name, "") for name in named(item)} for item in root.iter("rsc_colocation"))
    ours = ours.union(*(names for names in together if names & ours))
    for item in root.iterfind("configuration/resources//primitive"):
        is_server = item.get("type", "").removesuffix(".service") in _SERVERS and "datadir" not in parameters(
            item
        )
        if is_server and (item.get("class") in _SERVICES or tops[item.get("id", "")] in ours):
            yield item.get("id", "")


def _others(root: ET.Element, wanted: Wanted) -> Iterator[str]:
    """Yield what is replaced without having anything of hadb's: fencing devices, equal names."""
    ours = {item.get("id") for top in wanted.resources for item in top.iter()}
    targets = {*wanted.nodes, *(parameters(item).get("ip", "") for item in wanted.resources if _fences(item))}
    has_sbd = any(item.get("type") in sbd.AGENTS for item in wanted.resources)
    for item in root.iterfind("configuration/resources//primitive"):
        # An SBD device usually names no node: it has their slots.
        is_replaced = speaks_of(item, targets) or (has_sbd and item.get("type") in sbd.AGENTS)
        if item.get("id") in ours or (_fences(item) and is_replaced):
            yield item.get("id", "")


def _fences(primitive: ET.Element) -> bool:
    return primitive.get("class") == "stonith"


def speaks_of(device: ET.Element, targets: Collection[str]) -> bool:
    """Return whether a fencing device names a node or the address of its BMC, under whatever parameter."""
    words = {word for value in parameters(device).values() for word in value.replace(",", " ").split()}
    words |= set(re.split(r"[\s,;:=]+", parameters(device).get("pcmk_host_map", ""))) - {""}
    return bool(words & set(targets))


def named(constraint: ET.Element) -> Iterator[str]:
    """Yield the resources that a constraint is about."""
    yield from (constraint.attrib[name] for name in _REFERENCES if name in constraint.attrib)
    yield from (item.get("id", "") for item in constraint.iter("resource_ref"))
