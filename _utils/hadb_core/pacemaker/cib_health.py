"""The rule that moves the database off a node without the client network (decision 0072). Pure.

A rule sees only the attributes of the node that it scores. So each node's monitor publishes its own health, and
repeats its peer's while that is bad. The score is positive and finite: it stops nothing, and an operator's ban,
standby or move wins.
"""

from __future__ import annotations

import copy
import xml.etree.ElementTree as ET
from collections.abc import Mapping

from hadb_core.notices import BAD, GOOD, HEALTH, PEER_HEALTH
from hadb_core.pacemaker.cib_xml import transient_attributes
from hadb_core.resources import GROUP

CONSTRAINT = f"loc-{GROUP}-health"
# Far above any stickiness or preference that is meant as less than INFINITY, which is 1,000,000.
SCORE = 500_000
_CONDITIONS = {HEALTH: GOOD, PEER_HEALTH: BAD}


def constraint() -> ET.Element:
    """Return the location constraint, with the ids that crmsh would give its parts."""
    location = ET.Element("rsc_location", id=CONSTRAINT, rsc=GROUP)
    rule = ET.SubElement(location, "rule", id=f"{CONSTRAINT}-rule", score=str(SCORE))
    for suffix, (name, value) in zip(("", "-0"), _CONDITIONS.items(), strict=True):
        expression_id = f"{CONSTRAINT}-rule-expression{suffix}"
        ET.SubElement(rule, "expression", id=expression_id, attribute=name, operation="eq", value=value)
    return location


def is_configured(root: ET.Element) -> bool:
    """Return whether a CIB has the constraint."""
    return root.find(f"configuration/constraints/rsc_location[@id='{CONSTRAINT}']") is not None


def published(root: ET.Element, node: str) -> str:
    """Return a node's health as the scheduler sees it; ``""`` where it is absent."""
    return next((value for name, value in transient_attributes(root, node) if name == HEALTH), "")


def with_bad_node(root: ET.Element, bad: str, good: str) -> ET.Element:
    """Return a copy of the CIB as it would be when one node alone has lost the client network."""
    return with_attributes(root, {bad: {HEALTH: BAD}, good: _CONDITIONS})


def with_attributes(root: ET.Element, by_node: Mapping[str, Mapping[str, str]]) -> ET.Element:
    """Return a copy of the CIB in which the nodes have these health attributes, and no others of that kind."""
    new = copy.deepcopy(root)
    for state in new.iterfind("status/node_state"):
        for pairs in state.iterfind("transient_attributes/instance_attributes"):
            pairs[:] = [pair for pair in pairs if pair.get("name") not in _CONDITIONS]
        transient = state.find("transient_attributes")
        if transient is None:
            transient = ET.SubElement(state, "transient_attributes", id=state.get("id", ""))
        set_id = f"{CONSTRAINT}-simulated-{state.get('id')}"
        pairs = ET.SubElement(transient, "instance_attributes", id=set_id)
        for name, value in by_node.get(state.get("uname", ""), {}).items():
            ET.SubElement(pairs, "nvpair", id=f"{set_id}-{name}", name=name, value=value)
    return new
