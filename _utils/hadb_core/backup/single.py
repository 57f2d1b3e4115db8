"""Restoring some databases: dumped from a copy of the backup, tried there, then loaded into the live server."""

from __future__ import annotations

import contextlib
import json
import re
import time
import urllib.parse
from collections.abc import Collection, Sequence
from pathlib import Path
from typing import NamedTuple

from hadb_core import files, untrusted
from hadb_core.backup import dumps, manifest, progress, share, timelines, trial
from hadb_core.effects import db_client
from hadb_core.errors import CommandFailed, HadbError, Refused
from hadb_core.process import RunAll, run

# In the data directory, so that it follows a failover: for each half loaded database, the dump of what it was.
_UNFINISHED = ".hadb-unfinished"
_LOCK_TIMEOUT = "ERROR 1205 "
_DATABASES = (
    "SELECT JSON_OBJECT('name', SCHEMA_NAME /*M! , 'folder', HEX(CONVERT(SCHEMA_NAME USING filename)) */)"
    " FROM information_schema.SCHEMATA;\n"
)
_OPEN_TRANSACTIONS = (
    "SELECT JSON_OBJECT('id', ID, 'user', USER, 'host', HOST) FROM information_schema.PROCESSLIST"
    " JOIN information_schema.INNODB_TRX ON trx_mysql_thread_id = ID ORDER BY trx_started LIMIT 5;\n"
)


class Extract(NamedTuple):
    """A dump that is known to load, and the bytes of its tables."""

    dump: dumps.Dump
    size: int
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


def extract(run_all: RunAll, source: str, databases: Sequence[str], file: Path) -> Extract:
    """Dump databases from the trial server, and prove there that the dump loads."""
    refuse_absent(source, databases, trial.tables(run_all, trial.SOCKET))
    tables = trial.tables(run_all, trial.SOCKET, views=False)
    checksums = "".join(f"CHECKSUM TABLE {name};\n" for one in databases for name in tables.get(one, ()))
    before = trial.answers(run_all, checksums)
    if faults := dumps.write(run_all, trial.SOCKET, databases, file):
        raise manifest.Damaged(manifest.some(faults))
    dump = dumps.read(file)
    try:
        dumps.load(run_all, dump, trial.SOCKET)
    except HadbError as error:
        raise Refused(
            f"the dump of {', '.join(databases)} does not load: {error}", "restore the whole backup"
        ) from None
    folders = _folders(run_all, trial.SOCKET)
    size = sum(sum(files.sizes(folders[name])) for name in databases)
    other = [row[0] for row in trial.answers(run_all, checksums) if row not in before]
    why = "a dump keeps six digits of a FLOAT; a whole restore is exact"
    return Extract(
        dump, size, [f"not bit for bit as in the backup: {manifest.some(other)} ({why})"] if other else []
    )


def saved_dump(directory: Path, name: str) -> Path:
    """Return the file that a restore has saved databases in. Raises Refused for any other name."""
    saved = sorted(directory.glob("*-before-*.sql"), key=lambda path: path.name.rpartition("-before-")[2])
    for path in saved:
        if name in (path.name, str(path)):
            return path
    raise Refused(
        f"{directory} has no dump {name} of replaced databases",
        f"name one, such as {saved[-1].name}" if saved else "leave the name out to undo a whole restore",
    )


def way_back(old: str | Path) -> str:
    """Return how an operator undoes a restore."""
    return f"`salt-run hadb.restore {Path(old).name} undo=True` brings the old data back"


class Replacement:
    """Puts the databases of a dump in the place of the live ones; ``warnings`` says what failed without failing it.

    directory
        Where the old ones are saved.
    """

    def __init__(self, run_all: RunAll, socket: str, directory: Path, dump: dumps.Dump) -> None:
        self._run_all, self._socket, self._directory, self._dump = run_all, socket, directory, dump
        self.databases = [name[1:-1].replace("``", "`") for name in dump.databases]
        self._live = {
            name: folder for name, folder in _folders(run_all, socket).items() if name in self.databases
        }
        self._datadir = Path(db_client.datadir(run_all, socket))
        self.warnings: list[str] = []

    def refuse_full(self, size: int) -> None:
        """Raise Refused where tables of so many bytes, and the binlog of their load, do not fit on the volume."""
        freed = sum(sum(files.sizes(folder)) for folder in self._live.values())
        needed = max(0, size - freed) + self._dump.path.stat().st_size
        share.refuse_full(self._datadir, needed, "`salt-run state.orchestrate hadb.orch.grow`")

    def carry_out(self, tell: progress.Tell) -> str:
        """Return the file that has the old databases, ``""`` where there were none.

        After a failure it loads that file. Raises HadbError, with the command for it where that fails too.
        """
        names, unfinished = ", ".join(self.databases), untrusted.strings(self._datadir / _UNFINISHED)
        others = {name: path for name, path in unfinished.items() if name not in self.databases}
        first = next(filter(None, map(unfinished.get, self.databases)), "")
        saved = self._put_aside()
        old = first if first not in ("", str(self._dump.path)) else saved
        if saved not in ("", old):
            self.warnings.append(f"an earlier restore was interrupted; what it had left is in {saved}")
        self._note(others | dict.fromkeys(self.databases, old))
        tell(f"Loading {names}" + (f"; {way_back(old)}" if old else ""))
        try:
            skipped = dumps.load(self._run_all, self._dump, self._socket)
        except (HadbError, OSError) as error:
            if saved and not first and self._is_put_back(Path(saved)):
                self._note(others)
                notes = "".join(f"; {one}" for one in self.warnings)
                raise HadbError(f"{names} was not restored: {error}. The old data is back{notes}") from None
            back = f", or {way_back(old)}" if old else ""
            raise HadbError(
                f"{names} is half restored: {error}. What to do: restore it again{back}"
            ) from None
        self._note(others)
        if skipped:
            self.warnings.append(
                f"views are left out, because they need what is not there: {', '.join(skipped)}"
            )
        return old

    def _is_put_back(self, saved: Path) -> bool:
        with contextlib.suppress(HadbError, OSError):
            dumps.load(self._run_all, dumps.read(saved), self._socket)
            return True
        return False

    def _note(self, unfinished: dict[str, str]) -> None:
        if unfinished:
            files.replace(self._datadir / _UNFINISHED, json.dumps(unfinished))
        else:
            (self._datadir / _UNFINISHED).unlink(missing_ok=True)

    def _put_aside(self) -> str:
        """Save what can be read of the live databases, and return the file."""
        if not self._live:
            return ""
        self._refuse_locked()
        first = urllib.parse.quote(self.databases[0], safe="")
        stamps = (timelines.stamp(time.time() + later) for later in range(60))
        paths = (self._directory / f"{first}-before-{stamp}.sql" for stamp in stamps)
        old = next(path for path in paths if not path.exists())
        if faults := dumps.write(self._run_all, self._socket, list(self._live), old):
            # What the server cannot read, a specialist may.
            kept = old.with_suffix(".files")
            kept.mkdir(mode=0o700)
            for folder in filter(Path.exists, self._live.values()):
                run(self._run_all, ["cp", "--recursive", str(folder), str(kept)], timeout=None)
            self.warnings.append(
                f"{old} lacks what could not be read ({manifest.some(faults)}); the old files are in {kept}"
            )
        run(self._run_all, ["sync", "--file-system", str(old)], timeout=None)
        self._refuse_locked()
        return str(old)

    def _refuse_locked(self) -> None:
        """Raise Refused where a session would keep the databases from being dropped."""
        tables = trial.tables(self._run_all, self._socket, views=False)
        locks = ", ".join(f"{table} WRITE" for name in self._live for table in tables.get(name, ()))
        probe = f"SET lock_wait_timeout = {dumps.LOCK_WAIT}; LOCK TABLES {locks};\n"
        try:
            db_client.execute(self._run_all, probe if locks else "", self._socket)
        except CommandFailed as error:
            # A damaged table cannot be locked either, and is what a restore is for.
            if _LOCK_TIMEOUT not in error.err:
                return
            sessions = db_client.query(self._run_all, _OPEN_TRANSACTIONS, self._socket)
            listed = ", ".join(f"session {one['id']} of {one['user']}@{one['host']}" for one in sessions)
            raise Refused(
                f"{', '.join(self._live)} has been in use for {dumps.LOCK_WAIT} s, so nothing was changed; "
                f"open transactions, the oldest first: {listed or 'none'}",
                "stop its clients, or find the session with SHOW PROCESSLIST and KILL it",
            ) from None


def _folders(run_all: RunAll, socket: str) -> dict[str, Path]:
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
