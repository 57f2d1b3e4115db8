"""The server's stop, start and crash recovery on this machine's own kernel and disk: in a chroot, without a lab."""

from __future__ import annotations

import os
import random
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

import pymysql
import yaml
from database_chroot import Node, small
from pages import table
from scenario.lab import DEFAULTS
from scenario.wait import until

from bench.document import MANUAL, put
from bench.peer import data

_ROWS = 40_000_000  # 9 GB
_LARGE = {"innodb_buffer_pool_size": "8G"}
_CASES: Mapping[str, Mapping[str, object]] = {
    "8 GiB": _LARGE,
    "8 GiB, MariaDB's own `innodb_io_capacity`": {**_LARGE, "innodb_io_capacity": 200},
    "128 MiB": {},
}
_HEAD = (
    "buffer pool",
    "dirty pages",
    "stop",
    "start",
    "pool loaded",
    "end after `kill -9`",
    "start with recovery",
)
_UPDATES_A_SECOND, _PER_COMMIT, _WRITING_SECONDS = 1000, 10, 60
_PATIENCE = 600.0


class _Server:
    """MariaDB with hadb's defaults, and without TLS: the agent has its certificate ready."""

    def __init__(self, node: Node, settings: Mapping[str, object]) -> None:
        defaults = yaml.safe_load(DEFAULTS.read_text(encoding="utf-8"))["database"]["settings"]
        self.database = {**small(node.flavour), "settings": {**defaults, **settings}}
        self._node = node
        self._process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        self._node.configure(self.database)
        self._process = self._node.spawn("mariadbd", "--defaults-file=/etc/hadb/my.cnf", "--skip-ssl")
        until(self._logs_in, _PATIENCE, "the server does not start", 0.01)

    def end(self, number: int) -> None:
        assert self._process
        self._process.send_signal(number)
        self._process.wait(_PATIENCE)

    def wait_loaded(self) -> None:
        until(lambda: "completed" in self.status("load_status"), _PATIENCE, "the pool is not loaded", 0.1)

    def fill(self) -> None:
        for statement in filter(str.strip, (data.ACCOUNTS + data.TABLE + data.grown(0, _ROWS)).split(";")):
            self._cursor.execute(statement)

    def write(self) -> None:
        """Update rows all over the table at a steady rate."""
        dice, began = random.Random(0), time.monotonic()
        for done in range(0, _UPDATES_A_SECOND * _WRITING_SECONDS, _PER_COMMIT):
            time.sleep(max(0, began + done / _UPDATES_A_SECOND - time.monotonic()))
            rows = dice.sample(range(1, _ROWS), _PER_COMMIT)
            self._cursor.execute("UPDATE bench.sbtest1 SET k = k + 1 WHERE id IN %s", (rows,))

    def status(self, name: str) -> str:
        self._cursor.execute("SHOW GLOBAL STATUS LIKE %s", (f"Innodb_buffer_pool_{name}",))
        return str(self._cursor.fetchall()[0][1])

    def _logs_in(self) -> bool:
        socket = os.fspath(self._node.work / "run/mysqld/mysqld.sock")
        try:
            connection = pymysql.connect(unix_socket=socket, user="root", autocommit=True, ssl_disabled=True)
        except pymysql.OperationalError:
            return False
        self._cursor = connection.cursor()
        return True


def _timed(step: Callable[[], None]) -> str:
    began = time.monotonic()
    step()
    return f"{time.monotonic() - began:.1f} s"


def _measure(server: _Server) -> Sequence[str]:
    start, loaded = _timed(server.start), _timed(server.wait_loaded)
    server.write()
    dirty = f"{int(server.status('pages_dirty')):,}"
    killed, recovery = _timed(lambda: server.end(signal.SIGKILL)), _timed(server.start)
    server.wait_loaded()
    server.write()
    return dirty, _timed(lambda: server.end(signal.SIGTERM)), start, loaded, killed, recovery


def main() -> None:
    """Measure each case once, and write the table."""
    rows = []
    with tempfile.TemporaryDirectory(dir="/var/tmp") as work:
        node = Node("trixie", Path(work))
        try:
            first = _Server(node, _LARGE)
            node.made(first.database)
            first.start()
            first.fill()
            first.end(signal.SIGTERM)
            for title, settings in _CASES.items():
                rows.append((title, *_measure(_Server(node, settings))))
                print(dict(zip(_HEAD, rows[-1], strict=True)), flush=True)
        finally:
            node.stop(signal.SIGKILL)
    put("native", table(_HEAD, rows), MANUAL)


if __name__ == "__main__":
    main()
