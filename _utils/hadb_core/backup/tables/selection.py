"""Which databases a restore of some of them means, and where a server has them."""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from pathlib import Path

from hadb_core.backup.servers.connection import Connection
from hadb_core.backup.store import room
from hadb_core.effects import db_client
from hadb_core.errors import Refused
from hadb_core.process import RunAll

_DATABASES = (
    "SELECT JSON_OBJECT('name', SCHEMA_NAME /*M! , 'folder', HEX(CONVERT(SCHEMA_NAME USING filename)) */)"
    " FROM information_schema.SCHEMATA;\n"
)


def names(written: object, known: Collection[str]) -> list[str]:
    """Return the databases that an operator means by a list, or by names with commas; a name may have one too."""
    listed = (
        written
        if isinstance(written, list | tuple)
        else [written]
        if written in known
        else str(written).split(",")
    )
    found = list(dict.fromkeys(filter(None, (str(name).strip() for name in listed))))
    if not found:
        raise Refused("no database was given", "write database=nova, or database=nova,nova_api")
    return found


def refuse_absent(source: str, databases: Sequence[str], there: Collection[str]) -> None:
    """Raise Refused where databases are not among those that a backup has."""
    if absent := [name for name in databases if name not in there]:
        raise Refused(
            f"{source} holds no tables of a database {', '.join(absent)}",
            f"name one that it has: {', '.join(sorted(there))}" if there else "name another backup",
        )


def roll_back_prepared(server: Connection) -> bool:
    """End the prepared XA transactions of a working copy, which no client has seen; return whether it had one."""
    prepared = server.rows("XA RECOVER")
    for form, length, _, data in prepared:
        both = data.encode(errors="surrogateescape")
        server.rejection(
            f"XA ROLLBACK X'{both[: int(length)].hex()}', X'{both[int(length) :].hex()}', {form}"
        )
    return bool(prepared)


def size(backup: Path, databases: Sequence[str]) -> int:
    """Return the bytes of some databases in a backup."""
    return sum(room.length(backup / _encoded(name)) for name in databases)


def folders(run_all: RunAll, socket: str) -> dict[str, Path]:
    """Return the directory of each database of a server."""
    datadir = Path(db_client.datadir(run_all, socket))
    rows = db_client.query(run_all, _DATABASES, socket)
    return {
        row["name"]: datadir / (bytes.fromhex(row.get("folder", "")).decode() or _encoded(row["name"]))
        for row in rows
    }


def _encoded(name: str) -> str:
    """Return the directory of a database of MySQL, which does not tell; it is right for names in ASCII."""
    return re.sub(r"\W", lambda found: f"@{ord(found[0]):04x}", name, flags=re.ASCII)
