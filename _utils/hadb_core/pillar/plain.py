"""The pillar as plain Python values, or a fault where it is larger than any site needs."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from hadb_core.errors import Invalid

# Ten thousand accounts, databases and settings each need half of it.
MOST_VALUES = 200_000
MOST_CHARACTERS = 16_000_000
DEEPEST = 20
# In characters. A bundle of all public authorities needs a quarter of the last.
LONGEST_KEY, LONGEST_TEXT, LONGEST_PEM = 500, 20_000, 1_000_000
_LARGEST_NUMBER = 2**200


class _Counter:
    def __init__(self) -> None:
        self.values = self.characters = 0

    def add(self, text: Any) -> None:
        self.values += 1
        self.characters += len(text) if isinstance(text, str | bytes) else 0
        if self.values > MOST_VALUES or self.characters > MOST_CHARACTERS:
            raise Invalid(
                [
                    f"hadb: has more than {MOST_VALUES} values or {MOST_CHARACTERS} characters; remove what hadb does not "
                    "need, or an anchor (&) that repeats itself"
                ]
            )


def plain(value: Any) -> Any:
    """Return a copy in dicts, lists and single values; raises :class:`Invalid` for more than hadb reads.

    Salt hands out mappings of its own kind. An anchor of YAML may repeat a value without end.
    """
    return _copied(value, _Counter(), ())


def _copied(value: Any, counter: _Counter, path: tuple[Any, ...]) -> Any:
    if isinstance(value, str):
        _refuse_long(path, "a text", len(value), LONGEST_PEM if "-----BEGIN " in value else LONGEST_TEXT)
    counter.add(value)
    if len(path) > DEEPEST:
        raise Invalid(
            [f"hadb: is nested more than {DEEPEST} deep; remove an anchor (&) that contains itself"]
        )
    if isinstance(value, Mapping):
        lengths = [len(key) for key in value if isinstance(key, str | bytes)]
        _refuse_long(path, "a key", max(lengths, default=0), LONGEST_KEY)
        counter.characters += sum(lengths)
        return {key: _copied(item, counter, (*path, key)) for key, item in value.items()}
    if isinstance(value, list | tuple | set | frozenset):
        return [_copied(item, counter, (*path, index)) for index, item in enumerate(value)]
    # Python refuses to write such a number in decimal digits.
    return f"{value:#x}" if isinstance(value, int) and abs(value) > _LARGEST_NUMBER else value


def _refuse_long(path: tuple[Any, ...], what: str, length: int, most: int) -> None:
    """Nothing of the text is shown: it may be a secret."""
    if length > most:
        where = ":".join(["hadb", *map(str, path)])
        raise Invalid(
            [f"{where}: has {what} of {length} characters, but hadb reads at most {most}; shorten it"]
        )
