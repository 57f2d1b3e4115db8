"""One lasting connection to the local server, held by its own client program."""

from __future__ import annotations

import contextlib
import subprocess

from hadb_core.database import db_server
from hadb_core.effects import db_client
from hadb_core.errors import CommandFailed
from hadb_core.process import start

_END = "end of the answer"


class DbSession:
    """Logs in at the first question, and again after :meth:`close`."""

    _OPTIONS: tuple[str, ...] = ()
    _ERRORS = "replace"  # for bytes that are no UTF-8

    def __init__(self, socket: str) -> None:
        self._socket = socket
        self._client: subprocess.Popen[bytes] | None = None

    @property
    def is_open(self) -> bool:
        """Whether it has a connection from an earlier question."""
        return self._client is not None

    def rows(self, sql: str) -> list[list[str]]:
        """Return the rows of statements. Hangs with a server that does; raises CommandFailed at any error."""
        self.send(sql)
        return self.answer()

    def send(self, sql: str) -> None:
        """Begin statements without waiting for their :meth:`answer`."""
        client = self._client = self._client or self._start()
        assert client.stdin
        with contextlib.suppress(BrokenPipeError):
            client.stdin.write(f"{sql};\nSELECT '{_END}';\n".encode(errors=self._ERRORS))
            client.stdin.flush()

    def answer(self) -> list[list[str]]:
        """Return the rows of what was sent, as :meth:`rows` does."""
        client = self._client
        assert client and client.stdout and client.stderr
        found: list[list[str]] = []
        for line in client.stdout:
            row = line.decode(errors=self._ERRORS).removesuffix("\n")
            if row == _END:
                return found
            found.append(row.split("\t"))
        # In batch mode the client exits at the first error.
        code, said = client.wait(), client.stderr.read().decode(errors="replace")
        self.close()
        raise CommandFailed([db_client.program()], code, err=db_server.said(said))

    def close(self) -> None:
        """Log out."""
        if self._client:
            # At the end of its input the client says goodbye, so that the server logs no aborted connection.
            self._client.communicate()
            self._client = None

    def _start(self) -> subprocess.Popen[bytes]:
        # Not raw: a statement in the process list may have tabs and line breaks, and any length.
        argv = db_server.local_client(db_client.program(), self._socket, raw=False)
        return start([*argv, "--unbuffered", "--skip-reconnect", "--max-allowed-packet=1G", *self._OPTIONS])
