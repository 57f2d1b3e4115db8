"""The replay of a statement that has dropped a table although a foreign key refers to it.

MariaDB refuses that only for keys that it has loaded since its start. So it passes after a failover, and then fails in
a replay that has used the tables.
"""

from __future__ import annotations

import re

from hadb_core.backup.store import binlog
from hadb_core.backup.store.binlog import Event, Segment

_IS_A_PARENT = "1451"
_DROPS = re.compile(r"(?is)\s*(/\*.*?\*/\s*)*(DROP|CREATE\s+OR\s+REPLACE)\s")
# The session's switches are the first variable of a query event. This byte and bit are `foreign_key_checks = 0`.
_SWITCHES, _UNCHECKED = 17, 0x04


def has_stopped(errno: str, commit: Segment) -> bool:
    """Return whether that is why a commit has failed with an error of this number."""
    return errno == _IS_A_PARENT and any(map(_drops, binlog.events(commit)))


def allow(commit: Segment) -> None:
    """Turn the check of foreign keys off for the drops of a commit, which is in a relay log."""
    head = binlog.head(commit.path)
    for event in [*filter(_drops, binlog.events(commit, whole=True))]:
        body = bytearray(event.body)
        body[_SWITCHES] |= _UNCHECKED
        unchecked = binlog.packed(head, event.time, event.kind, event.server, bytes(body))
        with commit.path.open("r+b") as relay_log:
            relay_log.seek(event.end - len(unchecked))
            relay_log.write(unchecked)


def _drops(event: Event) -> bool:
    return bool(event.query and _DROPS.match(event.query[1]))
