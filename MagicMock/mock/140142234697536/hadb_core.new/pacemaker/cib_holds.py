"""What operators hold, and what in the CIB is not hadb's: reported, never undone. Pure."""

from __future__ import annotations

import xml.etree.ElementTree as ET
from collections.abc import Iterator
from typing import NamedTuple

from hadb_core.pacemaker.cib_facts import label
from hadb_core.pacemaker.cib_values import boolean, old_property_name, score
from hadb_core.pacemaker.cib_wanted import Wanted

_EVERY = "Every resource"
PREFERENCE = "preference"
_CLI = ("cli-ban-", "cli-prefer-", "cli-standby-")


class Hold(NamedTuple):
    """One thing that keeps Pacemaker from doing what it would do by itself.

    text
        What is held, as a sentence without its full stop.
    command
        What ends it.
    node, resource
        Where it counts, and for what; ``""`` for everywhere and for everything.
    code
        Of the finding that it is.
    """

    text: str
    command: str
    node: str = ""
    resource: str = ""
    code: str = "held"

    def __str__(self) -> str:
        return f"{self.text} (`{self.command}` ends it)"


def holds(root: ET.Element) -> list[str]:
    """Return what keeps the cluster from doing what it would do by itself, as sentences."""
    return [str(hold) for hold in held(root)]


def held(root: ET.Element) -> list[Hold]:
    """Return the same in parts."""
    return [*_properties(root), *_nodes(root), *_constraints(root), *_resources(root)]


def foreign(root: ET.Element, wanted: Wanted) -> list[str]:
    """Return one sentence about resources and constraints that are not hadb's, or nothing."""
    ours = {item.get("id") for item in (*wanted.resources, *wanted.constraints)} | set(wanted.members())
    ours |= {item.get("id") for item in root.iterfind("configuration/tags/tag[@id='hadb']/obj_ref")}
    config = root.find("configuration")
    assert config is not None
    others = [
        label(item)
        for section in ("resources", "constraints")
        for item in config.iterfind(f"{section}/*")
        if item.get("id") not in ours and not item.get("id", "").startswith(_CLI)
    ]
    return [f"Not hadb's and left alone: {', '.join(others)}"] if others else []


def _properties(root: ET.Element) -> Iterator[Hold]:
    for item in root.iterfind("configuration/crm_config/cluster_property_set/nvpair"):
        name, on = old_property_name(item.get("name", "")), boolean(item.get("value", ""))
        if name == "maintenance-mode" and on:
            text = "The cluster is in maintenance mode: Pacemaker starts, stops and monitors nothing"
            yield Hold(text, "crm maintenance off")
        if name == "stop-all-resources" and on:
            yield Hold(
                "All resources are kept stopped (stop-all-resources)",
                "crm configure property stop-all-resources=false",
            )


def _nodes(root: ET.Element) -> Iterator[Hold]:
    sets = [(node.get("uname", ""), node, "") for node in root.iterfind("configuration/nodes/node")]
    sets += [
        (state.get("uname", ""), attributes, " until its next restart")
        for state in root.iterfind("status/node_state")
        for attributes in state.iterfind("transient_attributes")
    ]
    ends = {"standby": "online", "maintenance": "ready"}
    for name, element, limit in sets:
        for item in element.iterfind("instance_attributes/nvpair"):
            what = item.get("name", "")
            if what in ends and boolean(item.get("value", "")):
                yield Hold(f"Node {name} is in {what}{limit}", f"crm node {ends[what]} {name}", name, code=what)


def _constraints(root: ET.Element) -> Iterator[Hold]:
    for item in root.iterfind("configuration/constraints/rsc_location"):
        name, resource = item.get("id", ""), item.get("rsc", "")
        if not name.startswith(_CLI):
            continue
        tests = (test for test in item.iter("expression") if test.get("attribute") == "#uname")
        where = item.get("node") or next((test.get("value", "") for test in tests), "?")
        if name.startswith("cli-prefer-"):
            yield Hold(
                f"{resource} prefers {where} ({name})",
                f"crm resource clear {resource}",
                resource=resource,
                code=PREFERENCE,
            )
        else:
            yield Hold(
                f"{resource} is banned from {where} ({name})",
                f"crm resource clear {resource}",
                where,
                resource,
            )


def bans(root: ET.Element) -> Iterator[Hold]:
    """Yield the constraints that keep a resource off a node and that no tool's ``ban`` has made."""
    for item in root.iterfind("configuration/constraints/rsc_location[@node]"):
        name, resource, node = item.get("id", ""), item.get("rsc", ""), item.get("node", "")
        if not name.startswith(_CLI) and score(item.get("score", "")) == score("-INFINITY"):
            yield Hold(
                f"{resource} is kept off {node} by {name}", f"crm configure delete {name}", node, resource
            )


def _resources(root: ET.Element) -> Iterator[Hold]:
    held = [(item.get("id", ""), item) for item in root.find("configuration/resources") or ()]
    held += [(item.get("id", ""), item) for item in root.iterfind("configuration/resources/*/primitive")]
    held += [(_EVERY, item) for item in root.iterfind("configuration/rsc_defaults")]
    for name, element in held:
        every = name == _EVERY
        for item in element.iterfind("meta_attributes/nvpair"):
            what, value = item.get("name"), item.get("value", "")
            text, right, verb = "", "", ""
            if what == "target-role" and value.lower() not in ("started", "promoted", "master"):
                text, right, verb = f"{name} is kept stopped (target-role={value})", "Started", "start"
            if what == "is-managed" and boolean(value) is False:
                text, right, verb = (
                    f"{name} is not managed by Pacemaker (is-managed={value})",
                    "true",
                    "manage",
                )
            if what == "maintenance" and boolean(value):
                text, right, verb = f"{name} is in maintenance", "false", "maintenance"
            if text:
                end = f"configure rsc_defaults {what}={right}" if every else f"resource {verb} {name}"
                yield Hold(
                    text,
                    f"crm {end}{' off' * (verb == 'maintenance' and not every)}",
                    resource="" if every else name,
                )
