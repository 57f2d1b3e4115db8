"""A server that runs from a copy, without contact to anybody: to check it, read it, or replay binlogs on it."""

from __future__ import annotations

import contextlib
import os
import signal
import time
from collections.abc import Iterator, Mapping
from pathlib import Path

from hadb_core import files
from hadb_core.backup import manifest
from hadb_core.database import db_server, db_sql, db_trial
from hadb_core.effects import db_client
from hadb_core.errors import CommandFailed
from hadb_core.process import RunAll, run

DIRECTORY = db_server.OF_BACKUPS
SOCKET = f"{DIRECTORY}/mysqld.sock"
_OPTIONS = f"{DIRECTORY}/my.cnf"
_GUARD = ("start-stop-daemon", f"--pidfile={DIRECTORY}/guard.pid")
_LIFETIME = 86400  # s, after which one that was left behind is ended
_START = 600  # s; a large redo log takes its time
_PAUSE = 0.2  # s
_TABLES = (
    "SELECT JSON_OBJECT('database', TABLE_SCHEMA, 'name', TABLE_NAME, 'view', TABLE_TYPE = 'VIEW')"
    " FROM information_schema.TABLES"
    " WHERE TABLE_SCHEMA NOT IN ('information_schema', 'performance_schema', 'mysql', 'sys');\n"
)
PLACES = ("innodb_data_home_dir", "innodb_log_group_home_dir", "innodb_undo_directory")
"""Settings that put a part of the instance elsewhere."""
# These win over the option file. Nothing is run, logged or heard by others; all files are the copy's own.
_ALONE = (
    "--skip-networking",
    "--skip-log-bin",
    "--general-log=OFF",
    "--slow-query-log=OFF",
    "--event-scheduler=OFF",
    "--max-allowed-packet=1G",
    "--innodb-buffer-pool-size=64M",
    "--loose-innodb-buffer-pool-load-at-startup=OFF",
    "--loose-innodb-buffer-pool-dump-at-shutdown=OFF",
    *(f"--{name}=./" for name in PLACES),
)
# What MySQL's performance_schema would keep 200 MB for.
_UNWATCHED = (
    "digests-size",
    "error-size",
    "events-stages-history-long-size",
    "events-statements-history-long-size",
    "events-transactions-history-long-size",
    "events-waits-history-long-size",
    "max-digest-length",
    "max-memory-classes",
    "max-statement-classes",
)
_ALONE_OF: Mapping[str, tuple[str, ...]] = {
    "mariadb": (
        "--aria-log-dir-path=./",
        "--loose-server-audit-logging=OFF",
        "--loose-performance-schema=OFF",
        "--skip-ssl",
    ),
    "mysql": (
        "--innodb-log-buffer-size=2M",
        "--mysqlx=OFF",
        # It knows up to where the binary log is in the copy.
        "--performance-schema=ON",
        *(f"--loose-performance-schema-{name}=0" for name in _UNWATCHED),
        "--max-connections=10",
        "--table-open-cache=400",
        "--table-definition-cache=400",
        # Each start would make keys, which takes seconds.
        "--loose-auto-generate-certs=OFF",
        "--loose-caching-sha2-password-auto-generate-rsa-keys=OFF",
        "--loose-sha256-password-auto-generate-rsa-keys=OFF",
    ),
}
_SMALL_REDO = {"mariadb": "--innodb-log-file-size=8M", "mysql": "--innodb-redo-log-capacity=8M"}


@contextlib.contextmanager
def serving(run_all: RunAll, copy: Path, config: str, *, full_size: bool = False) -> Iterator[None]:
    """Run a server from a copy, at :data:`SOCKET`. It writes there, so never give it a finished backup.

    config
        The option file of the database that the copy is of.
    full_size
        With the redo log that the real server will need.

    Raises ``manifest.Damaged`` with the server's own words when it does not start.
    """
    program = db_client.which(db_server.NAMES)
    flavour = "mariadb" if program.endswith("mariadbd") else "mysql"
    server = [
        program,
        f"--defaults-file={_OPTIONS}",
        f"--datadir={copy}",
        # A server that starts empties this, and the live one has its temporary tables in its own.
        f"--tmpdir={copy}",
        "--user=root",
        f"--socket={SOCKET}",
        f"--pid-file={DIRECTORY}/mysqld.pid",
        f"--log-error={DIRECTORY}/error.log",
        *_ALONE,
        *_ALONE_OF[flavour],
        *([] if full_size else [_SMALL_REDO[flavour]]),
    ]
    with files.scratch(DIRECTORY) as scratch:
        # The server's account could not read the copy.
        files.replace(
            _OPTIONS, db_trial.without(db_trial.without(files.read(config) or "", "user"), "init_file")
        )
        limited = ["--exec", "/usr/bin/timeout", "--", str(_LIFETIME)]
        run(run_all, [*_GUARD, "--start", "--background", "--make-pidfile", *limited, *server])
        try:
            if not _answers(run_all):
                log = (files.read(scratch / "error.log") or "it wrote no log").splitlines()
                said = [line.partition("[ERROR] ")[2] for line in log if "[ERROR] " in line] or log[-5:]
                raise manifest.Damaged(f"no server starts from it: {manifest.some(said)}")
            yield
            end(run_all)
        finally:
            discard()


def end(run_all: RunAll) -> None:
    """Shut the server down cleanly."""
    if guard := _guard():
        run(
            run_all,
            ["start-stop-daemon", "--stop", "--oknodo", f"--pid={guard}", f"--retry=TERM/{_START}"],
            timeout=None,
        )


def discard() -> None:
    """Kill the server, also one that a killed run has left. One that is still starting would ignore a TERM."""
    if guard := _guard():
        with contextlib.suppress(ProcessLookupError):
            os.killpg(os.getpgid(guard), signal.SIGKILL)


def _guard() -> int:
    pid = (files.read(f"{DIRECTORY}/guard.pid") or "").strip()
    return int(pid) if pid and SOCKET in (files.read(f"/proc/{pid}/cmdline") or "") else 0


def tables(run_all: RunAll, socket: str, *, views: bool = True) -> dict[str, list[str]]:
    """Return the tables of the site's databases, as SQL names them."""
    found: dict[str, list[str]] = {}
    for row in db_client.query(run_all, _TABLES, socket):
        if views or not row["view"]:
            name = f"{db_sql.identifier(row['database'])}.{db_sql.identifier(row['name'])}"
            found.setdefault(row["database"], []).append(name)
    return found


def check(run_all: RunAll) -> list[str]:
    """Have the server read every table, and return the databases. Raises ``manifest.Damaged``."""
    names = [name for some in tables(run_all, SOCKET, views=False).values() for name in some]
    try:
        rows = answers(run_all, "".join(f"CHECK TABLE {name} QUICK;\n" for name in names))
    except CommandFailed as error:
        raise manifest.Damaged(f"CHECK TABLE failed: {db_server.said(error.err)}") from None
    faults = {row[0]: row[-1] for row in reversed(rows) if len(row) > 3 and row[-2].lower() == "error"}
    if faults:
        raise manifest.Damaged(
            manifest.some([f"table {name}: {why}" for name, why in sorted(faults.items())])
        )
    return sorted(tables(run_all, SOCKET))


def answers(run_all: RunAll, sql: str) -> list[list[str]]:
    """Return the rows of statements that cannot answer in JSON, however long they take."""
    said = run(run_all, db_server.local_client(db_client.program(), SOCKET), stdin=sql, timeout=None).out
    return [line.split("\t") for line in said.splitlines()]


def _answers(run_all: RunAll) -> bool:
    """Wait until the server answers, and return False when it has ended or takes for ever."""
    deadline = time.monotonic() + _START
    while not Path(SOCKET).is_socket():
        if time.monotonic() > deadline or run(run_all, [*_GUARD, "--status"], answers=(0, 1, 3)).code:
            return False
        time.sleep(_PAUSE)
    try:
        db_client.execute(run_all, "DO 1;\n", SOCKET)
    except CommandFailed:
        return False
    return True
