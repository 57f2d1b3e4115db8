"""The kinds of values that :mod:`hadb_core.pillar.schema` is put together from; each returns plain JSON Schema."""

from __future__ import annotations

from typing import Any

Schema = dict[str, Any]

# Names of nodes, accounts, resources: what hostnames, CIB ids and LVM all accept.
NAME = r"^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$"


def record(description: str, properties: Schema, required: tuple[str, ...] = ()) -> Schema:
    """Return the schema of a mapping with known keys and no others."""
    return {
        "type": "object",
        "description": description,
        "properties": properties,
        "required": list(required),
        "additionalProperties": False,
    }


def mapping(description: str, values: Schema, **limits: int) -> Schema:
    """Return the schema of a mapping whose keys are names that the operator chooses."""
    return {
        "type": "object",
        "description": description,
        "names": NAME,
        "additionalProperties": values,
        **limits,
    }


def listing(description: str, items: Schema, **limits: int) -> Schema:
    """Return the schema of a list."""
    return {"type": "array", "description": description, "items": items, **limits}


def text(description: str, pattern: str, meaning: str, example: str = "", reads: str = "") -> Schema:
    """Return the schema of a text that a pattern describes.

    meaning
        What the pattern wants, in words.
    example
        What a message proposes to write.
    reads
        How :mod:`hadb_core.pillar.readers` takes what is written.
    """
    made = {"type": "string", "description": description, "pattern": pattern, "meaning": meaning}
    return made | ({"example": example} if example else {}) | ({"reads": reads} if reads else {})


def number(description: str, low: int, high: int) -> Schema:
    """Return the schema of a whole number between two bounds."""
    return {"type": "integer", "description": description, "minimum": low, "maximum": high}


def time(description: str, unit: str, low: int, high: int) -> Schema:
    """Return the schema of a time between two bounds, a whole number of ``unit`` (``ms`` or ``s``)."""
    return number(description, low, high) | {"reads": "time", "unit": unit}


def choice(description: str, *values: str) -> Schema:
    """Return the schema of one of some words."""
    return {"type": "string", "description": description, "enum": list(values)}


def flag(description: str) -> Schema:
    """Return the schema of true or false."""
    return {"type": "boolean", "description": description}


def name(description: str, example: str = "") -> Schema:
    """Return the schema of a name that hostnames, CIB ids and LVM all accept."""
    return text(
        description, NAME, "letters, digits, '.', '_' and '-', starting with a letter or digit", example
    )


def path(description: str, example: str = "") -> Schema:
    """Return the schema of an absolute path without surprises."""
    meaning = "an absolute path of letters, digits and . _ + -"
    return text(description, r"^(/[A-Za-z0-9_][A-Za-z0-9._+-]*)+$", meaning, example, "path")


def address(description: str, example: str = "10.20.0.50") -> Schema:
    """Return the schema of an IP address."""
    return {"type": "string", "description": description, "format": "ip", "example": example}


def interface(description: str = "A network interface.") -> Schema:
    """Return the schema of a network interface's name."""
    # Linux: at most 15 bytes (IFNAMSIZ - 1), no '/' and no white space.
    meaning = "an interface name such as eth1, at most 15 characters"
    return text(description, r"^[A-Za-z0-9][A-Za-z0-9._-]{0,14}$", meaning, "eth1", "interface")


def secret(description: str, longest: int, shortest: int = 8) -> Schema:
    """Return the schema of a text that is never shown."""
    meaning = f"{shortest} to {longest} printable ASCII characters without spaces"
    return text(description, rf"^[\x21-\x7e]{{{shortest},{longest}}}$", meaning) | {"secret": True}
