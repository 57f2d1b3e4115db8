"""A source that hadb does not manage: seeding from its own dump or backup, and the comparison before a promotion.

It has no terms, so it counts as the writer of the first. Its accounts are not taken over.
"""

from __future__ import annotations

import re
from pathlib import Path

from hadb_core import files
from hadb_core.backup.servers import gtids, hot_copy, trial
from hadb_core.backup.store.progress import Tell
from hadb_core.database import db_datadir, db_facts, db_sql
from hadb_core.effects import db_client
from hadb_core.errors import Refused
from hadb_core.findings import first_few
from hadb_core.process import RunAll, run
from hadb_core.sites import pipes
from hadb_core.sites.servers import Servers
from hadb_core.sites.state import State

DUMP = {
    "mariadb": "mariadb-dump --single-transaction --master-data=2 --gtid --routines --events --databases ...",
    "mysql": "mysqldump --single-transaction --set-gtid-purged=COMMENTED --routines --events --databases ...",
}
_POSITION = re.compile(
    r"^(?:--|/\*) SET (?:GLOBAL gtid_slave_pos|@@GLOBAL.GTID_PURGED)='\+?([^']*)'", re.MULTILINE
)
_SEED_AGAIN = "make a new seed of all its databases, then `salt-run hadb.restore standby=True replace=True`"
_OF_A_COPY = (
    *("--no-defaults", f"--socket={trial.SOCKET}", "--user=root", "--skip-ssl", "--max-allowed-packet=1G"),
    *("--routines", "--events", "--add-drop-database", "--databases"),
)
_AROUND = 1 << 20  # bytes at either end of a dump, one of which has the position
_COLUMNS = """SELECT JSON_OBJECT('table', JSON_ARRAY(TABLE_SCHEMA, TABLE_NAME), 'column', COLUMN_NAME)
FROM information_schema.COLUMNS JOIN information_schema.TABLES USING (TABLE_SCHEMA, TABLE_NAME)
WHERE TABLE_TYPE != 'VIEW' AND TABLE_SCHEMA NOT IN ('information_schema', 'performance_schema', 'mysql', 'sys')
  AND TABLE_SCHEMA != 'hadb_sites';
"""


def load(
    run_all: RunAll, servers: Servers, seed: Path, position: str, source: State, config: str, tell: Tell
) -> None:
    """Give the closed server the databases of a dump, or of a prepared ``mariadb-backup``, and their position."""
    link = servers.link
    servers.stop_following()
    servers.close()
    servers.forget_terms()
    tell(f"Loading {seed}")
    if seed.is_dir():
        with files.scratch(copy := Path(db_datadir.partial_of(link.datadir))):
            run(run_all, ["cp", "--recursive", "--no-target-directory", str(seed), str(copy)], timeout=None)
            with trial.serving(run_all, copy, config, more=["--skip-grant-tables"]):
                how = [db_client.which(["mariadb-dump"]), *_OF_A_COPY]
                pipes.pour([*how, *trial.tables(run_all, trial.SOCKET)], link, is_logged=False)
    else:
        pipes.pour(["cat", str(seed)], link, is_logged=False)
    commits = position if link.flavour == "mysql" else ",".join(gtids.state_at(position, source.commits))
    servers.begin_at(commits, source.term)


def position_of(run_all: RunAll, servers: Servers, seed: Path) -> str:
    """Return the GTIDs that a seed is of. Raises Refused for one that cannot be used."""
    again = f"make a dump at the source with `{DUMP[servers.link.flavour]}`"
    if seed.is_dir():
        said = "".join(files.text(one) for one in seed.glob("*_checkpoints"))
        words = hot_copy.binlog_info(seed).split()
        if "log-applied" not in said or len(words) < 3 or hot_copy.UNKNOWN_GTIDS in words:
            raise Refused(
                f"{seed} is no prepared backup with a GTID", f"`mariadb-backup --prepare`, or {again}"
            )
        binlog, offset, position = words[:3]
        # The tool notes an old GTID if the last commit had another server id. The source's answer cannot replace it:
        # a backup of another server may have the same place by chance.
        logged = servers.gtids_of_other_at(binlog, int(offset))
        if not set(logged) <= set(position.split(",")):
            raise Refused(
                f"{seed} names the GTIDs {position} for {binlog}:{offset}, "
                f"but the source's binlog has {','.join(logged)} there",
                again,
            )
        return position
    with seed.open("rb") as file:
        ends = file.read(_AROUND).decode(errors="replace") + "\n" + files.end(seed, _AROUND)
    if "\n-- Dump completed" not in ends[-200:]:
        raise Refused(f"{seed} does not end as a whole, uncompressed dump does", again)
    if not (found := _POSITION.search(ends)) or not found[1]:
        raise Refused(f"{seed} has no GTID position in a comment", again)
    # Only as a statement of its own: a row's line begins otherwise.
    if not run(run_all, ["grep", "-qxF", "USE `mysql`;", str(seed)], answers=(0, 1), timeout=None).code:
        raise Refused(f"{seed} has the database mysql, which would replace hadb's accounts", again)
    return "".join(found[1].split())


def refuse_differing(run_all: RunAll, servers: Servers, tell: Tell) -> None:
    """Raise Refused unless both servers have the same tables with the same rows. The source takes no writes."""
    tell("Comparing all rows")
    answers = [run(run_all, argv, stdin=stdin, timeout=None).out for argv, stdin in servers.to_both(_COLUMNS)]
    own, theirs = (_columns(answer) for answer in answers)
    if lacking := [".".join(table) for table, columns in theirs.items() if own.get(table) != columns]:
        raise Refused(f"tables are missing here, or have other columns: {first_few(lacking)}", _SEED_AGAIN)
    differing = []
    for table, columns in theirs.items():
        sums = {
            run(run_all, argv, stdin=stdin, timeout=None).out
            for argv, stdin in servers.to_both(_sum(table, columns))
        }
        differing += [".".join(table)] if len(sums) > 1 else []
    if differing:
        raise Refused(
            f"rows differ in {first_few(differing)}",
            f"if the source still gets writes, stop them; else {_SEED_AGAIN}",
        )


def _columns(answer: str) -> dict[tuple[str, ...], list[str]]:
    found: dict[tuple[str, ...], list[str]] = {}
    for row in db_facts.rows(answer, "the list of columns"):
        found.setdefault(tuple(row["table"]), []).append(row["column"])
    return {table: sorted(columns) for table, columns in found.items()}


def _sum(table: tuple[str, ...], columns: list[str]) -> str:
    """Return a query for what depends on each value of a table, and on no order or row format."""
    values = ", ".join(f"COALESCE(MD5({db_sql.quoted(one)}), '-')" for one in columns)
    digest = f"CAST(CONV(LEFT(MD5(CONCAT({values})), 15), 16, 10) AS UNSIGNED)"
    return f"SET time_zone = '+00:00'; SELECT COUNT(*), SUM({digest}) FROM {'.'.join(map(db_sql.quoted, table))};\n"
