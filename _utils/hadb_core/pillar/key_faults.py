"""What is wrong with the keys of a mapping: unknown, missing, in the wrong place, or no name."""

from __future__ import annotations

import difflib
import re
from collections.abc import Iterator
from typing import Any

from hadb_core.pillar.schema import SCHEMA
from hadb_core.pillar.schema_kinds import NAME, Schema
from hadb_core.pillar.secret_faults import NOT_ITS_HASH
from hadb_core.pillar.wording import cleaned, example, fault, line, written

# Other words for the same, from crm, Salt's network states, MySQL and the pillars of other formulas.
_SYNONYMS = {
    "prefix_length": ("netmask", "cidr_netmask", "cidr", "prefix", "mask"),
    "address": ("ip", "ip_address", "addr", "ipaddr", "host"),
    "interface": ("nic", "dev", "device", "iface"),
    "interfaces": ("nics", "devices", "ifaces"),
    "bmc": ("ipmi", "ilo", "idrac", "drac"),
    "username": ("user", "login", "name"),
    "password": ("pass", "passwd", "pw"),
    "fencing": ("stonith",),
    "vips": ("virtual_ips", "virtual_addresses", "vip"),
    "vg": ("volgrpname", "volume_group", "vgname", "vg_name"),
    "lv": ("logvolname", "logical_volume", "lvname", "lv_name"),
    "hosts": ("host", "from"),
    "charset": ("character_set", "encoding"),
    "wwid": ("wwn", "uuid", "id"),
    "settings": ("config", "mysqld", "options"),
    "tls": ("ssl",),
    "certificate": ("cert", "crt", "ssl_cert"),
}


def unknown_key(key: Any, schema: Schema, path: str) -> str:
    """Return the fault of a key that the schema does not know here, with the one that was meant if that can be told."""
    known, word = schema.get("properties", {}), str(key)[:80].strip()
    plain = word.lower().replace("-", "_")
    meant = [name for name in known if name == plain or plain in _SYNONYMS.get(name, ())]
    meant = meant or difflib.get_close_matches(plain, known, 1)
    where = f"{path}:{key}"
    if "password" in known and re.search("hash|crypt|authentication_string|identified", plain):
        return fault(where, f"unknown key; {NOT_ITS_HASH}", "password: '...'")
    if meant:
        return f"{where}: unknown key; rename it to `{meant[0]}`"
    elsewhere = [place for place in _places(plain) if place != f"{path}:{plain}"]
    if len(elsewhere) == 1:
        return f"{where}: is in the wrong place; move it to `{elsewhere[0]}`"
    return f"{where}: unknown key; remove it. Known here: {', '.join(sorted(known)) or 'none'}"


def missing(key: str, schema: Schema, path: str) -> str:
    """Return the fault of a key that has to be there."""
    part = schema["properties"][key]
    where = f"{path}:{key}"
    what = part.get("description", "").rstrip(".").replace("`", "")
    return fault(where, f"is missing ({what})" if what else "is missing", line(where, example(part)))


def unusable_name(key: Any, beside: dict[Any, Any], schema: Schema, path: str) -> str:
    """Return the fault of a name that the operator chose."""
    where = f"{path}:{key}"
    pattern = re.compile(schema.get("names", NAME))
    if key is None:
        return f"{where}: YAML read a name as null; put it in quotes; rename it to `'null'`"
    name = cleaned(key, pattern)
    if isinstance(key, str) and key.lower() != key and key.lower() in beside:
        return f"{where}: is there twice, in two spellings; remove it"
    remedy = f"rename it to `{written(name)}`" if name and name not in beside else "remove it"
    if isinstance(key, bool):
        words = "on, yes and true" if key else "off, no and false"
        return f"{where}: YAML read the name as {str(key).lower()}, as it does with {words}; put it in quotes; {remedy}"
    if not isinstance(key, str):
        return f"{where}: is there twice, as a number and as a text; remove it"
    return f"{where}: a name here has {schema.get('called', 'letters, digits, . _ and -')} only; {remedy}"


def _places(word: str) -> Iterator[str]:
    """Yield where in the pillar a key of this name belongs, if no name of the operator's is on the way."""
    yield from _below(SCHEMA, "hadb", word)


def _below(schema: Schema, path: str, word: str) -> Iterator[str]:
    for key, part in schema.get("properties", {}).items():
        if key == word and part["type"] in ("object", "array"):
            yield f"{path}:{key}"
        if path == "hadb" and key != "packages":  # its lists are named after the other sections
            yield from _below(part, f"{path}:{key}", word)
