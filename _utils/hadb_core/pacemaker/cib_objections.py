"""Why the cluster as it is could not take a configuration. Pure.

What is new is refused. A cluster that has it in force already is only warned: to refuse it there would stop every later run,
also the one that mends it.
"""

from __future__ import annotations

import xml.etree.ElementTree as ET
from collections.abc import Iterable

from hadb_core.errors import Refused
from hadb_core.findings import Finding, finding

IN_FORCE = "in-force"


def objection(found: str, remedy: str, in_force: bool) -> Finding:
    """Return one reason why a cluster could not take a configuration; ``in_force``: it has that already."""
    return finding(IN_FORCE if in_force else "configuration", found, remedy)


def warnings(found: Iterable[Finding]) -> list[str]:
    """Return a warning for each objection to what is in force.

    Raises :class:`~hadb_core.errors.Refused` when anything is new, naming all of that.
    """
    found = list(found)
    new = [str(one) for one in found if one.code != IN_FORCE]
    if new:
        raise Refused("\n".join(new))
    return [f"Warning: {one}" for one in found]


def parameters(element: ET.Element) -> dict[str, str]:
    """Return the parameters of a primitive or template, of all its sets."""
    pairs = element.iterfind("instance_attributes/nvpair")
    return {item.get("name", ""): item.get("value", "") for item in pairs}
