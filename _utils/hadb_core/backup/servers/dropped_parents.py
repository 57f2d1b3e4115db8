"""The replay of a change of schema that has left a foreign key without a parent that fits.

MariaDB refuses that only for keys that it has loaded since its start. So the drop of a parent, or a new one with other
columns, passes after a failover, and then fails in a replay that has used the tables.
"""

from __future__ import annotations

from hadb_core.backup.store import binlog
from hadb_core.backup.store.binlog import Segment

# The errors by which a parent is refused a drop and a `TRUNCATE`. No switch allows a change of the key's column.
_IS_A_PARENT = ("1451", "1701")
_DOES_NOT_FIT = "(errno: 150 "
# The session's switches are the first variable of a query event. This byte and bit are `foreign_key_checks = 0`.
_SWITCHES, _UNCHECKED = 17, 0x04


def has_stopped(errno: str, error: str, commit: Segment) -> bool:
    """Return whether that is why a commit has failed with an error of this number and text."""
    return (errno in _IS_A_PARENT or _DOES_NOT_FIT in error) and _changes_schema(commit)


def allow(commit: Segment) -> None:
    """Turn the check of foreign keys off for a commit in a relay log, if it is a change of schema."""
    if not _changes_schema(commit):
        return
    head = binlog.head(commit.path)
    for event in [one for one in binlog.events(commit, whole=True) if one.query]:
        body = bytearray(event.body)
        body[_SWITCHES] |= _UNCHECKED
        unchecked = binlog.packed(head, event.time, event.kind, event.server, bytes(body))
        with commit.path.open("r+b") as relay_log:
            relay_log.seek(event.end - len(unchecked))
            relay_log.write(unchecked)


def _changes_schema(commit: Segment) -> bool:
    return any(event.opens_change_of_schema for event in binlog.events(commit))
