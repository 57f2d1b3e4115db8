"""``python3 -m hadb_core.sites.start DATADIR``, for ocf:hadb:server: exits with 0 if the server may take writes.

A site that was away may have been replaced as the writer. It asks before its server lets a client in.
"""

from __future__ import annotations

import contextlib
import sys

from hadb_core.database import db_roles
from hadb_core.database.db_roles import NO_TERM, Seen
from hadb_core.effects import site_role
from hadb_core.errors import CommandFailed
from hadb_core.process import directly
from hadb_core.sites import link
from hadb_core.sites.servers import Servers

_PATIENCE = 2  # s that a failover waits for another site which is silent


def may_write(datadir: str) -> bool:
    """Return that, and store it where the other site has been promoted."""
    role, other_site = site_role.read(datadir), link.read()
    if role and role.is_writer and other_site:
        with contextlib.suppress(CommandFailed):
            seen = Seen(NO_TERM, Servers(directly, other_site).other(_PATIENCE).term)
            if due := db_roles.due(role, seen, role.term.writer):
                site_role.write(datadir, role := due[1])
    return not role or role.is_writer


if __name__ == "__main__":
    sys.exit(0 if may_write(sys.argv[1]) else 1)
