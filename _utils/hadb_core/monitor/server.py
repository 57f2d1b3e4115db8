"""Whether the server on this node commits; and its list of hot pages, saved for whoever starts it after a crash."""

from __future__ import annotations

import os
import re
import time
from pathlib import Path

from hadb_core import files
from hadb_core.database import db_facts
from hadb_core.effects import db_client
from hadb_core.errors import CommandFailed, HadbError
from hadb_core.monitor import judge
from hadb_core.monitor.node import Node
from hadb_core.notices import TOLD, Notice
from hadb_core.process import directly

_LOOK = 3  # s
_DUMP = 60  # s after the start; later five times as long
_FULL = 1 << 20  # bytes
# Errors of the server itself; those of its client begin with 2.
_ANSWERED = re.compile(r"ERROR [13-9]\d{3}")
_STATE = f"""SELECT JSON_OBJECT('version', VERSION(), 'read_only', CONCAT('', @@read_only),
 'max_connections', @@max_connections, 'connections', COUNT(*), 'dumps', @@innodb_buffer_pool_dump_at_shutdown + 0,
 'blocked', SUM(STATE IN ('Waiting for backup lock', 'Waiting for global read lock', 'Waiting for commit lock')
   AND COALESCE(INFO, '') NOT RLIKE '^ *(BACKUP|FLUSH|ALTER|CREATE|DROP|RENAME|TRUNCATE|OPTIMIZE) '),
 'running', SUM(COMMAND IN ('Query', 'Execute')),
 'committing', SUM(INFO = 'COMMIT' AND TIME >= {TOLD})) FROM information_schema.PROCESSLIST;
"""


class Server:
    """Asks the server every few seconds. It only reports: restarting a server is Pacemaker's business."""

    def __init__(self, node: Node) -> None:
        self.notice: Notice | None = None
        self.release = "-"
        self._node, self._socket, self._known = node, node.database["socket"], 0
        self._asked = self._free = self._dump = node.now

    @property
    def silent(self) -> float:
        """For how many seconds an answer is overdue, while the volume is mounted here."""
        # A server that has just started owes nothing for the time before.
        return self._node.now - self._asked if self._node.server() in (0, self._known) else 0

    def run(self) -> None:
        """Work for ever."""
        node = self._node
        while True:
            if (server := node.server()) != self._known:
                # Not at once: a server that has just started has clients to serve.
                self._asked, self._free, self._dump = node.now + _LOOK, node.now, node.now + _DUMP
                self._known, self.notice, self.release = server, None, "-"
            elif not node.is_mounted() or (server and node.now >= self._asked and self._answers()):
                self._asked = node.now + _LOOK
            time.sleep(1)

    def _answers(self) -> bool:
        try:
            self.notice = self._look()
        except (HadbError, OSError) as error:
            why = error.err if isinstance(error, CommandFailed) else str(error)
            if not _ANSWERED.search(why) and isinstance(error, CommandFailed):
                return False
            self.notice = Notice("server-refuses", f"the server refuses root: {why}", "see its error log")
        return True

    def _look(self) -> Notice | None:
        node = self._node
        (row,) = db_client.query(directly, _STATE, self._socket)
        self.release = row["version"].split()[0]
        if not row["blocked"]:
            self._free = node.now
        if row["dumps"] and node.now >= self._dump:
            self._save_hot_pages()
        if files.room(node.mount_point) < _FULL:
            return Notice(
                "volume-full", f"{node.mount_point} is full", "free space, or see docs/howto/grow.md"
            )
        notes = (files.read(Path(node.database["datadir"], name)) for name in db_facts.UPGRADE_FILES)
        return judge.of_server(row, node.now - self._free, next(filter(None, notes), ""), os.cpu_count() or 1)

    def _save_hot_pages(self) -> None:
        loading = db_client.status(directly, "Innodb_buffer_pool_load_status", self._socket)
        # Half a list must not replace the one that is still being loaded.
        if not loading.startswith("Load"):
            db_client.execute(directly, "SET GLOBAL innodb_buffer_pool_dump_now = ON;\n", self._socket)
            self._dump = self._node.now + 5 * _DUMP
