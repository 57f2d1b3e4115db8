"""When the chain of the certificate in the server's option file expires."""

from __future__ import annotations

import contextlib
import time
from pathlib import Path

from hadb_core.effects import expiry, server_paths
from hadb_core.errors import HadbError
from hadb_core.findings import Finding, finding
from hadb_core.monitor.node import Node
from hadb_core.process import directly

_INTERVAL = 10  # s


class Certificate:
    """``end`` is in seconds since 1970; ``None`` where the server has no certificate of the site's."""

    def __init__(self, node: Node) -> None:
        self.end: float | None = None
        self._node = node
        self._path = Path()
        self._texts: dict[str, str] = {}

    def finding(self) -> Finding | None:
        """Return that it has expired."""
        if self.end is None or time.time() < self.end:
            return None
        day = time.strftime("%Y-%m-%d", time.localtime(self.end))
        found = f"the certificate {self._path} on {self._node.name} expired on {day}, so clients that verify it fail"
        return finding("certificate-expired", found, "renew it, see docs/howto/tls.md")

    def run(self) -> None:
        """Work for ever."""
        while True:
            with contextlib.suppress(HadbError, OSError):
                self.look()
            time.sleep(_INTERVAL)

    def look(self) -> None:
        """Read it again if it has changed."""
        database = self._node.database
        settings = {"datadir": database["datadir"], **server_paths.configured(database["config_file"])}
        if (texts := expiry.read(settings)) != self._texts:
            self._texts, self.end = texts, None
            if first := expiry.first_end(directly, texts):
                self._path, self.end = expiry.files_of(settings)[first[0]], first[1]
