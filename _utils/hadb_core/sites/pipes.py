"""SQL of any length from a program into this site's server, while that is closed to clients."""

from __future__ import annotations

import subprocess
from collections.abc import Sequence

from hadb_core.database import db_server
from hadb_core.effects import db_client
from hadb_core.errors import CommandFailed
from hadb_core.process import start
from hadb_core.sites.link import Link


def pour(read: Sequence[str], link: Link, *, is_logged: bool) -> None:
    """Run what a program prints."""
    writing = "transaction_read_only" if link.flavour == "mysql" else "tx_read_only"
    first = f"--init-command=SET SESSION {writing} = 0, SESSION sql_log_bin = {int(is_logged)}"
    write = [*db_server.local_client(db_client.program(), link.socket), "--max-allowed-packet=1G", first]
    reader = start(read, stdin=subprocess.DEVNULL)
    assert reader.stdout and reader.stderr
    writer = start(write, stdin=reader.stdout, stdout=subprocess.DEVNULL)
    reader.stdout.close()
    _, said = writer.communicate()
    complaint = reader.stderr.read().decode(errors="replace")
    if reader.wait() and not writer.returncode:
        raise CommandFailed(read[:1], reader.returncode, err=complaint)
    if writer.returncode:
        error = db_server.without_values(db_server.said(said.decode(errors="replace")))
        raise CommandFailed(write[:1], writer.returncode, err=error)
