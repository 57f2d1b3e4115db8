"""Which statements of a binlog write other values when they are run again. Pure.

A schema change is logged as a statement also where all else is logged as rows. The binlog has its time, so ``NOW()``
and its like come out the same. Only the text is seen, not what a trigger or a stored function does.
"""

from __future__ import annotations

import re

_ALWAYS = (
    r"\b(UUID(_SHORT|_V4|_V7)?|SYS_GUID|(SESSION_|SYSTEM_)?USER) \( \)|\b(SYSDATE|RANDOM_BYTES) \("
    r"|\bCURRENT_USER\b|@@(GLOBAL \. )?(HOSTNAME|PORT|VERSION)\b"
)
# With a change of rows the binlog has the seed of RAND and the user's variables, but not with a schema change.
_IN_NEW_COLUMN = re.compile(
    rf"\bADD\b.*\bDEFAULT\b.*({_ALWAYS}|\bRAND \( \)|\bNEXTVAL\b|\bNEXT VALUE FOR\b| @(?!@))"
)
_IN_ROWS = re.compile(rf"{_ALWAYS}|\b(VERSION|ROW_COUNT|FOUND_ROWS) \( \)")
# Spares most statements the cutting into words.
_HINT = re.compile(r"ALTER|UUID|SYS|USER|RANDOM|VERSION|ROW_COUNT|FOUND_ROWS|@@")
_BEFORE_TABLE = re.compile(
    r"(?:SET STATEMENT .*? FOR )?(?:WITH .*? \) )?(?P<verb>ALTER(?= (?:ONLINE |IGNORE )*TABLE )"
    r"|CREATE(?= (?:OR REPLACE |TEMPORARY )*TABLE .* SELECT )|INSERT|REPLACE|UPDATE|DELETE) "
    r"(?:(?:ONLINE|IGNORE|OR|REPLACE|TEMPORARY|TABLE|IF|NOT|EXISTS|LOW_PRIORITY|HIGH_PRIORITY|DELAYED|INTO) )*"
)
_QUOTES = "'\"`"
# Comments, of which the server runs those that begin with `!`; or a word.
_WORD = re.compile(
    r"/\*M?!\d*|\*/|/\*.*?\*/|(?:--\s|#)[^\n]*"
    r"""|('(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*"|(?:`[^`]*`)+|[\w$@]+|\S)""",
    re.DOTALL,
)


def databases(statement: str, current: str) -> frozenset[str]:
    """Return the databases in which a statement does so; ``current`` is that of its session."""
    if not _HINT.search(statement.upper()):
        return frozenset()
    words = [word for word in _WORD.findall(statement) if word]
    code = ["?" if word[0] in _QUOTES else word.upper() for word in words]
    start = _BEFORE_TABLE.match(" ".join(code))
    if not start:
        return frozenset()
    is_alter = start["verb"] == "ALTER"
    if not (any(map(_IN_NEW_COLUMN.search, _clauses(code))) if is_alter else _IN_ROWS.search(start.string)):
        return frozenset()
    qualifiers = {at: _unquoted(words[at]) for at, word in enumerate(words[1:]) if word == "."}
    # These may change several tables.
    if start["verb"] in ("UPDATE", "DELETE"):
        return frozenset({current, *qualifiers.values()})
    return frozenset({qualifiers.get(start[0].count(" "), current)})


def _clauses(code: list[str]) -> list[str]:
    """Return what stands between the commas that are outside of parentheses."""
    clauses: list[list[str]] = [[]]
    depth = 0
    for word in code:
        depth += (word == "(") - (word == ")")
        if word == "," and not depth:
            clauses.append([])
        else:
            clauses[-1].append(word)
    return [" ".join(clause) for clause in clauses]


def _unquoted(name: str) -> str:
    return name[1:-1].replace("``", "`") if name[0] in _QUOTES else name
