"""Each element and parameter of the old CIB."""

from __future__ import annotations

import copy
import re
import xml.etree.ElementTree as ET
from collections.abc import Iterator, Mapping

from hadb_core import secret_values
from hadb_core.adoption import of_volume
from hadb_core.adoption.items import AT_ONCE, Item, changed, kept, refused
from hadb_core.pacemaker import cib_adopt, cib_merge
from hadb_core.pacemaker.cib_adopt import Predecessor
from hadb_core.pacemaker.cib_facts import label, shown
from hadb_core.pacemaker.cib_objections import parameters
from hadb_core.pacemaker.cib_values import boolean, canonical, old_property_name
from hadb_core.pacemaker.cib_wanted import TAG, Wanted
from hadb_core.resources import FILESYSTEM, SERVER, VOLUME
from hadb_core.storage import sbd

_NEXT_START = "at the resource's next start"
# What the stock agents call hadb's parameters.
_CALLED = {
    "volgrpname": "vgname",
    "ipv6addr": "ip",
    "ipaddr": "ip",
    "login": "username",
    "userid": "username",
    "sbd_device": "devices",
}
# With another value hadb's resource would be another thing: where the pillar has it.
_IDENTITY = {
    "vgname": "hadb:storage:vg",
    "lvname": "hadb:storage:lv",
    "directory": "hadb:storage:filesystem:mount_point",
    "fstype": "hadb:storage:filesystem:type",
    "datadir": "hadb:database:datadir",
    "ip": "hadb:vips, or hadb:nodes for a fence device",
}
# How the old agent did its work, as name=value; hadb's has its own way.
_OF_THE_AGENT = {
    VOLUME: r"activation_mode=exclusive",
    FILESYSTEM: r"(options|run_fsck|fast_stop|force_unmount|statusfile_prefix"
    r"|term_signals|kill_signals|signal_delay)=.*",
    SERVER: r"(client_binary|test_table|test_user|test_passwd|enable_creation|additional_parameters)=.*",
    "vip": r"(arp_\w+|nodad|flush_routes|run_arping)=.*",
    "fence": r"(pcmk_\w+|passw(or)?d(_script)?|\w+_timeout|power_wait|delay|action|method|hostname|retry_on|verbose)=.*"
    r"|ipport=623|interface=lanplus|(sbd_path|timeout_bypass)=.*",
}
# How the stock agents keep a volume group to one node; `_guard` judges these together.
_OF_THE_GUARD = ("vg_access_mode", "exclusive", "tag")
_POLICIES = ("resource-stickiness", "migration-threshold", "failure-timeout", "priority", "multiple-active")
_SETS = {"instance_attributes": "param", "meta_attributes": "meta"}
_DISKLESS = "hadb runs SBD with a LUN only, which does not need this; remove it first"
_NAME_THE_LUN = f"write the WWID of its LUN as {sbd.KEY}, or switch SBD off first"


def items(root: ET.Element, wanted: Wanted) -> Iterator[Item]:
    """Yield what becomes of a live CIB."""
    root = copy.deepcopy(root)
    for pair in root.iterfind("configuration//nvpair[@value]"):
        pair.set("value", shown(pair.get("name", ""), pair.get("value")) or "")
    old = cib_adopt.predecessor(root, wanted)
    yield from _obstacles(root, old, wanted)
    yield from _sbd(root, wanted)
    rebound = dict(zip(old.bound, old.rebound, strict=True))
    for element in old.objects:
        if element in rebound:
            now = ", ".join(dict.fromkeys(cib_adopt.named(rebound[element])))
            yield from (kept(f"{name}, for {now}", value) for name, value in _leaves(rebound[element]))
        elif element.tag.startswith(("rsc_", "fencing-")):
            yield changed(label(element), _whole(element), "hadb's own constraints and fencing levels")
        else:
            yield from _resource(element, old, wanted)
    yield from _others(root, old, wanted)


def _obstacles(root: ET.Element, old: Predecessor, wanted: Wanted) -> Iterator[Item]:
    for name, top in old.strangers.items():
        way_on = f"take it out first, while the database runs: `crm configure modgroup {top} remove {name}`"
        yield refused(f"primitive {name}", f"is in {top} and does nothing that hadb knows", way_on)
    for role in (role for role in (FILESYSTEM, SERVER) if role not in old.successors.values()):
        yield refused(
            f"no resource does what {role} would",
            None,
            "compare mount point and data directory with the pillar",
        )
    for vip in (
        one for one in wanted.service() if one.startswith("vip-") and one not in old.successors.values()
    ):
        way_on = "an adoption starts nothing; take it out of hadb:vips, and put it back afterwards"
        yield refused(f"no resource does what {vip} would", None, way_on)
    held = [*cib_merge.properties(root), *root.iterfind("configuration/nodes//nvpair")]
    for pair in (one for one in held if one.get("name") in ("maintenance-mode", "maintenance")):
        if boolean(pair.get("value", "")):
            yield refused(
                pair.get("name", ""),
                pair.get("value"),
                "an adoption would end your maintenance; end it first",
            )


def _sbd(root: ET.Element, wanted: Wanted) -> Iterator[Item]:
    """Yield what of a pair's SBD hadb would not carry on. The preflight compares its LUN with the pillar's."""
    is_wanted = any(one.get("type") in sbd.AGENTS for one in wanted.resources)
    for device in root.iter("primitive"):
        if device.get("type") == "fence_watchdog":
            yield refused(label(device), device.get("type"), _DISKLESS)
        elif device.get("type") in sbd.AGENTS and not is_wanted:
            yield refused(label(device), device.get("type"), _NAME_THE_LUN)
    for pair in root.iterfind("configuration//nvpair"):
        name, value = old_property_name(pair.get("name", "")), pair.get("value", "")
        if name == "stonith-watchdog-timeout" and value.strip("0s"):
            yield refused(f"property {name}", value, _DISKLESS)
        elif name == "have-watchdog" and boolean(value) and not is_wanted:
            yield refused(f"property {name}", value, _NAME_THE_LUN)


def _resource(element: ET.Element, old: Predecessor, wanted: Wanted) -> Iterator[Item]:
    own = element.get("id", "")
    if own in old.strangers:
        return
    name, successor = label(element), old.successors.get(own, "")
    if element.tag not in ("primitive", "group") or element.get("template"):
        yield refused(
            name, _attributes(element), "hadb has plain primitives and one group; make it one of these first"
        )
        return
    theirs = _successors(element, successor, wanted)
    yield changed(name, _attributes(element) or "present", ", ".join(map(label, theirs)) or None)
    if successor == VOLUME:
        yield from _guard(element, parameters(theirs[0])["vgname"])
    for child in element:
        if child.tag == "primitive":
            yield from _resource(child, old, wanted)
        elif child.tag == "operations":
            yield from (changed(f"{name} op", _whole(op), "as in hadb:pacemaker:operations") for op in child)
        elif child.tag in _SETS and set(child.attrib) == {"id"} and all(one.tag == "nvpair" for one in child):
            for key, value in ((pair.get("name", ""), pair.get("value", "")) for pair in child):
                if child.tag == "meta_attributes":
                    yield _meta(element, key, value, wanted)
                elif successor == VOLUME and key in _OF_THE_GUARD:
                    yield changed(f"{name} param {key}", value, "by system ID")
                else:
                    yield _parameter(element, key, value, theirs)
        else:
            yield refused(
                f"{name} {child.tag}",
                _whole(child),
                f"hadb does not know it; remove it: `crm configure edit {own}`",
            )


def _guard(element: ET.Element, vg: str) -> Iterator[Item]:
    """Yield that the volume group's resource does not go by a system ID, which the older agent `LVM` never does."""
    given = parameters(element)
    mode = given.get("vg_access_mode", "")
    if mode != "system_id":
        said = [element.get("type", ""), *(f"{key}={given[key]}" for key in _OF_THE_GUARD if key in given)]
        guards = of_volume.Guards(lock_type=mode if mode in ("lvmlockd", "clvmd") else "")
        found = f"`{' '.join(said)}` does not guard volume group {vg} by a system ID"
        yield refused(label(element), found, of_volume.way_to_system_id(vg, guards))


def _successors(element: ET.Element, successor: str, wanted: Wanted) -> list[ET.Element]:
    every = [one for top in wanted.resources for one in top.iter() if one.tag in ("primitive", "group")]
    if element.get("class") != "stonith":
        return [one for one in every if one.get("id") == successor]
    is_sbd = element.get("type") in sbd.AGENTS
    devices = [one for one in every if one.get("class") == "stonith"]
    devices = [one for one in devices if (one.get("type") in sbd.AGENTS) == is_sbd] or devices
    return [
        one for one in devices if cib_adopt.speaks_of(element, [parameters(one)["pcmk_host_list"]])
    ] or devices


def _parameter(element: ET.Element, key: str, value: str, theirs: list[ET.Element]) -> Item:
    name, called = f"{label(element)} param {key}", _CALLED.get(key, key)
    given = [found[word] for found in map(parameters, theirs) for word in (key, called) if word in found]
    plain = value.partition("/")[0] if called == "ip" else value.rstrip("/") or value
    if plain in given:
        return kept(name, value)
    if called in _IDENTITY and value != "auto":
        return refused(
            name,
            value,
            f"the pillar has {' and '.join(dict.fromkeys(given)) or 'none'}; correct {_IDENTITY[called]}",
        )
    role = theirs[0].get("id", "") if theirs else ""
    of_agent = _OF_THE_AGENT.get(role) or _OF_THE_AGENT.get(role.partition("-")[0], "")
    if given:
        return changed(name, value, given[0], _NEXT_START)
    if secret_values.is_secret(key, value) and role.startswith("fence"):
        return changed(name, value, None, "at once; it moves to a file that only root can read")
    if re.fullmatch(of_agent, f"{key}={value}"):
        return changed(name, value, None, _NEXT_START)
    if element.get("class") == "stonith":
        # The agent may require it, and without it would fence nobody, or the wrong machine.
        way_on = "hadb's fence device would not have it; to keep this device, write it under hadb:nodes:NODE:fencing"
        return refused(name, value, way_on)
    remove = f"`crm resource param {element.get('id')} delete {key}`"
    return refused(
        name, value, f"hadb's resource would not have it; if it is not needed, in maintenance mode {remove}"
    )


def _meta(element: ET.Element, key: str, value: str, wanted: Wanted) -> Item:
    name, remove = f"{label(element)} meta {key}", f"`crm resource meta {element.get('id')} delete {key}`"
    usual = {
        "target-role": value.lower() == "started",
        "is-managed": boolean(value),
        "maintenance": not boolean(value),
    }
    if key in usual:
        return (
            kept(name, value)
            if usual[key]
            else refused(name, value, f"this hold would end with the resource; lift it first: {remove}")
        )
    if key in _POLICIES:
        return changed(name, value, wanted.defaults.get(key, "hadb's own"))
    if (key, value) == ("provides", "unfencing"):
        return refused(
            name,
            value,
            "hadb does not unfence; use hadb:fencing:reservations in its place, and remove the device",
        )
    return refused(name, value, f"hadb's resource would not have it; if it is not needed, {remove}")


def _others(root: ET.Element, old: Predecessor, wanted: Wanted) -> Iterator[Item]:
    """Yield all that does not go, as hadb's merge leaves it."""
    rest = old.taken_from(root)
    gone = {one.get("id", "") for top in old.objects for one in top.iter()}
    for element in rest.iterfind("configuration//*"):
        if lost := _lost(element, gone, old.successors):
            yield refused(
                label(element),
                f"refers to {lost}, which hadb replaces",
                "take the reference out, and put it back afterwards",
            )
    ours = {one.get("id") for one in (*wanted.resources, *wanted.constraints, *wanted.levels)} | {TAG}
    before, after = (
        dict(
            leaf
            for one in cib.iterfind("configuration/*/*")
            if one.get("id") not in ours
            for leaf in _leaves(one)
        )
        for cib in (rest, cib_merge.merge(rest, wanted))
    )
    for name in {**before, **after}:
        was, becomes = before.get(name), after.get(name)
        word = name.rpartition(" ")[2]
        if was is not None and becomes is not None and canonical(word, was) == canonical(word, becomes):
            yield kept(name, was)
        elif was or becomes:
            yield changed(name, was, becomes, f"{AT_ONCE}, for all resources")


def _lost(element: ET.Element, gone: set[str], successors: Mapping[str, str]) -> str:
    """Return what an element names, that will not be there."""
    names = [
        element.get("id-ref"),
        element.get("reference"),
        element.get("id") if element.tag == "obj_ref" else None,
    ]
    if pattern := element.get("rsc-pattern", "").removeprefix("!"):
        names += [
            old
            for old, new in successors.items()
            if bool(re.search(pattern, old)) != bool(re.search(pattern, new))
        ]
    return next((name for name in names if name in gone), "")


def _leaves(element: ET.Element, place: str = "") -> Iterator[tuple[str, str]]:
    """Yield all that an element says, by names that are the same in another CIB."""
    if element.tag == "nvpair":
        yield f"{place} {old_property_name(element.get('name', ''))}", element.get("value", "")
        return
    here = f"{place} {label(element) if element.get('id') else element.tag}".strip()
    if _attributes(element) or not len(element):
        yield here, _attributes(element)
    for child in element:
        yield from _leaves(child, here)


def _attributes(element: ET.Element) -> str:
    return " ".join(f"{key}={value}" for key, value in element.attrib.items() if key != "id")


def _whole(element: ET.Element) -> str:
    """Return all of an element in one line."""
    parts = (
        f"{one.get('name')}={one.get('value')}"
        if one.tag == "nvpair"
        else _attributes(one) or (one.get("id", "") if one.tag == "resource_ref" else "")
        for one in element.iter()
    )
    return " ".join(filter(None, parts))
