"""What a node tells the cluster about itself, in a private node attribute: ``[code] found; remedy``."""

from __future__ import annotations

import re

from hadb_core.process import RunAll, run

_NOTICE = re.compile(r"(?:\[([a-z-]+)\] )?(.*?)(?:; (.*))?", re.DOTALL)
_LONGEST = 400


def written(code: str, found: str, remedy: str) -> str:
    """Return the attribute's value: one line, without the quotes that ``attrd_updater`` puts around it."""
    line = " ".join(found.replace(";", ",").split())[:_LONGEST]
    return f"[{code}] {line}; {remedy}".replace('"', "'")


def read(value: str) -> tuple[str, str, str]:
    """Return code, what was found, and remedy; a node of an earlier release sends no code."""
    parts = _NOTICE.fullmatch(value)
    assert parts
    return parts[1] or "", parts[2], parts[3] or ""


def asked(run_all: RunAll, name: str, node: str = "") -> str:
    """Return an attribute of a node, by default of this one; ``""`` where it tells nothing."""
    ask = ["attrd_updater", "--query", "--name", name, *(["--node", node] if node else [])]
    # Where there is no such attribute, Pacemaker 2.1 and 3.0 end with different codes.
    return value(run(run_all, ask, answers=range(256)).out)


def value(said: str) -> str:
    """Return the value in ``attrd_updater --query``'s answer for one node, ``""`` when there is none."""
    found = re.search(r'\bvalue="([^"]*)"', said)
    return found[1] if found else ""
