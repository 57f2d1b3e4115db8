"""Prints the table that a runner of hadb has drawn for a terminal; see ``hadb_salt.shown``."""

from typing import Any

__virtualname__ = "hadb"


def __virtual__() -> str:
    return __virtualname__


def output(data: dict[str, Any], **_how: Any) -> str:
    """Return the table."""
    return str(data["table"])
