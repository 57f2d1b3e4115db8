"""The sessions of a restore: they last, and pass definitions and rows on byte for byte."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Iterator
from typing import NamedTuple

from hadb_core.database import db_server, db_sql
from hadb_core.effects.db_session import DbSession
from hadb_core.errors import CommandFailed

DEFAULTS = (
    "SET NAMES utf8mb4; SET character_set_results = binary, time_zone = '+00:00', sql_mode ="
    " 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES,NO_ENGINE_SUBSTITUTION,NO_DIR_IN_CREATE'"
    " /*M! ',NO_AUTO_CREATE_USER' */"
)
"""Takes back what the definition of a view, routine, trigger or event has set."""
# A server has taken all of this before, so no limit of a session may refuse it. MariaDB skips the comment of a MySQL
# after 5.7.
_SESSION = (
    f"{DEFAULTS}, autocommit = 1, foreign_key_checks = 0, innodb_strict_mode = OFF, sql_quote_show_create = 1,"
    " explicit_defaults_for_timestamp = 1, sql_select_limit = 18446744073709551615, lock_wait_timeout = 10,"
    " innodb_lock_wait_timeout = 3, wait_timeout = 86400, net_read_timeout = 86400"
    " /*M! , max_statement_time = 0, check_constraint_checks = 0, system_versioning_alter_history = KEEP */"
    " /*!80030 , max_execution_time = 0, sql_require_primary_key = 0, sql_generate_invisible_primary_key = 0 */"
    " /*!80400 , restrict_fk_on_non_standard_key = 0 */"
)
# The client's own errors; a full disk, no memory, a shutdown, a lock, a kill, a changed table, a timeout.
_PASSING = re.compile(
    r"ERROR (20\d\d|1|3|1004|1021|1026|1037|104[01]|1053|1114|115[2-9]|116[01]|1205|1213|1317|1412|1927|1969"
    r"|3024|4031)\b|(?i:errno:|errcode:|error) 28\b"
)


class Table(NamedTuple):
    """A table or a view."""

    database: str
    name: str

    @property
    def sql(self) -> str:
        """Its name in a statement."""
        return qualified(*self)


class Connection(DbSession):
    """A session as root. After an error it logs in anew.

    first
        Statements that it runs at each login.
    """

    # MariaDB's client would repeat a statement of megabytes into a pipe that nobody reads yet.
    _OPTIONS = ("--comments", "--loose-skip-print-query-on-error")
    _ERRORS = "surrogateescape"

    def __init__(self, socket: str, first: str = "DO 0") -> None:
        super().__init__(socket)
        self.socket, self._first = socket, first

    def __enter__(self) -> Connection:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def send(self, sql: str) -> None:
        super().send(sql if self._client else f"{_SESSION};\n{self._first};\n{sql}")

    def answer(self) -> list[list[str]]:
        return [list(map(db_server.unescaped, row)) for row in super().answer()]

    def column(self, sql: str) -> list[str]:
        """Return the first value of each row."""
        return [row[0] for row in self.rows(sql)]

    def rejection(self, sql: str) -> str:
        """Run statements, and return the error if the server will never take them. Raises one that may pass."""
        try:
            self.rows(sql)
        except CommandFailed as error:
            if is_passing(error.err):
                raise
            return re.sub(r" at line \d+", "", error.err)
        return ""

    def tables(self, database: str) -> dict[str, str]:
        """Return the type of each table, sequence and view of a database, without opening one."""
        if database not in self.databases():
            return {}
        return {row[0]: row[1] for row in self.rows(f"SHOW FULL TABLES FROM {db_sql.identifier(database)}")}

    def databases(self) -> list[str]:
        """Return the names of all databases."""
        return self.column("SHOW DATABASES")

    @contextlib.contextmanager
    def raised(self, variable: str, value: int) -> Iterator[None]:
        """Raise a limit for a block that a session cannot raise for itself."""
        (before,) = self.column(f"SELECT @@GLOBAL.{variable} + 0")
        self.rows(f"SET GLOBAL {variable} = {value}")
        try:
            yield
        finally:
            # A server that has ended has forgotten it, and the block's own error says more.
            with contextlib.suppress(CommandFailed):
                self.rows(f"SET GLOBAL {variable} = {before}")


def is_passing(error: str) -> bool:
    """Return whether a client's error says nothing about its statement, which may succeed later."""
    return not error.startswith("ERROR") or bool(_PASSING.search(error))


def qualified(database: str, name: str) -> str:
    """Return a table as SQL names it."""
    return f"{db_sql.identifier(database)}.{db_sql.identifier(name)}"
