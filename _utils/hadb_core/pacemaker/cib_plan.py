"""What would change in the CIB, told in the words of operators; and what is left alone.

The plan is the difference between the live CIB and the merged one, so that what is shown,
what is simulated and what is applied cannot differ.
"""

from __future__ import annotations

import xml.etree.ElementTree as ET
from collections.abc import Iterator

from hadb_core.findings import Finding
from hadb_core.pacemaker.cib_conflicts import conflicts
from hadb_core.pacemaker.cib_facts import Facts, differences, facts, label, shown, shown_all
from hadb_core.pacemaker.cib_holds import foreign, holds
from hadb_core.pacemaker.cib_merge import merge, owned, properties, property_value
from hadb_core.pacemaker.cib_objections import warnings
from hadb_core.pacemaker.cib_values import PROPERTIES_SINCE, old_property_name, release
from hadb_core.pacemaker.cib_wanted import TAG, Wanted
from hadb_core.plan import Plan, Step

# Objects that are reported as a whole when they come or go.
_SETS = ("property", "resource default")


def plan(root: ET.Element, wanted: Wanted) -> Plan:
    """Return what has to change in a CIB, one step for each readable path.

    All steps are carried out by one call (``ops.cib_write.apply``) as one transaction.

    Raises :class:`~hadb_core.errors.Refused` where it cannot be done without damage.
    """
    return compared(root, merge(root, wanted), wanted)


def compared(root: ET.Element, merged: ET.Element, wanted: Wanted) -> Plan:
    """Return the same, for who has the merged CIB already: it is what will be simulated and written."""
    warned, before, after = warnings(objections(root, wanted)), snapshot(root), snapshot(merged)
    steps = tuple(
        step
        for name in dict.fromkeys((*after, *before))
        for step in _steps(name, before.get(name), after.get(name))
    )
    return Plan(
        (*steps, *_renamed(root, merged)),
        (*warned, *_too_new(root, wanted), *holds(root), *foreign(root, wanted)),
    )


def _too_new(root: ET.Element, wanted: Wanted) -> Iterator[str]:
    version = property_value(root, "dc-version")
    for name in wanted.extras:
        if version and release(version) < PROPERTIES_SINCE.get(name, ()):
            yield f"Warning: hadb:pacemaker:properties:{name}: Pacemaker {version} does not know this property and ignores it"


def objections(root: ET.Element, wanted: Wanted) -> list[Finding]:
    """Return why this cluster could not take ``wanted``."""
    live = snapshot(root)
    return [*(choice.objection(live) for choice in wanted.choices), *conflicts(root, wanted.resources)]


def _renamed(root: ET.Element, merged: ET.Element) -> Iterator[Step]:
    """Yield the properties that get the name which the running Pacemaker has for them; they go on meaning the same."""
    names = {item.get("id"): item.get("name", "") for item in properties(root)}
    for item in properties(merged):
        old, new = names.get(item.get("id")), item.get("name", "")
        if old not in (None, new):
            yield Step("apply", f"property {old} name", old, new)


def snapshot(root: ET.Element) -> dict[str, Facts]:
    """Return the facts of everything in the configuration that hadb could change, by readable name."""
    found: dict[str, Facts] = {}
    found["property"] = _values((old_property_name(item.get("name", "")), item) for item in properties(root))
    for section in ("resources", "constraints", "fencing-topology"):
        for item in root.iterfind(f"configuration/{section}/*"):
            found[label(item)] = facts(item)
            found |= {label(member): facts(member) for member in item.iter("primitive") if member is not item}
    pairs = root.iterfind("configuration/rsc_defaults/meta_attributes/nvpair")
    found["resource default"] = _values((item.get("name", ""), item) for item in pairs)
    record = sorted(owned(root))
    if record:
        found[f"tag {TAG}"] = {"objects": " ".join(record)}
    return found


def _values(pairs: Iterator[tuple[str, ET.Element]]) -> Facts:
    """Return values by name; a name that is set more than once differently shows all its values."""
    values: dict[str, list[str]] = {}
    for name, item in pairs:
        values.setdefault(name, []).append(item.get("value", ""))
    return {name: " / ".join(dict.fromkeys(given)) for name, given in values.items()}


def _steps(name: str, old: Facts | None, new: Facts | None) -> Iterator[Step]:
    if name not in _SETS and (old is None or new is None):
        yield Step(
            "apply", name, None if old is None else shown_all(old), None if new is None else shown_all(new)
        )
        return
    for fact, before, after in differences(old or {}, new or {}):
        yield Step("apply", f"{name} {fact}", shown(fact, before), shown(fact, after))
