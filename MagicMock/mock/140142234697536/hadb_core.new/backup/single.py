"""Restoring one database: dumped from a copy of the backup, tried there, then loaded into the live server."""

from __future__ import annotations

import contextlib
import shlex
import time
import urllib.parse
from collections.abc import Collection, Iterator
from pathlib import Path

from hadb_core import files
from hadb_core.backup import manifest, staging, timelines, trial
from hadb_core.database import db_sql
from hadb_core.effects import db_client
from hadb_core.errors import CommandFailed, HadbError, Refused
from hadb_core.process import RunAll, run

_DUMP = (
    "--no-defaults",
    "--user=root",
    "--max-allowed-packet=1G",
    "--single-transaction",
    "--quick",
    "--hex-blob",
    "--routines",
    "--events",
    "--triggers",
    "--add-drop-database",
)
# MySQL would have the server take transactions for done that it has not seen.
_DUMP_OF = {"mariadb-dump": ("--dump-history", "--skip-ssl"), "mysqldump": ("--set-gtid-purged=OFF",)}
_TRUST = "log_bin_trust_function_creators"


def refuse_absent(backup: str, database: str, there: Collection[str]) -> None:
    """Raise Refused where a database is not among those of a backup."""
    if database not in there:
        raise Refused(
            f"{backup} holds no tables of a database {database}",
            f"name one that it has: {', '.join(sorted(there))}" if there else "name another backup",
        )


def extract(run_all: RunAll, backup: str, database: str, dump: Path) -> list[str]:
    """Dump a database from the trial server, prove there that the dump loads, and return warnings."""
    there = trial.tables(run_all, trial.SOCKET)
    refuse_absent(backup, database, there)
    checksums = "".join(f"CHECKSUM TABLE {name};\n" for name in there[database])
    before = trial.answers(run_all, checksums)
    if faults := _dump(run_all, trial.SOCKET, database, dump):
        raise manifest.Damaged(faults)
    try:
        staging.load(dump, trial.SOCKET)
    except HadbError as error:
        raise Refused(f"the dump of {database} does not load: {error}", "restore the whole backup") from None
    other = [row[0] for row in trial.answers(run_all, checksums) if row not in before]
    why = "a dump keeps six digits of a FLOAT; a whole restore is exact"
    return [f"not bit for bit as in the backup: {manifest.some(other)} ({why})"] if other else []


def put_aside(run_all: RunAll, socket: str, database: str, directory: Path) -> tuple[Path, list[str]]:
    """Save what can be read of a live database; return the file, and warnings."""
    old = directory / f"{urllib.parse.quote(database, safe='')}-before-{timelines.stamp(time.time())}.sql"
    faults = _dump(run_all, socket, database, old)
    warnings = []
    if faults:
        # What the server cannot read, a specialist may.
        ask = f"SELECT JSON_OBJECT('hex', HEX(CONVERT({db_sql.text(database)} USING filename)));\n"
        plain = database.isascii() and database.isidentifier()
        folder = (
            database if plain else bytes.fromhex(db_client.query(run_all, ask, socket)[0]["hex"]).decode()
        )
        source, kept = Path(db_client.datadir(run_all, socket), folder), old.with_suffix(".files")
        run(run_all, ["cp", "--recursive", str(source), str(kept)], timeout=None)
        warnings = [f"{old} lacks what could not be read ({faults}); the old files are in {kept}"]
    run(run_all, ["sync", "--file-system", str(old)], timeout=None)
    return old, warnings


def replace(run_all: RunAll, socket: str, database: str, dump: Path, old: Path | None) -> None:
    """Load a dump into the live server. Raises HadbError with the command that brings the old data back."""
    try:
        with _trusting(run_all, socket):
            staging.load(dump, socket)
    except (HadbError, OSError) as error:
        back = f", or {way_back(old)}" if old else ""
        raise HadbError(f"{database} is half restored: {error}. What to do: restore it again{back}") from None


def way_back(old: Path) -> str:
    """Return how an operator undoes the restore."""
    return f"`{Path(db_client.program()).name} < {shlex.quote(str(old))}` on the active node brings the old data back"


def _dump(run_all: RunAll, socket: str, database: str, file: Path) -> str:
    """Dump a database as far as it can be read, and return what could not."""
    program = db_client.which(tuple(_DUMP_OF))
    file.touch(mode=0o600, exist_ok=False)
    argv = [
        program,
        *_DUMP,
        *_DUMP_OF[Path(program).name],
        "--force",
        f"--socket={socket}",
        f"--result-file={file}",
    ]
    said = run(run_all, [*argv, "--databases", "--", database], answers=range(256), timeout=None)
    if "-- Dump completed" not in files.end(file, 200) and said.code != 3:  # 3: a table's rows cannot be read
        file.unlink()
        raise CommandFailed(argv, said.code, err=said.err)
    return manifest.some(said.err.strip().splitlines()) if said.code else ""


@contextlib.contextmanager
def _trusting(run_all: RunAll, socket: str) -> Iterator[None]:
    """Let the server take functions that were made before it wrote a binlog."""
    before = db_client.query(run_all, f"SELECT JSON_OBJECT('value', @@{_TRUST} + 0);\n", socket)[0]["value"]
    db_client.execute(run_all, f"SET GLOBAL {_TRUST} = 1;\n", socket)
    try:
        yield
    finally:
        db_client.execute(run_all, f"SET GLOBAL {_TRUST} = {int(before)};\n", socket)
