"""The server's binary log, saved beside the backups: with it a restore can end at any moment. Names, places and command lines.

A log belongs to one *line*: a restore begins a new one, as the server then counts its logs from the first again.
"""

from __future__ import annotations

import datetime
import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from hadb_core import files
from hadb_core.database import db_datadir, db_settings
from hadb_core.errors import Refused
from hadb_core.process import RunAll, run

SETTINGS: Mapping[str, Any] = {
    "log_bin": "binlog",
    # After a crash the server reads the last one whole before it serves.
    "max_binlog_size": "64M",
    "binlog_expire_logs_seconds": 2 * 86400,
    # Later servers keep all logs as long as nobody fetches them, until the volume is full.
    "loose_slave_connections_needed_for_purge": 0,
}
"""What the server needs for it, on top of what every server of hadb has."""
PROGRAMS = ("mariadb-binlog", "mysqlbinlog")
NONE = "ERROR 1381 "  # ER_NO_BINARY_LOGGING, both servers
NEXT = "/run/hadb-log.conf"  # what hadb-log.service fetches, and where to
BEFORE = "~"  # behind the name of a log that is being fetched again: its copy until then
# Where mariadb-backup says up to where a copy has everything; the first name is that of MariaDB 10.
_POSITION = ("xtrabackup_binlog_info", "mariadb_backup_binlog_info")


def switched_off(settings: Mapping[Any, Any]) -> bool:
    """Return whether a site has the server write no binary log; ``settings`` as the schema takes them."""
    read = (db_settings.canonical(str(key), value) for key, value in settings.items())
    return any(name == "skip_log_bin" and not db_settings.is_off(said) for name, said in read)


def filesystem(run_all: RunAll, path: str) -> str:
    """Return the UUID of the filesystem that a path is on: it tells one cluster's database from another's."""
    return run(run_all, ["findmnt", "--noheadings", "--output=UUID", f"--target={path}"]).out.strip()


def place(filesystem: str, datadir: Path) -> str:
    """Return the directory, beside the backups, for the logs of the instance in a data directory."""
    made = json.loads(files.read(datadir / db_datadir.MARKER) or "{}")
    return f"{places_of(filesystem)}{made.get('restored', 'first')}"


def places_of(filesystem: str) -> str:
    """Return how the directories begin that have the logs of the database on a filesystem."""
    return f"log-{filesystem}-"


def names(shown: str) -> list[str]:
    """Return the logs that a server has, in order; ``shown`` is its answer to ``SHOW BINARY LOGS``."""
    return [line.split("\t")[0] for line in shown.splitlines() if line]


def first_to_fetch(there: Sequence[str], saved: Sequence[str]) -> str:
    """Return the log from which on the server's logs are fetched: the last saved one may lack its end.

    there, saved
        The names of those that the server has, in order, and of the files that were saved.
    """
    last = max((name.removesuffix(BEFORE) for name in saved), key=_number, default="")
    return last if last in there else there[0]


def position(copy: Path) -> dict[str, Any]:
    """Return from where on the binary log has what a copy of the instance lacks, nothing where the server wrote none."""
    told = next(
        (path.read_text(encoding="utf-8") for name in _POSITION if (path := copy / name).is_file()), ""
    )
    words = told.split()
    return {"file": words[0], "position": int(words[1])} if len(words) > 1 else {}


def completed_by(
    found: Mapping[str, Mapping[str, Any]], moment: datetime.datetime
) -> dict[str, Mapping[str, Any]]:
    """Return the backups from which a restore can go on to a moment: they were complete before it, and know their log.

    found
        What the backups say of themselves, by their name.
    """
    return {
        name: about
        for name, about in found.items()
        if about.get("log") and datetime.datetime.fromisoformat(about["copied"]) <= moment
    }


def chosen(folders: Sequence[Path], first: str) -> list[Path]:
    """Return the logs from one on, in order, each from the folder that has the most of it.

    Raises :class:`Refused` where one is missing.
    """
    found: dict[str, Path] = {}
    for path in (path for folder in folders for path in folder.glob(f"{first.rpartition('.')[0]}.*")):
        name = path.name.removesuffix(BEFORE)
        if not name.rpartition(".")[2].isdecimal() or _number(name) < _number(first):
            continue
        if name not in found or path.stat().st_size > found[name].stat().st_size:
            found[name] = path
    ordered = sorted(found, key=_number)
    for wanted, name in enumerate(ordered or [""], _number(first)):
        if not name or _number(name) != wanted:
            raise Refused(
                f"the binary log number {wanted} was not saved, so what followed the backup is not whole",
                "restore as the backup has it: leave `until` out",
            )
    return [found[name] for name in ordered]


def sources(run_all: RunAll, backups: Path, place_of_log: str, datadir: Path) -> list[Path]:
    """Return where the logs of a place are: beside the backups and, while the instance is still that one, in its data directory."""
    own = datadir.is_dir() and place(filesystem(run_all, str(datadir.parent)), datadir) == place_of_log
    return [backups / place_of_log, *([datadir] if own else [])]


def saved_until(folders: Sequence[Path], first: str, now: datetime.datetime) -> datetime.datetime | None:
    """Return up to when folders have the logs from one on, ``None`` where they have none: what is saved ends with its last change.

    folders
        As :func:`sources` returns them: the server's own logs lack nothing.
    """
    saved, *own = folders
    logs = f"{first.rpartition('.')[0]}.[0-9]*"
    if any(path for folder in own for path in folder.glob(logs)):
        return now
    changes = [path.stat().st_mtime for path in saved.glob(logs)]
    return datetime.datetime.fromtimestamp(max(changes), datetime.timezone.utc) if changes else None


def reached(ends: Mapping[str, str], node: str, moment: datetime.datetime) -> datetime.datetime:
    """Return how far a restore on a node can go. Raises :class:`Refused` where the other node has more of what is wanted.

    ends
        Up to when each node that answers has the log, as ISO time, ``""`` for one that has none.
    """
    known = {one: datetime.datetime.fromisoformat(end) for one, end in ends.items() if end}
    best = max(known, key=lambda one: (min(known[one], moment), one == node), default=node)
    if best != node:
        here = f"ends at {known[node].astimezone():%Y-%m-%d %H:%M:%S %Z}" if node in known else "is missing"
        raise Refused(
            f"the binary log saved on {node}, which has the volume, {here}; {best} has more of it",
            f"`crm node standby {node}` gives {best} the volume; restore then, and end with `crm node online {node}`",
        )
    return min(known.get(node, moment), moment)


def statements(program: str, logs: Sequence[Path], start: int, until: datetime.datetime) -> list[str]:
    """Return the command line that writes what the logs hold, from a position in the first to a moment; it needs :data:`UTC`."""
    moment = until.astimezone(datetime.timezone.utc).strftime("%Y-%m-%d %H:%M:%S")
    limits = [f"--start-position={start}", f"--stop-datetime={moment}"]
    return [program, "--no-defaults", *limits, *map(str, logs)]


UTC = {"TZ": "UTC0"}


def outdated(places: Mapping[str, Sequence[str]], abouts: Sequence[Mapping[str, Any]]) -> list[str]:
    """Return the saved logs that no backup needs, as paths below the directory of the backups.

    places
        The logs by their place, of one filesystem.
    abouts
        What the backups that are kept say of themselves.
    """
    needed: dict[str, int] = {}
    for log in (about["log"] for about in abouts if about.get("log")):
        first = _number(log["file"])
        needed[log["place"]] = min(first, needed.get(log["place"], first))
    return [
        f"{where}/{name}"
        for where, logs in places.items()
        for name in logs
        if where not in needed or _number(name.removesuffix(BEFORE)) < needed[where]
    ]


def _number(name: str) -> int:
    return int(name.rpartition(".")[2])
