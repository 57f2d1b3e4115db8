"""Pieces of an SVG made by hand, so that nothing has to be installed for it. Pure."""

from __future__ import annotations

from collections.abc import Iterable
from html import escape


def page(width: float, height: float, parts: Iterable[str]) -> str:
    """Return a whole picture, its ground white."""
    head = f'<svg xmlns="http://www.w3.org/2000/svg" width="{width:.0f}" height="{height:.0f}" font-family="sans-serif" font-size="12">'
    return "\n".join([head, '<rect width="100%" height="100%" fill="white"/>', *parts, "</svg>"]) + "\n"


def label(left: float, top: float, text: str, anchor: str = "start") -> str:
    """Return a text; ``anchor`` says which part of it is at ``left``: ``start``, ``middle`` or ``end``."""
    return f'<text x="{left:.1f}" y="{top:.1f}" text-anchor="{anchor}">{escape(text)}</text>'


def box(left: float, top: float, width: float, height: float, colour: str, title: str = "") -> str:
    """Return a filled rectangle; ``title`` shows when the pointer rests on it."""
    inside = f"<title>{escape(title)}</title>" if title else ""
    return f'<rect x="{left:.1f}" y="{top:.1f}" width="{width:.1f}" height="{height:.1f}" fill="{colour}">{inside}</rect>'
