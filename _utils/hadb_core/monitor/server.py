"""Whether the server on this node commits; and its list of hot pages, saved for whoever starts it after a crash."""

from __future__ import annotations

import os
import re
import time
from pathlib import Path

from hadb_core import untrusted
from hadb_core.database import db_facts, db_paths, db_server
from hadb_core.effects import daemon, server_paths
from hadb_core.errors import CommandFailed, HadbError
from hadb_core.findings import Finding, finding
from hadb_core.monitor import commits, waits
from hadb_core.monitor.logs import Logs
from hadb_core.monitor.node import Node
from hadb_core.monitor.session import Session
from hadb_core.monitor.slow_disk import SlowDisk
from hadb_core.monitor.waiting_clients import WaitingClients
from hadb_core.notices import TOLD

_INTERVAL = 2  # s
_FIRST_DUMP = 60  # s after the start
# A dump walks the whole buffer pool under its mutex, so a larger pool is dumped less often.
_DUMP_INTERVAL, _LONGEST_DUMP_INTERVAL, _DUMP_BYTES = 300, 3600, 16 << 30
# Errors of the server itself; those of its client begin with 2, and 1053 and 1927 say that the session has ended.
_ANSWERED = re.compile(r"ERROR (?!1053|1927|4031)[13-9]\d{3}")
_BUFFER_POOL = """SELECT @@innodb_buffer_pool_dump_at_shutdown + 0, @@innodb_buffer_pool_size;
SHOW GLOBAL STATUS LIKE 'Innodb_buffer_pool_load_status'"""


class Server:
    """Asks the server every few seconds. It only reports: restarting a server is Pacemaker's business."""

    def __init__(self, node: Node) -> None:
        self.release = ""
        self._node = node
        self._session = Session(node.database["socket"])
        self._clients, self._logs = WaitingClients(self._session.rows), Logs(node.database["config_file"])
        self.disk = SlowDisk(node)
        self._findings: list[Finding] = []
        self._episodes: list[waits.Episode] = []
        self._journal = waits.Journal()
        self._misplaced: list[db_paths.Use] | None = None
        self._known = 0
        self._next_probe = self._next_dump = node.now

    def findings(self) -> list[Finding]:
        """Return what is wrong with the server."""
        # A server that has just started owes nothing for the time before.
        if self._node.server() in (0, self._known) and self._node.now - self._next_probe >= TOLD:
            return [finding("server-silent", "the server does not answer", "see its error log")]
        return [*(one.finding for one in self._all_episodes()), *self._findings]

    def gauges(self) -> daemon.Gauges:
        """Return the metrics of a server that runs here."""
        seconds = self._clients.seconds
        known = {
            "clients_waiting": (
                len(seconds),
                "Sessions that wait for a lock on a row, a table or the server.",
            ),
            "longest_wait_seconds": (max(seconds, default=0), "The age of the oldest statement that waits."),
        }
        return known if self.release else {}

    def _all_episodes(self) -> list[waits.Episode]:
        return [*self._episodes, *self.disk.episodes()]

    def run(self) -> None:
        """Work for ever."""
        node = self._node
        while True:
            if (server := node.server()) != self._known:
                self._follow(server)
            elif server:
                if node.now >= self._next_probe and self._answers():
                    self._next_probe = node.now + (0 if self._clients.commits.is_waiting else _INTERVAL)
            elif not node.is_mounted():
                self._next_probe = node.now + _INTERVAL
            for line in self._journal.lines(node.now, self._all_episodes()):
                print(line, flush=True)
            time.sleep(1)

    def _follow(self, server: int) -> None:
        # Not at once: a server that has just started has clients to serve.
        self._next_probe = self._node.now + _INTERVAL
        self._next_dump = self._node.now + _FIRST_DUMP
        self._known, self._findings, self.release = server, [], ""
        self._clients, self._episodes, self._misplaced = WaitingClients(self._session.rows), [], None
        self._logs = Logs(self._node.database["config_file"])
        self._session.close()

    def _answers(self) -> bool:
        try:
            self._findings = self._look()
        except (HadbError, OSError, ValueError, LookupError) as error:
            self._session.close()
            why = error.err if isinstance(error, CommandFailed) else str(error)
            if isinstance(error, CommandFailed) and not _ANSWERED.search(why):
                return False
            if db_server.is_full(why):
                self._episodes = self._clients.shut_out(self._node.now)
            else:
                refusal = finding("server-refuses", f"the server refuses root: {why}", "see its error log")
                self._episodes, self._findings = [], [refusal]
        return True

    def _look(self) -> list[Finding]:
        node, was_logged_in, sample = self._node, self._session.is_open, self._session.sample()
        self.release = sample.version.split()[0]
        self._episodes = self._clients.look(node.now, sample)
        if node.now >= self._next_dump:
            self._save_hot_pages()
        self._logs.rotate(self._session)
        if self._misplaced is None:
            self._misplaced = self._off_volume()
        # The one connection above the limit is for the resource agent and for an administrator.
        if sample.connections > sample.max_connections and not was_logged_in:
            self._session.close()
        notes = (untrusted.text(Path(node.database["datadir"], name)) for name in db_facts.UPGRADE_FILES)
        found = list(commits.of_server(sample, next(filter(None, notes), ""), os.cpu_count() or 1))
        return [*found, db_paths.off_volume(self._misplaced)] if self._misplaced else found

    def _off_volume(self) -> list[db_paths.Use]:
        """Return the parts of the instance that would stay on this node; none of them moves while a server runs."""
        # Some options are no variables, and the file may have changed since the start.
        settings = server_paths.configured(self._node.database["config_file"]) | self._session.places()
        return db_paths.misplaced(settings, self._node.mount_point, os.path.realpath)

    def _save_hot_pages(self) -> None:
        (is_wanted, size), (_, loading) = self._session.rows(_BUFFER_POOL)
        # Half a list must not replace the one that is still being loaded.
        if loading.startswith("Load"):
            return
        if is_wanted == "1":
            self._session.rows("SET GLOBAL innodb_buffer_pool_dump_now = ON")
        interval = _DUMP_INTERVAL * max(1, int(size) / _DUMP_BYTES)
        self._next_dump = self._node.now + min(interval, _LONGEST_DUMP_INTERVAL)
