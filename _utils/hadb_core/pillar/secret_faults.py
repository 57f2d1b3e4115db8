"""Why a secret is not accepted, in words that show nothing of it."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from hadb_core import restic_url, secret_values
from hadb_core.pillar.schema_kinds import Schema
from hadb_core.pillar.wording import example, fault, holds_secret, line

_ENCRYPTED = ("-----BEGIN PGP MESSAGE", "ENC[", "$ANSIBLE_VAULT")
_ADDRESSES = ("sdb://", "vault://")
# What servers store: mysql_native_password, caching_sha2_password (also in hexadecimal), sha256_password and PARSEC.
_HASH = re.compile(
    r"\*[0-9A-Fa-f]{40}|\$A\$[0-9A-F]{3}\$.{43,}|(0x)?244124[0-9A-Fa-f]{134}|\$5\$.{20}\$.{43}|P\d:[\w+/]{24}:[\w+/]{43}",
    re.DOTALL,
)
NOT_ITS_HASH = "hadb needs the password itself, because it logs in with it"
_QUOTES = "“”„‟‘’‚«»"


def is_reference(value: str) -> bool:
    """Return whether a text says where a secret is or holds it encrypted, instead of being it."""
    return value.lstrip().startswith((*_ENCRYPTED, *_ADDRESSES))


def is_hash(value: Any) -> bool:
    """Return whether a value is what a database server stores in the place of a password."""
    return isinstance(value, str) and bool(_HASH.fullmatch(value))


def is_in_the_open(key: Any, value: Any, schema: Schema) -> bool:
    """Return whether a key that the schema does not list has a secret. A database may well be called ``token``."""
    others = schema.get("additionalProperties") or {}
    is_no_record = (
        others.get("type") == "object" and not holds_secret(others) and not isinstance(value, Mapping)
    )
    return bool(schema.get("open") or not others or is_no_record) and secret_values.is_secret(key, value)


def is_fragment(key: Any, value: Any, schema: Schema) -> bool:
    """Return whether a key of a mapping with secrets may be a piece of one.

    YAML reads ``{password: ab,cd}`` and ``{password:abcd}`` as keys without a value.
    """
    known, others = schema.get("properties", {}), schema.get("additionalProperties") or {}
    if (
        value is not None
        or key in known
        or (others and re.fullmatch(r"[a-z_]*passw(or)?d|community", str(key)))
    ):
        return False
    return any(part.get("secret") for part in (*known.values(), others))


def fragment(path: str) -> str:
    """Return the fault of a mapping that has such a key."""
    return (
        f"{path}: has a key without a value (not shown), which may be a piece of a password; "
        "put each password in quotes, with a blank behind the colon"
    )


def misplaced(path: str, value: Any, schema: Schema) -> str:
    """Return the fault of a secret that stands where every account on the nodes would read it."""
    above, _, key = path.rpartition(":")
    wrong = "has a secret, which every account on the nodes could read"
    if above.endswith(":options"):
        place = f"{above.removesuffix('options')}secrets:{key.removesuffix('_script')}"
        remedy = "remove it, and put the secret itself under" if key.endswith("_script") else "move it to"
        return f"{path}: {wrong}; {remedy} `{place}`"
    if path == restic_url.KEY and str(value).startswith("sftp:"):
        url = secret_values.without_password(value)
        wrong += f", and SFTP logs in with {above}:ssh_key"
        return fault(path, wrong, line(path, example(schema) if secret_values.has_secret(url) else url))
    if path == restic_url.KEY:
        return fault(
            path, f"{wrong}, and belongs under {above}:environment", line(path, "s3:https://HOST/BUCKET")
        )
    return fault(path, wrong, line(path, example(schema)) if "example" in schema else "")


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
    if value != value.strip():
        return "begins or ends with a blank"
    if re.search(r"\s", value):
        return "contains a space"
    if not value.isascii():
        return "has a character that is not ASCII"
    return "is too short, too long or has other characters"
