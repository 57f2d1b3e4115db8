"""The lines of the server's process list: what a session runs, and what it waits for. Pure."""

from __future__ import annotations

import re
from typing import NamedTuple

BACKUP_LOCK = "Waiting for backup lock"
TABLE_LOCK = "Waiting for table metadata lock"
# The verbs of schema changes and of table maintenance.
DDL = frozenset({"ALTER", "CREATE", "DROP", "RENAME", "TRUNCATE", "OPTIMIZE", "ANALYZE"})
# The client prints a statement's line breaks and tabs as \n and \t.
_BEFORE_THE_VERB = re.compile(r"\s+|\\[nt]|/\*M?!\d*|/\*.*?\*/|(?:#|-- ).*?\\n", re.DOTALL)


class Process(NamedTuple):
    """A line of ``SHOW PROCESSLIST``."""

    state: str
    statement: str

    @property
    def verb(self) -> str:
        """The statement's first word after any comments, in capitals; ``""`` if it has none."""
        start = 0
        while skipped := _BEFORE_THE_VERB.match(self.statement, start):
            start = skipped.end()
        word = re.match(r"[A-Za-z]*", self.statement[start : start + 20])
        return word[0].upper() if word else ""
