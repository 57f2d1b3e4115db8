"""A server that runs from a copy, without contact to anybody: to check it, read it, or replay binlogs on it."""

from __future__ import annotations

import contextlib
import math
import pwd
import re
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path

from hadb_core import files, untrusted
from hadb_core.backup.servers.connection import Table
from hadb_core.backup.store import manifest
from hadb_core.database import db_config, db_paths, db_server, db_trial
from hadb_core.effects import db_client
from hadb_core.effects.private_server import PrivateServer
from hadb_core.errors import CommandFailed, Unreadable
from hadb_core.findings import first_few
from hadb_core.process import ANY_ANSWER, RunAll, run

DIRECTORY = db_server.OF_BACKUPS
SOCKET = PrivateServer(DIRECTORY).socket
RELAY_LOG = "hadb-relay"
# The server's account could not read the copy. What the site has set for a replica would change a replay.
_LEFT_OUT = re.compile(
    r"user|init_(file|slave|replica)|(replicate|slave|replica|relay|master|rpl)_\w+|log_(slave|replica)_updates"
    r"|gtid_(strict_mode|ignore_duplicates|mode)|encrypt_binlog|binlog_encryption"
)
LIFETIME = 86400  # s, after which one that was left behind is ended
_START = 600  # s; a large redo log takes its time
_TABLES = (
    "SELECT JSON_OBJECT('database', TABLE_SCHEMA, 'name', TABLE_NAME)"
    " FROM information_schema.TABLES"
    " WHERE TABLE_SCHEMA NOT IN ('information_schema', 'performance_schema', 'mysql', 'sys');\n"
)
# Only the names can be read without waiting for a migration that has a table locked.
_NOT_VIEWS = _TABLES.replace(";", " AND TABLE_TYPE <> 'VIEW';")
_NOT_INNODB = _TABLES.replace(";", " AND ENGINE <> 'InnoDB';")
PLACES = ("innodb_data_home_dir", "innodb_log_group_home_dir", "innodb_undo_directory")
"""Settings that put a part of the instance elsewhere."""
# These win over the option file. Nothing is run, logged or heard by others; all files are the directory's own.
_APART = (
    "--general-log=OFF",
    "--slow-query-log=OFF",
    "--event-scheduler=OFF",
    "--innodb-buffer-pool-size=64M",
    "--loose-innodb-buffer-pool-load-at-startup=OFF",
    "--loose-innodb-buffer-pool-dump-at-shutdown=OFF",
    *(f"--{name}=./" for name in PLACES),
)
_APART_OF: Mapping[str, tuple[str, ...]] = {
    "mariadb": (
        "--aria-log-dir-path=./",
        "--loose-server-audit-logging=OFF",
        "--loose-performance-schema=OFF",
        "--skip-slave-start",
    ),
    "mysql": ("--mysqlx=OFF", "--skip-replica-start"),
}
_OF_A_COPY = (
    "--user=root",
    "--skip-log-bin",
    "--max-allowed-packet=1G",
    # With this a table's DATA DIRECTORY counts for nothing, except in MySQL's InnoDB.
    "--loose-skip-symbolic-links",
    f"--relay-log={RELAY_LOG}",
    "--relay-log-purge=OFF",
    # A replica skips what has its own id.
    "--server-id=4294967295",
    "--replicate-same-server-id",
    # The binlog does not say that a session has switched this off.
    "--innodb-strict-mode=OFF",
    # A copy counts only after a clean shutdown, so nothing has to survive a crash.
    "--innodb-flush-log-at-trx-commit=0",
    "--innodb-doublewrite=OFF",
    "--sync-relay-log-info=0",
    # A check reads page by page. The kernel's cache reads ahead at less cost than InnoDB, whose own way 0 turns off.
    "--loose-innodb-flush-method=fsync",
    "--innodb-read-ahead-threshold=0",
)
# No binlog has the accounts and grants that a restore has given its data, so a replay across it may lack what a later
# statement changes: an account, a grant on a database, table or routine, or a role. Each restore sets them anew.
_NO_SUCH_ACCESS = "1133,1141,1147,1269,1396,1403,1410"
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
_OF_A_COPY_OF: Mapping[str, tuple[str, ...]] = {
    "mariadb": (f"--slave-skip-errors={_NO_SUCH_ACCESS},1959,1962",),
    "mysql": (
        f"--replica-skip-errors={_NO_SUCH_ACCESS},3162,3523",
        "--innodb-log-buffer-size=2M",
        # It replays commits with and without a GTID.
        "--gtid-mode=OFF_PERMISSIVE",
        "--replica-parallel-workers=1",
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
# With these MariaDB and MySQL write all changed pages, as fast as the disk takes them.
_EAGER = (
    "SET GLOBAL innodb_io_capacity_max = 1000000, innodb_io_capacity = 1000000,"
    " innodb_max_dirty_pages_pct_lwm = 0, innodb_max_dirty_pages_pct = 0;\n"
)
_DIRTY, _FEW_PAGES = "Innodb_buffer_pool_pages_dirty", 1000
_FLUSH_INTERVAL = 1.5  # s; the page cleaner wakes once a second
_REDO = {"mariadb": "--innodb-log-file-size", "mysql": "--innodb-redo-log-capacity"}

# A replay keeps this mode, whatever the binlog says of the session. With it a strict MariaDB would fail the statement.
_NO_DIRECTORIES = "SET GLOBAL sql_mode = CONCAT_WS(',', NULLIF(@@GLOBAL.sql_mode, ''), 'NO_DIR_IN_CREATE');\n"


def flavour() -> str:
    """Return which server this node has."""
    return "mariadb" if db_client.which(db_server.NAMES).endswith("mariadbd") else "mysql"


@contextlib.contextmanager
def serving(
    run_all: RunAll, copy: Path, config: str, pool: int = 0, more: Sequence[str] = ()
) -> Iterator[None]:
    """Run a server from a copy, at :data:`SOCKET`. It writes there, so never give it a finished backup.

    config
        The option file of the database that the copy is of.
    pool
        For a replay: the bytes of its buffer pool. It then has the redo log that the real server will need.
    more
        Further options.

    Raises ``manifest.Damaged`` with the server's own words when it does not start.
    """
    options = [f"--innodb-buffer-pool-size={pool}" if pool else f"{_REDO[flavour()]}=8M"]
    # It would take seconds to make a key, which only a client without hadb's options needs.
    options += ["--skip-ssl"] if flavour() == "mariadb" else []
    with files.scratch(DIRECTORY):
        try:
            start(run_all, DIRECTORY, copy, config, [*options, *more])
            yield
            end()
        finally:
            discard()


def start(run_all: RunAll, directory: str, copy: Path, config: str, options: Sequence[str]) -> None:
    """Start a server from a copy, with its socket and its log in a directory. Raises as :func:`serving`."""
    detach(copy)
    told = db_config.of_server(files.read(config) or "")
    options = [*_OF_A_COPY, *_OF_A_COPY_OF[flavour()], *options]
    _launch(run_all, directory, copy, _apart(config, filter(_LEFT_OUT.fullmatch, told)), options)
    # Only where it is needed: each routine that a replay creates keeps that mode.
    if flavour() == "mysql" and told.get("innodb_directories"):
        db_client.execute(run_all, _NO_DIRECTORIES, PrivateServer(directory).socket)


@contextlib.contextmanager
def serving_original(run_all: RunAll, datadir: Path, config: str, recovers_by: str) -> Iterator[None]:
    """Do what :func:`serving` does for data that is no copy: as its owner, and as durably as the real server.

    recovers_by
        The name of the binlogs in that directory, if its server has crashed.
    """
    owner = pwd.getpwuid(datadir.stat().st_uid)
    options = [f"--user={owner.pw_name}", f"--log-bin={recovers_by}" if recovers_by else "--skip-log-bin"]
    with files.scratch(DIRECTORY):
        untrusted.share(DIRECTORY, owner.pw_gid)
        try:
            _launch(
                run_all, DIRECTORY, datadir, _apart(config, ("user", "init_file", "skip_log_bin")), options
            )
            yield
        finally:
            # Where that fails, the next start recovers as after any crash.
            with contextlib.suppress(Unreadable):
                end()
            discard()


def _apart(config: str, left_out: Iterable[str]) -> str:
    """Return an option file without some settings, and without the paths at which the live server writes."""
    settings = files.read(config) or ""
    told = db_config.of_server(settings)
    written = (
        one.option for one in db_paths.uses(told) if one.role != db_paths.READ and "/" in told[one.option]
    )
    # The sizes of its data files and its keys it needs.
    needed = ("innodb_data_file_path", "keyring_file_data", "keyring_encrypted_file_data")
    for name in {*left_out, *written}.difference(needed):
        settings = db_trial.without(settings, name)
    return settings


def _launch(run_all: RunAll, directory: str, datadir: Path, settings: str, options: Sequence[str]) -> None:
    server = [
        db_client.which(db_server.NAMES),
        f"--defaults-file={directory}/my.cnf",
        f"--datadir={datadir}",
        # A server that starts empties this, and the live one has its temporary tables in its own.
        f"--tmpdir={datadir}",
        *_APART,
        *_APART_OF[flavour()],
        *options,
    ]
    Path(directory).mkdir(mode=0o700, exist_ok=True)
    # MariaDB reads it again for INSTALL PLUGIN, by then as its own account, whose group has the directory.
    place = Path(directory).stat()
    files.replace(f"{directory}/my.cnf", settings, mode=db_config.MODE, owner=(place.st_uid, place.st_gid))
    private = PrivateServer(directory)
    # Where memory runs out, the kernel takes this server and not the live one.
    private.start(run_all, [str(LIFETIME)], ["choom", "-n", "1000", "--", *server])
    try:
        private.wait(run_all, _START)
    except (Unreadable, CommandFailed):
        log = (files.read(private.log) or "it wrote no log").rstrip().split("\n")
        said = [line.partition("[ERROR] ")[2] for line in log if "[ERROR] " in line] or log[-5:]
        raise manifest.Damaged(f"no server starts from it: {first_few(said)}") from None


def detach(copy: Path) -> None:
    """Remove MariaDB's pointers to the live files of tables with a DATA DIRECTORY; the copy has those beside them."""
    for pointer in copy.glob("*/*.isl"):
        pointer.unlink()


def write_back(run_all: RunAll) -> None:
    """Have the server write its changed pages from here on at once, and wait for that. Its shutdown is then short."""
    db_client.execute(run_all, _EAGER, SOCKET)
    before = math.inf
    while _FEW_PAGES < (dirty := int(db_client.status(run_all, _DIRTY, SOCKET) or 0)) < before:
        before = dirty
        time.sleep(_FLUSH_INTERVAL)


def end() -> None:
    """Shut the server down cleanly."""
    PrivateServer(DIRECTORY).stop(_START)


def discard() -> None:
    """Kill the server, also one that a killed run has left."""
    PrivateServer(DIRECTORY).kill()


def listed(run_all: RunAll, socket: str, *, views: bool = True) -> list[Table]:
    """Return the tables of the site's databases."""
    rows = db_client.query(run_all, _TABLES if views else _NOT_VIEWS, socket)
    return [Table(row["database"], row["name"]) for row in rows]


def tables(run_all: RunAll, socket: str) -> dict[str, list[str]]:
    """Return the same by database, as SQL names them."""
    found: dict[str, list[str]] = {}
    for one in listed(run_all, socket):
        found.setdefault(one.database, []).append(one.sql)
    return found


def faults(run_all: RunAll, some: Sequence[Table]) -> tuple[list[str], str]:
    """Have the server read tables. Return what is wrong with each, ``""`` if nothing, and why the list ends early."""
    # With QUICK, MyISAM reads only its indexes, and passes a table whose rows are gone.
    others = {Table(row["database"], row["name"]) for row in db_client.query(run_all, _NOT_INNODB, SOCKET)}
    # The answers are told apart by a line between them: a name in them may hold anything.
    asked = "".join(
        f"CHECK TABLE {one.sql}{'' if one in others else ' QUICK'}; SELECT '\\tchecked';\n" for one in some
    )
    client = [*db_server.local_client(db_client.program(), SOCKET, raw=False), "--skip-reconnect"]
    done = run(run_all, client, stdin=asked, answers=ANY_ANSWER, timeout=None)
    *answered, _ = re.split(r"^\\tchecked$", done.out, flags=re.MULTILINE)
    errors = (re.search(r"\tcheck\t[Ee]rror\t(.*)", answer) for answer in answered)
    return [error[1] if error else "" for error in errors], db_server.said(done.err) if done.code else ""


def check(run_all: RunAll) -> None:
    """Have the server read every table. Raises ``manifest.Damaged``."""
    every = listed(run_all, SOCKET, views=False)
    found, failure = faults(run_all, every)
    if failure:
        raise manifest.Damaged(f"CHECK TABLE failed: {failure}")
    pairs = sorted(zip(every, found, strict=True))
    if lines := [f"table {one.database}.{one.name}: {why}" for one, why in pairs if why]:
        raise manifest.Damaged(first_few(lines))
