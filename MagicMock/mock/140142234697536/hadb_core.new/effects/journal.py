"""Noting in a node's journal what hadb does on an operator's command, so that ``hadb.history`` can name it."""

from __future__ import annotations

import contextlib
import socket

from hadb_core.past.signs import HADB

_LOG = "/dev/log"
_NOTICE = 29  # daemon.notice


def note(command: str, what: str) -> None:
    """Note it, without waiting and without failing. Python's ``syslog`` would rename all that the minion logs."""
    with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as log:
        log.sendto(f"<{_NOTICE}>{HADB}: by {command}: {what}".encode(), socket.MSG_DONTWAIT, _LOG)
