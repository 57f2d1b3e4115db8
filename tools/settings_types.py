"""Write _utils/hadb_core/settings.py, the types of the merged pillar, from its schema: `make docs`."""

from __future__ import annotations

import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import yaml

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "_utils"))

from hadb_core.pillar import document as documents  # noqa: E402
from hadb_core.pillar.schema import SCHEMA  # noqa: E402
from hadb_core.pillar.schema_kinds import Schema  # noqa: E402

TARGET = ROOT / "_utils/hadb_core/settings.py"
HEAD = '''"""The types of the merged pillar, as ``hadb.document`` returns it once it is valid.

Made from pillar/schema.py by tools/settings_types.py; do not edit. docs/pillar.md explains each key.
The keys of a class with ``total=False`` may be absent; those of its base are always there.
"""

from typing import TypedDict'''
SCALARS = {"string": "str", "integer": "int", "number": "float", "boolean": "bool", "null": "None"}
# A class is called as its key, but for these; `*` stands for an item of a list or mapping.
CLASS_NAMES = {
    "hadb": "Document",
    "hadb:nodes:*": "Node",
    "hadb:nodes:*:fencing:*": "FenceDevice",
    "hadb:storage:luns:*": "WantedLun",
    "hadb:database:user": "SystemUser",
    "hadb:database:databases:*": "WantedDatabase",
    "hadb:database:accounts:*": "Account",
    "hadb:vips:*": "Vip",
    **{f"hadb:pacemaker:operations:{one}:*": "Operation" for one in ("lvm", "fs", "vip", "server")},
}


def source() -> str:
    """Return the text of settings.py."""
    defaults, family = (
        yaml.safe_load((ROOT / "hadb/parameters" / name).read_text())
        for name in ("defaults.yaml", "os_family/Debian.yaml")
    )
    # Any one node will do: `bootstrap_node` follows from it.
    always = documents.layers(defaults, family, "", {"nodes": {"db1": {"address": "192.0.2.1"}}})
    classes: dict[str, str] = {}
    annotation(SCHEMA, "hadb", always, classes)
    return "\n\n\n".join([HEAD, *classes.values()]) + "\n"


def annotation(schema: Schema, path: str, always: Mapping[str, Any], classes: dict[str, str]) -> str:
    """Return the type of the value at ``path``, and add the classes that it needs to ``classes``.

    always
        What stands there even if the site writes nothing.
    """
    kinds = schema["type"]
    if isinstance(kinds, list):
        return " | ".join(annotation({**schema, "type": kind}, path, always, classes) for kind in kinds)
    if kinds == "array":
        return f"list[{annotation(schema['items'], f'{path}:*', {}, classes)}]"
    if "properties" in schema:
        return _record(schema, path, always, classes)
    if kinds == "object":
        return f"dict[str, {annotation(schema['additionalProperties'], f'{path}:*', {}, classes)}]"
    return SCALARS[kinds]


def _record(schema: Schema, path: str, always: Mapping[str, Any], classes: dict[str, str]) -> str:
    name = CLASS_NAMES.get(path) or path.rpartition(":")[2].title().replace("_", "")
    required: list[str] = []
    optional: list[str] = []
    for key, part in schema["properties"].items():
        line = f"    {key}: {annotation(part, f'{path}:{key}', always.get(key, {}), classes)}"
        (required if key in schema["required"] or key in always else optional).append(line)
    summary = f'    """{schema["description"].partition(";")[0].rstrip(".")}."""\n'
    if required and optional:
        lines = [f"class _{name}(TypedDict):", *required, "\n", f"class {name}(_{name}, total=False):"]
    else:
        lines = [f"class {name}(TypedDict{', total=False' if optional else ''}):"]
    text = "\n".join([*lines, summary, *(optional or required)])
    if classes.setdefault(name, text) != text:
        raise ValueError(f"{path} would be a second class {name}: give it a name in CLASS_NAMES")
    return name


if __name__ == "__main__":
    TARGET.write_text(source())
