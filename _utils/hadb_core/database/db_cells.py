"""The database URLs that Nova keeps for its cells. It goes by these, and not by ``nova.conf``."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import unquote

from hadb_core.database import db_sql

# The copies that restores keep and prepare are read by nobody.
PLACES = """SELECT JSON_OBJECT('kind', 'cells', 'database', TABLE_SCHEMA) FROM information_schema.COLUMNS
 WHERE TABLE_NAME = 'cell_mappings' AND COLUMN_NAME = 'database_connection'
 AND TABLE_SCHEMA NOT LIKE 'hadb\\_kept\\_%' AND TABLE_SCHEMA NOT LIKE '~hadb%';
"""
# As SQLAlchemy reads it. `urlsplit` would end a password at a / or a #.
_URL = re.compile(r"[^:/]+://([^:/]*):([^@]*)@((\[[^\]]*\]|[^:/?]*)[^?]*)")
# The cell keeps its own address: Nova's {hostname} has no port, and no brackets around an IPv6 address.
_TEMPLATE = "{scheme}://{username}:{password}@%s?{query}"


@dataclass(frozen=True)
class Cell:
    """A cell whose URL has a password in it. ``user`` and ``host`` may be placeholders, such as ``{username}``.

    place
        Host, port and database, as the URL has them.
    """

    table: str
    uuid: str
    user: str
    host: str
    place: str
    password: str = field(repr=False)

    def __str__(self) -> str:
        return f"cell {self.uuid} in {self.table}"

    @property
    def remedy(self) -> str:
        """The command after which Nova takes the password from ``nova.conf``."""
        # Without a transport URL, nova-manage gives the cell that of nova.conf.
        transport = " --transport-url none:///" if not self.uuid.strip("0-") else ""
        url = _TEMPLATE % self.place
        return f"`nova-manage cell_v2 update_cell --cell_uuid {self.uuid}{transport} --database_connection '{url}'`"


def query(databases: Iterable[str]) -> str:
    """Return the query for the cells of databases that :data:`PLACES` has found."""
    return "SET SESSION lock_wait_timeout = 5;\n" + "".join(
        f"SELECT JSON_OBJECT('database', {db_sql.text(name)}, 'uuid', uuid, 'url', database_connection)"
        f" FROM {db_sql.identifier(name)}.cell_mappings;\n"
        for name in databases
    )


def with_passwords(rows: Iterable[Mapping[str, Any]]) -> Iterator[Cell]:
    """Yield the cells that hold a password of their own."""
    for row in rows:
        if (url := _URL.match(row["url"] or "")) and url[2] != "{password}":
            table = f"{row['database']}.cell_mappings"
            yield Cell(table, str(row["uuid"]), unquote(url[1]), url[4].strip("[]"), url[3], unquote(url[2]))
