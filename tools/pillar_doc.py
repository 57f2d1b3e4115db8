"""Write docs/pillar.md from the schema and the defaults: `python tools/pillar_doc.py > docs/pillar.md`."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import yaml

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "_utils"))

from hadb_core.pillar import plain  # noqa: E402
from hadb_core.pillar.schema import SCHEMA  # noqa: E402
from hadb_core.pillar.spellings import TABLE  # noqa: E402
from hadb_core.pillar.wording import written  # noqa: E402

HEAD = """# The pillar

<!-- Made from the schema and the defaults by tools/pillar_doc.py: `make docs`. -->
This page lists every key under `hadb:`. hadb refuses any other key. [pillar.example](../pillar.example) is a full pillar,
and the [examples](examples/README.md) are small ones. Values may have [other spellings](#spellings).

| key | what | accepted | default |
|---|---|---|---|
"""


SPELLINGS = f"""
## Limits

Each command refuses a larger pillar at once.

| what | at most |
|---|---|
| a key | {plain.LONGEST_KEY:,} characters |
| a text | {plain.LONGEST_TEXT:,} characters |
| a text with certificates or keys (PEM) | {plain.LONGEST_PEM:,} characters |
| all under `hadb:` | {plain.MOST_VALUES:,} values and {plain.MOST_CHARACTERS:,} characters, {plain.DEEPEST} levels deep |

## Spellings

hadb accepts the usual ways to write a value. It refuses an ambiguous one and shows the line to write instead.
Secrets and the names of databases, accounts and volume groups are case-sensitive.

| what | written | read as |
|---|---|---|
"""


def document() -> str:
    """Return the whole page."""
    defaults = yaml.safe_load((ROOT / "hadb/parameters/defaults.yaml").read_text())
    defaults["packages"] = yaml.safe_load((ROOT / "hadb/parameters/os_family/Debian.yaml").read_text())[
        "packages"
    ]
    keys = "".join(
        f"| `{key}` | {what} | {accepted} | {default} |\n"
        for key, what, accepted, default in rows(SCHEMA, defaults, "")
    )
    return HEAD + keys + SPELLINGS + "".join(spellings())


def spellings() -> Iterator[str]:
    """Yield the rows of the table of spellings, one for each value that something is taken for."""
    for row in TABLE:
        key, what = row.path.rpartition(":")[2], row.what
        for taken in {written(value): None for value in row.examples.values()}:
            ways = [
                f"`{key}: {way}`".replace(": `", ":`")
                for way, value in row.examples.items()
                if written(value) == taken
            ]
            yield f"| {_cell(what)} | {', '.join(map(_cell, ways))} | `{_cell(taken)}` |\n"
            what = ""


def rows(
    schema: Mapping[str, Any], defaults: Any, path: str, required: bool = False
) -> Iterator[tuple[str, str, str, str]]:
    """Yield one row for each key below ``schema``: path, description, what is accepted, default."""
    if path:
        yield path, _cell(schema["description"]), _accepted(schema), _default(schema, defaults, required)
    for key, part in schema.get("properties", {}).items():
        # The schema accepts it on every operation, because earlier releases did. Only the server's agent reads it.
        if key == "query_timeout" and ":server:" not in path:
            continue
        below = defaults.get(key) if isinstance(defaults, Mapping) else None
        yield from rows(part, below, f"{path}:{key}" if path else key, key in schema["required"])
    for kind in ("additionalProperties", "items"):
        part = schema.get(kind)
        if isinstance(part, Mapping) and (part.get("properties") or part.get("additionalProperties")):
            name = "NAME" if kind == "additionalProperties" else "[]"
            for key, value in defaults.items() if isinstance(defaults, Mapping) else ():
                shown = yaml.safe_dump(value, default_flow_style=True, sort_keys=False).strip()
                yield (
                    f"{path}:{key}",
                    f"The `{key}` operation, with the keys of `NAME` below.",
                    "mapping",
                    f"`{shown}`",
                )
            yield from rows(part, None, f"{path}:{name}")


def _accepted(schema: Mapping[str, Any]) -> str:
    if "enum" in schema:
        return ", ".join(f"`{one}`" for one in schema["enum"])
    if "minimum" in schema:
        return f"{schema['minimum']} to {schema['maximum']}"
    if schema.get("format") == "ip":
        return "an IP address"
    if "meaning" in schema:
        return _cell(schema["meaning"])
    kinds = schema["type"] if isinstance(schema["type"], list) else [schema["type"]]
    return " or ".join(
        {"object": "mapping", "array": "list", "boolean": "true or false"}.get(kind, kind) for kind in kinds
    )


def _default(schema: Mapping[str, Any], value: Any, required: bool) -> str:
    if value is None or isinstance(value, Mapping):
        return "**required**" if required and value is None else ""
    return f"`{yaml.safe_dump(value, default_flow_style=True).splitlines()[0]}`"


def _cell(text: str) -> str:
    return text.replace("|", "\\|")


if __name__ == "__main__":
    sys.stdout.write(document())
