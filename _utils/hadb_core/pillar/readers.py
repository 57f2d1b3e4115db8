"""How one value is read, kind by kind, as YAML, Jinja and other tools write it.

A reader returns the value in hadb's own spelling. What it cannot read it returns as it is, and
:mod:`hadb_core.pillar.validate` then refuses it and says why. What needs no reading stays as it was written.
"""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Container
from fractions import Fraction
from typing import Any

from hadb_core.errors import Invalid
from hadb_core.pillar.schema_kinds import Schema
from hadb_core.storage import storage_size

_FLAGS = dict.fromkeys(("true", "yes", "on", "y", "1"), True) | dict.fromkeys(
    ("false", "no", "off", "n", "0"), False
)
_NUMBER = re.compile(r"[+-]?\d[\d_]{0,30}(?:[eE]\+?\d{1,2})?", re.ASCII)
_DURATION = re.compile(r"(\d{1,9}(?:\.\d{1,3})?)\s*([a-z]+)", re.ASCII)
_UNITS = {
    **dict.fromkeys(("ms", "msec", "millisecond", "milliseconds"), 1),
    **dict.fromkeys(("s", "sec", "secs", "second", "seconds"), 1000),
    **dict.fromkeys(("m", "min", "mins", "minute", "minutes"), 60_000),
    **dict.fromkeys(("h", "hr", "hour", "hours"), 3_600_000),
}
# What tools put before a WWID: by-id links of udev, device-mapper, VMware and lsblk.
_WWID_HEADS = re.compile(
    r"^(/dev/disk/by-id/|/dev/mapper/)?(dm-uuid-mpath-|mpath-|scsi-|wwn-|naa\.)?(0x)?", re.I
)
# SPC, NAA: 16 digits beginning with 2, 3 or 5, or 32 digits beginning with 6; scsi_id puts a 3 before them.
_NAA = re.compile(r"3?([235][0-9a-f]{15}|6[0-9a-f]{31})")
_SMALLEST_BARE_SIZE = 2**30


def alone(name: Any, key: Any, beside: Container[Any], so_far: Container[Any]) -> Any:
    """Return the name that a key is taken for; one that is there twice stays as it was written, so that it is refused."""
    return key if name != key and (name in beside or name in so_far) else name


def flag(value: Any, schema: Schema) -> Any:
    """Read ``yes``, ``'true'``, ``on``, ``y`` and ``1`` as true, their opposites as false."""
    return _FLAGS.get(str(value).strip().lower(), value) if isinstance(value, str | int) else value


def number(value: Any, schema: Schema) -> Any:
    """Read a whole number in quotes; never one with a point, which may be a thousands separator."""
    if isinstance(value, str) and _NUMBER.fullmatch(value.strip()):
        digits, _, exponent = value.strip().replace("_", "").lower().partition("e")
        return int(digits) * 10 ** int(exponent or 0)
    return value


def duration(value: Any, schema: Schema) -> Any:
    """Read a time with its unit, as crm writes it; a bare number is in the unit of the key."""
    value = number(value, schema)
    found = _DURATION.fullmatch(value.strip().lower()) if isinstance(value, str) else None
    if not found or found[2] not in _UNITS:
        return value
    count = Fraction(found[1]) * _UNITS[found[2]] / _UNITS[schema["unit"]]
    return int(count) if count.denominator == 1 else value


def clock(value: Any, schema: Schema) -> Any:
    """Read ``2:30`` and ``02:30:00``. What YAML makes of ``12:30`` without quotes, 750, could be meant in another way."""
    found = (
        re.fullmatch(r"(\d{1,2}):(\d\d)(:00)?", value.strip(), re.ASCII) if isinstance(value, str) else None
    )
    return f"{int(found[1]):02}:{found[2]}" if found else value


def count_of_bytes(value: Any, schema: Schema) -> Any:
    """Read a size with a unit, a power of 1024 as for LVM."""
    value = number(value, schema)
    if isinstance(value, str) and len(value) < 30 and value.isascii():
        try:
            return storage_size.to_bytes(value)
        except Invalid:
            return value
    return value


def volume_size(value: Any, schema: Schema) -> Any:
    """Read LVM's spellings of a size or a share. Without a unit it has to be bytes beyond doubt: LVM means MiB."""
    if (
        isinstance(value, bool)
        or not isinstance(value, str | int)
        or re.fullmatch(schema["pattern"], str(value))
    ):
        return value
    text = str(value).replace(" ", "").upper() if len(str(value)) < 30 else ""
    if storage_size.is_relative(text):
        return text
    count = count_of_bytes(text, schema)
    if not isinstance(count, int) or (text.isdecimal() and count < _SMALLEST_BARE_SIZE):
        return value
    for shift, unit in ((50, "P"), (40, "T"), (30, "G"), (20, "M")):
        if count and not count % (1 << shift):
            return f"{count >> shift}{unit}"
    return value


def prefix_length(value: Any, schema: Schema) -> Any:
    """Read ``24``, ``/24`` and ``255.255.255.0``."""
    if isinstance(value, str) and value.strip().startswith(
        ("255.", "254.", "252.", "248.", "240.", "224.", "192.", "128.")
    ):
        try:
            return ipaddress.IPv4Network(f"0.0.0.0/{value.strip()}").prefixlen
        except ValueError:
            return value
    return number(value.strip().removeprefix("/"), schema) if isinstance(value, str) else value


def choice(value: Any, schema: Schema) -> Any:
    """Read one of some words in any letter case; YAML makes false of ``off``."""
    text = ("on" if value else "off") if isinstance(value, bool) else str(value).strip().lower()
    words = {str(one).lower(): one for one in schema["enum"]}
    return words.get(schema.get("also", {}).get(text, text), value)


def address(value: Any, schema: Schema) -> Any:
    """Read an IP address with blanks around it, or in the brackets of a URL."""
    text = value.strip() if isinstance(value, str) else ""
    return text[1:-1] if text.startswith("[") and text.endswith("]") else text or value


def path(value: Any, schema: Schema) -> Any:
    """Read a path with a slash too many."""
    text = re.sub("/+", "/", value.strip()) if isinstance(value, str) else ""
    return (text.rstrip("/") or text) if text.startswith("/") else value


def wwid(value: Any, schema: Schema) -> Any:
    """Read a WWID as multipath, udev, lsblk or the array prints it; only one that is hexadecimal changes.

    YAML makes a number of ``0x6001...`` and of one that is all digits. Both can be told from the number, as no other
    WWID has that number.
    """
    if isinstance(value, int) and not isinstance(value, bool) and 0 < value < 2**128:
        value = next((text for text in (str(value), f"{value:x}") if _NAA.fullmatch(text)), value)
    if not isinstance(value, str) or len(value) > 200:
        return value
    text = value.strip()
    found = _NAA.fullmatch(re.sub("[:-]", "", _WWID_HEADS.sub("", text)).lower())
    return f"3{found[1]}" if found else text


def interface(value: Any, schema: Schema) -> Any:
    """Read ``eth0.100@eth0``, as `ip link` prints a VLAN: the part behind the @ is what it stands on."""
    return value.strip().partition("@")[0] if isinstance(value, str) else value


def options(value: Any, schema: Schema) -> Any:
    """Read mount options with blanks, or as a list."""
    if isinstance(value, list) and all(isinstance(one, str) for one in value):
        value = ",".join(value)
    return re.sub(r"\s*,\s*", ",", value.strip()) if isinstance(value, str) else value


def host(value: Any, schema: Schema) -> Any:
    """Read a network as ``/24``, which the server knows as a netmask only."""
    text = value.strip() if isinstance(value, str) else ""
    try:
        network = ipaddress.IPv4Network(text, strict=False) if "/" in text else None
    except ValueError:
        return value
    if network is None:
        return ("localhost" if text.lower() == "localhost" else text) or value
    return {0: "%", 32: str(network.network_address)}.get(network.prefixlen, network.with_netmask)


def privileges(value: Any, schema: Schema) -> Any:
    """Read privileges in small letters, or as a list."""
    if isinstance(value, list) and all(isinstance(one, str) for one in value):
        value = ", ".join(value)
    return " ".join(value.upper().split()) if isinstance(value, str) else value


def charset(value: Any, schema: Schema) -> Any:
    """Read ``utf8`` as ``utf8mb3``, which is what the server answers with; also at the beginning of a collation."""
    return re.sub("^utf8(?=_|$)", "utf8mb3", value.strip().lower()) if isinstance(value, str) else value


def secret(value: Any, schema: Schema) -> Any:
    """Read a secret without the line end that files, ``|`` blocks and secret stores leave behind it."""
    return value.rstrip("\r\n") if isinstance(value, str) else value


def text(value: Any, schema: Schema) -> Any:
    """Read a text without blanks around it."""
    return value.strip() if isinstance(value, str) else value


def once(value: Any) -> Any:
    """Return a list without its repetitions, which Salt's ``pillar_merge_lists`` makes; anything else as it is."""
    return list({repr(one): one for one in value}.values()) if isinstance(value, list) else value
