"""When the certificate in the server's option file expires."""

from __future__ import annotations

import contextlib
import ssl
import time
from pathlib import Path

from hadb_core import files, untrusted
from hadb_core.database import db_config
from hadb_core.errors import HadbError
from hadb_core.findings import Finding, finding
from hadb_core.monitor.node import Node
from hadb_core.process import directly, run

_INTERVAL = 10  # s


class Certificate:
    """``end`` is in seconds since 1970; ``None`` where the server has no certificate of the site's."""

    def __init__(self, node: Node) -> None:
        self.end: float | None = None
        self._node = node
        self._path = self._pem = ""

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
        named = db_config.of_server(files.read(database["config_file"]) or "").get("ssl_cert", "")
        self._path = str(Path(database["datadir"], named))
        # Resolved, because certbot and its like keep links; only the date of what they lead to is told.
        pem = untrusted.text(Path(self._path).resolve()) if named else ""
        if pem != self._pem:
            self._pem, self.end = pem, None
            if pem:
                said = run(directly, ["openssl", "x509", "-noout", "-enddate"], stdin=pem).out
                self.end = ssl.cert_time_to_seconds(said.partition("=")[2])
