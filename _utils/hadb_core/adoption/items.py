"""One thing that the old pair says, and its fate."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from hadb_core.secret_values import shown

KEPT, CHANGED, REFUSED = "kept", "changed", "refused"
# Beside these in the answer of the node that has the volume mounted: its mount point.
HAS_VOLUME = "mounted"
AT_ONCE = "at once"


class Item(NamedTuple):
    """``old`` and ``new`` are ``None`` where unset; ``note`` is when a change takes effect, or a refusal's remedy."""

    fate: str
    name: str
    old: str | None
    new: str | None = None
    note: str = ""

    def __str__(self) -> str:
        if self.fate == CHANGED:
            return f"{self.name}: {_said(self.old)} -> {_said(self.new)} ({self.note})"
        told = f"{self.name}: {self.old}" if self.old else self.name
        return f"{told}: {self.note}" if self.note else told


def kept(name: str, value: str = "") -> Item:
    """Return that something stays as it is."""
    return Item(KEPT, name, shown(name, value))


def changed(name: str, old: str | None, new: str | None, when: str = AT_ONCE) -> Item:
    """Return that something becomes another, and when."""
    return Item(CHANGED, name, shown(name, old), shown(name, new), when)


def refused(name: str, old: str | None, way_on: str) -> Item:
    """Return that something keeps the pair from being adopted."""
    return Item(REFUSED, name, shown(name, old), None, way_on)


def by_fate(items: Iterable[Item]) -> dict[str, list[str]]:
    """Return the items as lines."""
    every = list(dict.fromkeys(items))
    return {fate: [str(item) for item in every if item.fate == fate] for fate in (REFUSED, CHANGED, KEPT)}


def joined(nodes: Mapping[str, Mapping[str, list[str]]]) -> dict[str, list[str]]:
    """Return what :func:`by_fate` gave on each node, each line once."""
    return {
        fate: list(dict.fromkeys(line for found in nodes.values() for line in found[fate]))
        for fate in (REFUSED, CHANGED, KEPT)
    }


def _said(value: str | None) -> str:
    return "not set" if value is None else value or "empty"
