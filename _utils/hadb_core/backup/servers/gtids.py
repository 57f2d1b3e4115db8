"""Restored data gets GTIDs that no earlier timeline has used, so that a replica of one of those stops with an error."""

from __future__ import annotations

import re
import time
import uuid
from collections.abc import Collection
from pathlib import Path

from hadb_core import files, untrusted
from hadb_core.backup.servers import hot_copy, trial
from hadb_core.backup.store import instance
from hadb_core.database import db_config, db_datadir
from hadb_core.effects import db_client
from hadb_core.process import RunAll

_DOMAIN = re.compile(r"\b(\d+)-\d+-\d+\b")
_GTID = re.compile(r"\b(\d+)-(\d+)-(\d+)\b")
# Each second since 1970 has so many sequence numbers, more than a server can use in one.
_PER_SECOND = 10**6


def replica_position(run_all: RunAll) -> str:
    """Return the last GTIDs that the trial server has applied as a replica; of MySQL nothing."""
    if trial.flavour() == "mysql":
        return ""
    return str(
        db_client.query(run_all, "SELECT JSON_OBJECT('at', @@gtid_slave_pos);\n", trial.SOCKET)[0]["at"]
    )


def domains(run_all: RunAll, copy: Path) -> set[str]:
    """Return MariaDB's replication domains in a backup, and in what the trial server has replayed on it."""
    return set(_DOMAIN.findall(f"{replica_position(run_all)} {hot_copy.binlog_info(copy)}"))


def for_a_standby(run_all: RunAll, copy: Path, of_source: str) -> list[str]:
    """Keep the trial server's GTIDs, and have it forget whom its original followed. Returns :func:`state_at`."""
    db_client.execute(run_all, "RESET REPLICA ALL;\n", trial.SOCKET)
    if trial.flavour() == "mysql":
        (copy / "auto.cnf").unlink(missing_ok=True)
        return []
    return state_at(hot_copy.binlog_info(copy), of_source)


def state_at(position: str, of_source: str) -> list[str]:
    """Return MariaDB's last GTID of each server at a position, which has only that of each domain; those come last.

    of_source
        What the source's binlog has now.
    """
    last = _GTID.findall(position)
    earlier = [
        one
        for one in _GTID.findall(of_source)
        if any(
            one[0] == domain and one[1] != server and int(one[2]) < int(number)
            for domain, server, number in last
        )
    ]
    return ["-".join(one) for one in (*earlier, *last)]


def renew_mysql(run_all: RunAll, copy: Path) -> None:
    """Have MySQL take a new UUID at its next start, and miss a transaction in every replica."""
    db_client.execute(run_all, f"SET GLOBAL gtid_purged = '+{uuid.uuid4()}:1';\n", trial.SOCKET)
    (copy / "auto.cnf").unlink(missing_ok=True)


def renew_mariadb(
    new: instance.Volume, datadir: Path, config: str, known: Collection[str], kept: Collection[str] | None
) -> list[str]:
    """Have MariaDB go on from a sequence number that only the clock decides, and return warnings.

    new, datadir
        The directory that is about to be put in place, and that place. The server is stopped.
    known
        The domains, beside the server's own.
    kept
        For a standby, the GTIDs to go on from instead; empty if its source had none. ``None`` for any other restore.

    A replica may be ahead of the archive, so no number that hadb can read is known to be unused.
    """
    settings = db_config.of_server(files.text(config))
    # The server's account can write the record of the name, and links in the data directory.
    base = datadir / (settings.get("log_bin") or Path(new.basename).name or "binlog")
    is_elsewhere = not base.is_relative_to(datadir)
    base = base if is_elsewhere else new.datadir / base.relative_to(datadir)
    if not is_elsewhere and not base.parent.resolve().is_relative_to(new.datadir.resolve()):
        return [
            f"{base.parent} is a link out of the data directory, so a replica may not notice this restore"
        ]
    logs = instance.logs_of(new._replace(basename=str(base.with_suffix(""))))
    # Data that an undo brings back has binlogs of its own, and continues them.
    if not (new.datadir / db_datadir.SIGNS["mariadb"]).exists() or (logs and not is_elsewhere):
        return []
    # The server reads this file when its index lists no binlog.
    state, owner = base.with_suffix(".state"), new.datadir.stat()
    every = {*known, *_DOMAIN.findall(untrusted.text(state)), settings.get("gtid_domain_id", "0")}
    last = f"{settings.get('server_id', 1)}-{int(time.time()) * _PER_SECOND}"
    begun = [f"{domain}-{last}" for domain in sorted(every)] if kept is None else kept
    lines = "".join(f"{one}\n" for one in begun)
    files.replace(state, lines, mode=0o660, owner=(owner.st_uid, owner.st_gid))
    if not logs:
        return []
    index = datadir / settings.get("log_bin_index", base.with_suffix(".index"))
    (index if index.suffix else index.with_suffix(".index")).unlink(missing_ok=True)
    return [f"{logs[-1]} and the binlogs before it no longer expire; remove them with the old data"]
