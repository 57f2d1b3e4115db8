"""What backups, restores and replays cost beside the bare tools, at two sizes; in chroots, without a lab.

``python -m bench.backup_costs [ROUNDS]`` writes test/results/performance.md.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from statistics import median
from typing import NamedTuple

from backup_site import SOCKET, Site
from database_chroot import Node, small
from pages import spread, table

from bench.document import put

_ROUNDS, _SUITE = 3, "trixie"
_POOL = {"innodb_buffer_pool_size": "128M", "innodb_log_file_size": "96M", "open_files_limit": 10_000}
# As on a node. Without a certificate each start of the server would make a key, for up to seconds.
_IDENTITY = "/etc/hadb/identity.pem"
_CERTIFY = f"openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=db -keyout - >{_IDENTITY}"
_SETTINGS = {**_POOL, "ssl_cert": _IDENTITY, "ssl_key": _IDENTITY}
_LOGIN = f"--no-defaults --user=root --socket={SOCKET} --skip-ssl"
_COLUMNS = "id INT PRIMARY KEY, uuid CHAR(36), made DATETIME, text TEXT, KEY (uuid)"
_LARGE_TABLES, _ROWS_PER_MEGABYTE, _COMMITS_PER_BINLOG = 5, 1800, 10
_BARE_COPY, _BARE_DATA = "/run/site/bare", "/dbmnt/bare"
# Servers are daemons. Only in a namespace of its own are all processes ours, and the shell collects those that end.
_ALONE = ("unshare", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", '"$@"; exit', "sh")


class Cost(NamedTuple):
    """Seconds by the clock, and of all processors."""

    wall: float
    cpu: float


Turn = tuple[str, Cost, Cost]
"""A job, what it has cost hadb, and what the bare tools."""


def _cpu() -> float:
    """Return the CPU seconds of all processes so far, with those that have ended."""
    ticks = 0
    for path in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            ticks += sum(map(int, path.read_text().rpartition(")")[2].split()[11:15]))
    return ticks / os.sysconf("SC_CLK_TCK")


def _cost(job: Callable[[], object]) -> Cost:
    # Nobody pays for the writes of the one before.
    os.sync()
    cpu, began = _cpu(), time.monotonic()
    job()
    return Cost(time.monotonic() - began, _cpu() - cpu)


def _bare(site: Site, commands: str) -> Cost:
    return _cost(lambda: site.run(["bash", "-ec", f"set -o pipefail; {commands}"]))


def _restored(site: Site, **how: str) -> Cost:
    cost = _cost(lambda: site.restore(**how))
    for old in site.datadir.parent.glob("mysql.before-*"):
        shutil.rmtree(old)
    return cost


def _add_rows(site: Site, megabytes: int) -> None:
    count = megabytes * _ROWS_PER_MEGABYTE // _LARGE_TABLES
    rows = f"SELECT seq, UUID(), NOW(), REPEAT(MD5(seq), 12) FROM shop.seq_1_to_{count}"
    for number in range(_LARGE_TABLES):
        site.query(
            "SET sql_log_bin = 0",
            f"CREATE TABLE shop.t{number} ({_COLUMNS})",
            f"INSERT INTO shop.t{number} {rows}",
        )


def _add_tables(site: Site, count: int) -> None:
    made = (f"CREATE TABLE shop.t{number} ({_COLUMNS}) SELECT 1 AS id" for number in range(count))
    site.query("SET sql_log_bin = 0", *made)


def _whole(fill: Callable[[Site, int], None], site: Site, size: int, rounds: int) -> Iterator[Turn]:
    fill(site, size)
    # Or the first backup alone would have a redo log to apply.
    site.restart(**_SETTINGS)
    tool = f"mariadb-backup --defaults-file=/etc/hadb/my.cnf --target-dir={_BARE_COPY}"
    backup = f"{tool} --backup --user=root; mariadb-backup --prepare --target-dir={_BARE_COPY}"
    for _ in range(rounds):
        yield "backup", _cost(site.backup), _bare(site, backup)
        yield "whole restore", _restored(site), _bare(site, f"{tool} --copy-back --datadir={_BARE_DATA}")
        for place in (_BARE_COPY, _BARE_DATA):
            shutil.rmtree(site.outside(place))


def _one_database(site: Site, megabytes: int, rounds: int) -> Iterator[Turn]:
    _add_rows(site, megabytes)
    name = site.backup()
    reload = f"mariadb-dump {_LOGIN} --single-transaction shop >/tmp/shop; mariadb {_LOGIN} other </tmp/shop"
    for _ in range(rounds):
        site.query("CREATE OR REPLACE DATABASE other")
        ours = _cost(lambda: site.restore_databases("shop", name=name))
        yield "restore of one database", ours, _bare(site, reload)


def _replay(site: Site, binlogs: int, rounds: int) -> Iterator[Turn]:
    name, first, commits = site.backup(), site.log(), binlogs * _COMMITS_PER_BINLOG
    for row in range(0, commits, _COMMITS_PER_BINLOG):
        site.query("FLUSH NO_WRITE_TO_BINLOG BINARY LOGS")
        site.insert(*range(row, row + _COMMITS_PER_BINLOG))
    last, archive = site.last_commit(), site.share / site.timeline()
    site.archive()
    site.stop_archiver()
    logs = " ".join(f"/{log.relative_to(site.work)}" for log in sorted(archive.iterdir()) if log.name > first)
    pipe = f"mariadb-binlog --no-defaults --disable-log-bin {logs} | mariadb {_LOGIN}"
    for _ in range(rounds):
        whole = _restored(site, name=name, until=last)
        assert len(site.rows()) == commits
        alone, bare = _restored(site, name=name), _bare(site, pipe)
        assert len(site.rows()) == commits
        yield "replay", Cost(whole.wall - alone.wall, whole.cpu - alone.cpu), bare


_CASES: tuple[tuple[Callable[[Site, int, int], Iterator[Turn]], str, tuple[int, ...]], ...] = (
    (partial(_whole, _add_rows), "MB", (50, 500)),
    (partial(_whole, _add_tables), "tables", (500, 5000)),
    (_replay, "binlogs", (30, 300)),
    (_one_database, "MB", (50,)),
)


def _table(found: dict[tuple[str, str], dict[int, list[tuple[Cost, Cost]]]]) -> str:
    rows = []
    for (job, unit), sizes in sorted(found.items()):
        for size, turns in sizes.items():
            row = [f"{job}, {size:,} {unit}"]
            for kind in range(len(Cost._fields)):
                ours, bare = ([turn[side][kind] for turn in turns] for side in (0, 1))
                ratios = [one / other for one, other in zip(ours, bare, strict=True)]
                row += [spread(ours, 1), spread(bare, 2), spread(ratios, 1)]
            own, tenth = (median(ours.cpu for ours, _ in some) for some in (turns, sizes[min(sizes)]))
            rows.append([*row, f"{own / tenth:.1f}" if size > min(sizes) and tenth > 0 else ""])
    head = ("", "seconds", "bare", "ratio", "CPU seconds", "bare", "ratio", "CPU / that of a tenth")
    return table(head, rows)


def main(words: list[str]) -> None:
    """Measure, and write the table."""
    if os.getppid() != 1:
        os.execvp(_ALONE[0], [*_ALONE, sys.executable, "-m", "bench.backup_costs", *words])
    found: dict[tuple[str, str], dict[int, list[tuple[Cost, Cost]]]] = {}
    with tempfile.TemporaryDirectory(dir="/var/tmp") as work:
        blank = Node(_SUITE, Path(work, "blank"))
        blank.made(small(blank.flavour))
        blank.run(["sh", "-c", _CERTIFY])
        for case, unit, size in ((case, unit, size) for case, unit, sizes in _CASES for size in sizes):
            site = Site(_SUITE, Path(work, "site"))
            shutil.copy(blank.work / "etc" / Path(_IDENTITY).name, site.work / "etc")
            site.build(blank.work / "dbmnt/mysql", **_SETTINGS)
            try:
                for job, ours, bare in case(site, size, int(words[0]) if words else _ROUNDS):
                    print(f"{job}, {size} {unit}: {ours.wall:.1f} s, bare {bare.wall:.1f} s", flush=True)
                    found.setdefault((job, unit), {}).setdefault(size, []).append((ours, bare))
            finally:
                site.close()
            shutil.rmtree(site.work)
    print(_table(found))
    put("backup_costs", _table(found))


if __name__ == "__main__":
    main(sys.argv[1:])
