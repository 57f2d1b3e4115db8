"""Why a secret is not accepted, in words that show nothing of it."""

from __future__ import annotations

import re
from typing import Any

_ENCRYPTED = ("-----BEGIN PGP MESSAGE", "ENC[", "$ANSIBLE_VAULT")
_ADDRESSES = ("sdb://", "vault://")
_QUOTES = "“”„‟‘’‚«»"


def is_reference(value: str) -> bool:
    """Return whether a text says where a secret is or holds it encrypted, instead of being it."""
    return value.lstrip().startswith((*_ENCRYPTED, *_ADDRESSES))


def is_example(password: str) -> bool:
    """Return whether a password is one of the manual's, which everybody knows.

    >>> is_example("change-me-nova"), is_example("CHANGE_ME"), is_example("exchange-menu")
    (True, True, False)
    """
    return bool(re.match(r"change[-_ ]?me", password, re.IGNORECASE))


def cause(value: Any, key: str, meaning: str) -> str:
    """Return what is wrong with a secret and what to write.

    key
        The last part of its path.
    meaning
        What is accepted, in words.
    """
    if isinstance(value, str) and value.lstrip().startswith(_ENCRYPTED):
        return "is still encrypted; write `#!jinja|yaml|gpg` in line 1 of the pillar file, or the renderer that fits"
    if isinstance(value, str) and value.lstrip().startswith(_ADDRESSES):
        return f"is only the address of a secret; write `{key}: \"{{{{ salt['sdb.get']('sdb://...') }}}}\"`"
    return f"{_seen(value, meaning)}; write `{key}: '...'`"


def _seen(value: Any, meaning: str) -> str:
    if value is None or value == "":
        return "is empty; one that begins with # must be quoted"
    if isinstance(value, bool | int | float):
        return "was changed by YAML, which read a number or true or false; put it in quotes"
    if isinstance(value, bytes):
        return "is a !!binary value, but must be a text"
    if not isinstance(value, str):
        return "is a list or a mapping, but must be one text"
    return f"{_text(value)}; it must be {meaning}"


def _text(value: str) -> str:
    if value[0] in _QUOTES or value[-1] in _QUOTES:
        return "is in typographic quotes"
    if "\n" in value.strip():
        return "has several lines"
    if re.search(r"\s", value):
        return "contains a space"
    if not value.isascii():
        return "has a character that is not ASCII"
    return "is too short, too long or has other characters"
