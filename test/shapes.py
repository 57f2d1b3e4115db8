"""Hold a real value against its TypedDict: mypy cannot see what comes from a file, a program or the wire."""

from __future__ import annotations

import types
import typing
from typing import Any


def mismatches(value: Any, expected: Any, path: str = "") -> list[str]:
    """Return each place where ``value`` is not of the type ``expected``."""
    origin, arguments = typing.get_origin(expected), typing.get_args(expected)
    if expected in (Any, object):
        return []
    if origin in (types.UnionType, typing.Union):
        return min((mismatches(value, one, path) for one in arguments), key=len)
    if origin is typing.Literal:
        return [] if value in arguments else [f"{path}: {value!r}"]
    kind = dict if typing.is_typeddict(expected) else origin or expected
    if not isinstance(value, (int, float) if kind is float else kind):
        return [f"{path}: {type(value).__name__}"]
    if typing.is_typeddict(expected):
        known = typing.get_type_hints(expected)
        return [
            *(f"{path}:{key}: missing" for key in sorted(expected.__required_keys__ - value.keys())),
            *(f"{path}:{key}: unknown" for key in value if key not in known),
            *(
                one
                for key in value
                if key in known
                for one in mismatches(value[key], known[key], f"{path}:{key}")
            ),
        ]
    if origin in (dict, list):
        items = value.items() if origin is dict else enumerate(value)
        return [one for key, item in items for one in mismatches(item, arguments[-1], f"{path}:{key}")]
    return []
