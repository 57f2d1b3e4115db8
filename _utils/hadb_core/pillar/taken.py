"""What an operator wrote, taken for what is meant: the pillar in the one spelling that the schema knows.

:mod:`hadb_core.pillar.spellings` lists what is taken for what. Nothing is guessed: what can mean two things stays as it is,
and :mod:`hadb_core.pillar.validate` refuses it.
"""

from __future__ import annotations

from typing import Any

from hadb_core import secret_values
from hadb_core.pillar import readers, server_settings, spellings
from hadb_core.pillar.schema_kinds import Schema

_NOTHING: Schema = {}


def taken(value: Any, schema: Schema) -> Any:
    """Return ``value``, plain values of a pillar, in the schema's spelling."""
    kind = schema.get("type")
    # A reader might leave of it what no longer looks like a secret.
    if secret_values.has_secret(value) and not schema.get("secret"):
        return value
    if kind == "object":
        return _mapping(value, schema)
    if kind == "array":
        return _list(value, schema)
    if isinstance(value, dict) or (isinstance(value, list) and "reads" not in schema):
        return value
    return spellings.read(readers.once(value), schema)


def _mapping(value: Any, schema: Schema) -> Any:
    others = schema.get("additionalProperties") or _NOTHING
    if isinstance(value, str | int) and not isinstance(value, bool) and "short" in schema:
        value = {schema["short"]: value}
    elif (
        schema.get("reads") == "names"
        and isinstance(value, list)
        and all(isinstance(one, str) for one in value)
    ):
        value = dict.fromkeys(value)
    if not isinstance(value, dict):
        return value
    if schema.get("reads") == "settings":
        return server_settings.taken(value)
    if schema.get("reads") == "paths":
        value = _by_path(value)
    result: dict[Any, Any] = {}
    for key, item in value.items():
        part = schema.get("properties", _NOTHING).get(key, others)
        if item is None and part and not part.get("secret"):
            if part is not others or part["type"] != "object":
                continue
            item = {}
        result[readers.alone(_name(key, schema), key, value, result)] = taken(item, part) if part else item
    return _with_prefix(result) if "prefix_length" in schema.get("properties", _NOTHING) else result


def _by_path(value: dict[Any, Any]) -> dict[Any, Any]:
    """Return sections with their settings below them, as corosync.conf has them, by ``section.setting``."""
    result: dict[Any, Any] = {}
    for key, item in value.items():
        below = (
            {f"{key}.{name}": one for name, one in item.items()} if isinstance(item, dict) else {key: item}
        )
        for path, one in below.items():
            result[readers.alone(path, key, value, result)] = one
    return result


def _name(key: Any, schema: Schema) -> Any:
    """Return a key as text; YAML's true, false and null stay what they are, for nobody knows what was written."""
    if isinstance(key, int | float) and not isinstance(key, bool):
        return str(key)
    if isinstance(key, str) and schema.get("reads") == "properties":
        return key.strip().lower().replace("_", "-")
    return (
        key.strip().removesuffix(".*") if isinstance(key, str) and schema.get("reads") == "databases" else key
    )


def _with_prefix(value: dict[Any, Any]) -> dict[Any, Any]:
    """Return an address with a prefix length behind it as the two keys that they are."""
    if not isinstance(value.get("address"), str):
        return value
    address, slash, behind = value["address"].partition("/")
    length = readers.prefix_length(behind, _NOTHING)
    if not slash or value.get("prefix_length", length) != length:
        return value
    return {**value, "address": address, "prefix_length": length}


def _list(value: Any, schema: Schema) -> Any:
    items = schema["items"]
    if isinstance(value, str):
        value = [one.strip() for one in value.split(",")]
    elif _is_one(value, items):
        value = [value]
    if not isinstance(value, list):
        return value
    read = [taken(one, items) for one in readers.once(value) if one is not None]
    # Who writes one LUN in two spellings means two LUNs, so that stays a fault.
    return read if items.get("type") == "object" else readers.once(read)


def _is_one(value: Any, items: Schema) -> bool:
    """Return whether ``value`` is one item where a list belongs."""
    if isinstance(value, dict):
        return bool(value.keys() & items.get("properties", _NOTHING).keys())
    return isinstance(value, int) and not isinstance(value, bool)
