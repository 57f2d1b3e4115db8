"""How a fault of the pillar reads: path, value (never a secret), what is wrong, the line to write."""

from __future__ import annotations

import difflib
import re
from collections.abc import Iterable, Mapping
from typing import Any

from hadb_core import secret_values
from hadb_core.pillar.schema_kinds import Schema

# Stands for a secret in a proposed line.
SECRET = "..."
QUOTE = "'"
_LONGEST_SHOWN = 60
_PLAIN = re.compile(r"[A-Za-z0-9/*][A-Za-z0-9_./%+-]*(?: [A-Za-z]+)*", re.ASCII)
# What YAML 1.1 or 1.2 makes something else of than a text.
_CHANGED = re.compile(r"[0-9][0-9a-fA-FxX_.:+-]*|\*.*|y|n|yes|no|on|off|true|false|null", re.IGNORECASE)
_ADDRESS = re.compile(r"\d+\.\d+\.\d+\.\d+", re.ASCII)


def fault(path: str, wrong: str, line: str = "") -> str:
    """Return the sentence for what is wrong at ``path`` and the line that mends it; without one the entry has to go."""
    return f"{path}: {wrong}; " + (f"write `{line}`" if line else "remove it")


def shown(value: Any, schema: Schema) -> str:
    """Return a value as a message may show it: never a secret, nor what stands where one belongs."""
    if value is None:
        return "nothing"
    if isinstance(value, dict | list):
        return "a mapping" if isinstance(value, dict) else "a list"
    if holds_secret(schema) or secret_values.has_secret(value):
        return "one value (not shown)"
    if isinstance(value, bool):
        return str(value).lower()
    text = repr(value) if not isinstance(value, bytes) else "a !!binary value"
    return text if len(text) <= _LONGEST_SHOWN else f"{text[:_LONGEST_SHOWN]}..."


def holds_secret(schema: Schema) -> bool:
    """Return whether a secret belongs at this place of the pillar or below it."""
    others = schema.get("additionalProperties") or {}
    below: Iterable[Schema] = (*schema.get("properties", {}).values(), others, schema.get("items", {}))
    return bool(schema.get("secret")) or any(part and holds_secret(part) for part in below)


def written(value: Any) -> str:
    """Return a value as it stands in a YAML file, on one line."""
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{written(key)}: {written(item)}" for key, item in value.items()) + "}"
    if isinstance(value, list):
        return f"[{', '.join(map(written, value))}]"
    if isinstance(value, bool):
        return str(value).lower()
    if not isinstance(value, str):
        return str(value)
    plain = _PLAIN.fullmatch(value) and (_ADDRESS.fullmatch(value) or not _CHANGED.fullmatch(value))
    return value if plain else "'" + value.replace("'", "''") + "'"


def line(path: str, value: Any) -> str:
    """Return the entry at ``path`` with ``value``: ``port: 3306``, or the value alone in a list."""
    key = path.rpartition(":")[2]
    return written(value) if key.isdecimal() else f"{written(key.strip(QUOTE))}: {written(value)}"


def example(schema: Schema) -> Any:
    """Return a value that the schema accepts, for a message to propose."""
    if schema.get("secret"):
        return SECRET
    if "example" in schema:
        return schema["example"]
    if "enum" in schema:
        return schema["enum"][0]
    if schema.get("type", "object") == "object":
        known = schema.get("properties", {})
        return {key: example(known[key]) for key in schema.get("required") or list(known)[:1]}
    if schema["type"] == "array":
        return [example(schema["items"])]
    return schema.get("minimum", True)


def nearest(value: Any, schema: Schema, fits: re.Pattern[str] | None = None) -> Any:
    """Return what to write instead of ``value``: as close to it as the schema allows.

    fits
        The schema's pattern, where a name that the operator chooses may be mended by leaving characters out.
    """
    if "enum" in schema:
        words = {str(one): one for one in schema["enum"]}
        near = difflib.get_close_matches(str(value)[:80], words, 1)
        return words[near[0]] if near else example(schema)
    if (
        "minimum" in schema
        and isinstance(value, int | float)
        and not isinstance(value, bool)
        and value == value
    ):
        return int(min(max(value, schema["minimum"]), schema["maximum"]))
    choosable = fits and isinstance(value, str | int | float) and not holds_secret(schema)
    return (cleaned(value, fits) if fits and choosable else "") or example(schema)


def cleaned(value: Any, fits: re.Pattern[str]) -> str:
    """Return a name without the characters that the pattern refuses, or as much of it as fits; ``""`` if there is none."""
    text = (
        {True: "on", False: "no"}[value]
        if isinstance(value, bool)
        else str(value)[:200].partition("=")[0].strip()
    )
    for glue in ("-", "_", ""):
        name = re.sub(r"[^A-Za-z0-9_]+", glue, text).strip("-_")
        for length in (200, 63, 16, 15):
            part = name[:length].rstrip("-_")
            if part and fits.fullmatch(text if length == 200 and fits.fullmatch(text) else part):
                return text if length == 200 and fits.fullmatch(text) else part
    return ""
