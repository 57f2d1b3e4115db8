"""What multipath makes of its whole configuration: drop-ins of the site in ``/etc/multipath/conf.d`` win over hadb's file."""

from __future__ import annotations

import re
from collections.abc import Mapping

from hadb_core.errors import Refused

DropIns = Mapping[str, str]
"""The text of each file of the site that multipath reads after ``multipath.conf``, by its path."""

_SECTION = re.compile(r"(\w+) \{")
_VALUE = re.compile(r"\t(\w+) (.*)")
_ALIAS = re.compile(r"\t\twwid (\S+)\n(?:\t\t[^\n]*\n)*?\t\talias (\S+)")
# multipath-tools prints another word than it reads.
_SAME = {"off": "no", "on": "yes"}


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


def settings(text: str) -> dict[str, str]:
    """Return the values of ``defaults`` and ``overrides`` as ``section/name``, from a file or from ``multipath -t``."""
    found, section = {}, ""
    for line in text.splitlines():
        if head := _SECTION.fullmatch(line):
            section = head[1]
        elif section in ("defaults", "overrides") and (value := _VALUE.fullmatch(line)):
            word = value[2].strip('"')
            found[f"{section}/{value[1]}"] = _SAME.get(word, word)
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
    wanted, found = settings(text), settings(effective)
    overruled = [name for name, value in wanted.items() if name in found and found[name] != value]
    faults = [_overruled(name, wanted[name], found[name], drop_ins) for name in overruled]
    faults += [
        f"LUN {wwid} is called {alias} by {_whose('alias', drop_ins)}, its map has to be /dev/mapper/{wwid}"
        for wwid, alias in _ALIAS.findall(effective.replace('"', ""))
        if f'"^{wwid}$"' in text and alias != wwid
    ]
    if faults:
        raise Refused(
            "; ".join(faults), "remove these lines there; the cluster depends on the values of hadb"
        )


def _overruled(name: str, wanted: str, found: str, drop_ins: DropIns) -> str:
    word = name.partition("/")[2]
    return f"{word} is {found} and not {wanted}, because of {_whose(word, drop_ins)}"


def _whose(word: str, drop_ins: DropIns) -> str:
    """Return the file that says it last: multipath reads them in the order of their names."""
    said = [
        path for path, text in sorted(drop_ins.items()) if re.search(rf"^\s*{word}\b", text, re.MULTILINE)
    ]
    return said[-1] if said else "a file in /etc/multipath/conf.d"
