"""What of a site's own ``multipath.conf`` goes on counting when hadb writes that file. Pure."""

from __future__ import annotations

import re
from collections.abc import Collection

from hadb_core import MANAGED
from hadb_core.storage.multipath_site import OF_A_LUN, OF_THE_HOST

PATH = "/etc/multipath/conf.d/00-before-hadb.conf"
_HEADER = "# From the /etc/multipath.conf that hadb has replaced. This file is yours: hadb does not change it again.\n"
_OFF = "# hadb decides this: "


def carried(text: str, shared: Collection[str]) -> str:
    """Return the drop-in for a site's file; ``""`` where it says nothing beside what hadb decides.

    shared
        The cluster's LUNs. Any other one, such as a root disk, keeps its name and its settings.
    """
    if text.startswith(MANAGED):
        return ""
    # multipath's own parser goes by lines too.
    rows = re.sub(r"\s*\n\s*\{", " {", text).splitlines()
    words = [re.split(r"[#!]", row)[0].replace('"', " ").replace("{", " {").split() for row in rows]
    lines, says_more = [], False
    inside: list[str] = []
    for number, (row, said) in enumerate(zip(rows, words, strict=True)):
        if "{" in said:
            is_foreign = said[0] == "multipath" and _wwid(words[number:]) not in shared
            inside.append("foreign" if is_foreign else said[0])
        is_off = bool(said) and _is_ours(inside, said)
        says_more |= bool(said) and not is_off and not {"{", "}"} & set(said)
        lines.append(f"{_OFF}{row.strip()}" if is_off else row)
        if "}" in said:
            inside = inside[:-1]
    return _HEADER + "\n".join(lines) + "\n" if says_more else ""


def _is_ours(inside: list[str], said: list[str]) -> bool:
    if inside[:1] == ["blacklist"]:
        return True
    if inside[:1] == ["blacklist_exceptions"]:
        # hadb lists the LUNs that get a map. Some arrays' paths need another udev property to count at all.
        return len(inside) > 1 or said[0] not in ("blacklist_exceptions", "property", "}")
    return said[0] in (OF_A_LUN if "multipath" in inside else (*OF_THE_HOST, "config_dir"))


def _wwid(entry: list[list[str]]) -> str:
    return next((said[-1] for said in entry if said[:1] == ["wwid"]), "")
