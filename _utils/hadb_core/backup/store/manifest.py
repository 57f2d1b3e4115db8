"""A backup's manifest: who made it, where it lies on which timeline, and its files with their checksums."""

from __future__ import annotations

import datetime
import hashlib
import io
import re
import stat
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any

from hadb_core.backup.store import binlog, records, timelines
from hadb_core.database import db_facts
from hadb_core.effects import sizes
from hadb_core.errors import HadbError
from hadb_core.findings import first_few

NAME = "hadb-backup.json"
_NEEDED = {"node", "bytes", "server", "filesystem"}
_CHUNK = 1 << 18  # bytes; they stay in the processor's cache


class Damaged(HadbError):
    """A backup is not as it was made; another one may do."""


def write(folder: Path, about: Mapping[str, Any]) -> None:
    """Finish a backup: nothing in it is written after this."""
    records.write(folder / NAME, {**about, "files": checksums(folder, _files(folder))})


def read(folder: Path) -> timelines.Backup:
    """Return a backup, without its list of files. Raises OSError or ValueError where it cannot be read."""
    about = records.read(folder / NAME)
    if lacking := _NEEDED - about.keys():
        raise ValueError(f"{NAME} lacks {', '.join(sorted(lacking))}")
    about.pop("files", None)
    if "damaged" not in about and db_facts.flavour(about["server"]) == "mysql":
        about["damaged"] = _without_rows(folder)
    log, copied = about.get("log") or {}, about.get("copied")
    try:
        return timelines.Backup(
            folder.name,
            about.get("timeline") or log.get("place") or f"log-{about['filesystem']}-first",
            binlog.Position(binlog.number(Path(log["file"]).name), log["position"]) if log else None,
            datetime.datetime.fromisoformat(copied).timestamp() if copied else timelines.stamped(folder.name),
            about,
        )
    except (KeyError, TypeError, AttributeError):
        raise ValueError(f"{NAME} has no valid binlog position") from None


def damage(about: Mapping[str, Any]) -> list[str]:
    """Return a line for each table that is damaged in a backup, or that it lacks."""
    return [f"{one['database']}.{one['table']}: {one['why']}" for one in about.get("damaged") or ()]


def checksums(folder: Path, names: Iterable[str]) -> dict[str, str]:
    """Read some files of a folder, each as soon as it is named: a fresh copy is still in the kernel's cache then."""
    return dict(sorted((name, _checksum(f"{folder}/{name}")) for name in names if name != NAME))


def verify(folder: Path, found: Mapping[str, str] | None = None) -> bool:
    """Compare a backup, or a copy of one, with its manifest; return False for format 1, which lists no files.

    found
        The :func:`checksums` of its files, if they have just been read.

    Raises :class:`Damaged` with the files that differ.
    """
    try:
        wanted = records.read(folder / NAME).get("files")
        if wanted is None:
            return False
        found = found or checksums(folder, _files(folder))
    except (OSError, ValueError) as error:
        raise Damaged(str(error)) from None
    faults = [
        f"{name} {'has a wrong checksum' if name in found else 'is missing'}"
        for name, checksum in wanted.items()
        if found.get(name) != checksum
    ]
    if faults:
        raise Damaged(first_few(faults))
    return True


def _without_rows(folder: Path) -> list[dict[str, str]]:
    """Return the tables that are empty in a backup of MySQL by a release up to 1.3."""

    def decoded(name: str) -> str:
        return re.sub(r"@([0-9a-f]{4})", lambda found: chr(int(found[1], 16)), name)

    return [
        {
            "database": decoded(path.parent.name),
            "table": decoded(path.stem),
            "why": "hadb 1.3 has copied no rows",
        }
        for path in sorted(path for kind in ("MYD", "CSV") for path in folder.glob(f"*/*.{kind}"))
        if path.parent.name != "mysql"
    ]


def _files(folder: Path) -> Iterator[str]:
    for place, name, status in sizes.files_below(str(folder)):
        if stat.S_ISREG(status.st_mode) or Path(place, name).is_file():
            yield f"{place}/{name}".removeprefix(f"{folder}/")


def _checksum(path: str) -> str:
    digest = hashlib.sha256()
    with io.FileIO(path) as file:
        while chunk := file.read(_CHUNK):
            digest.update(chunk)
    return digest.hexdigest()
