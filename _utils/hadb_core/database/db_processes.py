"""The lines of the server's process list: what a session runs, and what it waits for. Pure."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import NamedTuple

from hadb_core.database import db_server

BACKUP_LOCK = "Waiting for backup lock"
TABLE_LOCK = "Waiting for table metadata lock"
GLOBAL_LOCKS = (BACKUP_LOCK, "Waiting for global read lock", "Waiting for commit lock")
# What a client does with rows. Any other statement may wait for a backup while all commits go on.
WRITES = frozenset({"INSERT", "UPDATE", "DELETE", "REPLACE", "LOAD", "SELECT", "WITH", "COMMIT", "XA"})
# The verbs of schema changes and of table maintenance.
DDL = frozenset({"ALTER", "CREATE", "DROP", "RENAME", "TRUNCATE", "OPTIMIZE", "ANALYZE"})
# The client prints a statement's line breaks and tabs as \n and \t.
_BEFORE_THE_VERB = re.compile(r"\s+|\\[nt]|/\*M?!\d*|/\*.*?\*/|(?:#|-- ).*?\\n", re.DOTALL)
_SHAPE_LENGTH = 200
_READ_LENGTH = 1 << 15  # of a statement; Nova's name their tables after some thousand characters
# What a backslash in a text means depends on the session's sql_mode, so nothing behind one is known to be no value.
_PART = re.compile(
    r"""(?P<name>`[^`]*`|[^\W\d][\w$]*)
    |(?P<comment>/\*(?!M?!).*?\*/|(?:\#|--\s)[^\n]*|\s+)
    |(?P<value>(?:'[^'\\]*')+|(?:"[^"\\]*")+|\.?\d[\w.]*)
    |(?P<rest>(?:['"`]|/\*(?!M?!)).*)""",
    re.VERBOSE | re.DOTALL,
)
_LIST = re.compile(r"\?(?: ?, ?\?)+")


class Process(NamedTuple):
    """A line of ``SHOW PROCESSLIST``; ``seconds`` is for how long it has been running its statement, or none."""

    state: str
    statement: str
    session: int = 0
    account: str = ""
    host: str = ""
    database: str = ""
    command: str = "Query"
    seconds: int = 0

    @property
    def client(self) -> str:
        """Who it is, as in ``nova@10.0.0.5``."""
        return f"{self.account}@{self.host}"

    @property
    def is_client(self) -> bool:
        """Whether it has a connection, unlike the server's own threads."""
        return bool(self.host) and self.command != "Daemon"

    @property
    def is_idle(self) -> bool:
        """Whether the server waits for the client's next statement."""
        return self.command == "Sleep"

    @property
    def text(self) -> str:
        """The statement as the client has sent it."""
        return db_server.unescaped(self.statement)

    @property
    def shape(self) -> str:
        """The statement's beginning without its values and comments, which may be passwords or users' data."""
        shown = {"comment": " ", "value": "?", "rest": "? ..."}
        bare = _PART.sub(lambda part: shown.get(part.lastgroup or "", part[0]), self.text)
        shape = "".join(filter(str.isprintable, _LIST.sub("?, ...", " ".join(bare.split()))))
        return shape if len(shape) <= _SHAPE_LENGTH else f"{shape[:_SHAPE_LENGTH]}..."

    @property
    def verb(self) -> str:
        """The statement's first word after any comments, in capitals; ``""`` if it has none."""
        start = 0
        while skipped := _BEFORE_THE_VERB.match(self.statement, start):
            start = skipped.end()
        word = re.match(r"[A-Za-z]*", self.statement[start : start + 20])
        return word[0].upper() if word else ""


def of_row(row: Sequence[str]) -> Process:
    """Return a row of ``SHOW FULL PROCESSLIST``, as the client prints it."""
    session, account, host, database, command, seconds, state, statement = (
        "" if cell == "NULL" else cell[:_READ_LENGTH] for cell in row[:8]
    )
    without_port = host.rpartition(":")[0] or host
    return Process(
        state, statement, int(session), account, without_port, database, command, int(seconds or 0)
    )
