"""Check a value against the schema and return *all* faults, each with path, value and the line to write."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Iterator
from typing import Any

from hadb_core import secret_values
from hadb_core.pillar import secret_faults
from hadb_core.pillar.key_faults import missing, unknown_key, unusable_name
from hadb_core.pillar.schema_kinds import NAME, Schema
from hadb_core.pillar.wording import SECRET, example, fault, line, nearest, shown

_TYPES = {
    "object": dict,
    "array": list,
    "string": str,
    "integer": int,
    "number": float,
    "boolean": bool,
    "null": type(None),
}
_WORDS = {
    "object": "a mapping",
    "array": "a list",
    "string": "a text",
    "integer": "a whole number",
    "boolean": "true or false",
}
_READ = {"bytes": "a size such as 1T", "prefix": "a prefix length such as 24"}


def faults(value: Any, schema: Schema, path: str = "hadb") -> list[str]:
    """Return every fault of ``value``, or an empty list.

    value
        The pillar under ``hadb``, merged with the defaults.
    schema
        The part of :data:`hadb_core.pillar.schema.SCHEMA` that describes it.
    path
        Where the value stands in the pillar, with colons.

    .. code-block:: python

        faults({"nodez": {}}, SCHEMA)
        # ["hadb:nodez: unknown key; rename it to `nodes`", ...]
    """
    return list(walk(value, schema, path))


def walk(value: Any, schema: Schema, path: str) -> Iterator[str]:
    """Yield the faults one after the other, for who does not want them all."""
    if schema.get("secret"):
        yield from _secret(value, schema, path)
    elif (
        secret_values.has_secret(value)
        and not schema.get("takes_secret")
        and _is_type(value, schema.get("type", "object"))
    ):
        yield secret_faults.misplaced(path, value, schema)
    elif not _is_type(value, schema.get("type", "object")):
        yield _wrong_kind(value, schema, path)
    elif isinstance(value, dict):
        yield from _object(value, schema, path)
    elif isinstance(value, list):
        yield from _size(value, schema, path, "minItems", "maxItems")
        for index, item in enumerate(value):
            yield from walk(item, schema["items"], f"{path}:{index}")
    else:
        yield from _scalar(value, schema, path)


def _object(value: dict[Any, Any], schema: Schema, path: str) -> Iterator[str]:
    known, others = schema.get("properties", {}), schema.get("additionalProperties", False)
    yield from _size(value, schema, path, "minProperties", "maxProperties")
    for key, item in value.items():
        # A bare number is the place of an item in a list.
        where = f"{path}:'{key}'" if str(key).isdecimal() else f"{path}:{key}"
        if key in known:
            yield from walk(item, known[key], where)
        elif secret_faults.is_fragment(key, item, schema):
            yield secret_faults.fragment(path)
        elif isinstance(others, dict):
            if not isinstance(key, str) or not re.fullmatch(schema.get("names", NAME), key):
                yield unusable_name(key, value, schema, path)
                if not str(key).isprintable():
                    continue  # no line with this key could be written
            if secret_faults.is_in_the_open(key, item, schema):
                yield from _in_the_open(item, others, where)
            else:
                yield from walk(item, others, where)
        else:
            yield unknown_key(key, schema, path)
    for key in schema.get("required", ()):
        if key not in value:
            yield missing(key, schema, path)
    # One of several ways; the first is the usual one.
    if schema.get("either") and not value.keys() & set(schema["either"]):
        yield missing(schema["either"][0], schema, path)


def _in_the_open(value: Any, schema: Schema, path: str) -> Iterator[str]:
    """Yield what is wrong with a secret among another program's settings."""
    if schema.get("takes_secret"):
        yield from _secret(value, schema, path)
    else:
        yield secret_faults.misplaced(path, value, {})


def _secret(value: Any, schema: Schema, path: str) -> Iterator[str]:
    key = path.rpartition(":")[2]
    if path.startswith("hadb:database:accounts:") and secret_faults.is_hash(value):
        yield fault(path, f"is a password's hash, but {secret_faults.NOT_ITS_HASH}", line(path, SECRET))
    elif (
        not isinstance(value, str)
        or not re.fullmatch(schema["pattern"], value)
        or secret_faults.is_reference(value)
    ):
        yield f"{path}: {secret_faults.cause(value, key, schema['meaning'])}"


def _scalar(value: Any, schema: Schema, path: str) -> Iterator[str]:
    wrong = ""
    if "enum" in schema and value not in schema["enum"]:
        wrong = f"one of {', '.join(map(str, schema['enum']))}"
    # fullmatch: `$` alone would let a trailing newline through.
    elif isinstance(value, str) and "pattern" in schema and not re.fullmatch(schema["pattern"], value):
        wrong = schema["meaning"]
    elif schema.get("format") == "ip" and not _is_address(value) and value not in schema.get("words", ()):
        yield _no_address(value, schema, path)
    elif "minimum" in schema and not schema["minimum"] <= value <= schema["maximum"]:
        wrong = f"{schema['minimum']} to {schema['maximum']}"
    if wrong:
        yield fault(
            path, f"is {shown(value, schema)}, but must be {wrong}", line(path, _instead(value, schema))
        )


def _no_address(value: Any, schema: Schema, path: str) -> str:
    """Return what is wrong with an address, with the address that was found in it where there is one."""
    text = str(value)[:200]
    alone = re.sub(r"(?<![\d])0+(?=\d)", "", text.strip().partition("/")[0].partition("%")[0])
    if not _is_address(alone):
        return fault(
            path,
            f"is {shown(value, schema)}, but must be an IP address, not a name",
            line(path, example(schema)),
        )
    why = "has a prefix length" if "/" in text else "has leading zeros, which some programs read as octal"
    return fault(path, f"is {shown(value, schema)}, which {why}", line(path, alone))


def _wrong_kind(value: Any, schema: Schema, path: str) -> str:
    kinds = schema.get("type", "object")
    names = [kinds] if isinstance(kinds, str) else kinds
    instead = line(path, _instead(value, schema)) if "type" in schema else ""
    if schema.get("reads") == "size" and isinstance(value, int):
        return fault(path, f"is {value}, which has no unit", instead)
    if "string" in names and "enum" not in schema and isinstance(value, bool | int | float):
        return fault(path, f"YAML read {shown(value, schema)}, but this is a text; put it in quotes", instead)
    wanted = _READ.get(schema.get("reads", "")) or " or ".join(
        _WORDS[name] for name in names if name in _WORDS
    )
    if "unit" in schema:
        wanted = f"a whole number of {schema['unit']}, or a time with its unit"
    if "enum" in schema:
        wanted = f"one of {', '.join(map(str, schema['enum']))}"
    return fault(path, f"is {shown(value, schema)}, but must be {wanted}", instead)


def _instead(value: Any, schema: Schema) -> Any:
    """Return the value to propose; only a name that the operator chooses is made of what was written."""
    number = str(value) if isinstance(value, int) and not isinstance(value, bool) else ""
    pattern = re.compile(schema.get("pattern", "(?!)")) if schema.get("type") == "string" else None
    if pattern and number:
        # A bare number of LVM's is in MiB.
        text = f"{number}M" if schema.get("reads") == "size" else number
        if pattern.fullmatch(text):
            return text
    if schema.get("type") == "array" and isinstance(value, dict) and not faults(list(value.values()), schema):
        return example(schema) if any(map(secret_values.names_secret, value)) else list(value.values())
    return nearest(value, schema, pattern if "reads" not in schema else None)


def _size(value: Any, schema: Schema, path: str, least: str, most: str) -> Iterator[str]:
    low, high, count = schema.get(least), schema.get(most), len(value)
    if low is not None and count < low:
        wanted = f"exactly {low}" if low == high else f"at least {low}"
        yield fault(path, f"has {count} entries, but needs {wanted}", line(path, example(schema)))
    elif high is not None and count > high:
        yield f"{path}: has {count} entries, but may have {high}; remove {count - high} of them"


def _is_type(value: Any, wanted: str | list[str]) -> bool:
    names = [wanted] if isinstance(wanted, str) else wanted
    # bool is an int in Python; YAML's `on` must not pass for a number.
    return any(
        isinstance(value, _TYPES[name]) and (isinstance(value, bool) == (name == "boolean")) for name in names
    )


def _is_address(value: Any) -> bool:
    try:
        ipaddress.ip_address(value)
    except ValueError:
        return False
    return True
