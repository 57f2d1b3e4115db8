"""Taking some databases out of a working copy of a backup, as a dump that is known to load."""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from pathlib import Path
from typing import NamedTuple

from hadb_core.backup import dumps, manifest, room, trial
from hadb_core.effects import db_client
from hadb_core.errors import HadbError, Refused
from hadb_core.findings import first_few
from hadb_core.process import RunAll

_DATABASES = (
    "SELECT JSON_OBJECT('name', SCHEMA_NAME /*M! , 'folder', HEX(CONVERT(SCHEMA_NAME USING filename)) */)"
    " FROM information_schema.SCHEMATA;\n"
)


class Extract(NamedTuple):
    """A dump that is known to load."""

    dump: dumps.Dump
    warnings: list[str]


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


def extract(run_all: RunAll, source: str, databases: Sequence[str], file: Path, disk: room.Disk) -> Extract:
    """Dump databases from the trial server, which runs on ``disk``, and prove there that the dump loads."""
    refuse_absent(source, databases, trial.tables(run_all, trial.SOCKET))
    tables = trial.tables(run_all, trial.SOCKET, views=False)
    checksums = "".join(f"CHECKSUM TABLE {name};\n" for one in databases for name in tables.get(one, ()))
    before = trial.answers(run_all, checksums)
    if faults := dumps.write(trial.SOCKET, databases, file):
        raise manifest.Damaged(first_few(faults))
    dumps.finish(file, databases)
    dump = dumps.read(file)
    try:
        dumps.load(run_all, dump, trial.SOCKET, disk)
    except room.Full:
        raise
    except HadbError as error:
        raise Refused(
            f"the dump of {', '.join(databases)} does not load: {error}", "restore the whole backup"
        ) from None
    loaded = folders(run_all, trial.SOCKET)
    dump.tables = sum(room.length(loaded[name]) for name in databases)
    other = [row[0] for row in trial.answers(run_all, checksums) if row not in before]
    why = "a dump keeps six digits of a FLOAT; a whole restore is exact"
    return Extract(dump, [f"not bit for bit as in the backup: {first_few(other)} ({why})"] if other else [])


def estimate(backup: Path, databases: Sequence[str]) -> dumps.Cost:
    """Return about what the load of a backup's databases writes, without a dump of them."""
    tables = sum(room.length(backup / _encoded(name)) for name in databases)
    return dumps.Cost(tables, tables)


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
