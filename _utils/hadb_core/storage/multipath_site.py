"""What multipath makes of its whole configuration: drop-ins of the site in ``/etc/multipath/conf.d`` win over hadb's file."""

from __future__ import annotations

import re
from collections.abc import Mapping

from hadb_core.errors import Refused

DropIns = Mapping[str, str]
"""The text of each file of the site that multipath reads after ``multipath.conf``, by its path."""

# What the cluster relies on. These cannot be said of one LUN, and have this section.
OF_THE_HOST = {
    "find_multipaths": "defaults",
    "polling_interval": "defaults",
    "max_polling_interval": "defaults",
    "queue_without_daemon": "defaults",
    "fast_io_fail_tmo": "overrides",
}
OF_A_LUN = ("alias", "user_friendly_names", "skip_kpartx", "no_path_retry", "reservation_key")

# multipath-tools prints another word than it reads.
_SAME = {"off": "no", "on": "yes"}


class Overruled(Refused):
    """A file of the site changes what the cluster relies on."""


def complaints(said: str, path: str, text: str) -> list[str]:
    """Return what multipath says against a new ``multipath.conf``, each with the line; nothing about other files.

    said
        The errors that ``multipath -t`` printed.
    path, text
        Where the file is, and what it holds.
    """
    lines = text.splitlines()
    found = []
    for one in said.splitlines():
        words = one.partition(" | ")[2] or one
        number = re.search(r"\bline (\d+)\b", words)
        if path in words and number:
            line = lines[int(number[1]) - 1].strip() if int(number[1]) <= len(lines) else ""
            found.append(f"{words.strip()} ({line})")
    return found


def _relied_on(text: str) -> dict[tuple[str, str], str]:
    """Return those values by WWID (``""``: the host) and name, from text in the layout of ``multipath -t``."""
    found, section, wwid = {}, "", ""
    for line in text.replace('"', "").splitlines():
        name, _, value = line.strip().partition(" ")
        if value == "{":
            section = name
        elif (section, name) == ("multipath", "wwid"):
            wwid = found[value, "alias"] = value
        elif section == "multipath" and name in OF_A_LUN:
            # A key is printed without its leading zeros.
            found[wwid, name] = re.sub("^0x0+", "0x", _SAME.get(value, value))
        elif section == OF_THE_HOST.get(name):
            found["", name] = _SAME.get(value, value)
    return found


def check(said: str, effective: str, path: str, text: str, drop_ins: DropIns) -> None:
    """Refuse a new ``multipath.conf`` that multipath does not accept, or that the site's drop-ins would overrule.

    said, effective
        Errors and output of ``multipath -t`` with the new file in place.
    """
    if refused := complaints(said, path, text):
        raise Refused(
            f"multipath does not accept the new {path}: {'; '.join(refused)}",
            "the old file stays in use; correct hadb:storage:multipath",
        )
    found = _relied_on(effective)
    faults = [
        f"{name}{f' of LUN {wwid}' if wwid else ''} is {found[wwid, name]} and not {wanted}, "
        f"because of {_whose(name, wwid, drop_ins)}"
        for (wwid, name), wanted in _relied_on(text).items()
        if found.get((wwid, name), wanted) != wanted
    ]
    if faults:
        raise Overruled(
            "; ".join(faults), "remove these lines there; the cluster depends on the values of hadb"
        )


def _whose(word: str, wwid: str, drop_ins: DropIns) -> str:
    """Return the file that says it last: multipath reads them in the order of their names."""
    said = [
        path
        for path, text in sorted(drop_ins.items())
        for section in text.split("}")
        if wwid in section and re.search(rf"^\s*{word}\b", section, re.MULTILINE)
    ]
    return said[-1] if said else "a file in /etc/multipath/conf.d"
