"""Resources of somebody else that have the same volume, directory or address as hadb's: two nodes would use it at once. Pure."""

from __future__ import annotations

import ipaddress
import re
import xml.etree.ElementTree as ET
from collections.abc import Callable, Collection, Iterable, Iterator

from hadb_core.findings import Finding
from hadb_core.pacemaker.cib_merge import owned
from hadb_core.pacemaker.cib_objections import objection, parameters

# How agents call what only one resource can have -> what it is, and where the pillar has it.
_NAMES = {
    "vgname": "volume group",
    "volgrpname": "volume group",
    "device": "device",
    "directory": "mount point",
    "datadir": "data directory",
    "ip": "address",
    "ipv6addr": "address",
}
_PATHS = {
    "volume group": "hadb:storage:vg",
    "device": "hadb:storage:lv",
    "mount point": "hadb:storage:filesystem:mount_point",
    "data directory": "hadb:database:datadir",
}
# They name an address that another resource sets.
_ONLY_NAME_IT = frozenset(("portblock", "SendArp", "IPsrcaddr", "conntrackd"))

Claims = dict[tuple[str, str], str]
"""What only one resource can have -> the id of the resource that has it."""


def conflicts(root: ET.Element, resources: Iterable[ET.Element]) -> list[Finding]:
    """Return an objection for each thing that a resource of somebody else has.

    root
        The live CIB.
    resources
        What hadb wants in it.
    """
    ours = {item.get("id", ""): item for top in resources for item in top.iter("primitive")}
    live = {item.get("id", ""): item for item in root.iterfind("configuration/resources//primitive")}
    wanted, known = (
        _claims(ours, {}),
        _claims({name: live[name] for name in ours if name in live}, _templates(root)),
    )
    theirs = _of_others(root, ours)
    return [
        _objection(claim, theirs[claim], _container(root, theirs[claim]), name, claim in known)
        for claim, name in wanted.items()
        if claim in theirs
    ]


def rivals(root: ET.Element, resources: Iterable[ET.Element]) -> dict[str, str]:
    """Return the resources that have something of hadb's, each with the one of hadb's; arguments as for :func:`conflicts`."""
    ours = {item.get("id", ""): item for top in resources for item in top.iter("primitive")}
    theirs = _of_others(root, ours)
    return {theirs[claim]: name for claim, name in _claims(ours, {}).items() if claim in theirs}


def _of_others(root: ET.Element, ours: Collection[str]) -> Claims:
    hadbs = {*ours, *owned(root)}
    live = {item.get("id", ""): item for item in root.iterfind("configuration/resources//primitive")}
    return _claims({name: item for name, item in live.items() if name not in hadbs}, _templates(root))


def _objection(claim: tuple[str, str], theirs: str, container: str, ours: str, in_force: bool) -> Finding:
    what, value = claim
    path = _PATHS.get(what) or f"hadb:vips:{ours.removeprefix('vip-')}:address"
    return objection(
        f"the {what} {value} ({path}) belongs to the cluster resource {theirs}, which is not hadb's: both nodes could use it in a split brain",
        f"if {container} is this database, `salt-run hadb.adopt NODE NODE` adopts it while it runs; otherwise choose another {what}",
        in_force,
    )


def _claims(primitives: dict[str, ET.Element], templates: dict[str, ET.Element]) -> Claims:
    return {
        claim: name
        for name, item in primitives.items()
        for claim in _claimed(item, templates.get(item.get("template", "")))
    }


def _claimed(primitive: ET.Element, template: ET.Element | None) -> Iterator[tuple[str, str]]:
    source = primitive if template is None else template
    # A fencing device has the address of a BMC, which any number of devices may ask.
    if source.get("class") == "stonith" or source.get("type") in _ONLY_NAME_IT:
        return
    given = {**({} if template is None else parameters(template)), **parameters(primitive)}
    for name, value in given.items():
        if name in _NAMES and value:
            yield _NAMES[name], _SPELLED.get(_NAMES[name], str)(value)


def _templates(root: ET.Element) -> dict[str, ET.Element]:
    return {item.get("id", ""): item for item in root.iterfind("configuration/resources/template")}


def _container(root: ET.Element, name: str) -> str:
    """Return the id of the outermost group or clone that a primitive is in, or its own."""
    tops = root.iterfind("configuration/resources/*")
    return next(
        top.get("id", "") for top in tops if any(item.get("id") == name for item in top.iter("primitive"))
    )


def _address(value: str) -> str:
    try:
        return str(ipaddress.ip_address(value.partition("/")[0]))
    except ValueError:
        return value


def _device(value: str) -> str:
    """Return ``/dev/db-vg/db-vol`` also for ``/dev/mapper/db--vg-db--vol``."""
    found = re.fullmatch(r"/dev/mapper/((?:[^-]|--)+)-((?:[^-]|--)+)", value)
    return f"/dev/{found[1]}/{found[2]}".replace("--", "-") if found else value


def _directory(value: str) -> str:
    return value.rstrip("/") or "/"


_SPELLED: dict[str, Callable[[str], str]] = {
    "address": _address,
    "device": _device,
    "mount point": _directory,
    "data directory": _directory,
}
