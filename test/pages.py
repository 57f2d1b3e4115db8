"""Puts what was measured into pages of the documentation, between two marks: no figure is typed by hand."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from statistics import median


def filled(page: str, name: str, block: str) -> str:
    """Return a page with ``block`` between the marks ``<!-- NAME: begin -->`` and ``<!-- NAME: end -->``.

    Raises ValueError when the marks are not there, once each and in order.
    """
    begin, end = f"<!-- {name}: begin -->", f"<!-- {name}: end -->"
    before, first, rest = page.partition(begin)
    _, second, after = rest.partition(end)
    if not first or not second or begin in rest or end in after:
        raise ValueError(f"the page needs {begin} and after it {end}, once each")
    # Without the blank lines, MkDocs takes the closing mark for a row of the table.
    return f"{before}{begin}\n\n{block.strip()}\n\n{end}{after}"


def table(head: Sequence[str], rows: Iterable[Sequence[object]]) -> str:
    """Return a Markdown table. A short row ends in empty cells."""
    padded = ([*row, *[""] * (len(head) - len(row))] for row in (head, ["---"] * len(head), *rows))
    return "\n".join(f"| {' | '.join(map(str, row))} |" for row in padded)


def spread(some: Sequence[float], digits: int = 0, unit: str = "") -> str:
    """Return the median, with the lowest and highest value if these differ."""
    if not some:
        return ""
    middle, low, high = (
        f"{one:.{digits if one < 100 else 0}f}" for one in (median(some), min(some), max(some))
    )
    return f"{middle}{unit}" if low == high else f"{middle}{unit} ({low}-{high})"
